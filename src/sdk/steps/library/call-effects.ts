/** Whether an actor's call can be rejected, and delivered again later, without repeating a side effect. */
import { hasEffect } from '../../../domain/workflows/step-kinds.ts';
import { mayRepeat, roleOf } from '../journal/declaration.ts';
import type { HeldSends } from '../journal/held-sends.ts';
import type { Journal } from '../journal/journal.ts';

export function mayHaveActed({ attempt, lifecycle, work }: Journal, held: HeldSends): boolean {
  const discarded = new Set(held.names);
  const isCovered = (name: string): boolean => mayRepeat(attempt.saved.get(name)?.journal?.undo);
  return (
    lifecycle.completed?.some((name) => !discarded.has(name)) === true ||
    // The handler gets no outcome of an inner step, nor of a child whose siblings have failed.
    attempt.saved
      .values()
      .some(
        ({ kind, journal }) => kind === 'step' && !mayRepeat(journal?.undo) && !isCovered(journal?.of ?? ''),
      ) ||
    attempt.messages.some(
      (each) =>
        each.kind === 'child' && each.status === 'completed' && !isCovered(each.key.replace(/\[\d+\]$/, '')),
    ) ||
    // A rejection gives up an awaited step that is between its tries.
    work.operations
      .values()
      .some(
        (each) =>
          hasEffect(each.kind) &&
          !mayRepeat(roleOf(each.scope?.operation ?? each)) &&
          !held.wouldDiscard(each) &&
          !(each.wait?.isPause === true && each.awaits > 0),
      )
  );
}
