/** Predicates for the invariants of retention queues. */
import type { Ids } from './id-map.ts';

export function isEach(ids: Ids<string>, of: readonly { readonly spec: { readonly id: string } }[]): boolean {
  return ids.size === of.length && of.every(({ spec }) => ids.has(spec.id));
}

export function isAscending(numbers: readonly number[]): boolean {
  return numbers.every((each, i) => i === 0 || each >= (numbers[i - 1] ?? 0));
}
