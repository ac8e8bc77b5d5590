/**
 * Lets the leader see where a decision concludes that a task, name or key does not exist, because the record may be in the archive.
 * A watcher may throw, but changes no result.
 */

/** What a request looks up: a task by its id or by its type and name, or a key of `FleetState.keys`. */
export type Lookup =
  | { readonly id: string }
  | { readonly type: string; readonly name: string }
  | { readonly key: string };

type Watcher = (missed: Lookup) => void;

/** Decisions are synchronous, so one variable serves all fleets of a process. */
let current: Watcher | null = null;

export function noteMissed(lookup: Lookup): void {
  current?.(lookup);
}

/** `watcher` hears of the misses during `run`. Null is for code to which an archived record and a dropped one are the same. */
export function watchingMisses<T>(watcher: Watcher | null, run: () => T): T {
  const outer = current;
  current = watcher;
  try {
    return run();
  } finally {
    current = outer;
  }
}
