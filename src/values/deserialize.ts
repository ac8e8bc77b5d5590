/** Makes a value again from its JSON and marks: see `serialize.ts`. */
import { isRecord } from '../domain/base/fields.ts';
import { lostClassOf, restored } from './errors/stored-error.ts';
import type { ErrorClass } from './errors/error-class.ts';
import { isAddress } from './addresses.ts';
import { placeholderFor, flattened, withoutMembers } from './placeholders.ts';
import type { Mark, Path, Serialized } from './marks.ts';
import { unsupported } from './unsupported.ts';
import type { ReadSite } from './contract.ts';
import type { KindReader } from './kind.ts';
import { kindOfMark, type KindName } from './kinds.ts';
import { put } from '../lib/reserved-keys.ts';
import { hasLoneSurrogate } from '../lib/cut-text.ts';

/** The marks at one place and below it. */
interface MarkNode {
  mark?: Mark;
  /** The key of this field, if the JSON has another. */
  key?: string;
  readonly below: Map<string, MarkNode>;
  isRepeated?: true;
  made?: { readonly value: unknown };
}

/** Returns a new value each time, which the user's code may change. `producer` is what has returned it, for advice. */
export function deserialize(
  { value, marks }: Serialized,
  field: string,
  site: ReadSite,
  producer: Marked['producer'] = 'actor',
): unknown {
  if (marks === undefined) return copyOf(value, site);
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
    else if (kind === 'key') nodeAt(path).key = keyIn(data);
    else if (kind === undefined) skipIfUnknown(nodeAt(path));
    else nodeAt(path).mark = mark;
    if (kind === 'same') nodeAt(data as Path).isRepeated = true;
  }
  const jsonAt = (path: Path): unknown => path.reduce((json, step) => Reflect.get(Object(json), step), value);
  const make = (json: unknown, node: MarkNode | undefined): unknown => {
    if (node === undefined || isOnlyRenamed(node)) return copyOf(json, site);
    const [path = [], kind, data] = node.mark ?? [];
    const contents = (): unknown => {
      if (Array.isArray(json)) return json.map((each, i) => make(each, node.below.get(String(i))));
      if (!isRecord(json)) return json;
      const copy = {};
      for (const key of new Set([...Object.keys(json), ...node.below.keys()]))
        put(copy, node.below.get(key)?.key ?? key, make(json[key], node.below.get(key)));
      return copy;
    };
    if (kind === 'same') return make(jsonAt(data as Path), nodeAt(data as Path));
    const where = (): string => [field, ...path].join('.');
    node.made ??= {
      value: kind === undefined ? contents() : revived(kind, { json, data, contents, where, site, producer }),
    };
    return node.made.value;
  };
  return make(value, root);
}

/** Any client can write marks. One must not make a key that the checks of the JSON would have found, such as `orStart`. */
function keyIn(data: unknown): string {
  const key = String(JSON.parse(data as string));
  if (!hasLoneSurrogate(key)) throw new TypeError(`the key ${key} needs no mark`);
  return key;
}

function isOnlyRenamed({ key, mark, isRepeated, below }: MarkNode): boolean {
  return key !== undefined && (mark ?? isRepeated) === undefined && below.size === 0;
}

/** The optional mark at this place may be of a later release. */
function skipIfUnknown(node: MarkNode): void {
  if (kindOfMark(node.mark?.[1], node.mark?.[2]) === undefined) delete node.mark;
}

function copyOf(json: unknown, site: ReadSite): unknown {
  if (typeof json !== 'object' || json === null) return json;
  if (Array.isArray(json)) return json.map((each) => copyOf(each, site));
  const fields = json as Readonly<Record<string, unknown>>;
  if (fields['xstate$$type'] === 1 && typeof fields['id'] === 'string')
    return site.referenceTo?.(json, undefined) ?? json;
  const copy = {};
  for (const key of Object.keys(fields)) put(copy, key, copyOf(fields[key], site));
  return isAddress(copy) && !('send' in copy) && !('getSnapshot' in copy)
    ? (site.revived?.(copy) ?? copy)
    : copy;
}

interface Marked extends Pick<KindReader, 'json' | 'data' | 'contents' | 'where'> {
  readonly site: ReadSite;
  readonly producer: 'step' | 'actor';
}

/** Throws for an unknown mark. */
function revived(name: string, marked: Marked): unknown {
  const { json, data, contents, site } = marked;
  const kind = kindOfMark(name, data);
  if (kind === undefined) return makers[name as keyof typeof makers](marked);
  return kind.revive({
    json,
    data,
    contents,
    where: marked.where,
    temporal: site.temporal,
    apart: (stored) => deserialize(stored as Serialized, '', site),
    refuse: (problem) => refuse(marked, problem),
    refusal: (className) => refusal(marked, className, useInside(marked)),
    warnOfDropped: (field) =>
      (site.onDroppedField ?? warnProcessOnce)(
        field,
        `the ${marked.where()} is an array whose field ${field} is not stored, and reads as undefined: keep what you need of it as plain data`,
      ),
  });
}

/** The names of fields may be computed, so a process warns of at most this many. */
const WARNED_FIELDS_MAX = 100;
const warnedFields = new Set<string>();

function warnProcessOnce(field: string, warning: string): void {
  if (warnedFields.has(field) || warnedFields.size >= WARNED_FIELDS_MAX) return;
  warnedFields.add(field);
  process.emitWarning(warning);
}

/** For the marks that have no row in the table of kinds. */
const makers: Readonly<
  Record<Exclude<Mark[1], KindName | 'same' | 'key' | undefined> | 'undefined', (marked: Marked) => unknown>
> = {
  undefined: (marked) => {
    const name = marked.data as string;
    return placeholderFor({ name }, refusal(marked, name, useInside(marked)));
  },
  primitive: (marked) => {
    const [name, text, type, value] = marked.data as [string, string, string, string];
    const primitive = type === 'number' ? Number(value) : type === 'bigint' ? BigInt(value) : value;
    const remedy = `build the ${name} again from its toJSON() where it is used`;
    return placeholderFor({ name, json: marked.json, text, primitive }, refusal(marked, name, remedy));
  },
  Error: ({ data, site }) => restoredFor(site, data),
  actor: ({ json, data, site }) => site.referenceTo?.(json, data as string) ?? json,
  instance: (marked) => {
    const object = marked.contents() as Record<string, string>;
    const [name = '', ...members] = marked.data as string[];
    flattened.set(object, marked.data as string[]);
    const remedy = `keep plain data there, and build the ${name} where it is used`;
    return withoutMembers(object, members, refusal(marked, name, remedy));
  },
};

/** A copy in which each stored error is an error again. */
export function restoredFor(site: ReadSite, stored: unknown): unknown {
  const value = restored(stored, site.errors);
  site.onErrors?.(value);
  return value;
}

function useInside({ producer }: Marked): string {
  return `use it inside the ${producer}, and return plain data`;
}

function refusal(marked: Marked, name: string, remedy: string): (member: string) => never {
  return (member) => refuse(marked, `was a ${name}, and ${member} is not stored with it: ${remedy}`);
}

function refuse({ where, site }: Marked, problem: string): never {
  const error = unsupported(`${where()} ${problem}`);
  site.refuse?.(error);
  throw error;
}

/** The name of the class that the value at this mark comes back without, or null. */
export function lostClassAt(
  [, kind, data, needsListing]: Mark,
  errors: readonly ErrorClass[],
): string | null {
  if (kind === 'Error') return needsListing === true ? lostClassOf(data, errors) : null;
  const [name = null] = kind === 'instance' || kind === 'primitive' ? (data as string[]) : [];
  return kindOfMark(kind, data) === undefined ? name : null;
}
