/**
 * Values inside an instance. Each is stored as the JSON that readers outside get, with marks at the places where that JSON is not the
 * value: a `Date`, a `Map`, a reference to an actor, and so on. A value that is plain data has no marks.
 */
import { isAddress } from './actors.ts';
import { fieldNameOf } from '../compat/values.ts';
import { isRecord } from '../domain/base/fields.ts';
import { reservedKeys } from '../lib/reserved-keys.ts';
import { asSent } from '../sdk/tasks/standard-schema.ts';
import type { ErrorClass } from '../sdk/steps/steps.ts';
import { isError, lostClassOf, restored, storedError } from '../sdk/steps/errors/stored-error.ts';
import { hasLoneSurrogate, hasSymbols, isPlainObject, VALUE_DEPTH_MAX } from '../wire/encoding/plain.ts';
import type { Mark, Serialized, Path } from './stored.ts';
import { unsupported } from './unsupported.ts';

export interface Serializer {
  /** The JSON of a reference to an actor, with what finds the actor again if the JSON does not. Undefined for any other object. */
  referenceIn(
    value: object,
    field: () => string,
  ): { readonly json: unknown; readonly key?: string } | undefined;
  /** The value at `field` comes back without its class. */
  losesClass(name: string, field: string): void;
}

export interface Deserializer {
  /** `key` is undefined for a reference that has no mark. */
  referenceTo(json: unknown, key: string | undefined): unknown;
  /** Gives an address the methods of a reference. */
  revived(address: object): object;
  readonly errors: readonly ErrorClass[];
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

/** Bounds the work for a value that holds the same objects many times. */
const VALUES_MAX = 8_000_000;
/** The objects that stand for instances of classes, each with its mark's data. */
const flattened = new WeakMap<object, readonly string[]>();

class Serialization {
  readonly #value: unknown;
  readonly #field: string;
  readonly #serializer: Serializer;
  readonly #errors: readonly ErrorClass[];
  readonly #path: (string | number)[] = [];
  readonly #marks: Mark[] = [];
  /** For each object, where it was first seen. Paths share their beginnings, so that this costs little. */
  readonly #places = new Map<object, Place>();
  #place: Place = null;
  /** Above 0 inside an object that has been seen before, whose marks are at its first place. */
  #repeating = 0;
  #count = 0;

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
        return hasLoneSurrogate(value) ? asSent(value, this.#where()) : value;
      case 'number':
        if (Object.is(value, -0)) return this.#mark(0, 'number', '-0');
        return Number.isFinite(value) ? value : this.#mark(null, 'number', String(value));
      case 'bigint':
        return this.#mark(Number.isSafeInteger(Number(value)) ? Number(value) : String(value), 'bigint');
      case 'undefined':
        return this.#mark(null, 'undefined');
      case 'object':
        return value === null ? null : this.#object(value);
      default:
        throw unsupported(
          `${this.#where()} is a ${typeof value}, which cannot be stored: keep a name or plain data there, and the code in setup()`,
        );
    }
  }

  #object(value: object): unknown {
    const isPlain = Array.isArray(value) || isPlainObject(value);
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
    if (first === undefined) this.#places.set(value, this.#place);
    else this.#repeat(value, outer, first);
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
    // Its own rules apply to an object that has `toJSON` or symbols.
    const isOdd = typeof (value as { toJSON?: unknown }).toJSON === 'function' || hasSymbols(value);
    return isOdd ? this.#converted(value, 'object with toJSON') : this.#fields(value);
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
    const name = (value.constructor as { readonly name?: string } | undefined)?.name ?? '';
    // By tag, since a value may come from another realm.
    const tag = Object.prototype.toString.call(value).slice('[object '.length, -1);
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
    const lost = lostClassOf(stored, this.#errors);
    if (lost !== null) this.#serializer.losesClass(lost, this.#where());
    let json: unknown;
    try {
      json = asSent(error, this.#where());
    } catch {
      // Its cause is not data.
      json = [error.name, error.message, null];
    }
    return this.#mark(json, 'Error', stored);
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
    const members = membersOf(value).filter((each) => !isRecord(json) || !(each in json));
    return isRecord(json) ? this.#mark(json, 'instance', [name, ...members]) : json;
  }
}

type Place = { readonly outer: Place; readonly value: object; readonly step: string | number } | null;

function pathOf(place: Place): Path {
  return place === null || place.outer === null ? [] : [...pathOf(place.outer), place.step];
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

function put(object: Record<string, unknown>, key: string, value: unknown): void {
  if (!reservedKeys.has(key)) object[key] = value;
  // Assigning to `__proto__` would change the prototype.
  else Object.defineProperty(object, key, { value, enumerable: true, configurable: true, writable: true });
}

/** The marks at one place and below it. */
interface MarkNode {
  mark?: Mark;
  readonly below: Map<string, MarkNode>;
  made?: { readonly value: unknown };
}

/** Returns a new value each time, which the machine may mutate. */
export function deserialize(
  { value, marks }: Serialized,
  field: string,
  deserializer: Deserializer,
): unknown {
  if (marks === undefined) return copyOf(value, deserializer);
  const root: MarkNode = { below: new Map() };
  const nodeAt = (path: Path): MarkNode =>
    path.reduce((node: MarkNode, step) => {
      const next = node.below.get(String(step)) ?? { below: new Map() };
      node.below.set(String(step), next);
      return next;
    }, root);
  for (const mark of marks) {
    nodeAt(mark[0]).mark = mark;
    if (mark[1] === 'same') nodeAt(mark[2] as Path);
  }
  const jsonAt = (path: Path): unknown => path.reduce((json, step) => Reflect.get(Object(json), step), value);
  const make = (json: unknown, node: MarkNode | undefined): unknown => {
    if (node === undefined) return copyOf(json, deserializer);
    const [path = [], kind, data] = node.mark ?? [];
    const contents = (): unknown => {
      if (Array.isArray(json)) return json.map((each, i) => make(each, node.below.get(String(i))));
      if (!isRecord(json)) return json;
      const copy = {};
      for (const key of new Set([...Object.keys(json), ...node.below.keys()]))
        put(copy, key, make(json[key], node.below.get(key)));
      return copy;
    };
    if (kind === 'same') return make(jsonAt(data as Path), nodeAt(data as Path));
    const where = (): string => [field, ...path].join('.');
    node.made ??= {
      value: kind === undefined ? contents() : makers[kind]({ json, data, contents, where, deserializer }),
    };
    return node.made.value;
  };
  return make(value, root);
}

function copyOf(json: unknown, deserializer: Deserializer): unknown {
  if (typeof json !== 'object' || json === null) return json;
  if (Array.isArray(json)) return json.map((each) => copyOf(each, deserializer));
  const fields = json as Readonly<Record<string, unknown>>;
  if (fields['xstate$$type'] === 1 && typeof fields['id'] === 'string')
    return deserializer.referenceTo(json, undefined);
  const copy = {};
  for (const key of Object.keys(fields)) put(copy, key, copyOf(fields[key], deserializer));
  return isAddress(copy) && !('send' in copy) && !('getSnapshot' in copy) ? deserializer.revived(copy) : copy;
}

interface Marked {
  readonly json: unknown;
  readonly data: unknown;
  /** The list or object that `json` is, with its items deserialized. */
  readonly contents: () => unknown;
  readonly where: () => string;
  readonly deserializer: Deserializer;
}

const makers: Readonly<Record<Exclude<Mark[1], 'same'>, (marked: Marked) => unknown>> = {
  undefined: () => undefined,
  number: ({ data }) => Number(data),
  bigint: ({ json }) => BigInt(json as string | number),
  Date: ({ json }) => new Date((json as string | null) ?? NaN),
  RegExp: ({ json }) => new RegExp(...(json as [string, string])),
  URL: ({ json }) => new URL(json as string),
  Buffer: ({ json }) => Buffer.from(json as number[]),
  Uint8Array: ({ json }) => Uint8Array.from(json as number[]),
  Set: ({ contents }) => new Set(contents() as unknown[]),
  Map: ({ data, contents, deserializer }) => {
    const held = contents() as [unknown, unknown][] | Record<string, unknown>;
    if (Array.isArray(held)) return new Map(held);
    const keys =
      data === undefined
        ? Object.keys(held)
        : (deserialize(data as Serialized, '', deserializer) as unknown[]);
    return new Map(keys.map((key) => [key, held[String(key)]]));
  },
  Error: ({ data, deserializer }) => restored(data, deserializer.errors),
  actor: ({ json, data, deserializer }) => deserializer.referenceTo(json, data as string),
  instance: ({ data, contents, where }) => {
    const object = contents() as object;
    const [name, ...members] = data as string[];
    flattened.set(object, data as string[]);
    return withoutMembers(object, members, (member) => {
      throw unsupported(
        `${where()} was a ${name}, and ${member} is not stored with it: keep plain data there, and build the ${name} where it is used`,
      );
    });
  },
};

/** Makes reading these members call `refuse`. They are not enumerable, so copying the object does not read them. */
export function withoutMembers<T extends object>(
  object: T,
  members: readonly string[],
  refuse: (member: string) => never,
): T {
  for (const member of members)
    if (!Object.hasOwn(object, member))
      Object.defineProperty(object, member, { get: () => refuse(member), configurable: true });
  return object;
}
