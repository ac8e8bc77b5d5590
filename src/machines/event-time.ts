/** Lets a machine's code read the time of its event. */
let current: number | undefined;

/**
 * Returns the time at which the current event was stored, or its timer was due, in Unix milliseconds. Prefer it to `Date.now()`, which is
 * much later after an outage. Call it in a guard, an action before its first `await`, or another function of the machine. Anywhere else,
 * such as in a promise or in a live XState actor, it returns `Date.now()`.
 */
export function eventTime(): number {
  return current ?? Date.now();
}

export function atEventTime(at: number | undefined, run: () => void): void {
  const outer = current;
  current = at === undefined ? undefined : Math.floor(at);
  try {
    run();
  } finally {
    current = outer;
  }
}
