/**
 * Lets `instanceof` recognise the instances that another copy of this package has made. A global command and the project whose module it
 * runs have a copy each, and so do the generations of a hot reload.
 */

type AnyClass = abstract new (...args: never[]) => object;

/** Call in the static block of a class. `name` is given because a minifier renames classes. Subclasses keep the ordinary `instanceof`. */
export function recogniseAcrossCopies(own: AnyClass, name: string): void {
  const brand = Symbol.for(`conclave.class.${name}`);
  const parent = Object.getPrototypeOf(own) as AnyClass;
  Object.defineProperty(own.prototype, brand, { value: true });
  Object.defineProperty(own, Symbol.hasInstance, {
    value(this: AnyClass, value: unknown): boolean {
      if (this === own && typeof value === 'object' && value !== null && brand in value) return true;
      // Looked up each time, since `Error` gets a method of its own when the process first restores an error.
      return parent[Symbol.hasInstance].call(this, value);
    },
  });
}
