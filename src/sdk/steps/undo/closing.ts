/**
 * The end of a run that is being undone. Its record comes before every undo, and decides how the run ends. A later attempt runs the handler
 * only to get the undo functions, so no path of its code can go on from work that has been undone.
 */
import { hasEffect, isRunningTry, recordKinds } from '../../../domain/workflows/step-kinds.ts';
import { CLOSING_RECORD } from '../../../domain/workflows/undos.ts';
import type { AttemptBlame } from '../../../runtime/agent/workflows/workflow-attempt.ts';
import { Cancelled } from '../../../values/errors/cancelled.ts';
import { restored, storedError } from '../../../values/errors/stored-error.ts';
import { Deadline } from '../journal/deadline.ts';
import type { Journal } from '../journal/journal.ts';
import type { Operation } from '../journal/operation.ts';
import { announceTry } from '../journal/try-records.ts';
import { roleOf } from '../journal/declaration.ts';

const DROPPED_STEP_MS = 10_000;

interface Stored {
  /** The stored error with which the run ends, or null for `Cancelled`. */
  readonly error: unknown;
  readonly blame: AttemptBlame;
  /** The work that was under way has ended, so an undo may have begun. */
  readonly isSettled?: true;
}

export class Closing {
  readonly #journal: Journal;
  #stored: Stored;
  /** Only in the attempt whose handler has thrown it. */
  readonly #thrown: unknown;
  #deadline: Deadline | undefined;

  private constructor(journal: Journal, stored: Stored, thrown?: unknown) {
    this.#journal = journal;
    this.#stored = stored;
    this.#thrown = thrown;
  }

  /** Null unless an earlier attempt has begun to undo the run, or it is a call that has been dropped. */
  static restore(journal: Journal): Closing | null {
    const saved = journal.attempt.saved.get(CLOSING_RECORD);
    if (saved !== undefined) return new Closing(journal, saved.value as Stored);
    const isDropped = journal.attempt.instance?.droppedAt !== undefined;
    return isDropped ? new Closing(journal, { error: null, blame: {} }) : null;
  }

  /** Records the steps that are under way too, so that a step without a record has certainly not begun. */
  static begin(journal: Journal, thrown: unknown, blame: AttemptBlame): Closing {
    const error = thrown instanceof Cancelled ? null : storedError(thrown);
    const closing = new Closing(journal, { error, blame }, thrown);
    for (const each of journal.work.operations) {
      const { kind, scope, state, isCutOff, hasRecordedEnd, running, saved } = each;
      const hasBegun = state === 'running' || state === 'finished' || (state === 'held' && isCutOff);
      if (kind === 'step' && scope === null && hasBegun && !hasRecordedEnd)
        announceTry(journal, each, (running?.try?.number ?? (saved?.journal?.tries ?? 0) + 1) - 1);
    }
    closing.#store();
    return closing;
  }

  /** Whether this operation of the handler is given up. A step gets to the end of its try, and any other effect to its outcome. */
  withholds(operation: Operation): boolean {
    const { kind, scope, state, saved, tryRecord } = operation;
    if (scope !== null || roleOf(operation) === 'undoes') return false;
    const isDropped = this.#journal.attempt.instance?.droppedAt !== undefined;
    if (this.#stored.isSettled === true || isDropped || !hasEffect(kind)) return true;
    if (kind === 'step') return state === 'waiting' || !isRunningTry(tryRecord ?? saved?.value);
    return state === 'held' && saved === undefined;
  }

  /** Whether a step that the drop of its call has cut off may still be running, in the attempt that was aborted. If so, a turn follows. */
  awaitsDroppedStep(): boolean {
    const { attempt, scopes } = this.#journal;
    const until = (attempt.instance?.droppedAt ?? -Infinity) + DROPPED_STEP_MS;
    if (this.#stored.isSettled === true || until <= attempt.now()) return false;
    if (!attempt.saved.values().some(({ kind, value }) => kind === recordKinds.try && isRunningTry(value)))
      return false;
    (this.#deadline ??= new Deadline(attempt, 'ledger', () => scopes.handler.schedule())).fireBy(until);
    return true;
  }

  /** Call before the first undo. */
  settled(): void {
    if (this.#stored.isSettled === true) return;
    this.#stored = { ...this.#stored, isSettled: true };
    this.#store();
  }

  /** Call when every undo has run. */
  end(): void {
    const { attempt, outbox, cancellation, definition, lifecycle } = this.#journal;
    const { error, blame } = this.#stored;
    const thrown =
      this.#thrown ?? (error === null ? cancellation.error() : restored(error, definition.errors));
    // An actor goes on, and the write that ends its call removes the records.
    if (lifecycle.onMistake !== null) {
      this.#journal.undos = null;
      lifecycle.undone({ error: thrown, isExhausted: blame.isExhausted === true });
      return;
    }
    this.#store({ journal: { after: 0, undo: 'undone' } });
    void outbox.flush();
    void attempt.fail(thrown, { ...blame, isFinal: true });
  }

  #store(entry?: { readonly journal: { readonly after: number; readonly undo: 'undone' } }): void {
    const record = { name: CLOSING_RECORD, kind: recordKinds.part, value: this.#stored, ...entry };
    this.#journal.outbox.add({ values: [record] }, 'beforeEffects');
  }
}
