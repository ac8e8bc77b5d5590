/** What is seen of the broker that holds the ledger: its version, and the stream's configuration as it says it is. */
import type { ConclaveError } from '../../domain/model/errors.ts';
import type { Broker, Fsync } from '../../domain/health/durability.ts';
import type { ServerInfo } from '../connection/client.ts';
import { isDurableVersion, isVersion } from '../server/server-version.ts';
import type { StreamConfig } from '../streams/stream-config.ts';

export interface BrokerFacts {
  readonly version: string | undefined;
  readonly config: StreamConfig;
  /** Asserted or known; undefined: neither. */
  readonly fsync: Fsync | undefined;
  /** What is wrong with the configuration. */
  readonly mismatch: ConclaveError | null;
}

export function brokerOf({ version, config, fsync, mismatch }: BrokerFacts): Broker {
  return {
    version: version ?? null,
    isSound: isSound(version),
    replicas: Number(config['num_replicas']),
    storage: String(config['storage']),
    bytesMax: Number(config['max_bytes']),
    fsync: fsync ?? null,
    faults: mismatch === null ? [] : [mismatch.message],
  };
}

/** The server says that it has none, and is alone: others of a cluster may have it. */
export function lacksJetStream(info: ServerInfo | undefined): boolean {
  return info !== undefined && info.jetstream !== true && info.cluster === undefined;
}

/** Null: it does not say which version it has, in a form that we know. */
export function isSound(version: string | undefined): boolean | null {
  if (version === undefined || !isVersion(version)) return null;
  return isDurableVersion(version);
}
