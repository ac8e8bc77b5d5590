/** What connects the things that can be awaited with those who wait: a client's session, or a single long poll. */
import type { Problem } from '../../../domain/base/errors.ts';
import type { Format } from '../../../wire/encoding/codec.ts';
import type { ColdReader } from '../../values/cold-reader.ts';

/** How a wait ends. `bytes` estimates the size of the result in a reply. */
export type WaitResult =
  | { readonly kind: 'value'; readonly value: object; readonly bytes: number }
  /** A part of it is in the value stream. Call `read` in `cold.complete`; it throws if that part cannot be read. */
  | { readonly kind: 'cold'; readonly read: (cold: ColdReader) => object; readonly bytes: number }
  | { readonly kind: 'refused'; readonly problem: Problem };

export interface Waiter {
  /** The format of the reply, which decides how users' values are encoded. */
  readonly format: Format;
  /**
   * Called at most once, and possibly while the wait is being opened. Unless `isCommitted`, the result comes from the speculative
   * state, and must not leave the leader before everything that has been applied is committed (I11).
   */
  settle(result: WaitResult, isCommitted?: boolean): void;
}

/** A hold on something that may change. */
export interface Watching {
  /** Returns the result, or null to go on waiting. With `isLast` there must be a result. */
  readonly look: (isLast: boolean) => WaitResult | null;
  readonly close: () => void;
}
