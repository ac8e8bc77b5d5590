/**
 * Finds the oldest entry of a `Map` that is used as a queue. V8 keeps the places of deleted keys for a while, and a new iterator
 * walks over all of them, so this resumes the previous one.
 */

interface Cursor {
  readonly entries: Iterator<readonly [unknown, unknown]>;
  first: readonly [unknown, unknown] | undefined;
}

const cursors = new WeakMap<object, Cursor>();

/**
 * A key that is moved to the end must get a new value. Not for a map from which many keys are deleted while its first one stays:
 * the waiting iterator would keep every table that the map has outgrown.
 */
export function firstEntry<K, V extends object>(map: ReadonlyMap<K, V>): readonly [K, V] | undefined {
  if (map.size === 0) return undefined;
  let cursor = cursors.get(map);
  if (cursor?.first !== undefined) {
    const [key, value] = cursor.first as readonly [K, V];
    if (map.get(key) === value) return cursor.first as readonly [K, V];
    // With a new value, the key may or may not have moved.
    if (map.has(key)) cursor = undefined;
  }
  if (cursor === undefined) cursors.set(map, (cursor = { entries: map.entries(), first: undefined }));
  // The map has entries and none lies before the iterator, so it cannot end here.
  cursor.first = cursor.entries.next().value as readonly [K, V];
  return cursor.first as readonly [K, V];
}
