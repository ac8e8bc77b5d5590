/** The age of a pending task, which orders it among the tasks of its group and priority. It is the time of its submission, with one exception. */
import type { FleetState, Task } from '../../base/state.ts';
import { limitsOf } from '../../limits/limits.ts';
import { nameRecordOf } from '../../workflows/names.ts';
import type { PlacementOptions } from '../placement-options.ts';

export type AgeOptions = Pick<PlacementOptions, 'replacementsOvertake'>;

export interface Aged {
  readonly task: Task;
  /** The result of `backdatedTo`. */
  readonly backdatedTo: number | undefined;
}

/** The ledger time at which the `maxDelayMs` of a replacement ran out, if that was before its submission. */
export function overdueSince(state: FleetState, { spec, attempt, submittedAt }: Task): number | undefined {
  if (spec.options?.maxDelayMs === undefined || attempt > 0) return undefined;
  const at = (nameRecordOf(state, spec)?.burstAt ?? Infinity) + spec.options.maxDelayMs;
  return at < submittedAt ? at : undefined;
}

/**
 * With the setting `replacementsOvertake`, an overdue replacement queues from the time at which it became overdue. Otherwise each replacement
 * goes to the back again, and none runs behind a backlog. It is a setting because the last replacement then passes tasks that were submitted
 * before it, such as the writes that it is meant to count. A limit of one running task asks for that order, so it always keeps it.
 */
export function backdatedTo(state: FleetState, task: Task, options: AgeOptions): number | undefined {
  const at = options.replacementsOvertake === true ? overdueSince(state, task) : undefined;
  if (at === undefined) return undefined;
  return limitsOf(state, task.spec).every(({ running }) => running !== 1) ? at : undefined;
}

export function isOlder(a: Aged, b: Aged): boolean {
  if (a.backdatedTo === undefined && b.backdatedTo === undefined) return a.task.ordinal < b.task.ordinal;
  const [first, second] = [a.backdatedTo ?? a.task.submittedAt, b.backdatedTo ?? b.task.submittedAt];
  return first === second ? a.task.ordinal < b.task.ordinal : first < second;
}

/** Whether `a` is to be placed before `b`, leaving aside the turns of groups and stalls. */
export function goesFirst(state: FleetState, a: Task, b: Task, options: AgeOptions): boolean {
  if (a.spec.priority !== b.spec.priority) return a.spec.priority > b.spec.priority;
  return isOlder(
    { task: a, backdatedTo: backdatedTo(state, a, options) },
    { task: b, backdatedTo: backdatedTo(state, b, options) },
  );
}
