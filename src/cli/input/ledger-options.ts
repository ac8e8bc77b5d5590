/** Reads from the configuration where a new ledger is to be created. */
import { given } from '../../domain/base/fields.ts';
import type { StreamPlacement } from '../../nats/streams/stream-config.ts';
import type { Configuration } from '../config/configuration.ts';

export function ledgerPlacementOf(configuration: Configuration): StreamPlacement | undefined {
  const cluster = configuration.value('agent.ledgerCluster');
  const tags = configuration.given('agent.ledgerTags');
  const isPlaced = cluster !== undefined || tags !== undefined;
  return isPlaced ? given({ cluster, tags }) : undefined;
}
