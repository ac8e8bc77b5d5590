/** Becomes `never` in each place where `T` has something that JSON would omit or leave empty. */
type Keyable<T> = T extends string | number | boolean | null | undefined
  ? T
  : T extends ReadonlySet<unknown> | ReadonlyMap<unknown, unknown> | ((...args: never) => unknown)
    ? never
    : { readonly [Field in keyof T]: Keyable<T[Field]> };

/**
 * A key that covers every field of the value, also those that are added later. It is equal for equal values whose fields are in the same
 * order. A field that it could not cover, such as a `Set`, does not compile.
 */
export function valueKey<T>(value: T & Keyable<T>): string {
  return JSON.stringify(value);
}

/**
 * A quick test that spares `valueKey`: if it holds, the two have the same key. It compares their fields, and the items of those that are
 * arrays, by identity.
 *
 * V8 reads a field of the object that a loop enumerates much faster than that field of another object. Most fields are undefined, so `b` is
 * searched only for the others, and a count shows that it has no more.
 */
export function hasSameFields<T extends object>(a: T, b: T): boolean {
  let unmatched = 0;
  for (const field in b) if (b[field] !== undefined) unmatched += 1;
  for (const field in a) {
    const ours = a[field];
    if (ours === undefined) continue;
    unmatched -= 1;
    const theirs = b[field];
    if (ours === theirs) continue;
    if (!Array.isArray(ours) || !Array.isArray(theirs) || ours.length !== theirs.length) return false;
    for (let i = 0; i < ours.length; i += 1) if (ours[i] !== theirs[i]) return false;
  }
  return unmatched === 0;
}
