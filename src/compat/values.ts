/** Values that are not plain data, converted as 0.1.0 converted them. `src/wire/plain.ts` checks and copies what comes out. */

/**
 * The list or the entries that stand for an instance of a class; null: its state is not in its properties, as with a promise, and
 * would be lost.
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

/** The key of a map as the name of a field; null: it cannot be one. */
export function fieldNameOf(key: unknown): string | null {
  if (typeof key === 'string') return key;
  return typeof key === 'number' || typeof key === 'bigint' || typeof key === 'boolean' ? String(key) : null;
}
