/** One line on where a task stands, from the fields of its explanation. The page has the rest in sections of their own. */
import { namesAndRest } from '../../../lib/name-list.ts';
import type { Explanation, Task } from '../../api/shapes.ts';
import { countdown, duration, plural } from '../../parts/wording.ts';

type Wait = NonNullable<Explanation['wait']>;

/** The causes that say themselves that the task waits. */
const wholeSentences: ReadonlySet<Wait['code']> = new Set(['hook', 'data', 'alone', 'name']);

/** Such as `pending: no agent has …` or `running on ada for 3.0 s`. `now` is ledger time. */
export function statusLineOf({ status, wait, run, proposal, until }: Explanation, now: number): string {
  const word = status.replace('_', ' ');
  if (wait?.code === 'delay' && until !== null) return `${word}: starts in ${countdown(until - now)}`;
  if (wait !== undefined) return wholeSentences.has(wait.code) ? wait.cause : `${word}: ${wait.cause}`;
  if (status === 'awaiting_approval' && proposal !== null) return `${word}: ${ballotsText(proposal)}`;
  if (run === null) return word;
  const note = run.progress?.note ?? null;
  const where = `${status === 'assigned' ? 'to' : 'on'} ${run.agent}`;
  return `${word} ${where} for ${duration(now - run.since)}${note === null ? '' : ` (${note})`}`;
}

function ballotsText(vote: NonNullable<Explanation['proposal']>): string {
  const { people, approve, reject, abstain, not_voted: notVoted, awaited } = vote;
  const parts = [
    people !== null && `${people.approve} of ${people.approvals} needed approvals`,
    people !== null && people.awaited.length > 0 && `waiting for: ${namesAndRest(people.awaited)}`,
    (people === null || approve > 0) && `${approve} for`,
    reject > 0 && `${reject} against`,
    abstain > 0 && `${abstain} abstained`,
    notVoted > 0 && `${notVoted} not voted (${namesAndRest(awaited, notVoted)})`,
  ];
  return parts.filter(Boolean).join(', ');
}

/** On the task's own page, which also shows its error and what wakes it. */
export function ownStatusLineOf(task: Task, why: Explanation | null, now: number): string {
  const line = standingOf(task, why, now);
  const undoing = task.waiting?.undoing;
  if (undoing === undefined || line === why?.text) return line;
  return `${line}; ${undoing === 'done' ? 'undone' : task.status === 'failed' ? 'partly undone' : 'being undone'}`;
}

function standingOf(task: Task, why: Explanation | null, now: number): string {
  const { status, waiting, attempts, agent } = task;
  const states = waiting?.states.join(', ') ?? '';
  if (task.message_for !== undefined && status === 'failed') return 'keeps a refused message';
  if (status === 'completed') return agent === null ? status : `completed by ${agent}`;
  if (task.ended_at !== null && task.attempt === 0) return `${status} before it ran`;
  if (status === 'failed') {
    const step = attempts.at(-1)?.blame?.step;
    if (step !== undefined) return `failed in step ${step}`;
    if (states !== '') return `failed in state ${states}`;
    return waiting === undefined ? `failed after ${plural(task.attempt, 'attempt')}` : status;
  }
  // A cancelled task has no error of its own.
  const ofCleanup = status === 'cancelled' && waiting !== undefined ? attempts.at(-1) : undefined;
  if (ofCleanup?.end === 'failed' && why !== null) return why.text;
  const undone = task.unfinished?.steps ?? [];
  if (undone.length > 0) return `cancelled, and unfinished at ${namesAndRest(undone)}`;
  // The two are read separately, so either may be ahead.
  if (why?.status !== status) return status.replace('_', ' ');
  if (why.wait?.code !== 'wake') return statusLineOf(why, now);
  const where = waiting?.note ?? states;
  return where === '' ? status : `${status}: ${where}`;
}
