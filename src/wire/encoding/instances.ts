/** Converts class instances and the keys of maps to plain data. `plain.ts` validates and copies the result. */

/**
 * The list or map that represents a class instance, or null if its state is not in its properties (as with a promise) and would be
 * lost.
 */
export function convertInstance(given: object): unknown[] | ReadonlyMap<unknown, unknown> | null {
  // By tag, not `instanceof`: values may come from another realm.
  const tag = Object.prototype.toString.call(given).slice('[object '.length, -1);
  if (tag === 'Map') return given as ReadonlyMap<unknown, unknown>;
  if (tag === 'Set') return [...(given as ReadonlySet<unknown>)];
  if (tag === 'Error') return [(given as Error).name, (given as Error).message, (given as Error).cause];
  if (tag === 'RegExp') return [(given as RegExp).source, (given as RegExp).flags];
  const entries = Object.entries(given);
  const isOpaque = tag === 'String' || (tag !== 'Object' && entries.length === 0);
  return isOpaque ? null : new Map(entries);
}

/** Converts a map key to a field name, or returns null if its type does not allow that. */
export function fieldNameOf(key: unknown): string | null {
  if (typeof key === 'string') return key;
  return typeof key === 'number' || typeof key === 'bigint' || typeof key === 'boolean' ? String(key) : null;
}
