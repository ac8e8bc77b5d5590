/** Chooses the size and replicas of the streams that a new fleet needs from the account's limits, or explains why they do not fit. */
import { LEDGER_BYTES_DEFAULT, LEDGER_BYTES_MIN, mebibytes, MIB } from '../../domain/capacity/ledger-size.ts';
import { limitsOf, usableReplicas, type AccountLimits } from './account.ts';
import type { JetStreamFault } from '../errors.ts';
import type { ApiFault, ApiOutcome, Json } from './jetstream-api.ts';
import type { StreamConfig, DesiredStream } from './stream-config.ts';
import { streamTable } from './stream-table.ts';
import type { ServerInfo } from '../connection/client.ts';

const STREAMS_NEEDED = Object.values(streamTable).filter(({ isNeededAtStart }) => isNeededAtStart).length;

/** What a new or restored stream gets, unless the server refuses it. */
export const REPLICAS_DEFAULT = 3;

/** The refusals that fewer replicas may avoid. A server that is only offline, or silent, is no reason to keep one copy for good. */
const refusalsOfReplicas: ReadonlySet<JetStreamFault> = new Set([
  'noCluster',
  'noPeers',
  'noTier',
  'noStorage',
  'streamTooLarge',
  'tooManyStreams',
] as const);

export function refusesReplicas(outcome: ApiOutcome): outcome is ApiFault {
  return outcome.kind === 'fault' && refusalsOfReplicas.has(outcome.fault);
}

/** Whether the streams go to this server or its cluster, rather than across a leaf node's link. */
export function hasStreams(server: ServerInfo | undefined, jetstreamDomain: string | undefined): boolean {
  return server?.jetstream === true && (jetstreamDomain ?? server.domain) === server.domain;
}

/** Whether the streams go to this very server, and it is in no cluster. */
export function isStandalone(server: ServerInfo | undefined, jetstreamDomain: string | undefined): boolean {
  return hasStreams(server, jetstreamDomain) && server?.cluster === undefined;
}

export interface StreamPlan {
  readonly kind: 'plan';
  readonly replicas: number;
  readonly bytesMax: number;
}

export interface PlanFacts {
  readonly desired: Pick<DesiredStream, 'replicas' | 'bytesMax'>;
  /** The answer to `$JS.API.INFO`, or null if there was none. */
  readonly account: Json | null;
  /** The configuration of the snapshot stream, if it exists. The ledger then matches it. */
  readonly snapshots: StreamConfig | null;
}

/** Returns a fault if the server would reject the streams, so that nothing is created in that case. */
export function planStreams({ desired, account, snapshots }: PlanFacts): StreamPlan | ApiFault {
  const usable = account === null ? [] : usableReplicas(account);
  const replicas = desired.replicas ?? usable[0] ?? 1;
  const limits = account === null ? undefined : limitsOf(account, replicas);
  if (limits === null) {
    const others = usable.length === 0 ? '' : `, only for ${usable.join(' and ')}`;
    return fault('noTier', `the account has no JetStream tier for ${replicas} replicas${others}`);
  }
  if (limits !== undefined && limits.streamsFree < STREAMS_NEEDED - (snapshots === null ? 0 : 1)) {
    const reason = `a fleet needs ${STREAMS_NEEDED} streams, and the account has ${limits.streamsFree} of ${limits.streamsMax} left`;
    return fault('tooManyStreams', reason);
  }
  if (snapshots !== null) {
    const size = Number(snapshots['max_bytes']);
    const matching = size >= LEDGER_BYTES_MIN ? Math.min(size, LEDGER_BYTES_DEFAULT) : LEDGER_BYTES_DEFAULT;
    return { kind: 'plan', replicas, bytesMax: desired.bytesMax ?? matching };
  }
  if (limits === undefined)
    return { kind: 'plan', replicas, bytesMax: desired.bytesMax ?? LEDGER_BYTES_DEFAULT };
  const bytesMax = desired.bytesMax ?? fittingBytes(limits);
  return shortageOf(limits, bytesMax) ?? { kind: 'plan', replicas, bytesMax };
}

/** The default if it fits. Otherwise half of the free storage stays free, for other fleets and streams. */
function fittingBytes({ bytesFree, streamBytesMax }: AccountLimits): number {
  const wanted = Math.min(LEDGER_BYTES_DEFAULT, streamBytesMax);
  const bytes =
    STREAMS_NEEDED * wanted <= bytesFree ? wanted : Math.floor(bytesFree / 2 / STREAMS_NEEDED / MIB) * MIB;
  return Math.max(LEDGER_BYTES_MIN, bytes);
}

function shortageOf({ bytesFree, streamBytesMax }: AccountLimits, bytesMax: number): ApiFault | null {
  const needed = `a fleet needs ${STREAMS_NEEDED} streams of ${mebibytes(bytesMax)}`;
  if (bytesMax > streamBytesMax)
    return fault('streamTooLarge', `${needed}, and the account allows ${mebibytes(streamBytesMax)} for each`);
  if (STREAMS_NEEDED * bytesMax > bytesFree)
    return fault('noStorage', `${needed}, and the account has room for ${mebibytes(bytesFree)}`);
  return null;
}

function fault(name: JetStreamFault, reason: string): ApiFault {
  return { kind: 'fault', fault: name, reason };
}
