/**
 * Growing, jittered delays. Equal jitter (half fixed, half random) as described by Marc Brooker,
 * "Exponential Backoff and Jitter", 2015: never close to zero, and no two clients in step.
 */

/** `failures` counts from 1. `chance` is in [0, 1). */
export function backoffMs(of: { failures: number; baseMs: number; maxMs: number; chance: number }): number {
  const full = Math.min(of.maxMs, of.baseMs * 2 ** Math.min(of.failures - 1, 30));
  return Math.round(full / 2 + (full / 2) * of.chance);
}

/**
 * So many tries are made at the base's pace before they become rarer. Most waits are short: a broker that fails over takes
 * up to 12 s, and who waits for that should be back with it.
 */
const PROMPT_TRIES = 30;

/** Until the next try of somebody who may have to wait for long. `tries`: made so far. `chance` is only drawn from then on. */
export function patienceMs(of: {
  readonly tries: number;
  readonly baseMs: number;
  readonly maxMs: number;
  readonly chance: () => number;
}): number {
  const { tries, baseMs, maxMs, chance } = of;
  if (tries <= PROMPT_TRIES) return baseMs;
  // One more than so many: half of what backoff may take is never below the base.
  return backoffMs({ failures: tries - PROMPT_TRIES + 1, baseMs, maxMs, chance: chance() });
}
