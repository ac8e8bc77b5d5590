/** A share is a number from 0 to 1, such as progress, health or load. */

/** Clamps a user-supplied value to 0–1. A value that is not finite becomes 0. */
export function shareOf(value: number): number {
  return Number.isFinite(value) ? Math.min(1, Math.max(0, value)) : 0;
}
