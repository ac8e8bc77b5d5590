/** What an error means for undos: whether it proves that a try had no side effect, and whether it ends a run for good. */
import { isMismatch } from '../../../values/standard-schema.ts';
import { isAnswer } from '../../../values/errors/answers.ts';
import { classify, isClientError } from '../../../values/errors/classify.ts';
import type { ErrorClass } from '../../../values/errors/error-class.ts';
import { Interrupted } from '../../../values/errors/interrupted.ts';
import type { Operation } from './operation.ts';

/** A schema refuses only a result, and so work that has succeeded. */
function isListed(error: unknown, listed: readonly ErrorClass[] | undefined): boolean {
  return isAnswer(error, listed) && !isMismatch(error);
}

/** `listed`: the classes of the option `errors`. */
export function isRefusal(error: unknown, listed?: readonly ErrorClass[]): boolean {
  const failureClass = classify(error);
  if (failureClass === 'outcomeUnknown' || error instanceof Interrupted) return false;
  return failureClass === 'invalidRequest' || isClientError(error) || isListed(error, listed);
}

/** Whether the undos run if this error leaves the handler, whatever has thrown it. */
export function isFinalError(error: unknown, listed: readonly ErrorClass[] | undefined): boolean {
  return isListed(error, listed) || classify(error) === 'invalidRequest';
}

/** Like `isFinalError`, for what only the operation that has just failed knows. `atMostOnce` is a count of one. */
export function hasFailedForGood({ finality, behaviour }: Operation, error: unknown): boolean {
  if (behaviour.declared?.role === 'commits' || behaviour.atMostOnce === true) return true;
  return finality === 'counted' || (finality === 'answer' && !isMismatch(error));
}
