/** Checks that this release can read the ledger to its end. */
import { charts } from '../../../actors/table.ts';
import { HistoryChecker } from '../../domain/checks/history.ts';
import { unshortened, type Archive } from '../../sdk/ledger-archive.ts';

/** Throws `NewerFormat` if a newer release has written to the ledger. Other faults are left to the other checks. */
export function requireKnownFormat(archive: Archive): Promise<void> {
  return unshortened(async () => {
    const { first, last } = await archive.bounds();
    const checker = new HistoryChecker(charts);
    for await (const restored of archive.usableSnapshotsBefore({ first, upTo: last })) {
      checker.begin(restored);
      break;
    }
    const from = checker.state.sequence + 1;
    if (from < first) return;
    await archive.read({ from, last }, (record) => {
      checker.add(record);
      return checker.newerFormat === null ? 'more' : 'enough';
    });
    if (checker.newerFormat !== null) throw checker.newerFormat;
  });
}
