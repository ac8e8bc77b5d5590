/** Stores snapshot parts as messages in a separate JetStream stream, over one ledger connection. */
import type { Snapshots, Unavailable } from '../../ports.ts';
import { snapshotBytesMax } from '../../snapshots/manifest.ts';
import type { PartsFound, PartStore, SnapshotPart, StoredPart } from '../../snapshots/parts.ts';
import { SnapshotProtocol } from '../../snapshots/protocol.ts';
import { answerTo, available, Abandoned, run, type Coroutine } from '../../coroutine.ts';
import { realClock } from '../clock.ts';
import { reasonOf } from '../errors.ts';
import {
  askJetStream,
  callApi,
  dataOf,
  isFault,
  objectAt,
  whyNot,
  type Json,
  type SendRequest,
} from '../streams/jetstream-api.ts';
import { fence, type NatsLog } from '../log.ts';
import { realRandom } from '../random.ts';
import type { SnapshotSubjects } from './snapshot-subjects.ts';
import type { DesiredStream } from '../streams/stream-config.ts';
import { createStream } from '../streams/stream-creation.ts';
import { setUpStream } from '../streams/stream-setup.ts';

/** Timeout for one part, which may be up to half the broker's maximum payload. */
const partTimeoutMs = 10_000;
/** Small enough not to delay other traffic on the connection for long. */
const chunkBytesMax = 512 * 1024;

export interface NatsSnapshotsOptions {
  readonly request: SendRequest;
  readonly subjects: SnapshotSubjects;
  /** How the stream should be configured. A save creates it if it is missing; each connection's first save verifies it. */
  readonly desired: () => DesiredStream;
  readonly mayCreate: boolean;
  readonly payloadBytesMax: () => number;
  /** The largest message that may be requested from the stream. */
  readonly linkBytesMax: () => number;
  readonly log: NatsLog;
}

export function natsSnapshots(options: NatsSnapshotsOptions): Snapshots {
  return new SnapshotProtocol(new SnapshotParts(options), {
    clock: realClock,
    random: realRandom,
    log: options.log,
    bytesMax: snapshotBytesMax,
    // Chunks are read back in base64, which is a third larger and must also fit the maximum payload.
    chunkBytes: () => Math.min(chunkBytesMax, Math.max(1, Math.floor(options.payloadBytesMax() / 2))),
    readableBytes: () => 0.7 * options.linkBytesMax(),
  });
}

export class SnapshotParts implements PartStore {
  readonly #options: NatsSnapshotsOptions;

  constructor(options: NatsSnapshotsOptions) {
    this.#options = options;
  }

  *prepare(): Coroutine<void> {
    const { request, desired, mayCreate, log } = this.#options;
    const create = createStream.bind(null, request, desired(), { mayShrink: true });
    const setup = {
      request,
      desired: desired(),
      hasJetStream: true,
      mayCreate,
      create,
      isMissingFinal: false,
    };
    const outcome = available(yield* answerTo(setUpStream.bind(null, setup)));
    if (outcome.kind === 'ready') return;
    log.error({ err: outcome.error }, 'snapshots cannot be saved');
    throw new Abandoned(outcome.error.message);
  }

  *find(name?: string): Coroutine<PartsFound> {
    const { subjects } = this.#options;
    const filter = name === undefined ? subjects.all : subjects.parts(name);
    const info = (yield* this.#call('INFO', { subjects_filter: filter })) ?? {};
    const listed = Object.keys(objectAt(objectAt(info, 'state'), 'subjects'));
    const { total, ts } = info;
    // The broker lists at most 100,000 subjects, and an unlisted part must not be mistaken for a missing one.
    if (typeof total === 'number' && total > listed.length)
      throw new Abandoned(`the store has ${total} parts, more than the broker lists`);
    return { parts: listed.flatMap((subject) => subjects.partOf(subject) ?? []), nowMs: timeOf(ts) };
  }

  *read(part: SnapshotPart): Coroutine<StoredPart | null> {
    const body = yield* this.#call('MSG.GET', { last_by_subj: this.#subjectOf(part) });
    return body === null ? null : { data: dataOf(body), atMs: timeOf(objectAt(body, 'message')['time']) };
  }

  *store(part: SnapshotPart, data: Uint8Array): Coroutine<void> {
    const { request, subjects } = this.#options;
    const headers = { 'Nats-Expected-Last-Subject-Sequence': '0' };
    const message = { subject: this.#subjectOf(part), data, headers, timeoutMs: partTimeoutMs };
    const answer = yield* answerTo(askJetStream.bind(null, request, message));
    if (answer.kind !== 'answer') throw new Abandoned(whyNot(answer));
    if (answer.body['stream'] !== subjects.stream)
      throw new Abandoned(`stored elsewhere: ${JSON.stringify(answer.body)}`);
  }

  *remove(name: string, which: 'manifest' | 'all'): Coroutine<void> {
    const { subjects } = this.#options;
    yield* this.#call('PURGE', { filter: which === 'all' ? subjects.parts(name) : subjects.manifest(name) });
  }

  run<T>(steps: Coroutine<T>, done: (outcome: T | Unavailable) => void): void {
    const { log } = this.#options;
    run(caught(steps), (outcome) => queueMicrotask(() => fence(log, 'snapshots', () => done(outcome))));
  }

  /** Returns null if the stream or message does not exist. */
  *#call(verb: string, body: Json): Coroutine<Json | null> {
    const { request, subjects } = this.#options;
    const call = { verb: `STREAM.${verb}.${subjects.stream}`, body, timeoutMs: partTimeoutMs };
    const outcome = yield* answerTo(callApi.bind(null, request, call));
    if (outcome.kind === 'answer') return outcome.body;
    if (isFault(outcome, 'streamMissing') || isFault(outcome, 'messageMissing')) return null;
    throw new Abandoned(whyNot(outcome));
  }

  #subjectOf({ name, chunk }: SnapshotPart): string {
    const { subjects } = this.#options;
    return chunk === null ? subjects.manifest(name) : subjects.chunk(name, chunk);
  }
}

/** Turns any exception, such as a failed allocation for a snapshot, into an `unavailable` outcome. */
function* caught<T>(steps: Coroutine<T>): Coroutine<T | Unavailable> {
  try {
    return yield* steps;
  } catch (error) {
    return { kind: 'unavailable', reason: reasonOf(error) };
  }
}

function timeOf(value: unknown): number | null {
  const ms = typeof value === 'string' ? Date.parse(value) : NaN;
  return Number.isNaN(ms) ? null : ms;
}
