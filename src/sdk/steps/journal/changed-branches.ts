/**
 * Notices that a replay takes a branch which contradicts work that has succeeded. Changed code may throw on a field that an old result
 * lacks, so that its `catch` refunds an order which has shipped. Or an added approval may time out, and reject an expense which is paid.
 * To the records, the refund and the rejection look like any added step. Only the handler's text shows that they run instead of a step that
 * has already run. The reverse happens too: an added fallback swallows a stored failure, and ships an order which has been refunded. Or a
 * raised limit leads past an approval, and pays an expense which has been rejected.
 */
import { ConclaveError } from '../../../domain/base/errors.ts';
import { hasEffect, isWait, recordKinds } from '../../../domain/workflows/step-kinds.ts';
import type { Alternative } from '../syntax/alternatives.ts';
import { isAmong, itemOf } from '../syntax/name-patterns.ts';
import { isClaimed, stepOf } from './divergence.ts';
import type { History, RecordedWork } from './history.ts';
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
  beganNew(operation: Operation, cause: Operation | null, replay: Replay): void {
    if (replay.history.unclaimed === 0 || replay.history.begunBy(operation.name) !== undefined) return;
    this.#checkOtherBranch(operation, cause, replay);
    this.#checkBypassedDecision(operation, replay);
    if (cause !== null && (cause.hasFailed || cause.isAdded)) this.#checkFallback(operation, cause, replay);
  }

  /** Doubts new work in a block that runs instead of work which has succeeded. */
  #checkOtherBranch(
    { kind, name }: Operation,
    cause: Operation | null,
    { history, divergence }: Replay,
  ): void {
    for (const alternative of this.#alternatives) {
      const item = itemOf(name, alternative.taken);
      if (item === null || isAmong(name, alternative.others) || !this.#isSuspect(alternative, cause))
        continue;
      const missed = missedEffectAmong(alternative.skipped, item, alternative, history);
      if (missed === undefined) continue;
      const what =
        alternative.kind === 'catch'
          ? `the replay begins ${kind} ${name} in a catch or finally without reaching ${missed.name}, which has succeeded; if changed code throws before that, as on the older shape of a saved result, correct it or guard it`
          : `${cause?.isAdded === true ? 'the new' : 'the failure of'} ${cause?.kind} ${cause?.name} leads to ${kind} ${name} instead of ${missed.name}, which has succeeded; guard the new decision`;
      divergence.raise({
        // Another branch of a `Promise.all`, or a later round of a loop, may still reach it.
        isResolved: () => isClaimed(missed),
        error: () => new ConclaveError('CONFLICT', `${what} with startVersion, and retry the task`),
      });
    }
  }

  /** Doubts new work that runs instead of a branch which the run has taken after a message or vote, if the replay has not passed that. */
  #checkBypassedDecision({ kind, name }: Operation, { history, divergence }: Replay): void {
    for (const alternative of this.#alternatives) {
      const { taken, skipped, others } = alternative;
      const item = alternative.kind === 'catch' || isAmong(name, taken) ? null : itemOf(name, skipped);
      const missed = item === null ? undefined : missedEffectAmong(taken, item, alternative, history);
      if (missed === undefined || isAmong(missed.name, others)) continue;
      const decision = missedDecisionBefore(missed, taken);
      if (decision === undefined) continue;
      const what = `the replay begins ${kind} ${name} without ${decision.name}, which has led to ${missed.name} instead`;
      divergence.raise({
        isResolved: () => isClaimed(decision) || isClaimed(missed),
        error: () =>
          new ConclaveError(
            'CONFLICT',
            `${what}; guard the changed condition with startVersion, and retry the task`,
          ),
      });
    }
  }

  /** Doubts new work that swallows a failure for which the run has compensated. */
  #checkFallback({ kind, name }: Operation, cause: Operation, { history, divergence }: Replay): void {
    for (const { recovering, undoing, others } of this.#alternatives) {
      if (!isAmong(name, recovering)) continue;
      const undone = history.entries.find(
        (each) =>
          hasEffect(each.saved.kind) &&
          !isAmong(each.name, others) &&
          isMissedAfterFailure(each, undoing, cause),
      );
      if (undone === undefined) continue;
      const what = `the new ${kind} ${name} goes on after a failure that has already led to ${undone.name}`;
      divergence.raise({
        // The new work may be the next job of a limiter, while the failure's own branch still reaches the compensation.
        isResolved: () => isClaimed(undone),
        error: () =>
          new ConclaveError('CONFLICT', `${what}; guard the fallback with startVersion, and retry the task`),
      });
    }
  }

  /**
   * A changed condition may be meant for open tasks too, and an added step may read a switch between two ways of doing the same. So an `if`
   * counts only after an added wait, or if it makes the handler end after an added step or a stored failure.
   */
  #isSuspect(alternative: Alternative, cause: Operation | null): boolean {
    if (alternative.kind === 'exit') return cause !== null && (cause.isAdded || cause.hasFailed);
    if (alternative.kind === 'branch') return cause?.isAdded === true && isWait(cause.kind);
    if (cause?.hasFailed === true && !cause.isAdded) this.#explained.add(alternative);
    return !this.#explained.has(alternative);
  }
}

/** An effect with one of these names that has ended, and that the replay has not reached. `item` has the placeholders of the new work. */
function missedEffectAmong(
  names: readonly RegExp[],
  item: string,
  { isInLoop }: Alternative,
  history: History,
): RecordedWork | undefined {
  // In a loop, the steps of later rounds still lie ahead, so only one with the same placeholders counts.
  const items = new Set<string | null>(isInLoop ? [item] : [item, '']);
  return history.entries.find(
    (each) =>
      !isClaimed(each) &&
      !each.isSkipped &&
      each.order < Infinity &&
      hasEffect(each.saved.kind) &&
      items.has(itemOf(each.name, names)),
  );
}

/** The latest `receive` or `ask` outside the block that has led to this entry, if the replay has reached nothing from there on. */
function missedDecisionBefore(entry: RecordedWork, block: readonly RegExp[]): RecordedWork | undefined {
  for (let each = entry.cause; each?.state === 'unclaimed'; each = each.cause)
    if ((each.saved.kind === 'receive' || each.saved.kind === 'ask') && !isAmong(each.name, block))
      return each;
  return undefined;
}

/** Whether the replay has delivered a failure, and has begun none of the `undoing` work that leads from there to this entry. */
function isMissedAfterFailure(entry: RecordedWork, undoing: readonly RegExp[], latest: Operation): boolean {
  let reached: RecordedWork | undefined = entry;
  while (reached?.state === 'unclaimed' && isAmong(stepOf(reached), undoing)) reached = reached.cause;
  if (reached === entry || reached?.state !== 'done') return false;
  // The record of a step's failure has a kind of its own. That of a failed child or request does not.
  return reached.saved.kind === recordKinds.failure || (latest.hasFailed && reached.name === latest.name);
}
