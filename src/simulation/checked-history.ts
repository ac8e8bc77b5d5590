/** Checks every entry of a fleet's ledger as the broker stores it, including entries that are later purged. */
import { charts } from '../../actors/table.ts';
import type { Entry } from '../domain/base/events.ts';
import { HistoryChecker, type HistoryReport } from '../domain/checks/history.ts';
import { restore, snapshotOf } from '../domain/fleet/snapshot.ts';
import { recordOf } from '../wire/encoding/entry.ts';
import type { SimulatedLedger } from './broker/ledger.ts';

export class CheckedHistory {
  readonly #ledger: SimulatedLedger;
  readonly #onEntry: (entry: Entry) => void;
  readonly #open: (sequence: number, data: Uint8Array) => Uint8Array;
  #history = new HistoryChecker(charts);
  #lastHash = '';
  /** Those found before the latest restore. */
  #earlierProblems: readonly string[] = [];

  /** Reads from the first entry, so construct it before anything is purged. */
  constructor(
    ledger: SimulatedLedger,
    onEntry: (entry: Entry) => void,
    open = (_sequence: number, data: Uint8Array) => data,
  ) {
    this.#open = open;
    this.#ledger = ledger;
    this.#onEntry = onEntry;
    ledger.onBackUp(() => this.#backUp());
    this.#follow();
  }

  get report(): HistoryReport {
    const report = this.#history.report();
    const problems = [...this.#earlierProblems, ...report.problems];
    return { ...report, ok: problems.length === 0, problems };
  }

  #follow(): void {
    this.#ledger.stream.consume(this.#history.state.sequence + 1, {
      hear: ({ sequence, data }) => {
        const record = recordOf(sequence, this.#open(sequence, data));
        this.#history.add(record);
        this.#lastHash = record.hash;
        if (record.entry !== null) this.#onEntry(record.entry);
      },
      gone: () => undefined,
    });
  }

  /** After a restore, the check continues from the state at the backup. */
  #backUp(): () => void {
    const lastHash = this.#lastHash;
    const snapshot = structuredClone(snapshotOf(this.#history.state, { lastHash }));
    return () => {
      this.#earlierProblems = this.report.problems;
      this.#history = new HistoryChecker(charts);
      this.#history.begin(restore(structuredClone(snapshot)));
      this.#lastHash = lastHash;
      this.#follow();
    };
  }
}
