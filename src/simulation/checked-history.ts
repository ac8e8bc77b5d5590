/** Checks every entry of a fleet's ledger as the broker stores it, including entries that are later purged. */
import { charts } from '../../actors/table.ts';
import { HistoryChecker, type HistoryReport } from '../domain/checks/history.ts';
import type { Entry } from '../domain/base/events.ts';
import { recordOf } from '../wire/encoding/entry.ts';
import type { SimulatedLedger } from './broker/ledger.ts';

export class CheckedHistory {
  readonly #history = new HistoryChecker(charts);

  /** Reads from the first entry, so construct it before anything is purged. */
  constructor(ledger: SimulatedLedger, onEntry: (entry: Entry) => void) {
    ledger.stream.consume(1, {
      hear: ({ sequence, data }) => {
        const record = recordOf(sequence, data);
        this.#history.add(record);
        if (record.entry !== null) onEntry(record.entry);
      },
      gone: () => undefined,
    });
  }

  get report(): HistoryReport {
    return this.#history.report();
  }
}
