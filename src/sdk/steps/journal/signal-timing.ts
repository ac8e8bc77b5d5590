/**
 * Aborts the handler's signal at the same place in every attempt. A cancellation aborts it at once, and a handler that then calls
 * `signal.throwIfAborted()` begins its cleanup although no step has thrown `Cancelled`. Without a record of that place, a replay would
 * pass the same call, and go on with its ordinary work.
 */
import { recordKinds } from '../../../domain/workflows/step-kinds.ts';
import type { Operation } from './operation.ts';
import type { JournalParts } from './sequencer.ts';

const RECORD_NAME = '(signal aborted)';

interface AbortRecord {
  /** Ledger time of the cancellation. A task that has expired may be retried, and then cancelled. */
  readonly at: number;
  /** The id of the operation whose outcome the handler had got last, or null if it had got none. */
  readonly after: string | null;
}

export class SignalTiming {
  readonly #parts: JournalParts;
  /** Where an earlier attempt has aborted the signal, until this one has too. */
  #recorded: AbortRecord | undefined;
  #latest: Operation | undefined;

  constructor(parts: JournalParts) {
    const { cancellation, saved } = parts.attempt;
    const recorded =
      cancellation === null ? undefined : (saved.get(RECORD_NAME)?.value as AbortRecord | undefined);
    this.#parts = parts;
    this.#recorded = recorded?.at === cancellation?.at ? recorded : undefined;
  }

  /** Call for each outcome that the handler gets. */
  delivered(operation: Operation): void {
    this.#latest = operation;
  }

  /** Call when the cancellation arrives during an attempt. The record goes with the next write, and so precedes any cleanup. */
  abortNow(): void {
    const { attempt, cancellation, names, outbox, records } = this.#parts;
    if (attempt.cancellation !== null && names.reserveSpare(RECORD_NAME)) {
      const value: AbortRecord = { at: attempt.cancellation.at, after: this.#latest?.id ?? null };
      const part = {
        name: RECORD_NAME,
        kind: recordKinds.part,
        value,
        journal: { after: records.lastOrder },
      };
      outbox.add({ values: [part] }, 'lazily');
    }
    cancellation.signal();
  }

  /** Call between two turns. Returns whether it has aborted the signal, to which the handler may now react. */
  abortIfDue(): boolean {
    if (this.#recorded === undefined || this.#recorded.after !== (this.#latest?.id ?? null)) return false;
    this.#recorded = undefined;
    this.#parts.cancellation.signal();
    return true;
  }
}
