/**
 * The default tries of work inside a workflow, an actor or a machine. They outlast an outage of an hour, but an invalid request gets
 * only three retries. An agent applies them to steps, and the leader to tasks.
 */
import { HOUR_MS } from '../../lib/duration.ts';

const PATIENT_TRIES = 20;
export const PATIENCE_MS = HOUR_MS;
/** Leaves a busy fleet time to begin the next try within five minutes. */
export const PATIENT_PAUSE_MS_MAX = 280_000;

/** With `FIRST_PAUSE_MS`, these take less than half a minute. */
const INVALID_RETRIES = 3;
/** Of a step, and of a task after an invalid request. */
export const FIRST_PAUSE_MS = 4_000;

/** The failed tries that count, and the ledger time at which the first of them failed. */
export interface UsedTries {
  readonly tries: number;
  readonly since: number;
  /** How many of the latest, in a row, were invalid requests. */
  readonly invalid?: number | undefined;
}

/** The used tries once another has failed at ledger time `at`. */
export function withFailedTry(
  used: Partial<UsedTries> | undefined,
  at: number,
  isInvalid: boolean,
): UsedTries {
  const { tries = 0, since = at, invalid = 0 } = used ?? {};
  return { tries: tries + 1, since, ...(isInvalid && { invalid: invalid + 1 }) };
}

/** How many retries at least follow the next try, which is made at ledger time `at`, if that fails as the last one did. */
export function retriesAfterNext(used: UsedTries, at: number): number {
  if (used.invalid !== undefined) return INVALID_RETRIES - used.invalid;
  return isExhausted(withFailedTry(used, at, false), at) ? 0 : Math.max(1, PATIENT_TRIES - used.tries - 1);
}

/** Whether the work has failed for good if the last of these tries fails at ledger time `at`. */
export function isExhausted({ tries, since, invalid }: UsedTries, at: number): boolean {
  if (invalid !== undefined) return invalid > INVALID_RETRIES;
  return tries >= PATIENT_TRIES && at - since >= PATIENCE_MS;
}
