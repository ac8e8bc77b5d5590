/**
 * Sends a large value to the leader, or fetches one from it, one part at a time. Clients and agents share this. Every request can be
 * repeated, so a transfer survives lost messages and a change of leader.
 */
import { hash as hashOf } from 'node:crypto';
import { doubledMs } from '../../lib/backoff.ts';
import { errorKinds, problem, type Problem } from '../../domain/base/errors.ts';
import type { LargeValue } from '../../domain/base/stored-value.ts';
import { UPLOAD_FIELD } from '../../domain/values/upload-fields.ts';
import { VALUE_BYTES_MAX } from '../../domain/values/references.ts';
import type { Headers, RequestOutcome } from '../../ports.ts';
import { answerTo, type Coroutine, run } from '../../coroutine.ts';
import { contentTypes, encode } from '../../wire/encoding/codec.ts';
import { MAX_PAYLOAD_HEADER } from '../../wire/messages/headers.ts';
import {
  UploadReplySchema,
  VALUE_HEADER,
  ValuePartSchema,
  type ReadValueMessage,
  type UploadMessage,
} from '../../wire/messages/values.ts';
import { validatorFor, type MessageValidator } from '../../wire/validation/validator.ts';
import { answered, type Answered } from '../messaging/answered.ts';
import type { Dependencies } from '../messaging/dependencies.ts';

export interface Channel extends Pick<Dependencies, 'bus' | 'clock' | 'rejections'> {
  readonly subject: string;
  readonly headers?: Headers | undefined;
  /** How long one part is retried. */
  readonly patienceMs: number;
  /** Why the transfer must stop, or null. Asked before each request. */
  readonly stoppedBy: () => Problem | null;
  /** Whether to stop retrying a part that has met this temporary problem, after trying for `triedMs`. Default: no. */
  readonly givesUp?: (why: Problem, triedMs: number) => boolean;
}

export type Transferred<T> =
  | { readonly kind: 'done'; readonly value: T }
  | { readonly kind: 'failed'; readonly problem: Problem };

export interface ByteRange {
  readonly start?: number;
  readonly length?: number;
}

/** How often an upload with limited patience may lose its progress, and how often that halves its parts. */
const SETBACKS_MAX = 20;
const HALVINGS_MAX = 4;
const TRY_MS = 3_000;
const PAUSE_MS_MIN = 50;
const PAUSE_MS_MAX = 1_000;
/** Space for the headers and the other fields of a part. */
const ENVELOPE_BYTES = 1_500;
const UNREADABLE_FIELD = 'value';
const uploadValidator = validatorFor(UploadReplySchema);
const partValidator = validatorFor(ValuePartSchema);

/** The bytes whose base64 fits into a message of this size. */
export function partBytesWithin(messageBytes: number): number {
  return Math.max(1, Math.floor((messageBytes - ENVELOPE_BYTES) / 4)) * 3;
}

export function hashOfText(text: Uint8Array): string {
  return hashOf('sha256', text, 'base64url');
}

/** The fields that stand for an uploaded message. */
export function uploadedMessage(upload: string, type: unknown): object {
  return { messageUpload: upload, ...(typeof type === 'string' && { messageType: type }) };
}

/** Whether a request was refused because its uploads must be repeated. */
export function isUploadGone({ code, fields }: Problem): boolean {
  return code === 'NOT_FOUND' && fields?.[0]?.field === UPLOAD_FIELD;
}

/** The refusal of a read whose record the stream did not return intact. The read can be repeated. */
export function unreadableValue(message: string): Problem {
  return problem('LIMIT_REACHED', message, [{ field: UNREADABLE_FIELD, message: 'cannot be read now' }]);
}

export function isUnreadableValue({ code, fields }: Problem): boolean {
  return code === 'LIMIT_REACHED' && fields?.[0]?.field === UNREADABLE_FIELD;
}

/** Ends once the leader has stored all of `text`. */
export function* upload(
  channel: Channel,
  to: Pick<UploadMessage, 'upload' | 'attempt' | 'hash' | 'overflow'>,
  text: Uint8Array,
): Coroutine<Transferred<null>> {
  const whole = Buffer.from(text.buffer, text.byteOffset, text.length);
  const opening: UploadMessage = { ...to, bytes: whole.length };
  let setbacks = 0;
  for (let body = opening; ;) {
    const reply = yield* ask(channel, 'upload', body, uploadValidator);
    if (reply.kind === 'failed') return reply;
    const { received: offset, partBytes } = reply.value;
    if (offset >= whole.length) return { kind: 'done', value: null };
    if (offset <= (body.offset ?? -1)) setbacks += 1;
    if (setbacks > SETBACKS_MAX && channel.patienceMs < Infinity)
      return { kind: 'failed', problem: problem('TIMEOUT', 'the upload had to begin again too often') };
    // On a slow link, the leader may have forgotten the upload while a part was on its way.
    const fitting = Math.min(partBytes, partBytesWithin(channel.bus.payloadBytesMax));
    const end = offset + Math.ceil(fitting / 2 ** Math.min(setbacks, HALVINGS_MAX));
    body = { ...opening, offset, data: whole.toString('base64', offset, end) };
  }
}

/** Returns the value's JSON text, verified against its hash, or only this range of it. */
export function* download(
  channel: Channel,
  from: Pick<ReadValueMessage, 'task' | 'field' | 'attempt'>,
  { bytes, hash }: Pick<LargeValue, 'bytes' | 'hash'>,
  { start = 0, length = VALUE_BYTES_MAX }: ByteRange = {},
): Coroutine<Transferred<Buffer>> {
  const whole = Buffer.alloc(Math.max(0, Math.min(bytes - start, length)));
  for (let offset = 0; offset < whole.length;) {
    const reply = yield* ask(channel, 'read', { ...from, hash, offset: start + offset }, partValidator);
    if (reply.kind === 'failed') return reply;
    const written = whole.write(reply.value.data, offset, 'base64');
    if (written === 0) break;
    offset += written;
  }
  // The leader has checked each record.
  if (whole.length < bytes || hashOfText(whole) === hash) return { kind: 'done', value: whole };
  const what = `the ${from.field} of task ${from.task} does not match its hash`;
  return { kind: 'failed', problem: problem('LEDGER_BROKEN', what) };
}

/** A transfer as a promise. */
export function settled<T>(transfer: Coroutine<T>): Promise<T> {
  return new Promise((resolve) => run(transfer, resolve));
}

function* ask<T>(
  channel: Channel,
  kind: 'upload' | 'read',
  body: UploadMessage | ReadValueMessage,
  validator: MessageValidator<T>,
): Coroutine<Transferred<T>> {
  const { bus, clock, subject, rejections } = channel;
  const headers = {
    ...channel.headers,
    'Content-Type': contentTypes.msgpack,
    [VALUE_HEADER]: kind,
    [MAX_PAYLOAD_HEADER]: String(bus.payloadBytesMax),
  };
  const request = { subject, headers, data: encode(body, 'msgpack'), timeoutMs: TRY_MS };
  const since = clock.now();
  for (let doublings = 0; ; doublings += 1) {
    const stop = channel.stoppedBy();
    if (stop !== null) return { kind: 'failed', problem: stop };
    const outcome = yield* answerTo<RequestOutcome>((done) => void bus.request(request, done));
    const heard = answered(outcome, { validator, subject, rejections });
    if (heard.kind === 'answer') return { kind: 'done', value: heard.value };
    const why = problemIn(heard);
    const triedMs = clock.now() - since;
    const pauseMs = doubledMs({ doublings, baseMs: PAUSE_MS_MIN, maxMs: PAUSE_MS_MAX });
    if (
      !errorKinds[why.code].isRetryable ||
      triedMs + pauseMs >= channel.patienceMs ||
      channel.givesUp?.(why, triedMs) === true
    )
      return { kind: 'failed', problem: why };
    yield (done) => clock.setTimeout(() => done(null), pauseMs);
  }
}

function problemIn(heard: Exclude<Answered<unknown>, { readonly kind: 'answer' }>): Problem {
  switch (heard.kind) {
    case 'refused':
      return heard.problem;
    case 'noResponders':
      return problem('NO_LEADER', 'the fleet has no leader');
    case 'offline':
      return problem('NO_NATS', 'the connection to NATS is down');
    case 'unusable':
      return problem('TIMEOUT', `the reply is not from a compatible leader: ${heard.why.message}`);
    case 'timeout':
      return heard.why === undefined
        ? problem('TIMEOUT', 'timed out while moving a part of a large value')
        : problem('FORBIDDEN', heard.why);
  }
}
