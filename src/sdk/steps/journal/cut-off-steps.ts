/**
 * Finds the steps that the end of an earlier attempt may have cut off. They may have had their effect, so a cancellation lets them run
 * until their outcome is known.
 *
 * A plain step has no record of its beginning. Instead, the leader tells an attempt that an earlier one was lost, and the first steps
 * without a record then count as cut off. An attempt that stops before a step says so with a mark, and records the steps that have begun.
 */
import { recordKinds, type TryRecord } from '../../../domain/workflows/step-kinds.ts';
import type { SavedValue } from '../../../runtime/agent/workflows/workflow-attempt.ts';
import type { AttemptParts } from './attempt-parts.ts';
import type { Operation } from './operation.ts';
import { announceTry } from './try-records.ts';

const MARK = '(begun steps recorded)';

/** It holds for the attempts that know of the cancellation `at`, or else for the one after `attempt`. */
type Mark = { readonly at: number } | { readonly attempt: number };

export class CutOffSteps {
  readonly #parts: AttemptParts;
  readonly #followsLoss: boolean;
  #isMarked: boolean;

  constructor(parts: AttemptParts) {
    const { saved, cancellation, followsLoss = false, number } = parts.attempt;
    const mark =
      followsLoss || cancellation !== null ? (saved.get(MARK)?.value as Mark | undefined) : undefined;
    const isAfterHandBack = mark !== undefined && 'attempt' in mark && mark.attempt + 1 === number;
    this.#parts = parts;
    this.#isMarked = mark !== undefined && 'at' in mark && mark.at === cancellation?.at;
    this.#followsLoss = followsLoss && !this.#isMarked && !isAfterHandBack;
  }

  /** Call when the handler has begun an operation. `previous` is the one whose outcome has led to it. */
  begun(operation: Operation, saved: SavedValue | undefined, previous: Operation | undefined): void {
    const { kind, behaviour } = operation;
    // Only a step may have begun before the sleep that led to it was stored.
    const followsSleep = previous?.kind === 'sleep' && previous.isCutOff;
    operation.isPastLoss = previous?.isPastLoss === true || (followsSleep && kind !== 'step');
    if (behaviour.mayLackRecord === true && saved === undefined && !operation.isPastLoss)
      operation.isCutOff = this.#followsLoss || this.#parts.attempt.cancellation?.wasCutOff === true;
    if (kind !== 'step' || behaviour.stopsAtOnce === true) return;
    const record = saved?.kind === recordKinds.try ? (saved.value as TryRecord) : {};
    const { isRunning, isCutOff, until = 0, isFixed }: Partial<TryRecord> = record;
    // A step with `atMostOnce` has a record if it has begun.
    const mayHaveBegun = this.#followsLoss && !operation.isPastLoss && behaviour.atMostOnce !== true;
    const wasDue = isFixed !== true || until <= this.#parts.attempt.now();
    operation.isCutOff = (isRunning ?? isCutOff) === true || (mayHaveBegun && wasDue);
  }

  /** Call before a step's outcome is stored. It must not make the next step, which the cancellation prevents, look cut off. */
  markCancellation(ending: Operation, { isGivenUp = false } = {}): void {
    const { cancellation } = this.#parts.attempt;
    if (cancellation === null || this.#isMarked || ending.scope !== null) return;
    this.#isMarked = true;
    // Beside other work, another write may come before that of the outcome.
    this.#mark({ at: cancellation.at }, isGivenUp || this.#parts.work.operations.size === 1 ? ending : null);
  }

  /** Call before a leaving agent hands the task back in place of the next try of this step. */
  markHandBack(next: Operation): void {
    const { attempt, outbox } = this.#parts;
    if (this.#isMarked || attempt.isEnding || attempt.interruption !== null) return;
    this.#mark({ attempt: attempt.number }, next.isCutOff ? null : next);
    void outbox.flush();
  }

  #mark(value: Mark, except: Operation | null): void {
    const { names, outbox, work } = this.#parts;
    if (!names.reserveSpare(MARK)) return;
    for (const each of work.operations) {
      const hasBegun =
        each.kind === 'step' && each.state !== 'waiting' && (each.isCutOff || each.running !== null);
      if (hasBegun && each !== except && each.scope === null && !each.hasRecordedEnd)
        announceTry(
          this.#parts,
          each,
          (each.running?.try?.number ?? (each.saved?.journal?.tries ?? 0) + 1) - 1,
        );
    }
    outbox.add({ values: [{ name: MARK, kind: recordKinds.part, value }] }, 'lazily');
  }
}
