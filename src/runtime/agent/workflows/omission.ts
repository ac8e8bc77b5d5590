/** The warning for a handler that returns without a step which an earlier attempt has run. */
import { hasEffect } from '../../../domain/workflows/step-kinds.ts';
import type { WorkflowAttempt } from './workflow-attempt.ts';

/** A handler that continues from its own checkpoints need not ask for its earlier steps. */
export function usesCheckpoints({ isSavedRead, saved }: WorkflowAttempt): boolean {
  return isSavedRead && [...saved.values()].some(({ kind }) => kind === undefined);
}

export function warnOfOmission(attempt: WorkflowAttempt, step: string | undefined): void {
  if (step === undefined || usesCheckpoints(attempt)) return;
  attempt.warn(
    `the handler has returned without ${step}, which has run before; if changed code has repeated, reversed or left half done what that did, guard such a change with startVersion`,
    { isAboutReplay: true },
  );
}

/** Call when the handler has returned. One that has begun any step or wait has a journal, which knows more, and warns by itself. */
export function warnIfAllOmitted(attempt: WorkflowAttempt): void {
  if (attempt.writer !== null) return;
  warnOfOmission(attempt, [...attempt.saved].find(([, { kind }]) => hasEffect(kind))?.[0]);
}
