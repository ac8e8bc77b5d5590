/** Checks that this release can read the ledger to its end. */
import { charts } from '../../../actors/table.ts';
import { HistoryChecker } from '../../domain/checks/history.ts';
import { newestBase, unshortened, type LedgerSource } from '../../runtime/reads/index.ts';
import { recordOf } from '../../wire/encoding/entry.ts';

/** Throws `NewerFormat` if a newer release has written to the ledger. Other faults are left to the other checks. */
export function requireKnownFormat(archive: LedgerSource): Promise<void> {
  return unshortened(async () => {
    const { first, last } = await archive.ends();
    const checker = new HistoryChecker(charts);
    const base = await newestBase(archive, { first, last });
    if (base !== null) checker.begin(base);
    const from = checker.state.sequence + 1;
    if (from < first) return;
    await archive.read({ from, to: last }, (sequence, data) => {
      checker.add(recordOf(sequence, data));
      return checker.newerFormat === null ? 'more' : 'enough';
    });
    if (checker.newerFormat !== null) throw checker.newerFormat;
  });
}
