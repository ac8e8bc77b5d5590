/**
 * Reads each server's replica of a stream. Only the stream's leader answers `STREAM.MSG.GET`, so each server is made leader in
 * turn, and its leadership is checked before and after the read.
 */
import { connect, JSONCodec, type NatsConnection } from 'nats';
import { keyringOf } from '../../src/sdk/options/encryption-keys.ts';
import { openStored } from '../../src/sealing/stored.ts';
import { hashOf } from '../../src/wire/encoding/entry.ts';
import { serverNames, type ServerName } from '../support/cluster-servers.ts';

export interface ReplicaCopy {
  readonly server: ServerName;
  readonly first: number;
  readonly last: number;
  readonly slots: ReadonlyMap<number, Slot>;
}

export interface Slot {
  /** Hash of the entry's plain bytes. */
  readonly hash: string;
  /** Its headers and server timestamp. */
  readonly about: string;
}

interface StreamInfo {
  readonly cluster?: { readonly leader?: string };
  readonly state: { readonly first_seq: number; readonly last_seq: number };
}

interface StoredMessage {
  readonly message?: {
    readonly seq: number;
    readonly hdrs?: string;
    readonly data?: string;
    readonly time: string;
  };
}

const keys = keyringOf({});
const codec = JSONCodec<object>();
const API_MS = 5_000;
/** The number of concurrent reads. */
const WINDOW = 64;

/** The stream must not be written meanwhile. `onRetry` gets each error after which a replica is read again. */
export async function readReplicas(
  servers: readonly string[],
  stream: string,
  onRetry: (error: unknown) => void = () => undefined,
): Promise<readonly ReplicaCopy[]> {
  const nc = await connect({ servers: [...servers], waitOnFirstConnect: true });
  try {
    const copies: ReplicaCopy[] = [];
    for (const server of serverNames) copies.push(await readReplica(nc, stream, server, onRetry));
    return copies;
  } finally {
    await nc.close();
  }
}

/** Retries if the leader changed during the read. */
async function readReplica(
  nc: NatsConnection,
  stream: string,
  server: ServerName,
  onRetry: (error: unknown) => void,
): Promise<ReplicaCopy> {
  for (;;) {
    try {
      const info = await untilLedBy(nc, stream, server);
      const { first_seq: first, last_seq: last } = info.state;
      const slots = await readSlots(nc, stream, { first, last });
      const after = await infoOf(nc, stream);
      if (after.cluster?.leader === server && after.state.last_seq === last)
        return { server, first, last, slots };
    } catch (error) {
      // Requests go unanswered during a leader change.
      onRetry(`server ${server}: ${String(error)}`);
      await pause();
    }
  }
}

async function untilLedBy(nc: NatsConnection, stream: string, server: ServerName): Promise<StreamInfo> {
  for (;;) {
    const info = await infoOf(nc, stream);
    if (info.cluster?.leader === server) return info;
    await api(nc, `STREAM.LEADER.STEPDOWN.${stream}`, { placement: { preferred: server } });
    await pause();
  }
}

async function readSlots(
  nc: NatsConnection,
  stream: string,
  { first, last }: { readonly first: number; readonly last: number },
): Promise<ReadonlyMap<number, Slot>> {
  const slots = new Map<number, Slot>();
  let next = first;
  const queries = async (): Promise<void> => {
    while (next <= last) {
      const sequence = next;
      next += 1;
      const { message } = (await api(nc, `STREAM.MSG.GET.${stream}`, { seq: sequence })) as StoredMessage;
      const { hdrs = '', data = '', time = '' } = message ?? {};
      slots.set(sequence, {
        hash: hashOf(plainEntry(stream, sequence, Buffer.from(data, 'base64'))),
        about: `${hdrs} ${time}`,
      });
    }
  };
  await Promise.all(Array.from({ length: WINDOW }, queries));
  return slots;
}

/** Opens an entry of a run with `CONCLAVE_ENCRYPTION_KEYS`. */
function plainEntry(stream: string, sequence: number, data: Uint8Array): Uint8Array {
  const fleet = stream.replace(/^CONCLAVE_/, '');
  const stored = keys && openStored(keys, { fleet, kind: 'entry', place: sequence }, data);
  return stored?.kind === 'opened' ? stored.data : data;
}

const infoOf = async (nc: NatsConnection, stream: string): Promise<StreamInfo> =>
  (await api(nc, `STREAM.INFO.${stream}`, {})) as StreamInfo;

async function api(nc: NatsConnection, verb: string, body: object): Promise<object> {
  const { data } = await nc.request(`$JS.API.${verb}`, codec.encode(body), { timeout: API_MS });
  const answer = codec.decode(data) as { readonly error?: { readonly description: string } };
  if (answer.error !== undefined) throw new Error(`${verb}: ${answer.error.description}`);
  return answer;
}

const pause = (): Promise<void> => new Promise((resolve) => setTimeout(resolve, 200));
