/**
 * Branded id types, and the only generator of time-ordered ids. Brands exist only at compile time; on the wire these are plain
 * strings.
 */

declare const brand: unique symbol;
export type Brand<T, Name extends string> = T & { readonly [brand]: Name };

/** 1–63 of `A-Za-z0-9_-`: legal as a NATS token, a key and a connection name. */
export type AgentId = Brand<string, 'AgentId'>;
export type TaskId = Brand<string, 'TaskId'>;
export type ProposalId = Brand<string, 'ProposalId'>;
/** A random id for one run of a process. */
export type Incarnation = Brand<string, 'Incarnation'>;

export const ID_LENGTH = 26;
export const ALPHABET = '0123456789ABCDEFGHJKMNPQRSTVWXYZ';
/** Length of the prefix that ids created together usually share. */
export const STEM_LENGTH = ID_LENGTH - 5;
const digits = Int8Array.from({ length: 128 }, (_, code) => ALPHABET.indexOf(String.fromCharCode(code)));
const MARKS = { task: '0', successor: 'S', proposal: 'P' } as const;
/** How many ordinals an id can hold. */
const ORDINALS = 32 ** 9;

/**
 * An id that sorts by time, then by order of creation, and is unique across kinds and fleets: 10 characters of
 * milliseconds, 6 of the fleet's genesis, 1 of the kind, 9 of the ordinal (Crockford base 32, as ULID).
 */
export function timeOrderedId(of: {
  readonly kind: 'task' | 'proposal';
  readonly at: number;
  readonly genesis: string;
  readonly ordinal: number;
}): string {
  const { kind, at, genesis, ordinal } = of;
  const high = Math.floor(ordinal / 32);
  if (last.at !== at || last.high !== high || last.kind !== kind || last.genesis !== genesis) {
    const stem = [base32(at, 10), tagOf(genesis), MARKS[kind], base32(high, 8)].join('');
    last = { kind, at, genesis, high, stem };
  }
  return last.stem + ALPHABET.charAt(ordinal % 32);
}

/**
 * The id of the task that continues `id` at ledger time `at`. It holds the ordinal of their first task, so one record per chain finds
 * the latest task from any earlier id. The time is added to that ordinal, because `IdMap` hashes an id's last characters.
 */
export function successorId(id: TaskId, at: number): TaskId {
  const time = Math.max(Math.floor(at), timeIn(id) + 1);
  const ordinal = base32((chainOf(id) + time) % ORDINALS, 9);
  return `${base32(time, 10)}${id.slice(10, 16)}${MARKS.successor}${ordinal}` as TaskId;
}

/** The ledger time at which the task or proposal was created. */
export function timeIn(id: string): number {
  return numberIn(id.slice(0, 10));
}

/** The ordinal of the task or, for a successor, of the first task of its chain. */
export function chainOf(id: string): number {
  const ordinal = numberIn(id.slice(17));
  if (id[16] !== MARKS.successor) return ordinal;
  return (ordinal + ORDINALS - (timeIn(id) % ORDINALS)) % ORDINALS;
}

/** The parts of a task id of the fleet with this genesis, or null if the text is not one. `ordinal` is that of `chainOf`. */
export function parseTaskId(
  id: string,
  genesis: string,
): { readonly at: number; readonly ordinal: number } | null {
  if (id.length !== ID_LENGTH || id.slice(10, 16) !== tagOf(genesis)) return null;
  if (id[16] !== MARKS.task && id[16] !== MARKS.successor) return null;
  const [at, ordinal] = [timeIn(id), chainOf(id)];
  return Number.isNaN(at + ordinal) ? null : { at, ordinal };
}

/** NaN if the text is not base 32. */
function numberIn(text: string): number {
  let value = 0;
  for (let i = 0; i < text.length; i += 1) {
    const digit = digits[text.charCodeAt(i)] ?? -1;
    value = digit < 0 ? NaN : value * 32 + digit;
  }
  return value;
}

/** Caches the last stem, since most ids differ from the previous one only in their last character. */
let last = { kind: '', at: -1, genesis: '', high: -1, stem: '' };

/** The number encoded after the stem, or a negative number if the string is not an id. */
export function tailOf(id: string): number {
  if (id.length !== ID_LENGTH) return -1;
  let tail = 0;
  for (let i = STEM_LENGTH; i < ID_LENGTH; i += 1) tail = (tail << 5) | (digits[id.charCodeAt(i)] ?? -1);
  return tail;
}

function base32(value: number, width: number): string {
  let rest = Math.floor(value);
  let text = '';
  for (let i = 0; i < width; i++) {
    text = ALPHABET.charAt(rest % 32) + text;
    rest = Math.floor(rest / 32);
  }
  return text;
}

/** 30 bits of FNV-1a over the genesis id. */
function tagOf(genesis: string): string {
  let hash = 0x811c9dc5;
  for (let i = 0; i < genesis.length; i++) hash = Math.imul(hash ^ genesis.charCodeAt(i), 0x01000193);
  return base32((hash >>> 0) % 2 ** 30, 6);
}
