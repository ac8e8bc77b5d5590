/** The age of a pending task, which orders it among the tasks of its group and priority. It is the time of its submission, with one exception. */
import { isPresent, type FleetState, type Task } from '../../base/state.ts';
import { limitsOf } from '../../limits/limits.ts';
import { nameRecordOf } from '../../workflows/names.ts';
import type { PlacementOptions } from '../placement-options.ts';

export type AgeOptions = Pick<PlacementOptions, 'overtakeOnSingleSlot'>;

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
 * An overdue replacement queues from the time at which it became overdue. Otherwise each replacement would go to the back again, and none
 * would run behind a backlog. Where tasks run one at a time, programs rely on the order of submission, so there the replacement keeps its
 * own place: a later save must not overtake a delete. `overtakeOnSingleSlot` says that a single slot is not meant to keep that order.
 */
export function backdatedTo(state: FleetState, task: Task, options: AgeOptions): number | undefined {
  const at = overdueSince(state, task);
  if (at === undefined) return undefined;
  if (options.overtakeOnSingleSlot !== true && !hasSeveralSlots(state, task.spec.type)) return undefined;
  return limitsOf(state, task.spec).every(({ running }) => running !== 1) ? at : undefined;
}

/** Whether the present agents that handle the type have more than one slot together. */
export function hasSeveralSlots({ members }: FleetState, type: string): boolean {
  let slots = 0;
  for (const member of members.values()) {
    const { handles } = member.profile;
    if (isPresent(member) && (handles.includes(type) || handles.includes('*'))) slots += member.profile.slots;
    if (slots > 1) return true;
  }
  return false;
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
