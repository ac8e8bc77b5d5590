/** The tokens that model calls have used. */
import { isRecord } from '../domain/base/fields.ts';

/** Adds the numbers in two reports of usage, at any depth. */
export function addedUsage(sum: unknown, more: unknown): unknown {
  if (typeof more === 'number') return more + (typeof sum === 'number' ? sum : 0);
  if (!isRecord(more)) return sum;
  const earlier = isRecord(sum) ? sum : {};
  const sums = Object.entries(more).map(([key, each]) => [key, addedUsage(earlier[key], each)] as const);
  return { ...earlier, ...Object.fromEntries(sums) };
}
