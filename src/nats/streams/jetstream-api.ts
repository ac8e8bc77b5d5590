/**
 * Calls JetStream's JSON API through any request function. A call has a subject below `$JS.API` and a JSON body, and returns
 * JSON or an error code. Only the fields that are read are validated, and a malformed reply is treated as inconclusive.
 */
import { isRecord } from '../../domain/base/fields.ts';
import { JETSTREAM_SILENT } from '../../domain/health/ledger-fault-text.ts';
import type { BusRequest, RequestOutcome } from '../../ports.ts';
import { faultOf, jetStreamReason, reasonOf, type JetStreamError, type JetStreamFault } from '../errors.ts';
import { parseObject } from '../../wire/encoding/json.ts';

export type SendRequest = (message: BusRequest, done: (outcome: RequestOutcome) => void) => () => void;

export type Json = Readonly<Record<string, unknown>>;

export interface ApiFault {
  readonly kind: 'fault';
  readonly fault: JetStreamFault;
  /** The server's number of the error, if it has answered with one. */
  readonly code?: number;
  readonly reason: string;
}

export type ApiOutcome =
  | { readonly kind: 'answer'; readonly body: Json }
  | ApiFault
  /** Nothing serves the API: JetStream is disabled or still starting. */
  | { readonly kind: 'noResponders' }
  /** `isRefused`: the broker has refused to forward the request. `isSilent`: it was sent, and timed out. */
  | {
      readonly kind: 'noAnswer';
      readonly reason: string;
      readonly isRefused?: true;
      readonly isSilent?: true;
    };

/** A healthy broker answers API calls in about a millisecond. */
const apiTimeoutMs = 2_000;

const encoder = new TextEncoder();

export function callApi(
  request: SendRequest,
  call: { readonly verb: string; readonly body?: Json; readonly timeoutMs?: number },
  done: (outcome: ApiOutcome) => void,
): void {
  const message = {
    subject: `$JS.API.${call.verb}`,
    data: call.body === undefined ? new Uint8Array(0) : encoder.encode(JSON.stringify(call.body)),
    timeoutMs: call.timeoutMs ?? apiTimeoutMs,
  };
  askJetStream(request, message, done);
}

/** Sends any request that JetStream answers. A failure to send is reported as `noAnswer`. */
export function askJetStream(
  request: SendRequest,
  message: Parameters<SendRequest>[0],
  done: (outcome: ApiOutcome) => void,
): void {
  try {
    request(message, (outcome) => done(readOutcome(outcome)));
  } catch (error) {
    queueMicrotask(() => done({ kind: 'noAnswer', reason: reasonOf(error) }));
  }
}

/** Redirects API calls to a JetStream domain, if one is given, by changing the subject prefix. */
export function inDomain(request: SendRequest, domain: string | undefined): SendRequest {
  if (domain === undefined) return request;
  return (message, done) => request({ ...message, subject: subjectInDomain(message.subject, domain) }, done);
}

export function subjectInDomain(subject: string, domain: string | undefined): string {
  return domain === undefined ? subject : subject.replace(/^\$JS\.API\./, `$JS.${domain}.API.`);
}

export function readOutcome(outcome: RequestOutcome): ApiOutcome {
  switch (outcome.kind) {
    case 'noResponders':
      return { kind: 'noResponders' };
    case 'timeout':
      return outcome.why === undefined
        ? { kind: 'noAnswer', reason: JETSTREAM_SILENT, isSilent: true }
        : { kind: 'noAnswer', reason: outcome.why, isRefused: true };
    case 'offline':
      return { kind: 'noAnswer', reason: 'not connected' };
    case 'reply': {
      const split = splitStoredMessage(outcome.data);
      const body = parseObject(split?.json ?? outcome.data);
      if (body === null) return { kind: 'noAnswer', reason: "the broker's reply is not JSON" };
      const error = body['error'];
      if (isJetStreamError(error)) {
        return { kind: 'fault', fault: faultOf(error), code: error.err_code, reason: jetStreamReason(error) };
      }
      if (split === null) return { kind: 'answer', body };
      return {
        kind: 'answer',
        body: { ...body, message: { ...objectAt(body, 'message'), data: split.stored } },
      };
    }
  }
}

/** The reason that a call failed. */
export function whyNot(outcome: Exclude<ApiOutcome, { kind: 'answer' }>): string {
  return outcome.kind === 'noResponders' ? JETSTREAM_SILENT : outcome.reason;
}

export function isFault(outcome: ApiOutcome, fault: JetStreamFault): boolean {
  return outcome.kind === 'fault' && outcome.fault === fault;
}

/** The bytes of the message in an answer to MSG.GET. */
export function dataOf(body: Json): Uint8Array {
  const { data } = objectAt(body, 'message');
  if (data instanceof Uint8Array) return data;
  return Buffer.from(typeof data === 'string' ? data : '', 'base64');
}

export function objectAt(body: Json, field: string): Json {
  const value = body[field];
  return isRecord(value) ? value : {};
}

export function numberAt(body: Json, field: string): number | null {
  const value = body[field];
  return typeof value === 'number' && Number.isSafeInteger(value) ? value : null;
}

export { parseObject };

function isJetStreamError(value: unknown): value is JetStreamError {
  return isRecord(value) && typeof value['err_code'] === 'number' && typeof value['description'] === 'string';
}

/**
 * Splits a large reply to `STREAM.MSG.GET` into its JSON and the stored message's bytes. Parsed as a whole, the base64 text would
 * twice become a string too large for V8's ordinary pages, which costs several times as much as decoding it.
 */
interface SplitReply {
  /** The reply with an empty `message.data`. */
  readonly json: Uint8Array;
  readonly stored: Uint8Array;
}

/** Base64 characters that are decoded at a time: a multiple of 4. */
const SLICE_LENGTH = 65_536;
const replyStart = Buffer.from('{"type":"io.nats.jetstream.api.v1.stream_msg_get_response"');
const dataStart = Buffer.from(',"data":"');

/** Null for any other reply, and for one that is small or written in an unexpected way. */
export function splitStoredMessage({ buffer, byteOffset, length }: Uint8Array): SplitReply | null {
  if (length <= SLICE_LENGTH) return null;
  const reply = Buffer.from(buffer, byteOffset, length);
  const found = reply.subarray(0, replyStart.length).equals(replyStart) ? reply.indexOf(dataStart) : -1;
  const from = found + dataStart.length;
  const end = reply.indexOf('"', from);
  if (found < 0 || end < 0 || reply.includes('\\', from)) return null;
  const stored = Buffer.allocUnsafe(Math.ceil((3 * (end - from)) / 4));
  let written = 0;
  for (let at = from; at < end; at += SLICE_LENGTH)
    written += stored.write(
      reply.toString('latin1', at, Math.min(end, at + SLICE_LENGTH)),
      written,
      'base64',
    );
  return {
    json: Buffer.concat([reply.subarray(0, from), reply.subarray(end)]),
    stored: stored.subarray(0, written),
  };
}
