/** Seals and opens the messages of one fleet, with their headers. docs/reference/sealing.md has the rules. */
import { isRecord } from '../domain/base/fields.ts';
import type { Headers, Outgoing } from '../ports.ts';
import { contentTypes, decode, encode } from '../wire/encoding/codec.ts';
import { parseObject } from '../wire/encoding/json.ts';
import { FRAME_MARK, nonceOf, openFrame, sealFrame, type FrameBinding, type Opened } from './frame.ts';
import type { Key, Keyring } from './keys.ts';
import { LEDGER_HEADER } from '../wire/ledger-id.ts';

export interface Content {
  readonly data: Uint8Array;
  readonly headers: Headers;
}

export type OpenedMessage =
  | (Content & { readonly kind: 'opened'; readonly key: Key })
  | Exclude<Opened, { readonly kind: 'opened' }>;

const LINE_FEED = 0x0a;
const json = { 'Content-Type': contentTypes.json };
/** The messages that stay JSON. `%verified` carries requests of all kinds. */
const monitored =
  /^conclave\.[^.]+\.(?:agent\.(heartbeat|election|awake|ballot)\.|person\.(ballot)\.(?!%verified$))/;
const directives = /^conclave\.[^.]+\.agent\.orders\./;
const ofElections = ['kind', 'incarnation', 'term', 'score'];
const readableFields: Readonly<Record<string, readonly string[]>> = {
  heartbeat: ['incarnation', 'term', 'state'],
  election: ofElections,
  awake: ofElections,
  ballot: ['proposal'],
};

/** `sent` is what goes to NATS. `frame` is the frame in it, to which a reply is bound. */
export function sealMessage(
  key: Key,
  fleet: string,
  message: Outgoing,
  nonce?: Uint8Array,
): { readonly sent: Content; readonly frame: Uint8Array } {
  const { subject, data, headers = {} } = message;
  const frame = sealFrame(key, { fleet, kind: 'message', place: subject }, plaintext(data, headers), nonce);
  const match = monitored.exec(subject);
  if (match === null) return { sent: { data: frame, headers: readableHeaders(message) }, frame };
  const readable = readableCopy(decode(data, headers), readableFields[match[1] ?? match[2] ?? ''] ?? []);
  return {
    sent: { data: encode({ ...readable, sealed: frame.toString('base64') }, 'json'), headers: json },
    frame,
  };
}

/** The frame of a message that was received on this subject, or null if the message is not sealed. */
export function frameIn(subject: string, data: Uint8Array): Uint8Array | null {
  if (data[0] === FRAME_MARK) return data;
  const sealed = monitored.test(subject) ? parseObject(data)?.['sealed'] : undefined;
  return typeof sealed === 'string' ? Buffer.from(sealed, 'base64') : null;
}

export function openMessage(keys: Keyring, fleet: string, subject: string, frame: Uint8Array): OpenedMessage {
  return contentOf(openFrame(keys, { fleet, kind: 'message', place: subject }, frame));
}

/** `request` is the frame of the request. */
export function sealReply(
  key: Key,
  fleet: string,
  request: Uint8Array,
  { data, headers }: Content,
  nonce?: Uint8Array,
): Uint8Array {
  return sealFrame(key, replyTo(fleet, request), plaintext(data, headers), nonce);
}

export function openReply(
  keys: Keyring,
  fleet: string,
  request: Uint8Array,
  frame: Uint8Array,
): OpenedMessage {
  return contentOf(openFrame(keys, replyTo(fleet, request), frame));
}

function replyTo(fleet: string, request: Uint8Array): FrameBinding {
  return { fleet, kind: 'reply', place: nonceOf(request) };
}

function plaintext(data: Uint8Array, headers: Headers): Uint8Array[] {
  return [Buffer.from(`${JSON.stringify(headers)}\n`), data];
}

function contentOf(opened: Opened): OpenedMessage {
  if (opened.kind !== 'opened') return opened;
  const { data, key } = opened;
  const end = data.indexOf(LINE_FEED);
  const headers = end < 0 ? null : parseObject(data.subarray(0, end));
  if (headers === null || !Object.values(headers).every((value) => typeof value === 'string'))
    return { kind: 'damaged' };
  return { kind: 'opened', key, headers: headers as Headers, data: data.subarray(end + 1) };
}

/** A process without keys must learn from the leader's directives that the fleet has a ledger in another domain, and not create one. */
function readableHeaders({ subject, headers }: Outgoing): Headers {
  const ledger = headers?.[LEDGER_HEADER];
  return ledger !== undefined && directives.test(subject) ? { [LEDGER_HEADER]: ledger } : {};
}

function readableCopy(message: unknown, fields: readonly string[]): object {
  if (!isRecord(message)) return {};
  const { ballots } = message;
  if (Array.isArray(ballots)) return { ballots: ballots.map((ballot) => readableCopy(ballot, fields)) };
  return Object.fromEntries(fields.map((field) => [field, message[field]]));
}
