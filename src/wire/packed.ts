/**
 * Payloads and results as they are stored: JSON text. Whoever makes a value writes the text, and whoever needs the value reads it. The
 * leader, the ledger and all its copies carry the text and never look into it, which saves a fifth of the time that a task with a small
 * object takes. Our own processes send the text too (format `columns`); all others send and get plain values.
 */
import type { Encoding } from '../domain/events.ts';
import { plain, VALUE_DEPTH_MAX } from './plain.ts';

/** A value that is sent by itself may stand as deep as in a list of them. */
const DEPTH_MAX = VALUE_DEPTH_MAX + 3;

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

/** A value out of a message in this format, as it is stored. */
export function storedFrom(said: unknown, format: Encoding): string {
  return format === 'columns' && typeof said === 'string' ? said : packed(said);
}

/** What is stored, as a message in this format has it. */
export function saidIn(format: Encoding, stored: unknown): unknown {
  return format === 'columns' ? stored : unpacked(stored);
}

/** Bytes of the text. */
export function storedBytes(stored: string): number {
  return Buffer.byteLength(stored);
}
