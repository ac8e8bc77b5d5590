/**
 * The value stream on JetStream. Its id is the last token of its only subject. Writes go to that subject and purges filter by it, so
 * neither can reach a stream that was created later, however late they arrive. The one exception is a purge of damaged messages.
 */
import { MIB } from '../../domain/capacity/ledger-size.ts';
import type {
  ValueCreateOutcome,
  ValuePurgeOutcome,
  ValueReadOutcome,
  ValueStream,
  ValueStreamInfo,
  ValueWriteOutcome,
} from '../../ports.ts';
import { answerTo, run, type Coroutine } from '../../coroutine.ts';
import type { Subjects } from '../../wire/subjects.ts';
import { realClock } from '../clock.ts';
import type { JetStreamFault } from '../errors.ts';
import { fence, type NatsLog } from '../log.ts';
import { limitsOf } from '../streams/account.ts';
import { endingDroppedWrites } from '../streams/dropped-writes.ts';
import {
  askJetStream,
  callApi,
  dataOf,
  isFault,
  numberAt,
  objectAt,
  whyNot,
  type ApiOutcome,
  type Json,
  type SendRequest,
} from '../streams/jetstream-api.ts';
import { boundsOf } from '../streams/stream-bounds.ts';
import { desiredOf } from '../streams/stream-check.ts';
import { newStreamConfig, streamMismatch, type DesiredStream } from '../streams/stream-config.ts';
import { streamIdIn } from '../streams/stream-table.ts';

/** Timeout for one message, which may be up to half the broker's maximum payload. */
const MESSAGE_TIMEOUT_MS = 10_000;
/** Credentials that may not ask about the account get no answer. */
const ACCOUNT_TIMEOUT_MS = 1_000;
/** A new stream takes at most this share of the storage that is free. */
const FREE_SHARE = 1 / 4;
/** A fifth of a smaller stream would hold no value above the default inline size. */
const STREAM_BYTES_MIN = 2 * MIB;
/** A refused creation fails tasks for good, so the outage of a server must not count as one. A server with a full disk turns JetStream off. */
const transientFaults: ReadonlySet<JetStreamFault> = new Set([
  'peerOffline',
  'streamOffline',
  'noJetStream',
  'other',
]);

export interface NatsValueStreamOptions {
  readonly request: SendRequest;
  readonly subjects: Subjects;
  /** The replicas and the placement of the ledger. */
  readonly like: () => Pick<DesiredStream, 'placement'> & { readonly replicas: number };
  readonly mayCreate: boolean;
  /** Whether the broker has refused these credentials a request about the stream. */
  readonly isForbidden: () => boolean;
  readonly log: NatsLog;
}

export class NatsValueStream implements ValueStream {
  readonly #options: NatsValueStreamOptions;

  constructor(options: NatsValueStreamOptions) {
    this.#options = options;
  }

  describe(done: (outcome: ValueStreamInfo) => void): void {
    this.#run(this.#describe(), done);
  }

  create(wanted: { id: string; bytesMax: number }, done: (outcome: ValueCreateOutcome) => void): void {
    this.#run(this.#create(wanted), done);
  }

  write(message: { id: string; data: Uint8Array }, done: (outcome: ValueWriteOutcome) => void): void {
    this.#run(this.#write(message), done);
  }

  read(message: { id: string; sequence: number }, done: (outcome: ValueReadOutcome) => void): void {
    this.#run(this.#read(message), done);
  }

  purge(range: { id: string; upTo: number }, done: (outcome: ValuePurgeOutcome) => void): void {
    this.#run(this.#purge(range), done);
  }

  *#describe(): Coroutine<ValueStreamInfo> {
    const outcome = yield* this.#call('INFO');
    return isFault(outcome, 'streamMissing') ? { kind: 'missing' } : this.#found(outcome);
  }

  #found(outcome: ApiOutcome): Exclude<ValueStreamInfo, { kind: 'missing' }> {
    if (outcome.kind === 'noAnswer' && outcome.isRefused === true)
      return { kind: 'unavailable', reason: outcome.reason, isForbidden: true };
    const bounds = boundsOf(outcome);
    if (bounds.kind === 'unavailable') return { kind: 'unavailable', reason: bounds.reason };
    const config = outcome.kind === 'answer' ? objectAt(outcome.body, 'config') : {};
    // A limit of age or of messages would remove live values.
    const mismatch = streamMismatch(config, desiredOf('values', this.#options.subjects, config));
    if (mismatch !== null) return { kind: 'unavailable', reason: mismatch.message };
    const { first, last, bytes, bytesMax } = bounds;
    return { kind: 'found', id: streamIdIn(config), first, last, bytes, bytesMax };
  }

  *#create({ id, bytesMax: wanted }: { id: string; bytesMax: number }): Coroutine<ValueCreateOutcome> {
    const { request, subjects, like, mayCreate, isForbidden } = this.#options;
    const existing = yield* this.#describe();
    if (existing.kind === 'unavailable' && isForbidden()) return { ...existing, kind: 'refused' };
    if (existing.kind !== 'missing') return existing;
    if (!mayCreate) return { kind: 'refused', reason: 'createLedger is false, so run `conclave init`' };
    const account = yield* answerTo(
      callApi.bind(null, request, { verb: 'INFO', timeoutMs: ACCOUNT_TIMEOUT_MS }),
    );
    const limits = account.kind === 'answer' ? limitsOf(account.body, like().replicas) : null;
    const { bytesFree = Infinity, streamBytesMax = Infinity } = limits ?? {};
    const desired = { ...like(), stream: subjects.valueStream, subject: subjects.values(id) };
    const least = Math.min(wanted, STREAM_BYTES_MIN);
    // A server's own limit is not visible to clients, so it is found by trial.
    for (let bytes = Math.min(wanted, streamBytesMax, FREE_SHARE * bytesFree); ; bytes *= FREE_SHARE) {
      if (bytes < least) return { kind: 'refused', reason: 'JetStream has too little storage left' };
      const created = yield* this.#call(
        'CREATE',
        newStreamConfig({ ...desired, bytesMax: Math.floor(bytes) }),
      );
      if (isFault(created, 'noStorage') || isFault(created, 'streamTooLarge')) continue;
      if (isFault(created, 'streamExists')) return this.#found(yield* this.#call('INFO'));
      const isLasting = created.kind === 'fault' && !transientFaults.has(created.fault);
      if (created.kind === 'answer' || !(isLasting || isForbidden())) return this.#found(created);
      return { kind: 'refused', reason: whyNot(created) };
    }
  }

  *#write({ id, data }: { id: string; data: Uint8Array }): Coroutine<ValueWriteOutcome> {
    const { request, subjects } = this.#options;
    const message = { subject: subjects.values(id), data, timeoutMs: MESSAGE_TIMEOUT_MS };
    const send = endingDroppedWrites(request, subjects.valueStream, realClock);
    const answer = yield* answerTo(askJetStream.bind(null, send, message));
    if (answer.kind !== 'answer') return { kind: 'unavailable', reason: whyNot(answer) };
    const sequence = answer.body['stream'] === subjects.valueStream ? numberAt(answer.body, 'seq') : null;
    if (sequence !== null) return { kind: 'stored', sequence };
    return { kind: 'unavailable', reason: `stored elsewhere: ${JSON.stringify(answer.body)}` };
  }

  *#read({ id, sequence }: { id: string; sequence: number }): Coroutine<ValueReadOutcome> {
    const outcome = yield* this.#call('MSG.GET', { seq: sequence });
    if (isFault(outcome, 'messageMissing') || isFault(outcome, 'streamMissing')) return { kind: 'missing' };
    if (outcome.kind !== 'answer') return { kind: 'unavailable', reason: whyNot(outcome) };
    const isOwn = objectAt(outcome.body, 'message')['subject'] === this.#options.subjects.values(id);
    return isOwn ? { kind: 'message', data: dataOf(outcome.body) } : { kind: 'missing' };
  }

  *#purge({ id, upTo }: { id: string; upTo: number }): Coroutine<ValuePurgeOutcome> {
    // The server takes a `seq` of 1 for no limit at all.
    if (upTo < 1) return { kind: 'purged' };
    const seq = upTo + 1;
    const filtered = yield* this.#call('PURGE', { filter: this.#options.subjects.values(id), seq });
    // A filtered purge reads the subjects in each block. It skips a damaged block and reports success, so only the bounds tell.
    const after = yield* this.#describe();
    if (after.kind === 'unavailable') return after;
    const isLeft = after.kind === 'found' && after.id === id && after.first <= upTo && upTo <= after.last;
    // Without a filter, the server removes whole blocks unread. Only the check of the id above protects a later stream from that request.
    const outcome = isLeft ? yield* this.#call('PURGE', { seq }) : filtered;
    return outcome.kind === 'answer' ? { kind: 'purged' } : { kind: 'unavailable', reason: whyNot(outcome) };
  }

  *#call(verb: string, body?: Json): Coroutine<ApiOutcome> {
    const { request, subjects } = this.#options;
    const call = { verb: `STREAM.${verb}.${subjects.valueStream}` };
    const whole = body === undefined ? call : { ...call, body, timeoutMs: MESSAGE_TIMEOUT_MS };
    return yield* answerTo(callApi.bind(null, request, whole));
  }

  #run<T>(steps: Coroutine<T>, done: (outcome: T) => void): void {
    run(steps, (outcome) =>
      queueMicrotask(() => fence(this.#options.log, 'value stream', () => done(outcome))),
    );
  }
}
