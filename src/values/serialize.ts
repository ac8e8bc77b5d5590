/**
 * The codec of users' values. Each is stored as the JSON that readers outside get, with marks at the places where that JSON is not the
 * value: a `Date`, a `Map`, a reference to an actor, and so on. A value that is plain data has no marks.
 *
 * Agents and clients of release 0.4.0 fail at a kind of mark that they do not know. So an omitted value is an `undefined` with data,
 * `Headers` are an `instance`, and the mark `primitive` lies below its JSON, where they do not look.
 */
import { fieldNameOf } from '../compat/values.ts';
import { isRecord } from '../domain/base/fields.ts';
import { reservedKeys } from '../lib/reserved-keys.ts';
import { asSent } from './standard-schema.ts';
import type { ErrorClass } from './errors/error-class.ts';
import { isError, lostClassOf, storedError } from './errors/stored-error.ts';
import { hasLoneSurrogate } from '../lib/cut-text.ts';
import { hasSymbols, isPlainObject, VALUE_DEPTH_MAX } from '../wire/encoding/plain.ts';
import type { Mark, Serialized, Path } from './marks.ts';
import { unsupported } from './unsupported.ts';
import { behind, convertibleOf, type Convertible, type OmittedValue } from './placeholders.ts';

export interface Serializer {
  /** The JSON of a reference to an actor, with what finds the actor again if the JSON does not. Undefined for any other object. */
  referenceIn(
    value: object,
    field: () => string,
  ): { readonly json: unknown; readonly key?: string } | undefined;
  /** The value at `field` comes back without its class. */
  losesClass(name: string, field: string): void;
  /** An object that converts itself, such as a decimal, comes back as its JSON, and not as a placeholder. */
  readonly prefersJson?: true;
  /** A getter of a plain object is refused. Otherwise it comes back as a field with the value that it had. */
  readonly refusesGetters?: true;
  /** Also keeps every typed array, `ArrayBuffer` and `DataView`, and text with a lone surrogate. Only readers of ledger format 6 know those marks. */
  readonly isExact?: true;
  /** `serializeResult` does not leave out a promise, unless that is inside a part which is left out whole. */
  readonly refusesPromises?: true;
  /** Gets each object that comes back as the JSON that it converts itself to. */
  readonly onConverted?: ((value: object) => void) | undefined;
  /** What to do about a function or a symbol. Default: the advice for a machine. */
  readonly remedy?: string;
}

/** Throws `INVALID`, naming the place below `field`, for what cannot be stored. */
export function serialize(
  value: unknown,
  field: string,
  serializer: Serializer,
  errors: readonly ErrorClass[],
): Serialized {
  return new Serialization(value, field, serializer, errors).result();
}

/**
 * For what an actor returns, throws or sends. Its effect has happened, and the machine may never read the value. So each part that
 * cannot be stored is left out, and is refused only where it is used.
 */
export function serializeResult(
  ...[value, field, serializer, errors]: Parameters<typeof serialize>
): Serialized {
  try {
    return serialize(value, field, serializer, errors);
  } catch {
    return new Serialization(value, field, serializer, errors).partialResult();
  }
}

/** HTTP and database clients keep their credentials in fields of these names, which are therefore stored whole or not at all. */
const clientFields = /^(_.*|config|options|request|req|client|connection)$/;
const responseFields = ['status', 'statusText', 'ok', 'url', 'redirected', 'type', 'headers'] as const;
/** The names in the marks of these built-in classes. No class of the user's can have them. */
export const RESPONSE = '[object Response]';
export const HEADERS = '[object Headers]';
/** By the data of a `binary` mark: makes the value from its elements or bytes. */
export const binaryClasses: Readonly<Record<string, (items: never[]) => unknown>> = {
  ...Object.fromEntries(
    [
      ...[Int8Array, Uint8Array, Uint8ClampedArray, Int16Array, Uint16Array, Int32Array, Uint32Array],
      ...[Float32Array, Float64Array, BigInt64Array, BigUint64Array],
    ].map((each) => [each.name, (items: never[]): unknown => Reflect.construct(each, [items])]),
  ),
  ArrayBuffer: (bytes) => Uint8Array.from(bytes).buffer,
  DataView: (bytes) => new DataView(Uint8Array.from(bytes).buffer),
};
const PRIMITIVE = 'valueOf';
/** Bounds the work for a value that holds the same objects many times. */
const VALUES_MAX = 8_000_000;
/** The objects that stand for instances of classes, each with its mark's data. */
export const flattened = new WeakMap<object, readonly string[]>();

class Serialization {
  readonly #value: unknown;
  readonly #field: string;
  readonly #serializer: Serializer;
  readonly #errors: readonly ErrorClass[];
  readonly #path: (string | number)[] = [];
  readonly #marks: Mark[] = [];
  /** For each object, where it was first seen. Paths share their beginnings, so that this costs little. */
  readonly #places = new Map<object, Place>();
  /** The keys of `#places`, in order. */
  readonly #seen: object[] = [];
  #place: Place = null;
  /** Above 0 inside an object that has been seen before, whose marks are at its first place. */
  #repeating = 0;
  #count = 0;
  #mayOmit = false;
  #hasPromise = false;

  constructor(value: unknown, field: string, serializer: Serializer, errors: readonly ErrorClass[]) {
    this.#value = value;
    this.#field = field;
    this.#serializer = serializer;
    this.#errors = errors;
  }

  result(): Serialized {
    const value = this.#any(this.#value);
    return this.#marks.length === 0 ? { value } : { value, marks: this.#marks };
  }

  partialResult(): Serialized {
    this.#mayOmit = true;
    return this.result();
  }

  readonly #where = (): string => [this.#field, ...this.#path].join('.');

  #mark(json: unknown, kind: Mark[1], data?: unknown): unknown {
    if (this.#repeating === 0)
      this.#marks.push(data === undefined ? [[...this.#path], kind] : [[...this.#path], kind, data]);
    return json;
  }

  #spend(values: number): void {
    if ((this.#count += values) > VALUES_MAX)
      throw unsupported(`${this.#field} has more than ${VALUES_MAX} values`);
  }

  #at(key: string | number, value: unknown): unknown {
    // Most values, for which the path is not needed.
    if (value === null || typeof value === 'boolean' || (Number.isFinite(value) && value !== 0)) return value;
    if (typeof value === 'string' && !hasLoneSurrogate(value)) return value;
    this.#path.push(key);
    const json = this.#any(value);
    this.#path.pop();
    return json;
  }

  #any(value: unknown): unknown {
    switch (typeof value) {
      case 'boolean':
        return value;
      case 'string':
        if (!hasLoneSurrogate(value)) return value;
        // `slice` can cut an emoji in two. The JSON has the replacement character there, and the text of the marks an escape.
        return this.#serializer.isExact
          ? this.#mark(Buffer.from(value).toString(), 'string', value)
          : asSent(value, this.#where());
      case 'number':
        if (Object.is(value, -0)) return this.#mark(0, 'number', '-0');
        return Number.isFinite(value) ? value : this.#mark(null, 'number', String(value));
      case 'bigint':
        return this.#mark(Number.isSafeInteger(Number(value)) ? Number(value) : String(value), 'bigint');
      case 'undefined':
        return this.#mark(null, 'undefined');
      case 'object':
      case 'function':
        if (value === null) return null;
        return this.#mayOmit ? this.#objectOrOmitted(value) : this.#object(value);
      default:
        throw this.#notData(value);
    }
  }

  #notData(value: unknown): Error {
    const { remedy = 'keep a name or plain data there, and the code in setup()' } = this.#serializer;
    return unsupported(`${this.#where()} is a ${typeof value}, which cannot be stored: ${remedy}`);
  }

  #objectOrOmitted(value: object): unknown {
    const [depth, marks, places, place, repeating] = [
      this.#path.length,
      this.#marks.length,
      this.#seen.length,
      this.#place,
      this.#repeating,
    ];
    this.#mayOmit = !clientFields.test(String(this.#path.at(-1))) && !('emit' in value && 'on' in value);
    this.#hasPromise ||=
      this.#mayOmit && this.#serializer.refusesPromises === true && tagOf(value) === 'Promise';
    try {
      return this.#object(value);
    } catch (error) {
      if (this.#hasPromise || (this.#count > VALUES_MAX && depth > 0)) throw error;
      [this.#path.length, this.#marks.length, this.#place, this.#repeating] = [
        depth,
        marks,
        place,
        repeating,
      ];
      for (const each of this.#seen.splice(places)) this.#places.delete(each);
      return this.#placeholder({ name: typeof value === 'function' ? 'function' : classNameOf(value) });
    } finally {
      this.#mayOmit = true;
    }
  }

  #placeholder(original: Convertible | OmittedValue): unknown {
    if (!('json' in original)) return this.#mark(null, 'undefined', original.name);
    const { name, json, text, primitive } = original;
    this.#path.push(PRIMITIVE);
    this.#mark(json, 'primitive', [name, text, typeof primitive, String(primitive)]);
    this.#path.pop();
    return json;
  }

  #object(value: object): unknown {
    const original = behind(value);
    if (original !== undefined) return this.#placeholder(original);
    if (typeof value === 'function') throw this.#notData(value);
    const isPlain = Array.isArray(value) || isPlainObject(value) || flattened.has(value);
    const reference = isPlain ? undefined : this.#serializer.referenceIn(value, this.#where);
    if (reference !== undefined)
      return reference.key === undefined
        ? reference.json
        : this.#mark(reference.json, 'actor', reference.key);
    if (this.#path.length >= VALUE_DEPTH_MAX)
      throw unsupported(`${this.#where()} is nested more than ${VALUE_DEPTH_MAX} levels deep`);
    const outer = this.#place;
    const first = this.#places.get(value);
    this.#place = { outer, value, step: this.#path[this.#path.length - 1] ?? '' };
    if (first === undefined) {
      this.#places.set(value, this.#place);
      this.#seen.push(value);
    } else this.#repeat(value, outer, first);
    const json = isPlain ? this.#plain(value) : this.#special(value);
    if (first !== undefined) this.#repeating -= 1;
    this.#place = outer;
    return json;
  }

  #repeat(value: object, outer: Place, first: Place): void {
    for (let holder = outer; holder !== null; holder = holder.outer)
      if (holder.value === value) throw unsupported(`${this.#where()} contains a circular reference`);
    this.#mark(null, 'same', pathOf(first));
    this.#repeating += 1;
  }

  #plain(value: object): unknown {
    if (Array.isArray(value)) return this.#list(value);
    const lost = flattened.get(value);
    if (lost !== undefined) return this.#mark(this.#fields(value), 'instance', lost);
    if (this.#serializer.refusesGetters) this.#refuseGetters(value);
    // Its own rules apply to an object that has `toJSON` or symbols.
    const isOdd =
      typeof (value as { toJSON?: unknown }).toJSON === 'function' || (!this.#mayOmit && hasSymbols(value));
    return isOdd ? this.#converted(value, 'object with toJSON') : this.#fields(value);
  }

  #refuseGetters(value: object): void {
    for (const key of Object.keys(value))
      if (Object.getOwnPropertyDescriptor(value, key)?.get !== undefined)
        throw unsupported(
          `${this.#where()}.${key} is a getter, which cannot be stored: compute it where it is used`,
        );
  }

  #list(items: readonly unknown[]): unknown[] {
    this.#spend(items.length);
    const json: unknown[] = [];
    for (let i = 0; i < items.length; i += 1) json.push(this.#at(i, items[i]));
    return json;
  }

  #fields(value: object): object {
    const json = {};
    const keys = Object.keys(value);
    this.#spend(keys.length);
    for (const key of keys) {
      const field = (value as Readonly<Record<string, unknown>>)[key];
      const copy = this.#at(key, field);
      if (field !== undefined) put(json, key, copy);
    }
    return json;
  }

  #special(value: object): unknown {
    if (isError(value)) return this.#error(value);
    const name = classNameOf(value);
    const tag = tagOf(value);
    if (tag === 'Headers')
      return this.#mark(
        Object.fromEntries([...(value as Headers).keys()].map((key) => [key, (value as Headers).get(key)])),
        'instance',
        [HEADERS],
      );
    if (tag === 'Response') return this.#response(value as Response);
    if (this.#serializer.isExact && Object.hasOwn(binaryClasses, tag) && !Buffer.isBuffer(value))
      return this.#binary(value, tag);
    if (name !== tag && !Buffer.isBuffer(value)) return this.#instance(value, name, tag);
    switch (name) {
      case 'Date':
        return this.#mark((value as Date).toJSON(), 'Date');
      case 'Set':
        return this.#mark(this.#list([...(value as ReadonlySet<unknown>)]), 'Set');
      case 'Map':
        return this.#map(value as ReadonlyMap<unknown, unknown>);
      case 'RegExp':
      case 'URL':
      case 'Buffer':
      case 'Uint8Array':
        return this.#mark(asSent(value, this.#where()), name);
      default:
        return this.#converted(value, name);
    }
  }

  /** The elements of a typed array may be numbers that JSON lacks. */
  #binary(value: object, tag: string): unknown {
    const isBytes = tag === 'Uint8Array' || !('length' in value);
    const json = isBytes ? asSent(value, this.#where()) : this.#list(value as readonly unknown[]);
    return this.#mark(json, 'binary', tag);
  }

  /** Its body is a stream, and is not stored. */
  #response(response: Response): unknown {
    const fields = Object.fromEntries(responseFields.map((key) => [key, response[key]]));
    const members = membersOf(response).filter((each) => !(each in fields));
    return this.#mark(this.#fields(fields), 'instance', [RESPONSE, ...members]);
  }

  /** An object if the keys can be names of fields, and otherwise a list of pairs. */
  #map(map: ReadonlyMap<unknown, unknown>): unknown {
    const keys = [...map.keys()];
    this.#spend(keys.length);
    const names = keys.map(fieldNameOf);
    if (names.includes(null) || new Set(names).size < names.length)
      return this.#mark(this.#list([...map]), 'Map');
    const json = {};
    for (const [i, name] of (names as string[]).entries()) put(json, name, this.#at(name, map.get(keys[i])));
    const isImplied = Object.keys(json).every((name, i) => name === keys[i]);
    return this.#mark(
      json,
      'Map',
      isImplied ? undefined : serialize(keys, this.#where(), this.#serializer, []),
    );
  }

  #error(error: Error): unknown {
    const stored = storedError(error);
    const lost = isFoundByInstanceof(error) ? null : lostClassOf(stored, this.#errors);
    if (lost !== null) this.#serializer.losesClass(lost, this.#where());
    let json: unknown;
    try {
      json = asSent(error, this.#where());
    } catch {
      // Its cause is not data.
      json = [error.name, error.message, null];
    }
    if (lost === null) return this.#mark(json, 'Error', stored);
    if (this.#repeating === 0) this.#marks.push([[...this.#path], 'Error', stored, true]);
    return json;
  }

  /** Keeps the fields, and the names of the methods and getters, so that using one fails with advice. */
  #instance(value: object, name: string, tag: string): unknown {
    if (tag !== 'Object' || 'toJSON' in value) return this.#converted(value, name);
    this.#serializer.losesClass(name, this.#where());
    return this.#mark(this.#fields(value), 'instance', [name, ...membersOf(value)]);
  }

  #converted(value: object, name: string): unknown {
    const json = asSent(value, this.#where());
    this.#serializer.losesClass(name, this.#where());
    this.#serializer.onConverted?.(value);
    if (isRecord(json))
      return this.#mark(json, 'instance', [name, ...membersOf(value).filter((each) => !(each in json))]);
    const convertible = this.#serializer.prefersJson ? undefined : convertibleOf(value, name, json);
    return convertible === undefined ? json : this.#placeholder(convertible);
  }
}

type Place = { readonly outer: Place; readonly value: object; readonly step: string | number } | null;

function pathOf(place: Place): Path {
  return place === null || place.outer === null ? [] : [...pathOf(place.outer), place.step];
}

/** It also fits a value from another realm. */
function tagOf(value: object): string {
  return Object.prototype.toString.call(value).slice('[object '.length, -1);
}

function classNameOf(value: object): string {
  return (value.constructor as { readonly name?: string } | undefined)?.name ?? 'Object';
}

/** A restored error gets its class through a method of `Error`, which only a class that was declared with `extends` inherits. */
function isFoundByInstanceof({ constructor }: Error): boolean {
  const inherits = Object.prototype.isPrototypeOf.call(Error, constructor) && Object.isExtensible(Error);
  return inherits || Object.hasOwn(constructor, Symbol.hasInstance);
}

/** The methods and getters that a copy of the fields lacks. */
function membersOf(value: object): string[] {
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

export function put(object: Record<string, unknown>, key: string, value: unknown): void {
  if (!reservedKeys.has(key)) object[key] = value;
  // Assigning to `__proto__` would change the prototype.
  else Object.defineProperty(object, key, { value, enumerable: true, configurable: true, writable: true });
}
