/** Records purges, to check invariant I13 of `src/runtime/ledger/snapshotter.ts`. */
import type { SimulatedLedger } from '../../../src/simulation/broker/ledger.ts';

export interface AskedPurge {
  readonly upTo: number;
  /** The sequence of the older of the two newest complete snapshots, or 0 if there are fewer than two. */
  readonly covered: number;
}

/** Reports each purge request as it reaches the broker, whether or not it succeeds. */
export function watchPurges(ledger: SimulatedLedger, hear: (asked: AskedPurge) => void): void {
  const purge = ledger.purge.bind(ledger);
  ledger.purge = (upTo) => {
    hear({ upTo, covered: ledger.snapshots.complete.at(-2)?.sequence ?? 0 });
    return purge(upTo);
  };
}
