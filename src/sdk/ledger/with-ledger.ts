/** Opens a fleet's ledger on NATS for replay and verification. Creates no stream. */
import { openNatsPorts } from '../../nats/ports.ts';
import { realRandom } from '../../nats/random.ts';
import type { LedgerSource } from '../../runtime/reads/past/ledger-source.ts';
import { addressOf } from '../connect.ts';
import { defaultLog } from '../options/log.ts';
import { checkLedgerWay, type ConnectOptions } from '../fleet/options.ts';

/** Opens the ledger for the duration of `use`, which receives null if the fleet has no ledger yet. */
export async function withLedger<T>(
  options: Omit<ConnectOptions, 'settings'>,
  use: (source: LedgerSource | null) => Promise<T>,
): Promise<T> {
  checkLedgerWay(options);
  const log = options.log ?? defaultLog('archive');
  const ports = await openNatsPorts({
    ...addressOf(options, { role: 'archive', id: realRandom.id(), log }),
    mayCreate: false,
    acceptsSuperseded: true,
  });
  let source: LedgerSource | undefined;
  try {
    // Clients load this file too, and need no reader of the ledger.
    const { LedgerSource } = await import('../../runtime/reads/past/ledger-source.ts');
    source = new LedgerSource(ports.ledger, log);
    return await use((await source.exists()) ? source : null);
  } finally {
    source?.close();
    await ports.close();
  }
}
