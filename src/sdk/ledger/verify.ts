/** Reads a fleet's whole ledger from NATS and checks it. Clients load this file too, so it imports the checks only when they run. */
import type { HistoryReport } from '../../domain/checks/history.ts';
import type { VerifyOptions } from './verify-entries.ts';
import { withLedger } from './with-ledger.ts';
import { callback } from '../options/option-values.ts';
import { connectNames, checkConnect } from '../fleet/options.ts';

/**
 * Verifies the ledger from its first entry to its last or, if it was compacted, from its oldest usable snapshot, and then
 * every large value that it refers to. Throws `NO_NATS`
 * if it cannot be read, and `LEDGER_BROKEN` if no snapshot covers the purged entries.
 */
export async function verifyLedger(options: VerifyOptions = {}): Promise<HistoryReport> {
  checkConnect(options, { ...connectNames, onEntry: callback, onProgress: callback });
  return withLedger(options, async (source) => {
    const { verifyEntries } = await import('./verify-entries.ts');
    return verifyEntries(source, options);
  });
}
