/** Makes a value again from its JSON and marks: see `serialize.ts`. */
import { isRecord } from '../domain/base/fields.ts';
import { lostClassOf, restored } from './errors/stored-error.ts';
import type { ErrorClass } from './errors/error-class.ts';
import { isAddress } from './addresses.ts';
import { placeholderFor } from './placeholders.ts';
import type { Mark, Path, Serialized } from './marks.ts';
import { unsupported } from './unsupported.ts';
import { binaryClasses, RESPONSE, flattened, HEADERS, put } from './serialize.ts';

export interface Deserializer {
  /** `key` is undefined for a reference that has no mark. */
  referenceTo(json: unknown, key: string | undefined): unknown;
  /** Gives an address the methods of a reference. */
  revived(address: object): object;
  readonly errors: readonly ErrorClass[];
  /** Called when the machine uses what was not stored. Default: the error is only thrown. */
  refuse?(error: Error): never;
  /** What has returned the value, for advice. Default `actor`. */
  readonly producer?: 'step';
}

/** For values outside a tree of actors, in which references stay JSON. */
export function withoutActors(errors: readonly ErrorClass[]): Deserializer {
  return { referenceTo: (json) => json, revived: (address) => address, errors };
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
    const [path, kind, data] = mark;
    if (kind === 'primitive') nodeAt(path.slice(0, -1)).mark = [path.slice(0, -1), kind, data];
    else nodeAt(path).mark = mark;
    if (kind === 'same') nodeAt(data as Path);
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
  undefined: (marked) => {
    if (typeof marked.data !== 'string') return undefined;
    return placeholderFor({ name: marked.data }, refusal(marked, marked.data, useInside(marked)));
  },
  primitive: (marked) => {
    const [name, text, type, value] = marked.data as [string, string, string, string];
    const primitive = type === 'number' ? Number(value) : type === 'bigint' ? BigInt(value) : value;
    const remedy = `build the ${name} again from its toJSON() where it is used`;
    return placeholderFor({ name, json: marked.json, text, primitive }, refusal(marked, name, remedy));
  },
  number: ({ data }) => Number(data),
  string: ({ data }) => String(data),
  bigint: ({ json }) => BigInt(json as string | number),
  Date: ({ json }) => new Date((json as string | null) ?? NaN),
  RegExp: ({ json }) => new RegExp(...(json as [string, string])),
  URL: ({ json }) => new URL(json as string),
  Buffer: ({ json }) => Buffer.from(json as number[]),
  Uint8Array: ({ json }) => Uint8Array.from(json as number[]),
  binary: ({ data, contents }) => binaryClasses[data as string]?.(contents() as never[]),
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
  instance: (marked) => {
    const object = marked.contents() as Record<string, string>;
    const [name = '', ...members] = marked.data as string[];
    if (name === HEADERS) return new Headers(object);
    flattened.set(object, marked.data as string[]);
    if (name === RESPONSE)
      return asResponse(withoutMembers(object, members, refusal(marked, 'Response', useInside(marked))));
    const remedy = `keep plain data there, and build the ${name} where it is used`;
    return withoutMembers(object, members, refusal(marked, name, remedy));
  },
};

/** For `instanceof`. The class's own way to print it would read the body. */
function asResponse(fields: object): unknown {
  Object.defineProperty(fields, Symbol.for('nodejs.util.inspect.custom'), { value: undefined });
  return Object.setPrototypeOf(fields, Response.prototype);
}

function useInside({ deserializer: { producer } }: Marked): string {
  return `use it inside the ${producer ?? 'actor'}, and return plain data`;
}

function refusal({ where, deserializer }: Marked, name: string, remedy: string): (member: string) => never {
  return (member) => {
    const error = unsupported(`${where()} was a ${name}, and ${member} is not stored with it: ${remedy}`);
    deserializer.refuse?.(error);
    throw error;
  };
}

/** The name of the class that the value at this mark comes back without, or null. */
export function lostClassAt(
  [, kind, data, needsListing]: Mark,
  errors: readonly ErrorClass[],
): string | null {
  if (kind === 'Error') return needsListing === true ? lostClassOf(data, errors) : null;
  const [name = null] = kind === 'instance' || kind === 'primitive' ? (data as string[]) : [];
  return name === HEADERS || name === RESPONSE ? null : name;
}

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
