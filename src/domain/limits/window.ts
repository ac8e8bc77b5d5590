/**
 * The sliding window of a rate limit, in bounded memory. Starts that fall into the same 64th of the period are merged, and dated
 * at the latest of them. So the window never admits too many, and frees a start at most 1.6 % of the period late.
 */
import { bytesInSnapshot } from '../base/sizes.ts';

/** Pairs of a ledger time and the cost started then, oldest first. Immutable, so snapshots and copies of the state share it. */
export type Window = readonly number[];

export const EMPTY_WINDOW: Window = [];

const SLICES = 64;

/** The window after a start at `at`, without the starts that have left it. */
export function withStart(window: Window, perMs: number, at: number, cost: number): Window {
  const live = window.slice(firstLive(window, perMs, at));
  const last = live.length - 2;
  const sliceMs = perMs / SLICES;
  if (last < 0 || Math.floor((live[last] as number) / sliceMs) !== Math.floor(at / sliceMs))
    return live.concat(at, cost);
  live[last] = at;
  live[last + 1] = (live[last + 1] as number) + cost;
  return live;
}

/** The cost started in the `perMs` up to `now`. */
export function usedIn(window: Window, perMs: number, now: number): number {
  let used = 0;
  for (let i = firstLive(window, perMs, now); i < window.length; i += 2) used += window[i + 1] as number;
  return used;
}

/** The earliest time at which `cost` fits: `now` if it fits already, and Infinity if it exceeds `starts`. */
export function fitsAt(
  window: Window,
  { starts, perMs }: { readonly starts: number; readonly perMs: number },
  now: number,
  cost: number,
): number {
  let free = starts - cost;
  if (free < 0) return Infinity;
  for (let i = window.length - 2; i >= 0; i -= 2) {
    free -= window[i + 1] as number;
    if (free < 0) return Math.max(now, (window[i] as number) + perMs);
  }
  return now;
}

export function isExpired(window: Window, perMs: number, now: number): boolean {
  return (window.at(-2) ?? -Infinity) + perMs <= now;
}

function firstLive(window: Window, perMs: number, now: number): number {
  let i = 0;
  while (i < window.length && (window[i] as number) + perMs <= now) i += 2;
  return i;
}

/** Estimated size in a snapshot. */
export function windowBytes(scope: string, window: Window): number {
  return bytesInSnapshot.window + scope.length + bytesInSnapshot.windowNumber * window.length;
}

export function bytesOfWindows(windows: ReadonlyMap<string, Window>): number {
  let bytes = 0;
  for (const [scope, window] of windows) bytes += windowBytes(scope, window);
  return bytes;
}
