/**
 * Which failures of a task use the default tries of `base/patience.ts`, and not its `maxRetries`. Unless somebody has given it a count, a
 * task that another task calls or starts, and a failure hook, are patient with every error of their own. Any other task is patient with an
 * error which says that its service is down. `maxRetries` remains for lost attempts, and for all other failures.
 */
import type { DecisionContext } from '../base/decision.ts';
import type { Blame, TaskSpec } from '../base/events.ts';
import type { FailureClass } from '../base/failure-class.ts';
import { formatFor } from '../base/format-table.ts';
import { timeFor } from '../base/schedule-time.ts';
import type { FleetState, Task } from '../base/state.ts';
import { defaultSettings } from '../settings/settings.ts';
import { recordKinds } from '../workflows/step-kinds.ts';
import type { TaskRequest } from './task-spec.ts';

/** The `isPatient` of a new task. A fleet whose setting `maxRetries` was changed has given every task a count. */
export function patienceOf(
  { state, settings }: DecisionContext,
  { maxRetries, options, isPatient }: TaskRequest<unknown>,
): boolean | undefined {
  const isDefault = isPatient === true && settings.maxRetries === defaultSettings.maxRetries;
  return patienceWith(state, isDefault || undefined, { maxRetries, options });
}

/** What `isPatient` becomes when a task is given these options. */
export function patienceWith(
  { format }: FleetState,
  isPatient: boolean | undefined,
  { maxRetries, options }: { readonly maxRetries?: number | null; readonly options?: TaskSpec['options'] },
): boolean | undefined {
  const hasClasses = format >= formatFor.failureClasses;
  if (hasClasses && maxRetries === defaultSettings.maxRetries) return false;
  const isReplaced =
    (maxRetries ?? options?.daemon ?? (hasClasses ? undefined : options?.backoff)) !== undefined;
  return isReplaced && isPatient === true ? undefined : isPatient;
}

/** A step has had its own tries. And after a stored failure or that of a child, as in a `catch` that throws another error, each replay ends alike. */
export function usesDefaultTry(task: Task, blame: Blame | undefined, failureClass?: FailureClass): boolean {
  const { spec, durable } = task;
  if (!(spec.isPatient ?? outlastsOutage(task, failureClass)) || blame?.step !== undefined) return false;
  const hasFailedChild = [...(durable?.mailbox.values() ?? [])].some(
    (each) => each.kind === 'child' && each.status !== 'completed',
  );
  return (
    !hasFailedChild && ![...(durable?.saved.values() ?? [])].some(({ kind }) => kind === recordKinds.failure)
  );
}

function outlastsOutage({ spec, daemon }: Task, failureClass: FailureClass | undefined): boolean {
  return (
    (failureClass === 'notReached' || failureClass === 'unavailable') &&
    spec.maxRetries === defaultSettings.maxRetries &&
    (daemon ?? spec.source) === undefined
  );
}

/** Whether the next tick of the task's schedule is due by this ledger time. An open task would make the schedule skip it. */
export function isNextTickDue(
  { schedules, serverClock }: FleetState,
  { tick }: TaskSpec,
  at: number,
): boolean {
  const schedule = tick && schedules.get(tick.schedule);
  if (tick === undefined || schedule === undefined) return false;
  const { decidedUntil, nextAt, timing } = schedule;
  return decidedUntil > tick.at || (nextAt ?? Infinity) <= timeFor(timing, serverClock, at);
}
