/** Describes the broker that holds the ledger, from its version and the stream configuration that it reports. */
import type { ConclaveError } from '../../domain/base/errors.ts';
import type { Broker, Fsync } from '../../domain/health/durability.ts';
import type { ServerInfo } from '../connection/client.ts';
import { isDurableVersion, isVersion } from '../server/server-version.ts';
import { restoreMarkIn } from '../streams/restore-mark.ts';
import type { StreamConfig } from '../streams/stream-config.ts';

export interface BrokerFacts {
  readonly version: string | undefined;
  readonly config: StreamConfig;
  /** Asserted by the operator or known for a private server; otherwise undefined. */
  readonly fsync: Fsync | undefined;
  /** What is wrong with the configuration. */
  readonly mismatch: ConclaveError | null;
}

export function brokerOf({ version, config, fsync, mismatch }: BrokerFacts): Broker {
  const restore = restoreMarkIn(config);
  return {
    version: version ?? null,
    isSound: isSound(version),
    replicas: Number(config['num_replicas']),
    storage: String(config['storage']),
    bytesMax: Number(config['max_bytes']),
    fsync: fsync ?? null,
    faults: mismatch === null ? [] : [mismatch.message],
    ...(restore !== null && { restore }),
  };
}

/** True for a standalone server without JetStream. In a cluster, other servers may provide it. */
export function lacksJetStream(info: ServerInfo | undefined): boolean {
  return info !== undefined && info.jetstream !== true && info.cluster === undefined;
}

/** Whether the version is durable, or null if it is missing or cannot be parsed. */
export function isSound(version: string | undefined): boolean | null {
  if (version === undefined || !isVersion(version)) return null;
  return isDurableVersion(version);
}
