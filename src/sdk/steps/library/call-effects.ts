/** Whether an actor's call can be rejected, and delivered again later, without repeating a side effect. */
import { hasEffect } from '../../../domain/workflows/step-kinds.ts';
import type { HeldSends } from '../journal/held-sends.ts';
import type { Journal } from '../journal/journal.ts';

export function mayHaveActed({ attempt, lifecycle, work }: Journal, held: HeldSends): boolean {
  const discarded = new Set(held.names);
  return (
    lifecycle.completed?.some((name) => !discarded.has(name)) === true ||
    // The handler gets no outcome of an inner step, nor of a child whose siblings have failed.
    attempt.saved.values().some(({ kind }) => kind === 'step') ||
    attempt.messages.some((each) => each.kind === 'child' && each.status === 'completed') ||
    // A rejection gives up an awaited step that is between its tries.
    work.operations
      .values()
      .some(
        (each) =>
          hasEffect(each.kind) &&
          !held.wouldDiscard(each) &&
          !(each.wait?.isPause === true && each.awaits > 0),
      )
  );
}
