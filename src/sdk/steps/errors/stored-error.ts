/** Converts what a step throws, and the errors in what it returns, to plain data and back. */
import { ConclaveError } from '../../../domain/base/errors.ts';
import { isRecord } from '../../../domain/base/fields.ts';
import { firstCharacters } from '../../../lib/cut-text.ts';
import { DoNotRetry } from '../../../runtime/agent/attempts/do-not-retry.ts';
import { Cancelled } from './cancelled.ts';
import { ChildFailed } from './child-failed.ts';
import type { ErrorClass } from '../steps.ts';

/** The field of a stored error that lists the names of its classes, the most specific first. */
const CLASSES = '$classes';
/** What is kept of one thrown value: characters in all, of one string, and of a stack, and levels of fields. */
const LENGTH_MAX = 32_768;
const TEXT_LENGTH_MAX = 8_192;
const STACK_LENGTH_MAX = 2_048;
const DEPTH_MAX = 8;
/** Charged for each value, which bounds their number. */
const VALUE_LENGTH = 8;
/** Fields that an error has without listing them. */
const hidden: ReadonlySet<string> = new Set(['message', 'stack', 'cause', 'errors']);

const builtIn: readonly ErrorClass[] = [
  ...[
    Error,
    TypeError,
    RangeError,
    SyntaxError,
    ReferenceError,
    EvalError,
    URIError,
    AggregateError,
    DOMException,
  ],
  ...[ConclaveError, DoNotRetry, ChildFailed, Cancelled],
];

/** Never throws. Fields that are not plain data, such as sockets and functions, are left out. */
export function storedError(thrown: unknown): unknown {
  return new Copy().of(thrown, 0);
}

/** An error as release 0.3.0 can read it: a plain object. */
export function withoutClasses(stored: unknown): unknown {
  return JSON.parse(JSON.stringify(stored, (key, value: unknown) => (key === CLASSES ? undefined : value)));
}

class Copy {
  #room = LENGTH_MAX;
  readonly #holders = new Set<object>();

  of(value: unknown, depth: number): unknown {
    if ((this.#room -= VALUE_LENGTH) < 0) return undefined;
    if (typeof value === 'string') return this.#text(value, TEXT_LENGTH_MAX);
    if (typeof value === 'number') return Number.isFinite(value) ? value : undefined;
    if (typeof value === 'boolean' || value === null) return value;
    if (typeof value !== 'object' || depth > DEPTH_MAX || this.#holders.has(value)) return undefined;
    this.#holders.add(value);
    try {
      return this.#object(value, depth);
    } catch {
      // A getter or a proxy threw.
      return undefined;
    } finally {
      this.#holders.delete(value);
    }
  }

  #text(text: string, lengthMax: number): string {
    const kept = firstCharacters(text, lengthMax);
    this.#room -= kept.length;
    return kept.replace(/\p{Surrogate}/gu, '\uFFFD');
  }

  #object(value: object, depth: number): unknown {
    if (Array.isArray(value))
      return value
        .slice(0, Math.max(0, this.#room) / VALUE_LENGTH)
        .map((each) => this.of(each, depth + 1) ?? null);
    if (value instanceof Date) return value.toISOString();
    if (isError(value)) return this.#error(value, depth);
    const isPlain = [null, Object.prototype].includes(Object.getPrototypeOf(value) as object | null);
    return isPlain || depth === 0 ? this.#fields(value, Object.keys(value), depth) : undefined;
  }

  #error(error: Error, depth: number): unknown {
    // Short fields first, so that a large response does not use up the room.
    const isShort = (key: string): boolean => typeof Reflect.get(error, key) !== 'object';
    const own = Object.keys(error).filter((key) => key !== 'stack');
    const keys = new Set(['name', 'message', 'code', ...own.filter(isShort), 'cause', 'errors', ...own]);
    const fields = this.#fields(error, [...keys], depth);
    const stack = typeof error.stack === 'string' ? { stack: this.#text(error.stack, STACK_LENGTH_MAX) } : {};
    return { ...fields, ...stack, [CLASSES]: classesOf(error) };
  }

  #fields(value: object, keys: readonly string[], depth: number): object {
    const fields: [string, unknown][] = [];
    for (const key of keys) {
      const copy = key.length < this.#room ? this.of(Reflect.get(value, key), depth + 1) : undefined;
      if (copy !== undefined) fields.push([this.#text(key, TEXT_LENGTH_MAX), copy]);
    }
    return Object.fromEntries(fields);
  }
}

/** Also true for an error from another realm. */
export function isError(value: object): value is Error {
  return value instanceof Error || Object.prototype.toString.call(value) === '[object Error]';
}

function classesOf(error: object): string[] {
  const prototype = Object.getPrototypeOf(error) as object | null;
  if (prototype === null || prototype.constructor.name === 'Object') return [];
  return [prototype.constructor.name, ...classesOf(prototype)];
}

/** A copy in which every stored error is an error again, of the most specific class that is known. */
export function restored(stored: unknown, listed: readonly ErrorClass[] = []): unknown {
  if (Array.isArray(stored)) return stored.map((each) => restored(each, listed));
  if (!isRecord(stored)) return stored;
  const fields = Object.entries(stored).map(([key, value]) => [key, restored(value, listed)] as const);
  const names = stored[CLASSES];
  if (!Array.isArray(names)) return Object.fromEntries(fields);
  const found = names.map((name) => classNamed(name, listed)).find((each) => each !== undefined) ?? Error;
  // No constructor is called, since its arguments are unknown.
  const error = Object.setPrototypeOf(new Error(), found.prototype as object) as Error;
  for (const [key, value] of fields) {
    const isInherited = key === 'name' && found !== DOMException && value === error.name;
    if (key === CLASSES || isInherited) continue;
    Object.defineProperty(error, key, {
      value,
      enumerable: !hidden.has(key),
      writable: true,
      configurable: true,
    });
  }
  return error;
}

/** The name of the stored error's class if `restored` cannot give it back, or null. */
export function lostClassOf(stored: unknown, listed: readonly ErrorClass[] = []): string | null {
  const names = isRecord(stored) ? stored[CLASSES] : undefined;
  const name: unknown = Array.isArray(names) ? names[0] : undefined;
  return typeof name === 'string' && classNamed(name, listed) === undefined ? name : null;
}

function classNamed(name: unknown, listed: readonly ErrorClass[]): ErrorClass | undefined {
  return [...listed, ...builtIn].find((each) => each.name === name);
}
