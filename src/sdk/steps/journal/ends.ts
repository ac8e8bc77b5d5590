/** The outcomes that every kind of step shares, and what their records give on replay. */
import { given } from '../../../domain/base/fields.ts';
import { recordKinds, isWait } from '../../../domain/workflows/step-kinds.ts';
import type { SavedValue } from '../../../runtime/agent/workflows/workflow-attempt.ts';
import { Cancelled, isCancellation } from '../../../values/errors/cancelled.ts';
import { methodsOf } from '../../../values/errors/classes.ts';
import { lossOf } from '../../../values/errors/losses.ts';
import type { FailureRecord } from './failures.ts';
import type { End, Operation, StepOutcome } from './operation.ts';
import { restored, storedError } from '../../../values/errors/stored-error.ts';

/** Upper bound of a stored error's size. */
const ERROR_BYTES = 40_000;

/** The outcome of a step, `start` or `send` that threw. */
export function failedEnd(error: unknown, tries = 1): End {
  const stored = storedError(error);
  const value: FailureRecord = {
    error: stored,
    ...given({ lacks: lossOf(error, stored), methods: methodsOf(error) }),
  };
  const record = { value, isFailure: true, ...(tries > 1 && { tries }) } as const;
  return { outcome: { error }, record, bytes: ERROR_BYTES, stored: 'ifHandled' };
}

/** The outcome of a step that its option `signal` has stopped. */
export function abortedEnd({ reason }: AbortSignal, tries = 1): End {
  const value: FailureRecord = { error: storedError(reason), isAborted: true };
  const record = { value, isFailure: true, ...(tries > 1 && { tries }) } as const;
  return { outcome: { error: reason }, record, bytes: ERROR_BYTES, stored: 'ifHandled' };
}

/** Call in the turn of a recorded outcome. A replay has aborted the signal by then, so the step throws the reason itself, and no copy. */
export function withCurrentReason(
  outcome: StepOutcome,
  saved: SavedValue,
  { abortedSignal }: Operation,
): StepOutcome {
  if (abortedSignal === null || saved.kind !== recordKinds.failure) return outcome;
  return (saved.value as FailureRecord).isAborted === true ? { error: abortedSignal.reason } : outcome;
}

/** A failure that the cancellation caused tells the handler of it, so it is stored whatever the handler does. */
export function asCancelled(end: End): End {
  const { outcome, record } = end;
  const isCancelled = 'error' in outcome && isCancellation(outcome.error);
  return isCancelled && record !== null
    ? { ...end, record: { ...record, mark: 'cancelled' }, stored: 'beforeEffects' }
    : end;
}

/** The outcome of an operation that its signal or the cancellation cuts short. It gives up its children. */
export function interruptedEnd({ kind, wait, abortedSignal }: Operation, error: unknown): End {
  if (abortedSignal !== null && abortedSignal.reason === error) return asCancelled(abortedEnd(abortedSignal));
  if (!isWait(kind)) return asCancelled(failedEnd(error));
  const cancel = wait?.keys?.() ?? [];
  const mark = error instanceof Cancelled ? 'cancelled' : 'withdrawn';
  return {
    outcome: { error },
    record: { value: { error: storedError(error) }, mark },
    ...(cancel.length > 0 && { changes: { cancel } }),
    stored: 'beforeEffects',
  };
}

export function replayedOutcome(saved: SavedValue, operation: Operation): StepOutcome | Promise<StepOutcome> {
  const { behaviour } = operation;
  const mark = saved.journal?.mark;
  if (mark === 'withdrawn' && behaviour.signal?.aborted === true) return { error: behaviour.signal.reason };
  if (saved.kind !== recordKinds.failure && mark !== 'cancelled' && mark !== 'withdrawn')
    return behaviour.replay(saved, operation);
  return { error: restored((saved.value as FailureRecord).error, behaviour.errors) };
}
