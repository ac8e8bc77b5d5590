/**
 * Finds the first key of a `Map` whose keys are also deleted, replaced and moved in the middle, which `firstEntry` does not allow. V8 keeps
 * the slots of deleted keys for a while, and a new iterator walks over all of them, so this resumes the previous one.
 */

interface Cursor {
  /** Stands just behind the latest key that it has returned. */
  keys: Iterator<string, undefined> | null;
  /** Undefined once that key has been deleted. */
  first: string | undefined;
  /** Deletions since the iterator last moved. */
  deletions: number;
}

const cursors = new WeakMap<object, Cursor>();

/** Every deletion from the map must use `deleteKey`. */
export function firstKey(map: ReadonlyMap<string, unknown>): string | undefined {
  if (map.size === 0) return undefined;
  let cursor = cursors.get(map);
  if (cursor === undefined) cursors.set(map, (cursor = { keys: null, first: undefined, deletions: 0 }));
  if (cursor.first !== undefined) return cursor.first;
  cursor.keys ??= map.keys();
  cursor.deletions = 0;
  // The map has keys and none lies before the iterator, so it cannot end here.
  cursor.first = cursor.keys.next().value;
  return cursor.first;
}

export function deleteKey(map: Map<string, unknown>, key: string): void {
  map.delete(key);
  const cursor = cursors.get(map);
  if (cursor === undefined) return;
  if (cursor.first === key) cursor.first = undefined;
  cursor.deletions += 1;
  // An iterator that waits keeps every table that the map has outgrown. After this many deletions, a new walk costs little for each.
  if (cursor.deletions > map.size / 4) cursor.keys = null;
}
