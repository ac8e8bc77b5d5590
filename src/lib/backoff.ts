/**
 * Exponential backoff with equal jitter (half fixed, half random), from Marc Brooker, "Exponential Backoff and Jitter", 2015.
 * Delays are never close to zero, and clients do not retry in lockstep.
 */

/** Backoff without jitter, for a caller that retries alone or adds its own. `doublings` counts from 0. */
export function doubledMs(of: {
  readonly doublings: number;
  readonly baseMs: number;
  readonly maxMs: number;
}): number {
  return Math.min(of.maxMs, of.baseMs * 2 ** Math.min(of.doublings, 30));
}

/** `failures` counts from 1. `randomness` is in [0, 1). */
export function backoffMs(of: {
  failures: number;
  baseMs: number;
  maxMs: number;
  randomness: number;
}): number {
  const full = doubledMs({ doublings: of.failures - 1, baseMs: of.baseMs, maxMs: of.maxMs });
  return Math.round(full / 2 + (full / 2) * of.randomness);
}

/**
 * Tries at the base interval before backoff begins. Most outages are short: a broker fail-over takes up to 12 s, and clients
 * should recover as soon as it ends.
 */
const PROMPT_TRIES = 30;

/** The delay before the next try of a possibly long wait. `tries` counts those made. `randomness` is drawn only during backoff. */
export function patienceMs(of: {
  readonly tries: number;
  readonly baseMs: number;
  readonly maxMs: number;
  readonly randomness: () => number;
}): number {
  const { tries, baseMs, maxMs, randomness } = of;
  if (tries <= PROMPT_TRIES) return baseMs;
  // The + 1 keeps the jittered delay, at least half of the full backoff, from falling below the base.
  return backoffMs({ failures: tries - PROMPT_TRIES + 1, baseMs, maxMs, randomness: randomness() });
}
