/** Checks the entries of an open ledger, and the large values that they refer to. */
import { charts } from '../../../actors/table.ts';
import { ConclaveError } from '../../domain/base/errors.ts';
import type { Entry, LedgerEvent } from '../../domain/base/events.ts';
import { HistoryChecker, type HistoryReport } from '../../domain/checks/history.ts';
import { oldestBase } from '../../runtime/reads/past/base-states.ts';
import type { LedgerSource } from '../../runtime/reads/past/ledger-source.ts';
import { unshortened } from '../../runtime/reads/past/source.ts';
import { withValues } from '../../wire/encoding/codec.ts';
import { recordOf } from '../../wire/encoding/entry.ts';
import type { ConnectOptions } from '../fleet/options.ts';

export interface VerifyOptions extends Omit<ConnectOptions, 'settings'> {
  /** Called for each entry in order. Starts over if the ledger is compacted during verification. */
  readonly onEntry?: ((entry: Entry, sequence: number) => void) | undefined;
  /** Called after each entry with the number read and the total. */
  readonly onProgress?: ((read: number, total: number) => void) | undefined;
}

const PROBLEMS_SHOWN = 100;

/** `source` is null if the fleet has no ledger yet. */
export async function verifyEntries(
  source: LedgerSource | null,
  options: VerifyOptions,
): Promise<HistoryReport> {
  if (source === null) return new HistoryChecker(charts).report();
  return unshortened(() => check(source, options));
}

async function check(source: LedgerSource, { onEntry, onProgress }: VerifyOptions): Promise<HistoryReport> {
  const checker = new HistoryChecker(charts);
  const { first, last } = await source.ends();
  await source.requireReadable(last);
  if (first > 1) {
    // The oldest snapshot leaves the most entries to verify.
    const base = await oldestBase(source, first);
    if (base === null) throw uncovered(first);
    checker.begin(base);
  }
  const from = checker.state.sequence + 1;
  await source.read({ from, to: last }, (sequence, data) => {
    const record = recordOf(sequence, data);
    checker.add(record);
    if (record.entry !== null) onEntry?.(withAllValues(record.entry), record.sequence);
    onProgress?.(record.sequence - from + 1, last - from + 1);
    return 'more';
  });
  const report = checker.report();
  const { problems } = await source.inspectValues(checker.state, true, () => catchUp(source, checker));
  if (problems.length === 0) return report;
  return { ...report, ok: false, problems: [...report.problems, ...problems].slice(0, PROBLEMS_SHOWN) };
}

/** Adds the entries that were written during the check. */
async function catchUp(source: LedgerSource, checker: HistoryChecker): Promise<HistoryChecker['state']> {
  const { last } = await source.ends();
  await source.requireReadable(last);
  await source.read({ from: checker.state.sequence + 1, to: last }, (sequence, data) => {
    checker.add(recordOf(sequence, data));
    return 'more';
  });
  return checker.state;
}

/** Decodes payloads and results, which are stored as text. */
function withAllValues(entry: Entry): Entry {
  return { ...entry, events: entry.events.map(withValues) as LedgerEvent[] };
}

/** The error for purged entries that no snapshot covers. */
export function uncovered(first: number): ConclaveError {
  const message =
    `the ledger begins at entry ${first}, and no snapshot covers the entries before it: they were removed outside Conclave; ` +
    "restore the ledger and the other streams from a backup, or delete them with `nats stream rm`, which loses the fleet's tasks";
  return new ConclaveError('LEDGER_BROKEN', message);
}
