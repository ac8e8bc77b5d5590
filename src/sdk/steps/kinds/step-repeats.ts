/** Finds the repeats of a step that its author is unlikely to expect. */
import { isLibraryStep } from '../../options/step-defaults.ts';
import type { Journal } from '../journal/journal.ts';
import type { StepTry } from '../journal/operation.ts';
import type { StepOptions } from '../steps.ts';
import type { Surprise } from '../warnings/repeated-steps.ts';

export function hasNoRetries(step: StepOptions): boolean {
  return step.retries === 0 && !isLibraryStep(step);
}

/** Why a repeat after this failed try would be a surprise, or null. A try that fails after its function has returned was refused by the schema. */
export function surpriseOf(
  step: StepOptions,
  { hasReturned, isLast, isExpected }: Record<'isExpected' | 'hasReturned' | 'isLast', boolean>,
): Surprise | null {
  if (isLibraryStep(step)) return null;
  if (hasReturned) return 'refusedResult';
  // The step's own options have asked for the next try.
  if (!isLast) return null;
  if (isExpected) return 'expectedError';
  return hasNoRetries(step) ? 'noRetries' : null;
}

/** Prepares the warnings for a repeat of this failed try, which also repeats the inner steps whose failures are not stored. */
export function noteRepeat(
  { warnings, records }: Journal,
  { operation, inner }: StepTry,
  surprise: Surprise | null,
): void {
  operation.warnOfRepeat = (by) => {
    if (surprise !== null) warnings.repeating(operation.name, surprise, by);
    for (const each of inner)
      if (records.nameOf(each) === each.name)
        each.warnOfRepeat?.(`each repeat of its outer step ${operation.name}`);
  };
}
