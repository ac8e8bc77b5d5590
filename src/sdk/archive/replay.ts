/** Replays a fleet's ledger from NATS. Clients load this file too, so it imports the replay only when it runs. */
import { callback, flag, wholeNumber } from '../options/option-values.ts';
import { connectNames, checkConnect } from '../options/options.ts';
import { withArchive } from './ledger-archive.ts';
import type { Replayed, ReplayOptions } from './replay-archive.ts';

/**
 * Reconstructs the fleet's state at a past entry or time. Throws `NOT_FOUND` if there is no ledger, if the entry does not exist
 * yet, or if it was purged; the message then names the oldest available state. Throws `NO_NATS` if the ledger cannot be read, and
 * `LEDGER_BROKEN` if an entry cannot be applied.
 */
export async function replayLedger(options: ReplayOptions = {}): Promise<Replayed> {
  checkConnect(options, {
    ...connectNames,
    at: wholeNumber,
    untilMs: wholeNumber,
    stopAtDamage: flag,
    onProgress: callback,
  });
  return withArchive(options, async (archive) => {
    const { replayArchive } = await import('./replay-archive.ts');
    return replayArchive(archive, options);
  });
}
