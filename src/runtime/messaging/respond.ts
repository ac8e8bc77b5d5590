/**
 * Sends replies. A reply uses the request's format, JSON by default. An error has the micro service error headers and a problem
 * as its body. Every reply carries its term, so that a former leader's late reply is recognised, and the ledger sequence at which
 * its content is visible.
 */
import { errorKinds, problem, type Problem } from '../../domain/base/errors.ts';
import type { AgentId } from '../../domain/base/ids.ts';
import type { Headers, Incoming } from '../../ports.ts';
import {
  contentTypes,
  encode,
  encodeWithin,
  formatOf,
  type Encoded,
  type Format,
} from '../../wire/encoding/codec.ts';
import { answerHeaders } from '../../wire/messages/headers.ts';
import type { Dependencies } from './dependencies.ts';
import type { TermStart } from '../../lib/term-starts.ts';
import { SEEN_TERM_HEADER, TERM_CHANGE_HEADER, termChangeText } from '../../wire/messages/term-change.ts';

/** The responder's position in the ledger, sent in the reply headers. */
export interface ReplyPosition {
  readonly term: number;
  readonly sequence: number;
  /** The ledger's latest terms, by which a client notices a restore. Only a leader gives them. */
  readonly terms?: readonly TermStart[];
}

export function answer(message: Incoming, value: unknown, position: ReplyPosition, more?: Headers): void {
  send(message, answerTo(message, value), position, more);
}

/** Encodes an answer, which may be sent later. */
export function answerTo(message: Incoming, value: unknown, bytesMax = Infinity): Encoded {
  return encodeWithin(value, answerFormat(message), bytesMax);
}

/** `more`: headers beside those that every reply has. */
export function send(
  message: Incoming,
  { data, format }: Encoded,
  position: ReplyPosition,
  more?: Headers,
): void {
  message.respond(data, Object.assign(headersOf(message, format, position), more));
}

export function refuse(message: Incoming, problem: Problem, position: ReplyPosition): void {
  message.respond(encode(problem, 'json'), {
    ...headersOf(message, 'json', position),
    'Nats-Service-Error': headerText(problem.message),
    'Nats-Service-Error-Code': String(errorKinds[problem.code].status),
  });
}

/** Whether the reply subject is permitted for this sender. If not, the request is counted as rejected and must be ignored. */
export function mayAnswer(
  message: Incoming,
  from: AgentId | null,
  { subjects, rejections }: Dependencies,
): boolean {
  if (subjects.isReply(message.replyTo, from)) return true;
  const what = `${message.replyTo ?? ''} is not a reply subject${from === null ? '' : ` of ${from}`}`;
  rejections.count(message.subject, problem('INVALID', what));
  return false;
}

function headersOf(request: Incoming, format: Format, { term, sequence, terms }: ReplyPosition): Headers {
  const headers: Record<string, string> = { 'Content-Type': contentTypes[format] };
  headers[answerHeaders.term] = String(term);
  headers[answerHeaders.sequence] = String(sequence);
  const change = terms === undefined ? null : termChangeText(request.headers[SEEN_TERM_HEADER], terms);
  if (change !== null) headers[TERM_CHANGE_HEADER] = change;
  return headers;
}

/** A reply uses the format of its request. */
export function answerFormat(message: Incoming): Format {
  return message.data.length === 0 ? 'json' : formatOf(message.data, message.headers);
}

/** Header values are printable ASCII on one line. */
function headerText(text: string): string {
  return text.replaceAll(/[^\x20-\x7e]/g, '?').slice(0, 200);
}

/** Identifies a client by the prefix that its reply subjects share: `_INBOX.x` for `_INBOX.x.1` and `_INBOX.x.2`. */
export function askerOf({ replyTo }: Incoming): string | null {
  return replyTo === null ? null : replyTo.slice(0, replyTo.lastIndexOf('.'));
}
