/** Tells what an object is. */

/** It also fits a value from another realm. */
export function tagOf(value: object): string {
  return Object.prototype.toString.call(value).slice('[object '.length, -1);
}

export function classNameOf(value: object): string {
  return (value.constructor as { readonly name?: string } | undefined)?.name ?? 'Object';
}

/** The methods and getters that a copy of the fields lacks. */
export function membersOf(value: object): string[] {
  const names = new Set<string>();
  for (
    let each: unknown = value;
    each !== null && each !== Object.prototype;
    each = Object.getPrototypeOf(each)
  )
    for (const name of Object.getOwnPropertyNames(each))
      if (each !== value || typeof Reflect.get(value, name) === 'function') names.add(name);
  // JavaScript itself looks these up.
  return [...names].filter((name) => !['constructor', 'toJSON', 'then'].includes(name));
}
