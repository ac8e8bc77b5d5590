/**
 * The bound on results that an agent holds while the value stream has no space. None is forgotten. The agent instead announces the
 * types of their tasks, and placement gives it fewer tasks of these types.
 */
import type { Member } from '../base/state.ts';

/**
 * From this many bytes on, the agent takes only those tasks of the waiting types that have data in the value stream. These may be the
 * ones whose end frees the stream, such as the approved workflows whose drafts fill it.
 */
export const HELD_BYTES_MAX = 64 * 2 ** 20;
/** Those tasks may have large results too. From this many bytes on, the agent takes no task of the waiting types. */
export const HELD_BYTES_FULL = 2 * HELD_BYTES_MAX;
/** Types that one heartbeat names. */
export const HELD_TYPES_MAX = 256;

/** What an agent announces once it holds `HELD_BYTES_MAX`. */
export interface Holding {
  readonly types: readonly string[];
  /** It holds `HELD_BYTES_FULL`. */
  readonly isFull: boolean;
}

export type HoldingOf = (member: Member) => Holding | undefined;

/** Equal for equal announcements. */
export function holdingKeyOf(holding: Holding | undefined): string {
  return holding === undefined ? '' : `${holding.isFull} ${holding.types.join(' ')}`;
}

/** Such as `holds 64 MiB of results that wait for the value stream`. */
export function holdingText({ isFull }: Holding): string {
  return `holds ${(isFull ? HELD_BYTES_FULL : HELD_BYTES_MAX) / 2 ** 20} MiB of results that wait for the value stream`;
}
