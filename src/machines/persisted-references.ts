/**
 * References to actors in XState's persisted snapshot. There they have only an id, which XState looks up among the children of their
 * holder, so that one to a parent or sibling is lost. Before an instance starts, each becomes the path of ids that leads to its actor.
 */
import type { AnyActor } from 'xstate';
import { invalidField } from '../domain/base/errors.ts';
import { isPlainObject } from '../wire/encoding/plain.ts';
import { isAddress } from './actors.ts';
import { flattened } from '../values/placeholders.ts';

const PATH = 'conclave$$actor';
const holdingFields = ['context', 'input'] as const;

type IdPath = readonly string[];

/** The persisted snapshot of any actor. */
export interface PersistedActor {
  readonly context?: unknown;
  readonly input?: unknown;
  readonly children?: Readonly<Record<string, { readonly snapshot: PersistedActor }>>;
}

/** Returns a copy. The snapshot does not have the id of its own actor, `rootId`. Throws `INVALID` for a reference that is unclear. */
export function withPaths<Root extends PersistedActor>(root: Root, rootId: string | undefined): Root {
  const all = pathsBelow(root, []);
  const convert = (snapshot: PersistedActor, path: IdPath, field: string): PersistedActor => {
    const { children = {} } = snapshot;
    // An input was made before its actor, and so cannot refer to it.
    const above = 'input' in snapshot ? path.slice(0, -1) : path;
    const replace = (value: object): unknown => {
      if (!('id' in value && ('xstate$$type' in value || 'getPersistedSnapshot' in value))) return undefined;
      const id = String(value.id);
      if (Object.hasOwn(children, id)) return { [PATH]: [...path, id] };
      if (above.includes(id)) return { [PATH]: above.slice(0, above.lastIndexOf(id) + 1) };
      const found = id === rootId ? [[]] : all.filter((each) => each.at(-1) === id);
      if (found.length === 1) return { [PATH]: found[0] };
      throw invalidField(
        field,
        `refers to the actor ${id}, of which the snapshot has ${found.length}: if that is the root, pass fromSnapshot the option rootId; otherwise remove the reference`,
      );
    };
    const converted = Object.entries(children).map(
      ([id, child]) =>
        [
          id,
          { ...child, snapshot: convert(child.snapshot, [...path, id], `${field}.children.${id}.snapshot`) },
        ] as const,
    );
    return {
      ...snapshot,
      ...replacedFields(snapshot, replace),
      ...(converted.length > 0 && { children: Object.fromEntries(converted) }),
    };
  };
  return convert(root, [], 'snapshot') as Root;
}

/** Puts the actors in place of the paths in the snapshot of a restored actor that has not started yet. */
export function resolvePaths(actor: AnyActor, root: AnyActor): void {
  const childOf = (parent: AnyActor | undefined, id: string): AnyActor | undefined =>
    (parent?.getSnapshot() as { children?: Record<string, AnyActor> } | undefined)?.children?.[id];
  const snapshot = actor.getSnapshot() as PersistedActor;
  Object.assign(
    snapshot,
    replacedFields(snapshot, (value) =>
      PATH in value ? (value[PATH] as IdPath).reduce(childOf, root) : undefined,
    ),
  );
}

function pathsBelow({ children = {} }: PersistedActor, path: IdPath): IdPath[] {
  return Object.entries(children).flatMap(([id, { snapshot }]) => [
    [...path, id],
    ...pathsBelow(snapshot, [...path, id]),
  ]);
}

/** Copies of the context and input, with what `replace` returns for an object, unless that is undefined. */
function replacedFields(snapshot: PersistedActor, replace: (value: object) => unknown): PersistedActor {
  const copies = new Map<object, unknown>();
  const copy = (value: unknown): unknown => {
    if (typeof value !== 'object' || value === null) return value;
    // A cycle keeps the original, and is refused when it is sent.
    if (!copies.has(value)) copies.set(value, value).set(value, replace(value) ?? contents(value));
    return copies.get(value);
  };
  const contents = (value: object): unknown => {
    if (Array.isArray(value)) return value.map(copy);
    if (value instanceof Set) return new Set([...value].map(copy));
    if (value instanceof Map) return new Map([...value].map(([key, each]) => [copy(key), copy(each)]));
    if (!isPlainObject(value) || flattened.has(value) || isAddress(value)) return value;
    return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, copy(each)]));
  };
  const present = Object.keys(snapshot);
  return Object.fromEntries(
    holdingFields.filter((name) => present.includes(name)).map((name) => [name, copy(snapshot[name])]),
  );
}
