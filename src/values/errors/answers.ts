/** An answer is an error that another try would only repeat, so it is not retried. Any other error may be an outage. */
import { processWide } from '../../lib/process-wide.ts';
import { DoNotRetry } from './do-not-retry.ts';
import { CAUSES_MAX, fieldOf, partsOf } from './error-chain.ts';
import type { ErrorClass } from './error-class.ts';
import { isMismatch } from '../standard-schema.ts';

const answers = processWide('answers', () => new WeakSet<object>());

/** The mark is kept beside the error, so that users' code sees no difference. */
export function markAnswer<Thrown>(thrown: Thrown): Thrown {
  if (typeof thrown === 'object' && thrown !== null) answers.add(thrown);
  return thrown;
}

/** `listed`: the classes of an option `errors`. Never throws. */
export function isAnswer(thrown: unknown, listed: readonly ErrorClass[] = []): boolean {
  try {
    if (isMismatch(thrown) || answers.has(thrown as object)) return true;
  } catch {
    // `instanceof` throws on a revoked proxy.
    return false;
  }
  return isOrWraps(thrown, [DoNotRetry, ...listed]);
}

/** Whether the error has one of these classes: itself, in a `cause`, in either part of a `SuppressedError`, or in all members of a group. */
export function isOrWraps(thrown: unknown, classes: readonly ErrorClass[]): boolean {
  const seen = new Map<unknown, boolean>();
  const matches = (error: unknown): boolean => {
    if (seen.has(error) || seen.size > CAUSES_MAX) return seen.get(error) === true;
    seen.set(error, false);
    const { cause, members, isSuppression } = partsOf(error);
    const isInMembers = (): boolean =>
      isSuppression ? members.some(matches) : members.length > 0 && members.every(matches);
    // A `RetryLater` asks for another try, whatever has caused it.
    const isMatch =
      classes.some((each) => error instanceof each) ||
      (fieldOf(error, 'name') !== 'RetryLater' && (matches(cause) || isInMembers()));
    seen.set(error, isMatch);
    return isMatch;
  };
  try {
    return matches(thrown);
  } catch {
    return false;
  }
}

/** Call with what a handler is about to throw, so that its agent knows an answer without knowing the type's `errors`. */
export function markIfListed<Thrown>(thrown: Thrown, listed: readonly ErrorClass[] | undefined): Thrown {
  return isAnswer(thrown, listed) ? markAnswer(thrown) : thrown;
}
