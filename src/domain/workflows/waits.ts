/** What a suspended workflow waits for. Filters, counts and routes read these facts, and the task's note is only rendered from them. */
import { firstCharacters } from '../../lib/cut-text.ts';
import { valueBytes } from '../base/value-bytes.ts';
import { NOTE_LENGTH_MAX } from '../base/workflow-bounds.ts';

export interface OpenWait {
  readonly kind: WaitKind;
  /** The name of its step. The kinds `cancelled` and `replay` have none. */
  readonly name?: string;
  /** The types of its messages, unless any will do, or those of its children. */
  readonly types?: readonly string[];
  /** How many children it has. Default 1. */
  readonly count?: number;
}

/** A suspension's waits in the order in which they began. */
export interface WaitList {
  readonly waits: readonly OpenWait[];
  /** How many more it has. Their open journal entries stand for them. */
  readonly unlistedWaits?: number | undefined;
}

/** The waits that a note or a view of a task names. */
export const WAITS_SHOWN = 5;
/** A fan-out suspends once for each branch, so a whole list in each suspension would cost the square of its size. */
const WAITS_LISTED_MAX = 100;
export const WAIT_LIST_BYTES_MAX = 65_536;

/** Each completes "the task …". */
const phrases = {
  sleep: (name) => `sleeps at ${name}`,
  retry: (name) => `waits to try step ${name} again`,
  vote: (name) => `waits for the vote ${name}`,
  capacityForVote: (name) => `waits for room to open the vote ${name}`,
  message: (name, types) => `waits at ${name} for a message${ofType(types, ' or ')}`,
  answer: (name) => `waits at ${name} for an answer`,
  outcome: (name) => `waits at ${name} for an outcome`,
  children: (name, types, count = 1) =>
    `waits at ${name} for ${count === 1 ? 'a child' : `${count} children`}${ofType(types, ', ')}`,
  cancelled: () => 'is cancelled',
  replay: () => 'then continues its replay',
} as const satisfies Record<string, (name: string, types?: readonly string[], count?: number) => string>;

export type WaitKind = keyof typeof phrases;
export const waitKinds = Object.keys(phrases) as readonly WaitKind[];

function ofType(types: readonly string[] | undefined, separator: string): string {
  return types === undefined ? '' : ` of type ${types.join(separator)}`;
}

/** For people. Nothing reads it back. */
export function noteOfWaits({ waits, unlistedWaits = 0 }: WaitList): string {
  const parts = waits
    .slice(0, WAITS_SHOWN)
    .map(({ kind, name = '', types, count }) => phrases[kind](name, types, count));
  const more = waits.length + unlistedWaits - parts.length;
  return firstCharacters([...parts, ...(more > 0 ? [`and ${more} more`] : [])].join('; '), NOTE_LENGTH_MAX);
}

/** All waits if they are within the limits. Otherwise those that are shown, and as many as fit of those that `isNeeded` selects by index. */
export function listOf(
  all: readonly OpenWait[],
  isNeeded: (index: number) => boolean,
  bytesMax = WAIT_LIST_BYTES_MAX,
): WaitList {
  if (all.length <= WAITS_LISTED_MAX && valueBytes(all) <= bytesMax) return { waits: all };
  let bytesLeft = bytesMax - valueBytes([]);
  const waits = all.filter(
    (wait, index) => (index < WAITS_SHOWN || isNeeded(index)) && (bytesLeft -= 1 + valueBytes(wait)) >= 0,
  );
  return waits.length === all.length ? { waits } : { waits, unlistedWaits: all.length - waits.length };
}
