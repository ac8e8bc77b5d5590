/**
 * The JetStream limits of our account, read from the answer to `$JS.API.INFO` by the rules that nats-server enforces
 * (server/jetstream.go: `selectLimits`, `checkBytesLimits`, `wouldExceedLimits`).
 */
import { isRecord } from '../../domain/base/fields.ts';
import { ACCOUNT_FULL_REMEDY } from '../errors.ts';
import { numberAt, objectAt, type Json } from './jetstream-api.ts';

/** The limits on streams with a given number of replicas. Bytes are those of one replica. No limit: `Infinity`. */
export interface AccountLimits {
  /** Such as `R3`; null if the account has one set of limits for all streams. */
  readonly tier: string | null;
  readonly bytesMax: number;
  readonly bytesUsed: number;
  readonly bytesReserved: number;
  /** What a new stream may reserve. An upper bound: the server reports reservations without their replicas. */
  readonly bytesFree: number;
  readonly streamBytesMax: number;
  readonly streamsMax: number;
  readonly streamsFree: number;
  /** Applies to each stream, not to the account as a whole. */
  readonly consumersMax: number;
}

/** Null if the account has tiers, and none for this number of replicas. */
export function limitsOf(account: Json, replicas: number): AccountLimits | null {
  // With tiers, the limits at the top level are zero and mean nothing.
  const { tiers } = account;
  const tier = isRecord(tiers) ? `R${replicas}` : null;
  const usage = tier === null ? account : objectAt(account, 'tiers')[tier];
  if (!isRecord(usage)) return null;
  const limits = objectAt(usage, 'limits');
  const positive = (field: string): number => {
    const limit = numberAt(limits, field) ?? 0;
    return limit > 0 ? limit : Infinity;
  };
  // Usage counts every replica. So does the limit of an account without tiers; that of a tier is for one replica.
  const share = tier === null ? replicas : 1;
  const storageMax = numberAt(limits, 'max_storage') ?? -1;
  const bytesMax = storageMax < 0 ? Infinity : storageMax / share;
  const bytesUsed = (numberAt(usage, 'storage') ?? 0) / replicas;
  const bytesReserved = (numberAt(usage, 'reserved_storage') ?? 0) / share;
  const streamsMax = positive('max_streams');
  return {
    tier,
    bytesMax,
    bytesUsed,
    bytesReserved,
    bytesFree: Math.max(0, bytesMax - Math.max(bytesUsed, bytesReserved)),
    streamBytesMax: positive('storage_max_stream_bytes'),
    streamsMax,
    streamsFree: Math.max(0, streamsMax - (numberAt(usage, 'streams') ?? 0)),
    consumersMax: positive('max_consumers'),
  };
}

/** The numbers of replicas, of those that Conclave creates, for which the account has file storage. */
export function usableReplicas(account: Json): number[] {
  return [1, 3].filter((replicas) => (limitsOf(account, replicas)?.bytesMax ?? 0) > 0);
}

/** Why the account accepts no more messages for a stream with this number of replicas, or null. */
export function fullnessOf(account: Json, replicas: number): string | null {
  const limits = limitsOf(account, replicas);
  if (limits === null || limits.bytesUsed <= limits.bytesMax) return null;
  const [used, max] = [limits.bytesUsed, limits.bytesMax].map(Math.floor);
  return `the account holds ${used} bytes in JetStream, and may hold ${max}; ${ACCOUNT_FULL_REMEDY}`;
}
