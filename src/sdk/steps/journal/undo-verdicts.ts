/** What an error means for undos: whether it proves that a try had no side effect, and whether it ends a run for good. */
import { ConclaveError } from '../../../domain/base/errors.ts';
import { chainOf } from '../../../values/errors/error-chain.ts';
import { isMismatch } from '../../../values/standard-schema.ts';
import { isAnswer } from '../../../values/errors/answers.ts';
import { classify, isClientError } from '../../../values/errors/classify.ts';
import type { ErrorClass } from '../../../values/errors/error-class.ts';
import { Interrupted } from '../../../values/errors/interrupted.ts';
import type { Operation } from './operation.ts';

/** A schema refuses only a result, and so work that has succeeded. */
function hasMismatch(error: unknown): boolean {
  return [...chainOf(error)].some(isMismatch);
}

/** `listed`: the classes of the option `errors`. */
export function isRefusal(error: unknown, listed?: readonly ErrorClass[]): boolean {
  const failureClass = classify(error);
  if (failureClass === 'outcomeUnknown' || error instanceof Interrupted || hasMismatch(error)) return false;
  return failureClass === 'invalidRequest' || isClientError(error) || isAnswer(error, listed);
}

/** Whether the undos run if this error leaves the handler, whatever has thrown it. */
export function isFinalError(error: unknown, listed: readonly ErrorClass[] | undefined): boolean {
  if (isAnswer(error, listed)) return !hasMismatch(error);
  // Conclave's own errors have a status too, but stand for a bug of the handler.
  return (
    classify(error) === 'invalidRequest' && ![...chainOf(error)].some((each) => each instanceof ConclaveError)
  );
}

/** Like `isFinalError`, for what only the operation that has just failed knows. `atMostOnce` is a count of one. */
export function hasFailedForGood({ finality, behaviour }: Operation, error: unknown): boolean {
  if (behaviour.declared?.role === 'commits' || behaviour.atMostOnce === true) return true;
  return finality === 'counted' || (finality === 'answer' && !hasMismatch(error));
}
