/** What a cancellation means for a step that has begun. */
import type { FailureClass } from '../../../domain/base/failure-class.ts';
import { isCancellation } from '../../../values/errors/cancelled.ts';
import { notBegun } from '../journal/cancellation.ts';
import { asCancelled, failedEnd } from '../journal/ends.ts';
import type { Journal } from '../journal/journal.ts';
import { forever, type Operation, type StepTry } from '../journal/operation.ts';
import { closeTries } from '../journal/try-records.ts';
import type { afterFailure, TryPause } from './step-tries.ts';

/** Whether the cancellation prevents the next try. One that follows a pause is the step's last, unless its outcome is unknown. */
export function isStopped(journal: Journal, operation: Operation, paused: TryPause | undefined): boolean {
  const { cancellation } = journal;
  if (cancellation.timeFor(operation) === null) return false;
  if (cancellation.hasFailedAt(operation) || operation.behaviour.stopsAtOnce === true) return true;
  if (operation.isCutOff || cancellation.seeksOutcome(operation)) return false;
  return paused === undefined || paused.isAsked === true || !cancellation.allowsLastTry(operation);
}

/** Whether a cancelled step has had its time to learn if it has had its effect. `isAborted`: a further try would be aborted like this one. */
export function staysInDoubt(
  { attempt, cancellation }: Journal,
  operation: Operation,
  next: ReturnType<typeof afterFailure>,
  { failureClass, isAborted }: { readonly failureClass: FailureClass; readonly isAborted: boolean },
): boolean {
  if (!operation.isCutOff || cancellation.timeFor(operation) === null) return false;
  if (attempt.cancellation?.isExpiry === true) return false;
  const seeksOutcome = cancellation.seeksOutcome(operation);
  if (!('finality' in next)) return seeksOutcome && next.until > cancellation.outcomeDeadline(operation);
  return isAborted ? seeksOutcome : next.finality === 'exhausted' && failureClass !== 'invalidRequest';
}

/** Fails the run at a cancelled step that may have had its effect. Its `catch` could undo the wrong thing, and a retry continues the step. */
export function failedInDoubt(journal: Journal, operation: Operation, cause: unknown): Promise<never> {
  const { name: step } = operation;
  const error = new Error(
    `the task was cancelled, but the outcome of step ${step} is still unknown; a retry continues that step`,
    {
      cause,
    },
  );
  void journal.outbox.flush();
  void journal.attempt.fail(error, { step, isCleanup: true, isFinal: true });
  return journal.fail(error, operation);
}

/** Whether the cancellation has aborted the signal of this try. */
export function wasCancelled(current: StepTry): boolean {
  return current.isAborted && isCancellation(current.signal.reason);
}

/** Lets the step throw `Cancelled` as a wait does, after the other steps and the children. `last` is the try that has just failed, if any. */
export function givenUp(
  journal: Journal,
  operation: Operation,
  tries: number,
  last?: StepTry,
): Promise<never> {
  if (!operation.isOpen) return forever();
  // The record of the only try must stay, or a retry of the task could run the function again.
  if (operation.behaviour.atMostOnce !== true || last === undefined) closeTries(journal, operation, tries);
  journal.lifecycle.cutOff.markCancellation(operation, { isGivenUp: true });
  const cancelledEnd = (error: Error) => asCancelled({ ...failedEnd(error, tries), writer: last });
  return journal.park(operation, { ...notBegun, cancelledEnd }).then(forever);
}

/** Ends the attempt of a leaving agent in place of the next try. */
export function handedBack(journal: Journal, operation: Operation): Promise<never> {
  const { attempt, cancellation, lifecycle, scopes } = journal;
  // Until the replay has caught up, it has not met every step that may have been cut off.
  if (cancellation.hasCleanup && scopes.handler.replay?.isBehind(attempt.now()) !== true)
    lifecycle.cutOff.markHandBack(operation);
  return attempt.handBack();
}
