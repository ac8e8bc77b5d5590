/** Warns of steps that are tried again, and then repeat less than their code suggests. */
import type { WorkflowAttempt } from '../../../runtime/agent/workflows/workflow-attempt.ts';
import type { Operation, StepTry } from '../journal/operation.ts';

/** Call when the last of a step's tries has failed. If an inner step polls or reads, each try has had the answer of the first. */
export function warnOfSavedInnerSteps(attempt: WorkflowAttempt, { step, inner }: StepTry): void {
  const last = inner.at(-1);
  if (last?.hasRecordedEnd === true && last.running === null)
    attempt.warn(
      `step ${step} has used its tries, which did not run its inner step ${last.name} again; if that must be repeated, call its function directly`,
    );
}

/** Call when the name of a failed step is used again. That is meant for another try, which needs the same key. Other work needs another. */
export function warnOfSharedKey(attempt: WorkflowAttempt, failed: Operation, next: Operation): void {
  const [before, now] = [String(failed.behaviour.fn), String(next.behaviour.fn)];
  if (before !== now && next.behaviour.fn?.length !== 0 && /\bkey\b/.test(now))
    attempt.warn(
      `step ${next.name} has another function than its failed use, but the same key, so a service may answer as it did then; if it is other work, give it its own name`,
    );
}
