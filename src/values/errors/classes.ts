/**
 * Gives a restored error its class. Only the names and keys of its classes are stored, and a name cannot be looked up: the class becomes known
 * when the user lists it in `errors`, or tests the error with `instanceof`. Until then, an empty class of the same name stands in for it.
 */
import { processWide } from '../../lib/process-wide.ts';
import {
  isStoredClass,
  keyOf,
  lendKey,
  prototypeUnder,
  type ErrorClass,
  type StoredClass,
} from './error-class.ts';
import { defineHidden, prototypesFrom } from './prototypes.ts';

/** For each restored error that lacks a class: takes the class with this prototype if it is a missing one, and says whether it did. */
type Matchers = WeakMap<object, (prototype: object) => boolean>;

const unmatched = processWide('unmatchedClasses', () => new WeakMap<object, string>());
const standIns = processWide('standInClasses', () => new WeakSet());

/**
 * The name of the class that the thrown error had and this restored one lacks. Null if none was lost, and once an `instanceof` has
 * matched a class, which shows that the names in this build are those that were stored.
 */
export function unmatchedClassOf(error: unknown): string | null {
  return unmatched.get(error as object) ?? null;
}

/** `known` is the prototype of the class `stored[missing]`. The more specific classes before it are not known yet. */
export function giveClass(
  error: Error,
  stored: readonly StoredClass[],
  { known, missing, listed }: { known: object; missing: number; listed: readonly ErrorClass[] },
): void {
  setClass(error, known, stored.slice(0, missing));
  if (missing === 0) return;
  unmatched.set(error, stored[0]?.key ?? stored[0]?.name ?? '');
  let stillMissing = missing;
  processWide('errorMatchers', extendInstanceof).set(error, (asked) => {
    for (const [level, { key }] of stored.slice(0, stillMissing).entries()) {
      // A base class needs no key of its own if the class under the stored key extends it.
      const keyed = prototypeUnder(key);
      const prototype = keyed !== undefined && prototypesFrom(keyed).includes(asked) ? keyed : asked;
      if (!hasClasses(prototype, stored.slice(level), listed)) continue;
      stillMissing = level;
      unmatched.delete(error);
      setClass(error, prototype, stored.slice(0, level));
      return true;
    }
    return false;
  });
}

/** Whether a class and those that it extends are the stored ones. A key vouches for all that its class extends. */
function hasClasses(
  prototype: object,
  stored: readonly StoredClass[],
  listed: readonly ErrorClass[],
): boolean {
  const chain = prototypesFrom(prototype);
  // Nothing but a key tells one anonymous class from another.
  if (stored[0]?.name === '' && stored[0].key === null) return false;
  for (const [i, each] of stored.entries()) {
    const own = chain[i];
    if (own === undefined || !isStoredClass(own, each, listed)) return false;
    if (keyOf(own) !== null) return true;
  }
  return chain.length === stored.length;
}

/**
 * Every class that extends `Error` inherits this method. It changes the answer only for a restored error that lacks a class, and is
 * installed when the process first has one. If `Error` is frozen, no class ever matches.
 */
function extendInstanceof(): Matchers {
  const matchers: Matchers = new WeakMap();
  const ordinary = Error[Symbol.hasInstance];
  defineHidden(Error, Symbol.hasInstance, function (this: { prototype?: object }, value: object): boolean {
    if (ordinary.call(this, value)) return true;
    return this.prototype !== undefined && matchers.get(value)?.(this.prototype) === true;
  });
  return matchers;
}

function setClass(error: Error, known: object, missing: readonly StoredClass[]): void {
  Reflect.setPrototypeOf(error, missing.reduceRight(standIn, known));
  guardConversions(error, known);
}

/** It keeps `constructor.name`, and so the names and keys of an error that is stored again. */
function standIn(parent: object, { name, key }: StoredClass): object {
  const named = Object.defineProperty(class extends Error {}, 'name', { value: name });
  standIns.add(named);
  if (key !== null) lendKey(named.prototype, key);
  return Object.setPrototypeOf(named.prototype, parent) as object;
}

/**
 * `error.constructor === Declined` is false while a class stands in, and nothing can intercept that comparison. Loggers read `constructor`
 * too, but then ask for its name. Returns null if no class stands in. Otherwise the returned function ends the watch, and gives the name
 * of the class if it seems to have been compared.
 */
export function watchConstructor(error: unknown): (() => string | null) | null {
  if (!(error instanceof Error) || !standIns.has(error.constructor) || Object.hasOwn(error, 'constructor'))
    return null;
  const { constructor: standInClass } = error;
  const { name } = standInClass;
  let isCompared = false;
  const readName = (): string => {
    isCompared = false;
    return name;
  };
  const readClass = (): unknown => {
    const { constructor } = Object.getPrototypeOf(error) as object;
    isCompared ||= constructor === standInClass;
    return constructor;
  };
  Reflect.defineProperty(standInClass, 'name', { get: readName });
  Reflect.defineProperty(error, 'constructor', { get: readClass, configurable: true });
  return () => {
    Reflect.deleteProperty(error, 'constructor');
    return isCompared ? name : null;
  };
}

const fallbacks = new Map<PropertyKey, (error: Error) => unknown>([
  ['toString', (error) => Error.prototype.toString.call(error)],
  ['toJSON', (error) => Object.assign({ name: error.name, message: error.message }, error)],
  [Symbol.for('nodejs.util.inspect.custom'), (error) => error.stack],
]);

/** No constructor has run, so a method that reads a private field throws. Those that loggers call must not. */
function guardConversions(error: Error, known: object): void {
  for (const [key, fallback] of fallbacks) {
    const isCustom = prototypesFrom(known).some(
      (each) => each !== Error.prototype && Object.hasOwn(each, key),
    );
    if (!isCustom || Object.hasOwn(error, key)) continue;
    defineHidden(error, key, (...args: unknown[]): unknown => {
      try {
        const method = Reflect.get(Object.getPrototypeOf(error) as object, key, error) as () => unknown;
        return Reflect.apply(method, error, args) as unknown;
      } catch {
        return fallback(error);
      }
    });
  }
}

const METHODS_MAX = 20;
const METHOD_LENGTH_MAX = 100;

/** The names of the methods that an error's classes add, apart from conversions. Returns nothing if there are none, and never throws. */
export function methodsOf(thrown: unknown): string[] | undefined {
  try {
    if (!(thrown instanceof Error)) return undefined;
    const names = prototypesFrom(Object.getPrototypeOf(thrown) as object)
      .flatMap((each) => Object.entries(Object.getOwnPropertyDescriptors(each)))
      .filter(([name, { value }]) => typeof value === 'function' && name.length <= METHOD_LENGTH_MAX)
      .flatMap(([name]) => (name === 'constructor' || fallbacks.has(name) ? [] : name));
    return names.length === 0 ? undefined : [...new Set(names)].slice(0, METHODS_MAX);
  } catch {
    // A proxy threw.
    return undefined;
  }
}

/**
 * A restored error lacks its methods until its class is known, and its private fields for good. `error.isRetryable?.()`, or a `catch`
 * around the call, would then decide otherwise than the first run did. So such a call throws what `refuse` returns.
 */
export function guardMethods(
  error: unknown,
  methods: readonly string[],
  refuse: (method: string, remedy: string) => Error,
): void {
  if (!(error instanceof Error)) return;
  for (const name of methods.filter((each) => !Object.hasOwn(error, each)))
    defineHidden(error, name, (...args: unknown[]): unknown => {
      const method: unknown = Reflect.get(Object.getPrototypeOf(error) as object, name, error);
      if (typeof method !== 'function')
        throw refuse(
          name,
          `pass the step { errors: { ${error.constructor.name} } }, or test instanceof first`,
        );
      try {
        return Reflect.apply(method, error, args) as unknown;
      } catch (thrown) {
        if (!(
          thrown instanceof TypeError &&
          /private (?:member|field|method)|^Receiver must be/.test(thrown.message)
        ))
          throw thrown;
        throw refuse(name, 'private fields are not stored, so decide by a getter or a public field');
      }
    });
}
