/** Moves a stream's dump between a server and a file, with JetStream's requests for snapshots and restores. */
import { createHash } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { createInbox } from 'nats';
import { ConclaveError } from '../../domain/base/errors.ts';
import { byteSize } from '../../lib/byte-size.ts';
import { untilAborted } from '../../lib/until-aborted.ts';
import type { BusRequest, RequestOutcome } from '../../ports.ts';
import { statusOf } from '../bus/message.ts';
import { faultOf } from '../errors.ts';
import { isFault, readOutcome, type ApiOutcome } from '../streams/jetstream-api.ts';
import { DamagedDump, decodedSizeCounter } from './s2.ts';
import {
  answerOf,
  ask,
  descriptionIn,
  errorFor,
  type StreamAccess,
  type StreamDescription,
} from './stream-admin.ts';
import { formatOf } from './stream-dump.ts';
import { chunksOf } from './upload-chunks.ts';
import { UploadWindow } from './upload-window.ts';
import { refusesReplicas } from '../streams/stream-plan.ts';
import { NoCapacity } from './no-capacity.ts';

/** A server gives up if one chunk takes five seconds, so this size needs a link of about 30 KB/s. */
const CHUNK_BYTES = 131_072;
/**
 * The most that is in flight, in either direction. A server closes a connection that does not take what is queued for it within
 * `write_deadline` (10 s), so its default window of 8 MiB needs 840 KB/s, and this one 210 KB/s.
 */
const WINDOW_BYTES = 2 * 1024 ** 2;
const SILENCE_MS = 60_000;
/** A server before 2.15 unpacks the dump only after its last chunk. */
const UNPACK_MS = 3_600_000;
/** A server abandons a restore whose first chunk has not come within five seconds. */
const firstChunk = { patienceMs: 5_000, pauseMs: 25 } as const;
/** The status of the empty message that ends a dump. It has none if the dump fits in one chunk. */
const endStatus = { none: 0, complete: 204, tooSlow: 408 } as const;

export type ShowBytes = (done: number, total: number) => void;

export interface Download {
  readonly description: StreamDescription;
  readonly bytes: number;
  readonly sha256: string;
}

/** Writes the stream's dump, without its consumers, to an open file. */
export async function downloadStream(
  access: StreamAccess,
  { stream, fd, show }: { readonly stream: string; readonly fd: number; readonly show: ShowBytes },
): Promise<Download> {
  const what = `stream ${stream} cannot be copied`;
  const inbox = createInbox(access.inboxPrefix);
  const hash = createHash('sha256');
  const decodedSize = decodedSizeCounter();
  let [bytes, total] = [0, 0];
  const { promise: ended, resolve: end } = Promise.withResolvers<Error | null>();
  const fail = (why: string): void => end(new ConclaveError('NO_NATS', `${what}: ${why}`));
  const silence = setTimeout(() => fail('the server stopped sending'), SILENCE_MS + access.timeoutMs);
  // Chunks that were under way are lost with the connection.
  const status = access.bus.onStatus(() => access.bus.isOnline || fail('the connection was lost'));
  const chunks = access.bus.subscribe(inbox, (message) => {
    const { data } = message;
    if (data.length === 0) {
      const code = statusOf(message);
      if (code === endStatus.none || code === endStatus.complete) end(null);
      else if (code === endStatus.tooSlow) fail('the server had no acknowledgement of a chunk in time');
      else fail(`the server ended with status ${code}; its log has the reason`);
      return;
    }
    try {
      // A blocking write holds the server back, so that a slow disk cannot fill the memory.
      writeFileSync(fd, data);
    } catch (error) {
      end(error as Error);
      return;
    }
    message.respond(new Uint8Array(0));
    silence.refresh();
    hash.update(data);
    bytes += data.length;
    show(Math.min(decodedSize(data), total), total);
  });
  try {
    const answer = answerOf(access, await askForSnapshot(access, stream, inbox), what);
    const { config, state } = descriptionIn(answer);
    total = Number(state['bytes']);
    const failure = await untilAborted(ended, access.signal);
    if (failure !== null) throw failure;
    return { description: { config, state }, bytes, sha256: hash.digest('hex') };
  } finally {
    clearTimeout(silence);
    status.close();
    chunks.close();
  }
}

async function askForSnapshot(access: StreamAccess, stream: string, inbox: string): Promise<ApiOutcome> {
  const chunkSize = Math.min(CHUNK_BYTES, access.bus.payloadBytesMax);
  const request = { deliver_subject: inbox, no_consumers: true, chunk_size: chunkSize };
  const verb = `STREAM.SNAPSHOT.${stream}`;
  const outcome = await ask(
    access,
    verb,
    { ...request, window_size: WINDOW_BYTES },
    { beginsTransfer: true },
  );
  // 10025: an older server has a fixed window, and refuses a field that it does not know.
  const isOlder = outcome.kind === 'fault' && outcome.code === 10_025;
  return isOlder ? ask(access, verb, request, { beginsTransfer: true }) : outcome;
}

export interface Upload {
  readonly description: StreamDescription;
  readonly path: string;
  /** Whether it is known that no frame of the dump has many messages. */
  readonly isSparse: boolean;
  readonly bytes: number;
  readonly show: ShowBytes;
}

/** Creates a stream from a dump. The server takes the configuration from `description`, and only the messages from the dump. */
export async function uploadStream(access: StreamAccess, upload: Upload): Promise<'created' | 'nameTaken'> {
  const { config, state } = upload.description;
  const stream = String(config['name']);
  const accepted = (outcome: ApiOutcome) => {
    const [advised, what] = [
      withRemedy(outcome, Number(config['max_bytes'])),
      `stream ${stream} cannot be restored`,
    ];
    if (refusesReplicas(advised)) throw new NoCapacity(errorFor(access, advised, what));
    return answerOf(access, advised, what);
  };
  // A tar file is unpacked into files, without a sync for each message.
  const mayBeDense = !upload.isSparse && (await formatOf(upload.path)) === 'messages';
  const begun = await ask(access, `STREAM.RESTORE.${stream}`, { config, state }, { beginsTransfer: true });
  if (isFault(begun, 'streamExists')) return 'nameTaken';
  const subject = String(accepted(begun)['deliver_subject']);
  const window = new UploadWindow(WINDOW_BYTES);
  /** For each chunk in flight, oldest first, the function that waits for its acknowledgement. */
  const pending: (() => Promise<void>)[] = [];
  const sendAll = async (): Promise<void> => {
    let sendChunk = sendFirstChunk;
    for await (const chunk of chunksOf(
      upload.path,
      mayBeDense,
      Math.min(CHUNK_BYTES, access.bus.payloadBytesMax),
    )) {
      while (!window.isOpen(performance.now())) await pending.shift()?.();
      const acknowledged = window.sent(chunk);
      const answered = sendChunk(access, { subject, data: chunk.data, timeoutMs: SILENCE_MS });
      sendChunk = send;
      pending.push(async () => {
        const outcome = await answered;
        // The acknowledgement of a chunk is empty.
        if (outcome.kind !== 'reply' || outcome.data.length > 0) accepted(readOutcome(outcome));
        acknowledged(performance.now());
      });
      upload.show(chunk.fileBytes, upload.bytes);
    }
    for (const confirm of pending) await confirm();
    accepted(readOutcome(await send(access, { subject, data: new Uint8Array(0), timeoutMs: UNPACK_MS })));
  };
  // The server stores the messages in the loop that reads the connection, so a slow disk delays its pongs.
  await access.bus.excusingSilence(sendAll).catch((error: unknown) => {
    if (!(error instanceof DamagedDump)) throw error;
    throw new ConclaveError('LEDGER_BROKEN', `the archive of stream ${stream} ${error.message}`);
  });
  return 'created';
}

/**
 * In a cluster, the reply that names the subject takes the system account's route, and can overtake the subscription to that subject, which
 * takes another. A chunk without responders has reached nobody, and the window holds the second chunk back until the first is acknowledged,
 * so a resend can neither repeat nor reorder any bytes.
 */
async function sendFirstChunk(access: StreamAccess, request: BusRequest): Promise<RequestOutcome> {
  const endsAt = performance.now() + firstChunk.patienceMs;
  for (;;) {
    const outcome = await send(access, request);
    if (outcome.kind !== 'noResponders' || performance.now() >= endsAt) return outcome;
    await sleep(firstChunk.pauseMs);
  }
}

function send({ bus }: StreamAccess, request: BusRequest): Promise<RequestOutcome> {
  return new Promise((resolve) => {
    // A reply that was lost with the connection never comes.
    const status = bus.onStatus(() => {
      if (bus.isOnline) return;
      abandon();
      finish({ kind: 'offline' });
    });
    const finish = (outcome: RequestOutcome): void => {
      status.close();
      resolve(outcome);
    };
    const abandon = bus.request({ ...request, endsIfForbidden: true }, finish);
  });
}

function withRemedy(outcome: ApiOutcome, bytesMax: number): ApiOutcome {
  if (outcome.kind !== 'fault') return outcome;
  const advised = (remedy: string): ApiOutcome => ({
    ...outcome,
    fault,
    reason: `${outcome.reason}; ${remedy}`,
  });
  // The error of a failed restore has the code of its cause only in its text.
  const cause = /\((10\d{3})\)/.exec(outcome.reason)?.[1];
  const fault =
    cause === undefined ? outcome.fault : faultOf({ err_code: Number(cause), description: outcome.reason });
  if (fault === 'noCluster') return advised('this server is not part of a cluster: use --replicas 1');
  if (fault === 'noTier') return advised('set --replicas to a number that the account allows');
  if (fault === 'noPeers') return advised("--no-placement drops the backup's cluster and tags");
  if (fault === 'noStorage' || fault === 'streamTooLarge')
    return advised(
      `it reserves ${byteSize(bytesMax)}, so raise the storage limits of the servers or the account`,
    );
  return outcome;
}
