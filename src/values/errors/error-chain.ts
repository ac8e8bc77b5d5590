/** The errors behind an error. */
import { isRecord } from '../../domain/base/fields.ts';

/** Bounds the search through causes. */
const CAUSES_MAX = 100;

/** A thrown value with its causes, including the members of an `AggregateError`. */
export function chainOf(thrown: unknown): Set<unknown> {
  const chain = new Set([thrown]);
  for (const each of chain) {
    if (chain.size > CAUSES_MAX) break;
    for (const cause of causesOf(each)) if (cause !== undefined) chain.add(cause);
  }
  return chain;
}

function causesOf(thrown: unknown): readonly unknown[] {
  try {
    if (!isRecord(thrown)) return [];
    const { cause, errors } = thrown;
    return Array.isArray(errors) ? [cause, ...(errors as readonly unknown[])] : [cause];
  } catch {
    // A getter or a proxy threw.
    return [];
  }
}
