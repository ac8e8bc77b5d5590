/**
 * Payloads and results as they are stored: JSON text. Whoever makes a value writes the text, and whoever needs the value reads it. The
 * leader, the ledger and all its copies carry the text without reading it, which saves a fifth of the time that a task with a small
 * object takes. Our own processes send the text too (format `columns`); all others send and get plain values.
 */
import type { Encoding } from '../domain/model/events.ts';
import { plain, VALUE_DEPTH_MAX } from './plain.ts';

/** A value that is sent by itself may stand as deep as in a list of them. */
const DEPTH_MAX = VALUE_DEPTH_MAX + 3;
/** A text is stored unread only if it cannot take more bytes than this when it is passed on as JSON. */
const UNREAD_BYTES_MAX = 262_144;
/** What can make a text six times as long: a raw control character, or a number such as `1e20`. Without them it can double, by its quotes. */
const growsMuch = /[^ -\uffff]|\d[eE][+-]?\d+ *[,\]}]/;

/** `value`: plain data, or nothing. */
export function packed(value: unknown): string {
  return value === undefined || value === null ? 'null' : JSON.stringify(value);
}

/** Plain data again. What is no such text stays as it is, so that nobody can store what makes a reader throw. */
export function unpacked(stored: unknown): unknown {
  if (typeof stored !== 'string') return stored;
  if (stored === 'null') return null;
  try {
    return plain(JSON.parse(stored), { depthMax: DEPTH_MAX });
  } catch {
    return stored;
  }
}

/** A value out of a message in this format, as it is stored. A text that may grow too long is written anew, so that limits see its real size. */
export function storedFrom(said: unknown, format: Encoding): string {
  if (format !== 'columns' || typeof said !== 'string') return packed(said);
  return mayGrowTooLong(said) ? packed(unpacked(said)) : said;
}

function mayGrowTooLong(text: string): boolean {
  if (6 * text.length < UNREAD_BYTES_MAX) return false;
  return 2 * storedBytes(text) >= UNREAD_BYTES_MAX || growsMuch.test(text);
}

/** What is stored, as a message in this format has it. */
export function saidIn(format: Encoding, stored: unknown): unknown {
  return format === 'columns' ? stored : unpacked(stored);
}

/** Bytes of the text. */
export function storedBytes(stored: string): number {
  return Buffer.byteLength(stored);
}
