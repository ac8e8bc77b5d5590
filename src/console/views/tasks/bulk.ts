/** The confirmation for cancelling, retrying or deleting many tasks: how many are affected, and the consequences. */
import { conditionTexts, type Conditions } from '../../../domain/tasks/where-text.ts';
import { shellQuoted } from '../../../lib/suggestions.ts';
import { sumOf } from '../../../lib/sum.ts';
import type { Task } from '../../api/shapes.ts';
import { capitalised, count, duration, plural } from '../../parts/wording.ts';
import type { Change, FilterValue } from './filter.ts';
import { countsByType } from '../../../lib/name-list.ts';

/** The `Question` of `parts/question.tsx`, without its action. */
interface Question {
  readonly title: string;
  readonly detail?: string;
  readonly points: readonly Point[];
  readonly squares: { readonly total: number; readonly bad: number };
  readonly yes: string;
  readonly no: string;
  readonly isGrave: boolean;
  readonly command?: string;
}

interface Point {
  readonly glyph: 'ballot' | 'pending' | 'running' | 'attention';
  readonly tone?: 'bad' | 'warn';
  readonly text: string;
  readonly more?: string;
}

/** Either task ids or a filter. */
export type Selection = Readonly<Record<string, FilterValue | readonly string[]>>;

/** The answer to a dry run. */
export interface Found {
  readonly count: number;
  readonly before: number;
  readonly skipped?: number;
  readonly skipped_actors?: number;
  readonly skipped_instances?: number;
  readonly skipped_hooks?: number;
  readonly skipped_after_hook?: number;
  readonly expired_votes?: number;
  readonly warnings?: readonly string[];
  readonly actors?: number;
  readonly last_tries?: number;
  readonly with_unread?: number;
  readonly types?: readonly {
    readonly task_type: string;
    readonly count: number;
    readonly with_unread?: number;
  }[];
}

export function skippedText(skipped: number): string {
  return `${plural(skipped, 'task')} cannot be retried in bulk; open ${skipped === 1 ? 'it' : 'one'} to see why.`;
}

/** As sentences. */
export function warningsIn({ warnings = [] }: Pick<Found, 'warnings'>): string[] {
  return warnings.map((each) => `${capitalised(each)}.`);
}

export interface Impact {
  /** Tasks that would change. */
  readonly total: number;
  /** How many of them are assigned or running. */
  readonly running: number;
  /** Their total run time so far, or null if unknown. */
  readonly lostMs: number | null;
  /** Which of them a cancellation lets clean up. Default: `none`. */
  readonly cleanups?: 'none' | 'some' | 'all';
}

export function sparedText(actors: number): string {
  return `${plural(actors, 'actor')} ${actors === 1 ? 'is left out, and keeps its' : 'are left out, and keep their'} state and calls. To include actors, select only them, or filter by type, name, tag or group.`;
}

export function sparedInstancesText(instances: number): string {
  return `${plural(instances, 'instance')} ${instances === 1 ? 'is' : 'are'} left out, because nothing would undo the promises that have begun. To end such an instance, open it and choose “Force cancel”.`;
}

export function afterHookText(tasks: number): string {
  return `${plural(tasks, 'task')} ${tasks === 1 ? 'is' : 'are'} left out, because a failure hook may undo the work that a retry keeps. To retry such a task, open it and choose “Retry”.`;
}

export const HELD_TEXT =
  'Nothing was cancelled: the fleet is held after a restore, and some of these runs may have finished since the backup. Open each, and choose “Force cancel” or “Cancel and clean up”. For many, use conclave cancel with --force or --cleanup.';

interface Asked {
  readonly impact: Impact;
  readonly selected: number | null;
  readonly command: string | null;
  readonly found?: Omit<Found, 'count' | 'before'>;
}

export function questionOf(change: Change, { impact, selected, command, found = {} }: Asked): Question {
  const { types = [], actors = 0, skipped_actors: spared = 0, skipped_hooks: hooks = 0 } = found;
  const { skipped_instances: instances = 0, skipped_after_hook: afterHook = 0 } = found;
  const { total, running } = impact;
  const tasks = plural(total, 'task');
  const rest = selected === null ? 0 : selected - total - spared - instances - hooks - afterHook;
  const isOne = total === 1;
  const byType = types.map((each) => ({ type: each.task_type, count: each.count }));
  const detail = [
    byType.length === 0 ? [] : `By type: ${countsByType(byType, total)}.`,
    spared === 0 ? [] : sparedText(spared),
    instances === 0 ? [] : sparedInstancesText(instances),
    afterHook === 0 ? [] : afterHookText(afterHook),
    rest > 0 ? `${count(rest)} of the selected tasks cannot be ${past[change]}.` : [],
    rest < 0 && change === 'delete'
      ? `That is ${count(-rest)} more than the list shows: the filter also selects archived runs and tasks that have just ended.`
      : [],
  ].flat();
  const shared = {
    squares: { total, bad: running },
    ...(detail.length === 0 ? {} : { detail: detail.join(' ') }),
    ...(command === null ? {} : { command }),
  };
  if (change === 'cancel')
    return {
      ...shared,
      title: `Cancel ${tasks}?`,
      points: [
        ...stateLoss(actors),
        ...messageLoss(found),
        ...losses(impact),
        ...lastTries(found),
        irreversible,
      ],
      yes: `Cancel ${tasks}`,
      no: isOne ? 'Keep the task' : 'Keep the tasks',
      isGrave: true,
    };
  if (change === 'delete')
    return {
      ...shared,
      title: `Delete ${tasks}?`,
      points: [
        ...stateLoss(actors),
        ...messageLoss(found),
        {
          glyph: 'attention',
          text: 'This cannot be undone:',
          more: 'payloads, results, steps, output and history are removed',
        },
      ],
      yes: `Delete ${tasks}`,
      no: isOne ? 'Keep the task' : 'Keep the tasks',
      isGrave: true,
    };
  const { expired_votes: expired = 0 } = found;
  const title = expired === total ? `Ask again for ${tasks}` : `Retry ${tasks}`;
  return {
    ...shared,
    title: `${title}?`,
    points: [
      ...retryPoints(total, expired),
      ...warningsIn(found).map((each): Point => ({ glyph: 'attention', tone: 'warn', text: each })),
    ],
    yes: title,
    no: 'Go back',
    isGrave: false,
  };
}

/** The fleet refuses a change by fields that may miss an open task, so the user must choose to skip those. */
export function skippingUnindexed(question: Question, tasks: number): Question {
  if (tasks === 0) return question;
  const [them, they] = tasks === 1 ? ['it', 'it'] : ['them', 'they'];
  const point: Point = {
    glyph: 'attention',
    tone: 'warn',
    text: `The filter cannot judge ${plural(tasks, 'task')} without a current index:`,
    more: `${they} may match too, so this goes ahead only if you skip ${them}`,
  };
  const yes = `Skip ${count(tasks)} and ${question.yes.charAt(0).toLowerCase()}${question.yes.slice(1)}`;
  return { ...question, points: [point, ...question.points], yes };
}

export function questionOfRetryNow(total: number, command: string | null): Question {
  const title = `Retry ${plural(total, 'task')} now`;
  return {
    title: `${title}?`,
    points: [
      { glyph: 'pending', text: 'The pause between two tries ends:', more: 'the next try is an extra one' },
    ],
    squares: { total, bad: 0 },
    yes: title,
    no: 'Go back',
    isGrave: false,
    ...(command === null ? {} : { command }),
  };
}

function retryPoints(total: number, expired: number): readonly Point[] {
  const queued = total - expired;
  const who = (number: number): string =>
    number === total ? (total === 1 ? 'The task' : 'The tasks') : plural(number, 'task');
  const points: Point[] = [];
  if (expired > 0)
    points.push({
      glyph: 'ballot',
      text: `${who(expired)} ${expired === 1 ? 'waits' : 'wait'} for a new vote`,
      more: 'since the last one expired without a rejection',
    });
  if (queued > 0)
    points.push({
      glyph: 'pending',
      text: `${who(queued)} ${queued === 1 ? 'returns' : 'return'} to the queue`,
      more: 'with the retry count reset',
    });
  return points;
}

export const past: Readonly<Record<Change, string>> = {
  cancel: 'cancelled',
  retry: 'retried',
  delete: 'deleted',
};

function stateLoss(actors: number): readonly Point[] {
  if (actors === 0) return [];
  const text = `The state of ${plural(actors, 'actor')} will be discarded:`;
  return [{ glyph: 'attention', tone: 'bad', text, more: 'a later call starts from the initial state' }];
}

function messageLoss({ with_unread: total, types = [] }: NonNullable<Asked['found']>): readonly Point[] {
  if (total === undefined) return [];
  const byType = types.flatMap(({ task_type: type, with_unread: tasks }) =>
    tasks === undefined ? [] : { type, count: tasks },
  );
  const text = `Unread calls or messages of ${plural(total, 'task')} will be discarded:`;
  return [{ glyph: 'attention', tone: 'bad', text, more: countsByType(byType, total) }];
}

const irreversible: Point = {
  glyph: 'attention',
  text: 'This cannot be undone:',
  more: 'cancelled tasks stay in the list',
};

function lastTries({ last_tries: steps = 0 }: NonNullable<Asked['found']>): readonly Point[] {
  if (steps === 0) return [];
  const text = `${plural(steps, 'step')} between two tries ${steps === 1 ? 'gets' : 'get'} a last one`;
  return [
    { glyph: 'attention', tone: 'warn', text, more: 'which may have an effect; cancel --force prevents it' },
  ];
}

function losses({ total, running, lostMs, cleanups = 'none' }: Impact): readonly Point[] {
  const cleanup = 'a step that has begun may finish, and then the next step or wait throws Cancelled';
  if (cleanups === 'all') return [{ glyph: 'running', text: 'Its cleanup runs first:', more: cleanup }];
  const unless = cleanups === 'some' ? ', unless there is a cleanup' : '';
  const waiting = total - running;
  const lost = lostMs === null || lostMs < 1_000 ? '' : `: ${duration(lostMs, true)} of work will be lost`;
  const points: Point[] = [];
  if (waiting > 0)
    points.push({
      glyph: 'pending',
      text: plural(waiting, 'waiting task'),
      more: `will be cancelled immediately${unless}`,
    });
  if (running > 0)
    points.push({
      glyph: 'running',
      tone: 'bad',
      text: plural(running, 'running task'),
      more: `will be aborted${unless || lost}`,
    });
  if (cleanups === 'some')
    points.push({
      glyph: 'running',
      text: 'A workflow that has begun runs its cleanup first:',
      more: cleanup,
    });
  return points;
}

/** The work that cancelling these loaded tasks would lose. */
export function impactOf(tasks: readonly Task[], now: number): Omit<Impact, 'total'> {
  const running = tasks.filter(({ status }) => status === 'running' || status === 'assigned');
  const since = running.map(({ attempts }) => attempts.at(-1)?.started_at ?? now);
  // A workflow whose first step is running has stored nothing yet, so only a task that never ran is sure to have no cleanup.
  const mayCleanUp = tasks.some(({ attempt, predecessor }) => attempt > 0 || predecessor !== undefined);
  return {
    cleanups: mayCleanUp ? 'some' : 'none',
    running: running.length,
    lostMs: sumOf(since, (at) => now - at),
  };
}

const flags: Readonly<Record<string, string>> = { task_type: 'type' };

/** The equivalent shell command, or null for several ids, which the command does not accept. */
export function commandOf(change: Change, selection: Selection, before: number): string | null {
  const { ids, ...filter } = selection;
  const words = Object.entries(filter).flatMap(([name, value]) => {
    const flag = `--${flags[name] ?? name.replaceAll('_', '-')}`;
    if (value === true) return flag;
    const texts = typeof value === 'object' ? conditionTexts(value as Conditions) : [String(value)];
    return texts.map((text) => `${flag} ${shellQuoted(text)}`);
  });
  if (Array.isArray(ids))
    return ids.length === 1 ? ['conclave', change, String(ids[0]), ...words].join(' ') : null;
  return ['conclave', change, ...words, '--before', before].join(' ');
}
