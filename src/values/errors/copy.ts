/** Copies a thrown value to plain data of a bounded size, without credentials, and with marks for what JSON lacks. */
import { isRecord } from '../../domain/base/fields.ts';
import { firstCharacters } from '../../lib/cut-text.ts';
import { withoutCredentials } from '../../wire/encoding/error-credentials.ts';
import { isPlainObject } from '../../wire/encoding/plain.ts';
import { keyOf } from './error-class.ts';
import { prototypesFrom } from './prototypes.ts';
import { isGuarded, withoutPlaceholder } from './redacted.ts';
import {
  CLASSES,
  isStoredMethod,
  KEYS,
  MARKS,
  type FieldMark,
  type FieldPath,
  type MarkedKind,
} from './marks.ts';
import { kindOfValue, type NamedKind } from '../kinds.ts';
import { tagOf } from '../objects.ts';
import { isTemporalTag } from '../temporal-classes.ts';

/** What is kept of one thrown value: characters of plain fields, of all else, of one string and of a stack, and levels of fields. */
const LENGTH_MAX = 32_768;
const EXTRA_LENGTH_MAX = 16_384;
const TEXT_LENGTH_MAX = 8_192;
const STACK_LENGTH_MAX = 2_048;
const DEPTH_MAX = 8;
/** Of one error. Their marks must leave space for the others. */
const UNDEFINED_FIELDS_MAX = 64;
/** Charged for each value, which bounds their number. */
const VALUE_LENGTH = 8;

/** Libraries keep credentials out of logs by putting them in hidden fields and class instances. They stay out of the ledger too. */
const confidential =
  /^(_(?!id$).*|req|request|config|options|client|auth)$|authorization|cookie|password|secret|credential|api.?key|token$/i;
const fetchResponseFields = ['status', 'statusText', 'ok', 'url', 'redirected', 'headers'];
const nodeResponseFields = ['statusCode', 'statusMessage', 'status', 'ok', 'url', 'headers', 'body'];
const zodMethods: readonly unknown[] = ['flatten', 'format'];
/** Stands for the value of a getter that throws. Like every symbol, it is not copied. */
const unreadable = Symbol('unreadable');

/** Also true for an error from another realm. */
export function isError(value: object): value is Error {
  return value instanceof Error || tagOf(value) === 'Error';
}

/** `isResult`: dates, sets, maps and big integers become what they become anywhere in a step's result. */
export function copyOfThrown(thrown: unknown, isResult: boolean): unknown {
  const copy = new Copy(isResult);
  const stored = copy.of(thrown, []);
  return withoutCredentials(
    isRecord(stored) && copy.marks.length > 0 ? { ...stored, [MARKS]: copy.marks } : stored,
  );
}

class Copy {
  readonly marks: FieldMark[] = [];
  readonly #isResult: boolean;
  readonly #holders = new Set<unknown>();
  /** Hidden fields, getters and class instances have space of their own, so that they never displace a plain field. */
  readonly #extraCapacity = { left: EXTRA_LENGTH_MAX };
  #capacity = { left: LENGTH_MAX };

  constructor(isResult: boolean) {
    this.#isResult = isResult;
  }

  of(given: unknown, path: FieldPath): unknown {
    const value = withoutPlaceholder(given);
    if ((this.#capacity.left -= VALUE_LENGTH) < 0) return undefined;
    if (typeof value === 'string') return this.#text(value, TEXT_LENGTH_MAX);
    if (typeof value === 'boolean' || value === null || Number.isFinite(value)) return value;
    if (typeof value === 'number' || typeof value === 'bigint')
      return this.#ofKind(kindInError(value, ''), value, path);
    if (value === undefined || path.length > DEPTH_MAX || this.#holders.has(value)) return undefined;
    this.#holders.add(value);
    try {
      if (typeof value === 'object') return this.#object(value, path);
      return isStoredMethod(value) ? this.#resultOf(value as () => unknown, path) : undefined;
    } catch {
      // A proxy or a `toJSON` threw.
      return undefined;
    } finally {
      this.#holders.delete(value);
    }
  }

  #text(text: string, lengthMax: number): string {
    const kept = firstCharacters(text, lengthMax);
    this.#capacity.left -= kept.length;
    return kept.toWellFormed();
  }

  #ofKind(kind: NamedKind | undefined, value: unknown, path: FieldPath): unknown {
    const json = kind?.inError?.write(value, this.#isResult);
    // A number has already been charged for.
    if (kind === undefined || json === undefined || typeof json === 'number') return json;
    const copy = this.of(json, path);
    return this.#isResult && kind.inError?.isAlwaysRevived !== true
      ? copy
      : this.#marked(kind.name, path, copy);
  }

  #object(value: object, path: FieldPath): unknown {
    if (Array.isArray(value))
      return value
        .slice(0, Math.max(0, this.#capacity.left) / VALUE_LENGTH)
        .map((each, i) => this.of(each, [...path, i]) ?? null);
    if (value instanceof Date) return this.#ofKind(kindInError(value, 'Date'), value, path);
    if (isError(value) || zodTraitsOf(value) !== null) return this.#error(value, path);
    const tag = tagOf(value);
    const isConfidential = path.some((key) => confidential.test(String(key)));
    if (isPlainObject(value) && tag !== 'AxiosHeaders')
      return isConfidential ? this.#fields(value, Object.keys(value), path) : this.#allFields(value, path);
    if (path.length === 0 && tag !== 'Response') return this.#allFields(value, path);
    return isConfidential ? undefined : this.#extra(() => this.#instance(value, path));
  }

  #instance(value: object, path: FieldPath): unknown {
    const tag = tagOf(value);
    const kind = kindInError(value, tag);
    if (kind !== undefined) return this.#ofKind(kind, value, path);
    if (tag === 'Response') return this.#marked(tag, path, this.#fields(value, fetchResponseFields, path));
    if (tag === 'AxiosHeaders') return this.#marked(tag, path, this.of({ ...value }, path));
    // A getter may have made this promise just now, and nobody else would handle its rejection.
    if (value instanceof Promise) void Promise.prototype.then.call(value, null, () => undefined);
    // Of sockets, streams and other emitters, only an HTTP response has data.
    if ('emit' in value)
      return 'statusCode' in value ? this.#fields(value, nodeResponseFields, path) : undefined;
    if (ArrayBuffer.isView(value)) return undefined;
    if (!('toJSON' in value)) return tag === 'Object' ? this.#allFields(value, path) : undefined;
    const json = this.#json(value as { toJSON(): unknown }, path);
    return isTemporalTag(tag) && !this.#isResult ? this.#marked(tag, path, json) : json;
  }

  /** A date or decimal of a library must still compare as it did. */
  #json(value: { toJSON(): unknown; valueOf(): unknown; toString(): string }, path: FieldPath): unknown {
    const json = value.toJSON();
    const primitive = this.#isResult || typeof json !== 'string' ? null : primitiveOf(value);
    if (primitive === null) return this.of(json, path);
    return this.#marked('comparable', path, this.of([json, value.toString(), primitive], path));
  }

  #error(error: object, path: FieldPath): unknown {
    // Short fields first, so that a large response does not use up the space.
    const isShort = (key: string): boolean => typeof fieldOf(error, key) !== 'object';
    const own = [...Object.keys(error).filter((key) => key !== 'stack'), ...placeholderKeysOf(error)];
    const keys = [...new Set(['name', 'message', 'code', ...own.filter(isShort), 'cause', 'errors', ...own])];
    const stack = fieldOf(error, 'stack');
    for (const symbol of Object.getOwnPropertySymbols(error)) {
      const key = Symbol.keyFor(symbol);
      if (key !== undefined && fieldOf(error, symbol) === true) this.#mark('symbol', [...path, key]);
    }
    const traits = zodTraitsOf(error);
    if (traits !== null) {
      this.#mark('Set', [...path, '_zod', 'traits']);
      this.#mark('hidden', [...path, '_zod']);
    }
    const fields = this.#fields(error, keys, path);
    this.#markUndefined(error, own, path);
    // Users of axios tell a network failure by whether the error has a request, which is a socket.
    const hasLostRequest =
      !('request' in fields) && isRecord(Object.getOwnPropertyDescriptor(error, 'request')?.value);
    return {
      ...fields,
      ...(hasLostRequest && { request: {} }),
      ...(typeof stack === 'string' && { stack: this.#text(stack, STACK_LENGTH_MAX) }),
      ...this.#hidden(error, [...keys, 'stack'], path),
      ...(traits !== null && { _zod: { traits } }),
      ...classFieldsOf(error),
    };
  }

  #allFields(value: object, path: FieldPath): object {
    const own = Object.keys(value);
    if (path.length === 0) this.#markUndefined(value, own, path);
    return { ...this.#fields(value, own, path), ...this.#hidden(value, own, path) };
  }

  /** Type guards test for fields with `in`, and an error of pg has each of its fields, with or without a value. */
  #markUndefined(error: object, keys: readonly string[], path: FieldPath): void {
    for (const key of keys
      .filter((each) => fieldOf(error, each) === undefined)
      .slice(0, UNDEFINED_FIELDS_MAX))
      this.#mark('undefined', [...path, key]);
  }

  /** Fields that are not enumerable, and the getters and constants of the classes. */
  #hidden(error: object, copied: readonly string[], path: FieldPath): object {
    const holders = prototypesFrom(error).filter((each) => each !== DOMException.prototype);
    const keys = new Set(holders.flatMap((each) => Object.getOwnPropertyNames(each)));
    const isZod = zodTraitsOf(error) !== null;
    const fields: [string, unknown][] = [];
    for (const key of keys) {
      if (copied.includes(key) || confidential.test(key) || key.length >= this.#extraCapacity.left) continue;
      const [value, at] = [fieldOf(error, key), [...path, key]];
      const copy = this.#extra(() =>
        isZod && zodMethods.includes(key) ? this.#resultOf(value as () => unknown, at) : this.of(value, at),
      );
      if (copy !== undefined) fields.push([key.toWellFormed(), copy]);
      // A getter that gave undefined must not run on the restored error either, which has no private fields.
      if (copy !== undefined || value === undefined) this.#mark('hidden', at);
    }
    return Object.fromEntries(fields);
  }

  #fields(value: object, keys: readonly string[], path: FieldPath): object {
    const fields: [string, unknown][] = [];
    for (const key of keys) {
      if (key.length >= this.#capacity.left) continue;
      if (this.#capacity === this.#extraCapacity && confidential.test(key) && !isInResultOfZod(path))
        continue;
      const copy = this.of(fieldOf(value, key), [...path, key]);
      if (copy !== undefined) fields.push([this.#text(key, TEXT_LENGTH_MAX), copy]);
    }
    return Object.fromEntries(fields);
  }

  #resultOf(method: () => unknown, path: FieldPath): unknown {
    try {
      return this.#marked('method', path, this.of(method(), path));
    } catch {
      return undefined;
    }
  }

  #extra(copy: () => unknown): unknown {
    const before = this.#capacity;
    this.#capacity = this.#extraCapacity;
    try {
      return copy();
    } finally {
      this.#capacity = before;
    }
  }

  #marked(kind: MarkedKind, path: FieldPath, copy: unknown): unknown {
    if (copy !== undefined) this.#mark(kind, path);
    return copy;
  }

  /** Marks may overdraw the space a little, so that the value which used it up still gets its own. */
  #mark(kind: FieldMark[0], path: FieldPath): void {
    this.#extraCapacity.left -= VALUE_LENGTH + path.join().length;
    if (this.#extraCapacity.left > -TEXT_LENGTH_MAX)
      this.marks.push([kind, ...path.map((key) => (typeof key === 'string' ? key.toWellFormed() : key))]);
  }
}

/** Here a subclass counts as its built-in class. */
function kindInError(value: unknown, tag: string): NamedKind | undefined {
  const kind = kindOfValue(value, { name: tag, tag }, []);
  return kind?.inError === undefined ? undefined : kind;
}

/** The redacted fields of a restored error are hidden. */
function placeholderKeysOf(error: object): string[] {
  return Object.entries(Object.getOwnPropertyDescriptors(error)).flatMap(([key, { value, enumerable }]) =>
    enumerable !== true && isGuarded(value as object) ? [key] : [],
  );
}

function classFieldsOf(error: object): object {
  const prototypes = prototypesFrom(Object.getPrototypeOf(error) as object | null);
  const keys = prototypes.map(keyOf);
  return {
    [CLASSES]: prototypes.map((each) => each.constructor.name),
    ...(keys.some((key) => key !== null) && { [KEYS]: keys }),
  };
}

/** Zod 4 answers `instanceof` from these names, without the prototype. So its methods never come back, and their results are stored. */
function zodTraitsOf(value: object): string[] | null {
  const internals = fieldOf(value, '_zod');
  const traits = isRecord(internals) ? internals['traits'] : null;
  return traits instanceof Set && traits.has('$ZodError') ? [...traits].map(String) : null;
}

/** There, a key such as `password` holds the messages about that field, and not its value. */
function isInResultOfZod(path: FieldPath): boolean {
  return path.some((key) => zodMethods.includes(key));
}

function fieldOf(holder: object, key: PropertyKey): unknown {
  try {
    return Reflect.get(holder, key);
  } catch {
    return unreadable;
  }
}

function primitiveOf(value: { valueOf(): unknown }): unknown {
  try {
    const primitive = value.valueOf();
    return typeof primitive === 'string' || Number.isFinite(primitive) ? primitive : null;
  } catch {
    return null;
  }
}
