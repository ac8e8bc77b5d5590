/**
 * Normalises values that cross the wire: a value either arrives, or is refused with its field and the reason. What arrives is
 * plain data, identical in JSON and MessagePack: null, booleans, finite numbers, strings, arrays, and objects with string keys.
 * `docs/reference/values.md` lists the conversions.
 */
import { convertInstance, fieldNameOf } from './instances.ts';
import { hasLoneSurrogate, truncated } from '../../lib/cut-text.ts';
import { ConclaveError, invalidFields, PROBLEMS_MAX, type FieldProblem } from '../../domain/base/errors.ts';
import { LARGE_VALUE_HINT } from '../../domain/base/value-bytes.ts';
import { reservedKeys } from '../../lib/reserved-keys.ts';
import { EncodedValue } from './encoded-value.ts';

/** Maximum nesting of a user's value. */
export const VALUE_DEPTH_MAX = 32;

/** The largest `max_payload` that NATS recommends. */
const COPY_BYTES_MAX = 8_388_608;

export interface PlainOptions {
  /** The value's field name in errors, such as `result`. By default the value is the whole message. */
  readonly field?: string;
  readonly depthMax?: number;
  /** Size at which copying stops with `TOO_LARGE`, before memory runs out. Default `COPY_BYTES_MAX`. */
  readonly bytesMax?: number;
  /** The value comes from a decoder, which represents an object as a `Map` with keys of any type. */
  readonly isDecoded?: boolean;
  /** Returns plain data that replaces an object, or undefined to leave it to the usual rules. It is also told of each array, and of each `bigint` that becomes a number. */
  readonly convert?: (value: object | bigint) => unknown;
  /** Asked at a lone surrogate: whether it becomes U+FFFD. Default: it is refused. */
  readonly mendsText?: (() => boolean) | undefined;
}

/** Returns a plain-data copy. Throws `INVALID` listing the fields that cannot be sent, or `TOO_LARGE`. */
export function plain(value: unknown, options: PlainOptions = {}): unknown {
  if (value === null) return null;
  const bytes = typeof value === 'string' ? 1 + value.length : 1;
  if (bytes <= (options.bytesMax ?? COPY_BYTES_MAX) && isJsonPrimitive(value)) return value;
  return new Copy(options).of(value);
}

/** A deep copy of what `plain` or `JSON.parse` has returned. It shares the strings, and so costs far less than parsing. */
export function copyOfPlain(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map(copyOfPlain);
  // A spread defines `__proto__` as a field, so assigning to that afterwards leaves the prototype alone.
  const copy: Record<string, unknown> = { ...value };
  for (const key of Object.keys(copy)) {
    const field = copy[key];
    if (typeof field === 'object' && field !== null) copy[key] = copyOfPlain(field);
  }
  return copy;
}

/** Longest path in an error, characters. */
const FIELD_LENGTH_MAX = 255;

class Copy {
  readonly #options: PlainOptions;
  readonly #depthMax: number;
  readonly #path: (string | number)[] = [];
  /** The ancestors of the current value. */
  readonly #holders: object[] = [];
  readonly #problems: FieldProblem[] = [];
  #bytesLeft: number;
  #mendsText: boolean | undefined;

  constructor(options: PlainOptions) {
    this.#options = options;
    this.#depthMax = options.depthMax ?? VALUE_DEPTH_MAX;
    this.#bytesLeft = options.bytesMax ?? COPY_BYTES_MAX;
  }

  of(value: unknown): unknown {
    let copy: unknown;
    try {
      copy = this.#value(value);
    } catch (error) {
      if (error instanceof ConclaveError) throw error;
      // Thrown by the user's getter, proxy or `toJSON`.
      this.#refuse(`cannot be read: ${error instanceof Error ? error.message : 'it throws'}`);
    }
    if (this.#problems.length > 0) throw invalidFields(this.#problems);
    return copy;
  }

  #value(value: unknown): unknown {
    this.#take(1);
    switch (typeof value) {
      case 'boolean':
        return value;
      case 'string':
        return this.#text(value);
      case 'number':
        // JSON writes −0 as 0.
        if (Number.isFinite(value)) return value === 0 ? 0 : value;
        return this.#refuse(`must be a finite number, not ${value}`);
      case 'bigint':
        return this.#integer(value);
      case 'object':
        return value === null ? null : this.#object(value);
      default:
        return this.#refuse(
          value === undefined ? 'must not be undefined: send null' : `is a ${typeof value}`,
        );
    }
  }

  /** Most items are such primitives, for which no path is needed. */
  #takesAsItIs(value: unknown): boolean {
    if (!isJsonPrimitive(value)) return false;
    this.#take(typeof value === 'string' ? 1 + value.length : 1);
    return true;
  }

  #text(text: string): string {
    this.#take(text.length);
    if (!hasLoneSurrogate(text)) return text;
    if ((this.#mendsText ??= this.#options.mendsText?.() === true)) return text.toWellFormed();
    this.#refuse('contains a lone surrogate, which is not valid Unicode');
    return text;
  }

  #integer(value: bigint): unknown {
    const number = Number(value);
    if (Number.isSafeInteger(number) || String(number) === String(value)) {
      this.#options.convert?.(value);
      return number;
    }
    return this.#refuse(
      `is the integer ${truncated(String(value), 40)}, which would arrive as ${number}: send it as text`,
    );
  }

  #object(given: object): unknown {
    if (this.#holders.includes(given)) return this.#refuse('contains a circular reference');
    if (this.#holders.length === this.#depthMax)
      return this.#refuse(`is nested more than ${VALUE_DEPTH_MAX} levels deep`);
    this.#holders.push(given);
    const copy = this.#inside(given);
    this.#holders.pop();
    return copy;
  }

  #inside(given: object): unknown {
    if (Array.isArray(given)) {
      this.#options.convert?.(given);
      return this.#list(given);
    }
    if (this.#options.isDecoded === true) return this.#decoded(given);
    const converted = this.#options.convert?.(given);
    if (converted !== undefined) return this.#value(converted);
    const numbers = numbersIn(given);
    if (numbers !== null) return this.#list(numbers);
    if (!speaksForItself(given)) return this.#fields(given);
    const json = given.toJSON(String(this.#path.at(-1) ?? ''));
    // For example, an invalid Date.
    if (json === null || json === undefined)
      return this.#refuse(`is a ${classOf(given)} whose toJSON returns ${String(json)}`);
    if (typeof json !== 'object') return this.#value(json);
    return Array.isArray(json) ? this.#list(json) : this.#fields(json);
  }

  #decoded(given: object): unknown {
    if (given instanceof Map) return this.#map(given);
    if (given instanceof Uint8Array) return this.#list(given);
    if (isPlainObject(given)) return this.#fields(given);
    if (given instanceof Date && !Number.isNaN(given.getTime())) return this.#text(given.toISOString());
    return this.#refuse(`is a MessagePack extension (${classOf(given)}): send plain data`);
  }

  #list(given: ArrayLike<unknown>): unknown[] {
    const { length } = given;
    this.#take(length);
    const copy: unknown[] = [];
    for (let i = 0; i < length; i += 1) {
      const item = given[i] ?? null;
      if (this.#takesAsItIs(item)) {
        copy.push(item);
        continue;
      }
      this.#path.push(i);
      copy.push(this.#value(item));
      this.#path.pop();
    }
    return copy;
  }

  #fields(given: object): unknown {
    if (!isPlainObject(given)) return this.#instance(given);
    if (hasSymbols(given)) this.#refuse('has a symbol as a key');
    const copy = {};
    for (const key of Object.keys(given)) {
      this.#path.push(key);
      this.#put(copy, key, (given as Readonly<Record<string, unknown>>)[key]);
      this.#path.pop();
    }
    return copy;
  }

  #instance(given: object): unknown {
    if (given instanceof EncodedValue) {
      this.#take(given.text.length);
      return given;
    }
    // By its tag: it may come from another realm, and data with a `then` method is still data.
    if (Object.prototype.toString.call(given) === '[object Promise]')
      return this.#refuse('is a Promise: add the missing await, or Promise.all for a list');
    const converted = convertInstance(given);
    if (converted === null)
      return this.#refuse(`is a ${classOf(given)}: send plain data, or give it a toJSON method`);
    return Array.isArray(converted) ? this.#list(converted) : this.#map(converted);
  }

  #map(given: ReadonlyMap<unknown, unknown>): unknown {
    const copy = {};
    for (const [key, value] of given) {
      const name = fieldNameOf(key);
      this.#path.push(name ?? typeof key);
      if (name === null) this.#refuse('cannot be a key: use a string, number or boolean');
      else if (Object.hasOwn(copy, name)) this.#refuse('is a duplicate key once converted to a string');
      else this.#put(copy, name, value);
      this.#path.pop();
    }
    return copy;
  }

  #put(copy: Record<string, unknown>, name: string, value: unknown): void {
    // Omit undefined fields, as JSON does.
    if (value === undefined) return;
    const key = this.#text(name);
    if (!reservedKeys.has(key)) copy[key] = this.#value(value);
    // Assigning to `__proto__` would change the copy's prototype.
    else
      Object.defineProperty(copy, key, {
        value: this.#value(value),
        enumerable: true,
        configurable: true,
        writable: true,
      });
  }

  /** Every value counts at least one byte, so an object referenced many times cannot expand without limit. */
  #take(bytes: number): void {
    this.#bytesLeft -= bytes;
    if (this.#bytesLeft >= 0) return;
    const { field = 'the message', bytesMax = COPY_BYTES_MAX } = this.#options;
    throw new ConclaveError('TOO_LARGE', `${field} has more than ${bytesMax} bytes; ${LARGE_VALUE_HINT}`);
  }

  #refuse(message: string): null {
    if (this.#problems.length < PROBLEMS_MAX) this.#problems.push({ field: this.#field(), message });
    return null;
  }

  #field(): string {
    const { field } = this.#options;
    const path = (field === undefined ? this.#path : [field, ...this.#path]).map(String).join('.');
    return path === '' ? 'message' : truncated(path, FIELD_LENGTH_MAX);
  }
}

/** A typed array becomes the list of its elements. A DataView or buffer becomes the list of its bytes. */
function numbersIn(given: object): ArrayLike<unknown> | null {
  if (ArrayBuffer.isView(given))
    return 'length' in given
      ? (given as Uint8Array)
      : new Uint8Array(given.buffer, given.byteOffset, given.byteLength);
  return given instanceof ArrayBuffer || given instanceof SharedArrayBuffer ? new Uint8Array(given) : null;
}

function speaksForItself(given: object): given is { toJSON(key: string): unknown } {
  return 'toJSON' in given && typeof given.toJSON === 'function';
}

/** Also true for a plain object from another realm, such as a sandbox. */
export function isPlainObject(given: object): boolean {
  const prototype = Object.getPrototypeOf(given) as object | null;
  if (prototype === null || prototype === Object.prototype) return true;
  return Object.getPrototypeOf(prototype) === null && Object.hasOwn(prototype, 'isPrototypeOf');
}

export function hasSymbols(given: object): boolean {
  const symbols = Object.getOwnPropertySymbols(given);
  return symbols.length > 0 && symbols.some((key) => Object.prototype.propertyIsEnumerable.call(given, key));
}

function classOf(given: object): string {
  const { constructor } = given as Readonly<Record<string, unknown>>;
  return (typeof constructor === 'function' && constructor.name) || 'special object';
}

/** Whether this is a primitive that JSON keeps as it is. */
export function isJsonPrimitive(value: unknown): boolean {
  if (typeof value === 'string') return !hasLoneSurrogate(value);
  if (typeof value === 'number') return Number.isFinite(value) && (value !== 0 || 1 / value > 0);
  return value === null || typeof value === 'boolean';
}
