/**
 * Notices that a replay compensates for work that has succeeded. Changed code may throw where the run did not, for example on a field that
 * an old result lacks. Its `catch` then begins a refund, which to the records looks like any added step. Only the handler's text shows that
 * the step is in a `catch` or `finally`, and that the replay has left the `try` block before a step that has already run.
 */
import { ConclaveError } from '../../../domain/base/errors.ts';
import { hasEffect } from '../../../domain/workflows/step-kinds.ts';
import type { TryStatement } from '../syntax/try-statements.ts';
import { isClaimed } from './divergence.ts';
import type { Operation } from './operation.ts';
import type { Replay } from './replay.ts';

export class ChangedCatches {
  readonly #statements: readonly TryStatement[];
  /** The statements whose `catch` or `finally` has followed the failure of work that the run had too. */
  readonly #explained = new Set<TryStatement>();

  constructor(statements: readonly TryStatement[]) {
    this.#statements = statements;
  }

  /** Call when the handler begins work that has no record. `cause` is the end that it is reacting to. */
  beganNew({ kind, name }: Operation, cause: Operation | null, { history, divergence }: Replay): void {
    if (history.unclaimed === 0 || history.begunBy(name) !== undefined) return;
    for (const statement of this.#statements) {
      const item = itemOf(name, statement.recovering);
      if (item === null || itemOf(name, statement.others) !== null) continue;
      if (cause?.hasFailed === true && !cause.isAdded) this.#explained.add(statement);
      if (this.#explained.has(statement)) continue;
      const missed = history.entries.find(
        (each) =>
          !isClaimed(each) &&
          !each.isSkipped &&
          each.order < Infinity &&
          hasEffect(each.saved.kind) &&
          // In a loop, the steps of later items still lie ahead.
          new Set<string | null>(['', item]).has(itemOf(each.name, statement.guarded)),
      );
      if (missed === undefined) continue;
      divergence.raise({
        // Another branch in the block may still reach it.
        isResolved: () => isClaimed(missed),
        error: () =>
          new ConclaveError(
            'CONFLICT',
            `the replay begins ${kind} ${name} in a catch or finally without reaching ${missed.name}, which has succeeded; ` +
              'if changed code throws before that, as on the older shape of a saved result, correct it or guard it with startVersion, and retry the task',
          ),
      });
    }
  }
}

/** What the name has in place of the placeholders of the first pattern that matches, or null if none does. */
function itemOf(name: string, patterns: readonly RegExp[]): string | null {
  for (const pattern of patterns) {
    const match = pattern.exec(name);
    if (match !== null) return match.slice(1).join(' ');
  }
  return null;
}
