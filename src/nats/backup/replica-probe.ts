/**
 * Asks a replica of a stream what it has stored. Only the stream's leader answers other requests, and its `current` describes the Raft
 * log, which a restore bypasses. A consumer with one replica, however, is created on a random server of the stream, which answers from its
 * own store (`createGroupForConsumer` and `selectStartingSeqNo` in nats-server). One that wants only new messages begins after the last.
 */
import { realRandom } from '../random.ts';
import { isFault, numberAt, objectAt, whyNot } from '../streams/jetstream-api.ts';
import { ask, isForbidden, type StreamAccess } from './stream-admin.ts';

export type ProbeOutcome =
  | { readonly kind: 'answered'; readonly server: string; readonly last: number }
  /** `refused`: the user's permissions or the account's limits allow no such consumer. */
  | { readonly kind: 'refused' | 'failed'; readonly reason: string };

/** Another probe is better than a long wait, since it may reach another server. */
const TIMEOUT_MS = 3_000;
/** After this time, the server removes a consumer that could not be deleted. */
const LIFETIME_NS = 5e9;

export async function probeReplica(access: StreamAccess, stream: string): Promise<ProbeOutcome> {
  const brief = { ...access, timeoutMs: TIMEOUT_MS };
  const name = `restore-${realRandom.id()}`;
  const config = {
    name,
    deliver_policy: 'new',
    ack_policy: 'none',
    num_replicas: 1,
    mem_storage: true,
    inactive_threshold: LIFETIME_NS,
  };
  const created = await ask(brief, `CONSUMER.CREATE.${stream}.${name}`, { stream_name: stream, config });
  if (isForbidden(created))
    return {
      kind: 'refused',
      reason: 'these credentials may not create consumers of it, unlike the role storage-admin',
    };
  if (created.kind !== 'answer') {
    const isLimited = isFault(created, 'tooManyConsumers') || isFault(created, 'noTier');
    return { kind: isLimited ? 'refused' : 'failed', reason: whyNot(created) };
  }
  await ask(brief, `CONSUMER.DELETE.${stream}.${name}`);
  const { leader: server } = objectAt(created.body, 'cluster');
  const last = numberAt(objectAt(created.body, 'delivered'), 'stream_seq');
  if (typeof server === 'string' && last !== null) return { kind: 'answered', server, last };
  return { kind: 'failed', reason: "the consumer's description lacks its server or its position" };
}
