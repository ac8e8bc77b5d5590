/**
 * The option `errors`, and what tells the class of a stored error. A minifier renames classes in every build, but leaves the keys of
 * objects alone. So a class that any `errors` has under a key is known by that key throughout the process.
 */
import { isRecord } from '../../domain/base/fields.ts';
import { processWide } from '../../lib/process-wide.ts';

export type ErrorClass = abstract new (...args: never[]) => Error;

/** Like `{ CardDeclined }`, whose keys survive a minifier, or a list, which goes by the names of the classes. */
export type ErrorClasses = Readonly<Record<string, ErrorClass>> | readonly ErrorClass[];

/** One class of a stored error, as the process that stored it knew it. */
export interface StoredClass {
  readonly name: string;
  readonly key: string | null;
}

interface Keys {
  /** By the prototype of a class: its keys, of which the first is stored. `isOfType`: it has had one since a type was defined. */
  readonly byClass: WeakMap<object, { readonly keys: Set<string>; isOfType: boolean }>;
  /** The prototype of the class that got each key last. */
  readonly latest: Map<string, WeakRef<object>>;
}

const { byClass, latest } = processWide<Keys>('errorKeys', () => ({
  byClass: new WeakMap(),
  latest: new Map(),
}));
const warned = new WeakSet<ErrorClass>();

/** Checks the option, for `checkNames`. */
export function classesCheck(value: unknown): string | null {
  const isClass = (each: unknown): boolean => typeof each === 'function' && 'prototype' in each;
  const isCollection = Array.isArray(value) || (isRecord(value) && !(Symbol.iterator in value));
  return isCollection && Object.values(value).every(isClass)
    ? null
    : 'must be a list of classes, or classes by key, as in { CardDeclined }';
}

/** Returns the classes of a checked option, and makes their keys known. */
export function classesIn(errors: ErrorClasses | undefined, owner: 'type' | 'step'): ErrorClass[] {
  if (errors === undefined) return [];
  if (Array.isArray(errors)) return [...(errors as readonly ErrorClass[])];
  for (const [key, each] of Object.entries(errors)) {
    const prototype = each.prototype as object;
    const known = byClass.get(prototype) ?? { keys: new Set(), isOfType: false };
    known.isOfType ||= owner === 'type';
    if (!known.keys.has(key)) latest.set(key, new WeakRef(prototype));
    known.keys.add(key);
    byClass.set(prototype, known);
  }
  return Object.values(errors);
}

/** Lets the class that stands in for a stored one pass that key on, if its error is stored again. */
export function lendKey(prototype: object, key: string): void {
  byClass.set(prototype, { keys: new Set([key]), isOfType: false });
}

export function keyOf(prototype: object): string | null {
  return byClass.get(prototype)?.keys.values().next().value ?? null;
}

export function prototypeUnder(key: string | null): object | undefined {
  return key === null ? undefined : latest.get(key)?.deref();
}

/** Whether the class with this prototype is the stored one. `listed` has the classes that were given where the error is restored. */
export function isStoredClass(
  prototype: object,
  { name, key }: StoredClass,
  listed: readonly ErrorClass[],
): boolean {
  const own = byClass.get(prototype);
  const ownName = prototype.constructor.name;
  if (own === undefined) return ownName === key || (ownName === name && prototypeUnder(key) === undefined);
  if (key !== null || own.keys.has(name)) return own.keys.has(key ?? name);
  // An error of this class would have a key, unless it was stored before the step that gives the key had begun in that process.
  const wouldHaveKey = own.isOfType || listed.some((each) => each.prototype === prototype);
  return ownName === name && !(wouldHaveKey && looksMinified(name));
}

/** The warning of a list with a class whose name the next build may give to another. Null if there is none, or it has been given. */
export function warningOfMinified(classes: readonly ErrorClass[]): string | null {
  const found = classes.find(
    (each) => looksMinified(each.name) && !warned.has(each) && keyOf(each.prototype as object) === null,
  );
  if (found === undefined) return null;
  for (const each of classes) warned.add(each);
  return `the class name "${found.name}" in a list of errors looks minified, so the next build may take a stored error for another; give errors keys, as in { CardDeclined }`;
}

function looksMinified(name: string): boolean {
  return name.length <= 3 && !/^[A-Z][a-z]{2}$/.test(name);
}
