/** How a task stands, in a few words: who has it, or why nobody has. */
import type { Overview, Task } from '../../api/shapes.ts';
import { clock, count } from '../../parts/wording.ts';

const glyphs = {
  awaiting_approval: 'ballot',
  scheduled: 'scheduled',
  pending: 'pending',
  assigned: 'running',
  running: 'running',
  cancelling: 'cancelled',
  completed: 'completed',
  failed: 'failed',
  cancelled: 'cancelled',
} as const satisfies Record<Task['status'], string>;

export interface StatusMark {
  readonly glyph: (typeof glyphs)[Task['status']] | 'none';
  readonly tone: '' | 'dim' | 'accent' | 'bad';
}

/** `isStuck`: no agent could take it. */
export function markOf({ status }: Pick<Task, 'status'>, isStuck: boolean): StatusMark {
  if (status === 'pending' && isStuck) return { glyph: 'none', tone: 'bad' };
  const glyph = glyphs[status];
  if (status === 'failed') return { glyph, tone: 'bad' };
  if (status === 'awaiting_approval') return { glyph, tone: 'accent' };
  return { glyph, tone: status === 'running' || status === 'assigned' ? '' : 'dim' };
}

/** The list does not ask why each task waits: what holds for its type is in the overview. */
export function isStuck({ status, task_type: type }: Task, overview: Overview | null): boolean {
  return status === 'pending' && workOf(type, overview)?.state === 'stuck';
}

/** `now`: ledger time. */
export function reasonOf(task: Task, { overview, now }: { overview: Overview | null; now: number }): string {
  switch (task.status) {
    case 'awaiting_approval':
      return voteText(task, overview);
    case 'scheduled':
      return scheduledText(task, now);
    case 'pending':
      return workOf(task.task_type, overview)?.why ?? 'waits for an agent';
    case 'failed':
      return withoutIds(task.error?.message ?? '');
    default:
      return task.agent ?? '';
  }
}

function workOf(type: string, overview: Overview | null): Overview['work'][number] | undefined {
  return overview?.work.find((row) => row.type === type);
}

function voteText({ task_id: id }: Task, overview: Overview | null): string {
  const vote = overview?.votes.find(({ task }) => task === id);
  if (vote === undefined) return 'the vote';
  const { approve, reject } = vote.tally;
  return `the vote: ${approve.count} approve, ${reject.count} reject`;
}

function scheduledText({ not_before: notBefore, attempts }: Task, now: number): string {
  const last = attempts.at(-1);
  if (last !== undefined)
    return `is tried again: ${last.error?.message ?? `attempt ${last.attempt} was lost`}`;
  return notBefore === null ? 'its time has not come' : `not before ${clock(notBefore, now)}`;
}

/**
 * The server's sentence behind the status: `pending: no agent has …`, `running on ada for 3 s`. It begins with a verb, which
 * would say the status twice.
 */
export function sentenceOf(status: Task['status'], text: string): string {
  const brief = shorter.reduce((all, [long, short]) => all.replace(long, short), withoutIds(text));
  const rest = brief.replace(/^(waits: |is |was |has )/, '').replace(/^runs /, 'running ');
  const word = status.replace('_', ' ');
  return rest.startsWith(word) || /^(being|waits) /.test(rest) ? rest : `${word}: ${rest}`;
}

/** An id says nothing to a reader who can press a link. */
function withoutIds(text: string): string {
  return text.replace(/\b(proposal|task) [0-9A-Z]{26}\b/g, 'the $1');
}

/** What a line of the command says and the panel shows beside it, or need not say. */
const shorter = [
  [/^waits for the approval of [a-z ]+ by the proposal: /, 'awaiting approval: '],
  [/, 0 (against|abstained|not voted)/g, ''],
  [/not to run before its time, which comes /, 'starts '],
  [/, \d+ % done/, ''],
] as const;

/** What kept an agent from a task, in the four columns of the list; null: it cannot be said of one who is not there. */
export interface Chance {
  readonly handler: boolean;
  readonly capability: boolean;
  readonly slot: boolean | null;
  readonly alive: boolean;
  /** What would let it take the task, if that is one thing. */
  readonly remedy: string;
}

type Obstacles = readonly { readonly kind: string; readonly remedy: string }[];

export function chanceOf(obstacles: Obstacles): Chance {
  const has = (...kinds: readonly string[]): boolean => obstacles.some(({ kind }) => kinds.includes(kind));
  const isGone = has('dead', 'left');
  const [first] = obstacles;
  return {
    handler: !has('handler'),
    capability: !has('capability'),
    slot: isGone ? null : !has('slots', 'apart'),
    alive: !isGone && !has('suspect', 'draining'),
    remedy: obstacles.length === 1 && first !== undefined ? first.remedy.replace(/, or .*/, '') : '',
  };
}

/** `up to 3`, `none` */
export function retriesText(max: number): string {
  return max === 0 ? 'none' : `up to ${count(max)}`;
}
