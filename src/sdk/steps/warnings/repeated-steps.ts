/** Warns of steps that are tried again, and so repeat more or less than their code suggests. */
import type { WorkflowAttempt } from '../../../runtime/agent/workflows/workflow-attempt.ts';
import type { StepTry } from '../journal/operation.ts';

/** Call when the last of a step's tries has failed. If an inner step polls or reads, each try has had the answer of the first. */
export function warnOfSavedInnerSteps(attempt: WorkflowAttempt, { step, inner }: StepTry): void {
  const last = inner.at(-1);
  if (last?.hasRecordedEnd === true && last.running === null)
    attempt.warn(
      `step ${step} has used its tries, which did not run its inner step ${last.name} again; if that must be repeated, call its function directly`,
    );
}

/** Why the author of a step may not expect it to run again, and what prevents that. */
const surprises = {
  noRetries: {
    fact: 'has retries: 0',
    remedy: 'give it atMostOnce: true instead if it must not be repeated',
  },
  expectedError: {
    fact: 'threw an expected error',
    remedy: 'catch the error and go on, throw DoNotRetry, or give the step atMostOnce: true',
  },
  refusedResult: {
    fact: 'has had its effect, and its schema refused the result',
    remedy: 'correct the schema, validate the result after the step, or give the step atMostOnce: true',
  },
} as const;

export type Surprise = keyof typeof surprises;

export function warningOfRepeat(step: string, surprise: Surprise, by: string): string {
  const { fact, remedy } = surprises[surprise];
  return `step ${step} ${fact}, but ${by} runs it again; ${remedy}`;
}
