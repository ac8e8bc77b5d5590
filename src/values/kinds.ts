/**
 * The kinds of value that JSON lacks. The serializer, the deserializer, stored errors, `conclave/ai` and the type `Exact` follow from this
 * table. The first row that recognises a value applies. The name of a row is stored in its marks, and never changes.
 */
import { fieldNameOf } from '../wire/encoding/instances.ts';
import { hasLoneSurrogate } from '../lib/cut-text.ts';
import type { ClassNames, KindGroup, KindRules } from './kind.ts';
import { membersOf, tagOf } from './objects.ts';
import { flattened, withoutMembers } from './placeholders.ts';
import { storedFieldsOf, withFields } from './array-fields.ts';
import { fieldNamesOf } from './array-names.ts';
import { isTemporalTag } from './temporal-classes.ts';
import { markDataOf, revivedTemporal, type TemporalValue } from './temporal.ts';

/** As base64, this is the longest string that a stored error has. */
const BUFFER_IN_ERROR_BYTES_MAX = 6_144;
const HEADERS = '[object Headers]';
const RESPONSE = '[object Response]';
const responseFields = ['status', 'statusText', 'ok', 'url', 'redirected', 'type', 'headers'] as const;

/** By the data of a `binary` mark: makes the value from its elements or bytes. */
const binaryClasses: Readonly<Record<string, (items: never[]) => unknown>> = {
  ...Object.fromEntries(
    [
      ...[Int8Array, Uint8Array, Uint8ClampedArray, Int16Array, Uint16Array, Int32Array, Uint32Array],
      ...[Float32Array, Float64Array, BigInt64Array, BigUint64Array],
    ].map((each) => [each.name, (items: never[]): unknown => Reflect.construct(each, [items])]),
  ),
  ArrayBuffer: (bytes) => Uint8Array.from(bytes).buffer,
  DataView: (bytes) => new DataView(Uint8Array.from(bytes).buffer),
};

/** These come back with the type that they had. */
const wholeKinds = {
  undefined: kind<undefined>({
    is: (value) => value === undefined,
    write: () => [null],
    revive: () => undefined,
  }),
  number: kind<number>({
    is: (value) => typeof value === 'number' && (!Number.isFinite(value) || Object.is(value, -0)),
    write: (number) => (number === 0 ? [0, '-0'] : [null, String(number)]),
    revive: ({ data }) => Number(data),
    isBeyondJson: (json) => json === null,
    inError: { write: (number, isResult) => (isResult ? undefined : String(number)), revive: Number },
  }),
  bigint: kind<bigint>({
    is: (value) => typeof value === 'bigint',
    write: (integer) => [safeNumberOf(integer) ?? String(integer)],
    revive: ({ json }) => BigInt(json as string | number),
    isBeyondJson: (json) => typeof json === 'string',
    inError: {
      write: (integer, isResult) => (isResult ? safeNumberOf(integer) : String(integer)),
      revive: BigInt,
    },
  }),
  // `slice` can cut an emoji in two. The JSON has the replacement character there, and the text of the marks an escape.
  string: kind<string>({
    group: 'cutText',
    is: isCutText,
    write: (text) => [text.toWellFormed(), text],
    revive: ({ data }) => String(data),
    isBeyondJson: () => true,
  }),
  // The same for marks that are stored as JSON, whose strings the leader requires to be valid Unicode.
  escaped: kind<string>({
    isOptional: true,
    group: 'escapedText',
    is: isCutText,
    write: (text) => [text.toWellFormed(), JSON.stringify(text)],
    revive: ({ data }) => String(JSON.parse(data as string)),
  }),
  Date: kind<Date>({
    is: ofClass('Date'),
    write: (date) => [date.toJSON()],
    revive: ({ json }) => new Date((json as string | null) ?? NaN),
    isBeyondJson: (json) => json === null,
    inError: { write: (date) => date.toISOString(), revive: (text: string) => new Date(text) },
  }),
  Temporal: kind<TemporalValue>({
    isOptional: true,
    is: (_, { tag }) => isTemporalTag(tag),
    write: (value, writer) => [writer.json(value), markDataOf(value)],
    revive: revivedTemporal,
  }),
  RegExp: kind<RegExp>({
    is: ofClass('RegExp'),
    write: (pattern, writer) => [writer.list([pattern.source, pattern.flags])],
    revive: ({ contents }) => new RegExp(...(contents() as [string, string])),
  }),
  URL: kind<URL>({
    is: ofClass('URL'),
    write: (url) => [url.href],
    revive: ({ json }) => new URL(json as string),
    inError: { write: (url) => url.href, revive: (text: string) => new URL(text) },
  }),
  Buffer: kind<Uint8Array>({
    is: (value) => Buffer.isBuffer(value),
    write: (bytes, writer) => [writer.json(bytes)],
    revive: ({ json }) => Buffer.from(json as number[]),
    inError: {
      // A process's output, or a response's body. In a result, it would have to become a list of numbers.
      write: (bytes, isResult) =>
        isResult || bytes.length > BUFFER_IN_ERROR_BYTES_MAX
          ? undefined
          : Buffer.from(bytes).toString('base64'),
      revive: (text: string) => Buffer.from(text, 'base64'),
    },
  }),
  binary: kind<ArrayBuffer | ArrayBufferView>({
    group: 'binary',
    is: (_, { tag }) => Object.hasOwn(binaryClasses, tag),
    write: (value, writer) => {
      const tag = tagOf(value);
      const isBytes = tag === 'Uint8Array' || !('length' in value);
      // The elements of another typed array may be numbers that JSON lacks.
      return [isBytes ? writer.json(value) : writer.list(value as unknown as unknown[]), tag];
    },
    revive: ({ data, contents }) => binaryClasses[data as string]?.(contents() as never[]) as ArrayBufferView,
  }),
  Uint8Array: kind<Uint8Array>({
    is: ofClass('Uint8Array'),
    write: (bytes, writer) => [writer.json(bytes)],
    revive: ({ json }) => Uint8Array.from(json as number[]),
  }),
  Headers: kind<Headers>({
    asInstance: HEADERS,
    is: (_, { tag }) => tag === 'Headers',
    write: (headers) => [
      Object.fromEntries([...headers.keys()].map((key) => [key, headers.get(key)])),
      [HEADERS],
    ],
    revive: ({ json }) => new Headers(json as Record<string, string>),
    isBeyondJson: () => true,
    inError: {
      write: (headers) => Object.fromEntries(headers),
      revive: (fields: Record<string, string>) => new Headers(fields),
      isAlwaysRevived: true,
    },
  }),
};

/** These hold other values, on which the type of what comes back depends. */
const holderKinds = {
  Array: kind<readonly unknown[]>({
    isOptional: true,
    isDispensable: true,
    is: (value) => Array.isArray(value) && fieldNamesOf(value).length > 0,
    write: (array, writer) => [writer.list(array), storedFieldsOf(array)],
    revive: ({ data, contents, warnOfDropped }) =>
      withFields(contents() as unknown[], data as string, warnOfDropped),
  }),
  Set: kind<ReadonlySet<unknown>>({
    is: ofClass('Set'),
    write: (set, writer) => [writer.list([...set])],
    revive: ({ contents }) => new Set(contents() as unknown[]),
    inError: { write: (set) => [...set], revive: (items: unknown[]) => new Set(items) },
  }),
  Map: kind<ReadonlyMap<unknown, unknown>>({
    is: ofClass('Map'),
    // An object if the keys can be names of fields, and otherwise a list of pairs.
    write: (map, writer) => {
      const keys = [...map.keys()];
      const names = keys.map(fieldNameOf);
      const hasCutKey = writer.keepsAnyText && names.some(isCutText);
      if (hasCutKey || names.includes(null) || new Set(names).size < names.length)
        return [writer.list([...map])];
      const json = writer.entries((names as string[]).map((name, i) => [name, map.get(keys[i])]));
      const isImplied = Object.keys(json).every((name, i) => name === keys[i]);
      return [json, isImplied ? undefined : writer.apart(keys)];
    },
    revive: ({ data, contents, apart }) => {
      const held = contents() as [unknown, unknown][] | Record<string, unknown>;
      if (Array.isArray(held)) return new Map(held);
      const keys = data === undefined ? Object.keys(held) : (apart(data) as unknown[]);
      return new Map(keys.map((key) => [key, held[String(key)]]));
    },
    isBeyondJson: Array.isArray,
    inError: {
      write: (map, isResult): unknown => (isResult ? Object.fromEntries(map) : [...map]),
      revive: (entries: [unknown, unknown][]) => new Map(entries),
    },
  }),
  // Its body is a stream, and is not stored.
  Response: kind<Response>({
    asInstance: RESPONSE,
    is: (_, { tag }) => tag === 'Response',
    write: (response, writer) => {
      const fields = Object.fromEntries(responseFields.map((key) => [key, response[key]]));
      return [writer.fields(fields), [RESPONSE, ...membersOf(response).filter((each) => !(each in fields))]];
    },
    revive: ({ data, contents, refusal }) => {
      const fields = withoutMembers(contents() as object, (data as string[]).slice(1), refusal('Response'));
      flattened.set(fields, data as string[]);
      // The class's own way to print it would read the body.
      Object.defineProperty(fields, Symbol.for('nodejs.util.inspect.custom'), { value: undefined });
      return Object.setPrototypeOf(fields, Response.prototype) as Response;
    },
    isBeyondJson: () => true,
  }),
};

export type KindName = keyof typeof wholeKinds | keyof typeof holderKinds;

/** The types that `Exact` leaves as they are. */
export type KeptWhole = ReturnType<(typeof wholeKinds)[keyof typeof wholeKinds]['revive']>;

export interface NamedKind extends KindRules {
  readonly name: KindName;
}

export const kinds: readonly NamedKind[] = Object.entries<KindRules>({
  ...wholeKinds,
  ...holderKinds,
}).map(([name, row]) => ({ name: name as KindName, ...row }));

const byMark = new Map<unknown, NamedKind>(kinds.map((each) => [each.asInstance ?? each.name, each]));

/** Undefined for a value that a use with these groups does not keep by a row. */
export function kindOfValue(
  value: unknown,
  names: ClassNames,
  groups: readonly KindGroup[],
): NamedKind | undefined {
  return kinds.find(
    (each) => (each.group === undefined || groups.includes(each.group)) && each.is(value, names),
  );
}

/** Undefined for a mark of the serializer's own, such as that of a reference or of a part that was left out. */
export function kindOfMark(name: string | undefined, data: unknown): NamedKind | undefined {
  if (name === 'undefined' && typeof data === 'string') return undefined;
  if (name !== 'instance') return byMark.get(name);
  const found = byMark.get((data as readonly string[])[0]);
  return found?.asInstance === undefined ? undefined : found;
}

function kind<Value>(row: KindRules<Value>): KindRules<Value> {
  return row;
}

/** A subclass does not match, since it would come back without its own members. */
function ofClass(builtIn: string): KindRules['is'] {
  return (_, { name, tag }) => name === builtIn && tag === builtIn;
}

function isCutText(value: unknown): boolean {
  return typeof value === 'string' && hasLoneSurrogate(value);
}

function safeNumberOf(integer: bigint): number | undefined {
  return Number.isSafeInteger(Number(integer)) ? Number(integer) : undefined;
}
