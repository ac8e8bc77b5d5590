/**
 * Waits until a restored stream is complete on each of its servers. One server receives the dump, and the other replicas then copy from
 * it, in order. Until each has the last message, the loss of that one server can lose the stream.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { ConclaveError } from '../../domain/base/errors.ts';
import { probeReplica } from '../../nats/backup/replica-probe.ts';
import { describeStream, rangeOf, type StreamDescription } from '../../nats/backup/stream-admin.ts';
import { objectAt, type Json } from '../../nats/streams/jetstream-api.ts';
import { restoreMarkIn } from '../../nats/streams/restore-mark.ts';
import type { MessageRange } from './backup-folder.ts';
import type { Job } from './job.ts';

/** How long a cluster may take to settle a stream, beyond the time for copying it. */
export const CLUSTER_PATIENCE_MS = 60_000;
/** The slowest link and disk for which a restore waits. */
const slowest = { bytesPerMs: 500, syncMs: 10 } as const;
/** The pauses grow, because a cluster gives no consumer to a server that is still working on the previous request. */
const pause = { stepMs: 20, maxMs: 1_000 } as const;

/** Returns `unproven`, after a warning, if the replicas cannot be asked and only the stream's leader reports them as current. */
export async function awaitReplicas(
  { access, steps }: Job,
  { description, range }: { readonly description: StreamDescription; readonly range: MessageRange },
): Promise<'proven' | 'unproven'> {
  const stream = String(description.config['name']);
  const endsAt = performance.now() + CLUSTER_PATIENCE_MS + copyMsOf(description);
  /** The last sequence of each server that has answered a probe. */
  const stored = new Map<string, number>();
  let probedSince: number | null = null;
  for (let round = 0; ; round += 1) {
    await sleep(Math.min(round * pause.stepMs, pause.maxMs));
    const found = await describeStream(access, stream);
    if (found !== null && restoreMarkIn(found.config)?.id !== restoreMarkIn(description.config)?.id)
      throw new ConclaveError('CONFLICT', `stream ${stream} was replaced by another process`);
    let lack = found === null ? 'is missing' : lackOf(found, range);
    if (found !== null && lack === null) {
      const followers = followersOf(found).map(({ name }) => String(name));
      const behind = followers.filter((server) => (stored.get(server) ?? 0) < range.last);
      if (behind.length === 0) return 'proven';
      lack = `is not known to be complete on ${behind.join(' and ')}`;
      probedSince ??= performance.now();
      const probe = await probeReplica(access, stream);
      // A leaf node drops a forbidden request silently, so a long time without any answer counts as a refusal.
      const isRefused = probe.kind === 'refused' || performance.now() - probedSince > CLUSTER_PATIENCE_MS / 2;
      if (probe.kind === 'answered') stored.set(probe.server, probe.last);
      else if (isRefused && stored.size === 0) {
        steps.warn(
          `stream ${stream} is not proven to be complete on every replica: ${probe.reason}. ` +
            `Keep all servers running until /jsz?streams=1 of each shows its message ${range.last}`,
        );
        return 'unproven';
      }
    }
    if (performance.now() > endsAt) throw new ConclaveError('TIMEOUT', `stream ${stream} ${lack}`);
  }
}

/** The followers share the link of their leader. */
function copyMsOf({ config, state }: StreamDescription): number {
  const oneCopyMs = Number(state['bytes']) / slowest.bytesPerMs + Number(state['messages']) * slowest.syncMs;
  return (Number(config['num_replicas']) - 1) * oneCopyMs;
}

function followersOf(found: StreamDescription): Json[] {
  const { replicas } = objectAt(found, 'cluster');
  return Array.isArray(replicas) ? (replicas as Json[]) : [];
}

/** What a restored stream still lacks according to its leader, as a phrase that follows its name, or null. */
function lackOf(found: StreamDescription, range: MessageRange): string | null {
  const { first, last, messages } = rangeOf(found);
  if (last !== range.last || (messages > 0 && first > range.first) || (messages === 0 && range.first <= last))
    return `has the messages ${first} to ${last}, and the backup has ${range.first} to ${range.last}`;
  const isCurrent = ({ current, lag = 0 }: Json): boolean => current === true && lag === 0;
  const current = 1 + followersOf(found).filter(isCurrent).length;
  const wanted = Number(found.config['num_replicas']);
  return current >= wanted ? null : `has ${current} of its ${wanted} replicas`;
}
