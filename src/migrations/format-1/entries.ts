/**
 * Reads ledger entries of format 1 (release 0.1.0). They are converted on every read and never rewritten, because the hash
 * chain covers the stored bytes.
 */
import type { LedgerEvent, Loss, RequestKey } from '../../domain/base/events.ts';
import { markedDigest } from './marked-digest.ts';
import { jsonText, jsonValue } from './values.ts';

/** Formats 1 and 2 both say `v: 1`. Only format 1 starts with a MessagePack map of 16-bit size. */
export function isFormat1Entry(data: Uint8Array): boolean {
  return data[0] === 0xde;
}

/** Format 1 has the same event types, so its events are typed as today's, without the fields that are added here. */
export function fromFormat1Event(event: LedgerEvent): LedgerEvent {
  if (event.type === 'term.started') return { ...event, vacancyMs: event.durationMs, format: 1 };
  if (event.type === 'request.accepted') return { ...event, request: convertedKey(event.request) };
  if (event.type === 'task.submitted')
    return withKey({ ...event, task: { ...event.task, payload: jsonText(event.task.payload) } });
  if (event.type === 'task.completed') return { ...event, result: jsonText(event.result) };
  if (event.type === 'task.attemptLost') return { ...event, loss: lossOf(event.reason) };
  if (event.type === 'proposal.opened')
    return withKey({
      ...event,
      proposal: { ...event.proposal, data: jsonValue(event.proposal.data), people: null },
    });
  if (event.type === 'ballot.cast') return { ...event, isPerson: false };
  return event;
}

/** Release 0.1.0 counted every lost attempt that had started as a failure, and so do both of these kinds of loss. */
export function lossOf(reason: string): Loss {
  return reason.endsWith('does not know of it any more') ? 'forgotten' : 'alone';
}

function withKey<Event extends { readonly key?: RequestKey }>(event: Event): Event {
  return event.key === undefined ? event : { ...event, key: convertedKey(event.key) };
}

function convertedKey(key: RequestKey): RequestKey {
  return key.isIdempotency === true ? { ...key, digest: markedDigest(key.digest) } : key;
}
