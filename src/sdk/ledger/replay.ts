/** Replays a fleet's ledger from NATS. Clients load this file too, so it imports the replay only when it runs. */
import type { DeploymentHistory } from '../../runtime/reads/past/deployments.ts';
import { callback, flag, wholeNumber } from '../options/option-values.ts';
import { connectNames, checkConnect, type ConnectOptions } from '../fleet/options.ts';
import { withLedger } from './with-ledger.ts';
import type { Replayed, ReplayOptions } from './replay-entries.ts';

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
  return withLedger(options, async (source) => {
    const { replayEntries } = await import('./replay-entries.ts');
    return replayEntries(source, options);
  });
}

/**
 * Lists the deployments and rollbacks of all task types, as the console's time line marks them. It reads the whole retained ledger,
 * needs no leader, and throws as `replayLedger` does.
 */
export async function readDeployments(options: ConnectOptions = {}): Promise<DeploymentHistory> {
  checkConnect(options, connectNames);
  const { withChronicle } = await import('./replay-entries.ts');
  return withChronicle(options, (chronicle) => chronicle.deployments());
}
