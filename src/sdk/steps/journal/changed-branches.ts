/**
 * Notices that a replay takes a branch which contradicts work that has succeeded. Changed code may throw on a field that an old result
 * lacks, so that its `catch` refunds an order which has shipped. Or an added approval may time out, and reject an expense which is paid.
 * To the records, the refund and the rejection look like any added step. Only the handler's text shows that they run instead of a step that
 * has already run.
 */
import { ConclaveError } from '../../../domain/base/errors.ts';
import { hasEffect, isWait } from '../../../domain/workflows/step-kinds.ts';
import type { Alternative } from '../syntax/alternatives.ts';
import { isAmong, itemOf } from '../syntax/name-patterns.ts';
import { isClaimed } from './divergence.ts';
import type { Operation } from './operation.ts';
import type { Replay } from './replay.ts';

export class ChangedBranches {
  readonly #alternatives: readonly Alternative[];
  /** Each `catch` or `finally` that has followed the failure of work which the run had too. */
  readonly #explained = new Set<Alternative>();

  constructor(alternatives: readonly Alternative[]) {
    this.#alternatives = alternatives;
  }

  /** Call when the handler begins work that has no record. `cause` is the end that it is reacting to. */
  beganNew(operation: Operation, cause: Operation | null, { history, divergence }: Replay): void {
    const { kind, name } = operation;
    if (history.unclaimed === 0 || history.begunBy(name) !== undefined) return;
    for (const alternative of this.#alternatives) {
      const item = itemOf(name, alternative.taken);
      if (item === null || isAmong(name, alternative.others) || !this.#isSuspect(alternative, cause))
        continue;
      // In a loop, the steps of later rounds still lie ahead, so only one with the same placeholders counts.
      const items = new Set<string | null>(alternative.isInLoop ? [item] : [item, '']);
      const missed = history.entries.find(
        (each) =>
          !isClaimed(each) &&
          !each.isSkipped &&
          each.order < Infinity &&
          hasEffect(each.saved.kind) &&
          items.has(itemOf(each.name, alternative.skipped)),
      );
      if (missed === undefined) continue;
      const what =
        alternative.kind === 'catch'
          ? `the replay begins ${kind} ${name} in a catch or finally without reaching ${missed.name}, which has succeeded; if changed code throws before that, as on the older shape of a saved result, correct it or guard it`
          : `the new ${cause?.kind} ${cause?.name} leads to ${kind} ${name} instead of ${missed.name}, which has succeeded; guard the new decision`;
      divergence.raise({
        // Another branch of a `Promise.all`, or a later round of a loop, may still reach it.
        isResolved: () => isClaimed(missed),
        error: () => new ConclaveError('CONFLICT', `${what} with startVersion, and retry the task`),
      });
    }
  }

  /**
   * A changed condition may be meant for open tasks too, and an added step may read a switch between two ways of doing the same. So an `if`
   * counts only after an added wait, or if an added step makes the handler end.
   */
  #isSuspect(alternative: Alternative, cause: Operation | null): boolean {
    if (alternative.kind !== 'catch')
      return cause?.isAdded === true && (alternative.kind === 'exit' || isWait(cause.kind));
    if (cause?.hasFailed === true && !cause.isAdded) this.#explained.add(alternative);
    return !this.#explained.has(alternative);
  }
}
