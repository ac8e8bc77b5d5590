/** Reads and writes what `Object.keys` does not show of an error. */

/** The prototypes from this one up to, but without, that of `Object`. */
export function prototypesFrom(prototype: object | null): object[] {
  const parent = prototype === null ? null : (Object.getPrototypeOf(prototype) as object | null);
  return prototype === null || parent === null ? [] : [prototype, ...prototypesFrom(parent)];
}

/** Defines a field that is not enumerable. Does nothing to a frozen object. */
export function defineHidden(holder: object, key: PropertyKey, value: unknown): void {
  Reflect.defineProperty(holder, key, { value, enumerable: false, writable: true, configurable: true });
}
