/** Whether an actor's call can be rejected, and delivered again later, without repeating a side effect. */
import { hasEffect } from '../../../domain/workflows/step-kinds.ts';
import type { Journal } from '../journal/journal.ts';

/** `heldSends` names the sends that a rejection discards. */
export function mayHaveActed({ attempt, lifecycle, work }: Journal, heldSends: readonly string[]): boolean {
  return (
    lifecycle.completed?.some((name) => !heldSends.includes(name)) === true ||
    // The handler gets no outcome of an inner step, nor of a child whose siblings have failed.
    attempt.saved.values().some(({ kind }) => kind === 'step') ||
    attempt.messages.some((each) => each.kind === 'child' && each.status === 'completed') ||
    // A rejection gives up an awaited step that is between its tries.
    work.operations
      .values()
      .some((each) => hasEffect(each.kind) && !(each.wait?.isPause === true && each.awaits > 0))
  );
}
