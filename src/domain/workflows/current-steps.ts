/** The steps that a workflow is at, as far as the ledger tells. */
import { currentAttempt, type Task } from '../base/state.ts';
import { kindOf } from '../base/task-kind.ts';
import { pausedStepsOf } from './failing-steps.ts';
import { isOpenWait } from './rival-waits.ts';
import { hasUnlistedWaits, listedNamesOf } from './stored-waits.ts';

const none: readonly string[] = [];

/** The open waits of a suspended task, or the step that made the last attempt of a failed or scheduled task fail. */
export function recordedStepsOf(task: Task): readonly string[] {
  const { status, durable } = task;
  if (status === 'failed' || status === 'scheduled') {
    const step = currentAttempt(task)?.blame?.step;
    return step === undefined ? none : [step];
  }
  if (status !== 'suspended' || durable === undefined || kindOf(task) === 'machine') return none;
  return [...listedNamesOf(durable), ...(unlistedStepsOf(task) ?? none)];
}

/**
 * The open waits that the task's suspension has left to its journal, if any. A cold task keeps the result, so a change to this function
 * needs a new ledger format.
 */
export function unlistedStepsOf(task: Task): readonly string[] | undefined {
  const { status, durable, cold } = task;
  if (status !== 'suspended' || durable === undefined || !hasUnlistedWaits(durable)) return undefined;
  if (cold?.unlistedSteps !== undefined) return cold.unlistedSteps;
  const names = new Set([
    ...durable.saved
      .values()
      .filter(isOpenWait)
      .map(({ name }) => name),
    ...(cold?.failing === undefined ? pausedStepsOf(task) : [cold.failing]).map(({ step }) => step),
  ]);
  return [...names.difference(new Set(listedNamesOf(durable)))];
}
