/**
 * Tracks how long a condition has been observed continuously. A long gap between observations starts a new streak, since the
 * condition may not have held in between.
 */
export interface Streak {
  readonly since: number;
  readonly last: number;
}

/** Records another observation. */
export function found(streak: Streak | null, { now, gapMsMax }: { now: number; gapMsMax: number }): Streak {
  const isNew = streak === null || now - streak.last > gapMsMax;
  return { since: isNew ? now : streak.since, last: now };
}
