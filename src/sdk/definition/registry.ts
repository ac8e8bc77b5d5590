/** An agent's bindings by type and version, and what it tells the fleet about them. */
import { invalidField, invalidFields, type FieldProblem } from '../../domain/base/errors.ts';
import { holdsKey } from '../../domain/base/key-ids.ts';
import type { OwnProfile } from '../../domain/base/slots.ts';
import { given } from '../../domain/base/fields.ts';
import type { AnnouncedSource } from '../../domain/base/source.ts';
import { chooseVersion, FIRST_VERSION, type TypeVersions } from '../../domain/versions/versions.ts';
import { failureHookOf } from '../../wire/companion-types.ts';
import { ANY_TYPE, bindingsIn, type Binding, type Listed } from './binding.ts';
import { METHODS_MAX, type AnnouncedType, type TypeSchemas } from '../../domain/types/announced-type.ts';
import { jsonSchemaOf, type StandardSchema } from '../../values/standard-schema.ts';
import type { Definition } from './definition.ts';
import { announcedOptionsOf, unlessEmpty } from './options.ts';
import { CLEANUP_MS } from '../../domain/base/workflow-bounds.ts';
import { defaultPools } from '../../domain/types/default-pools.ts';

/** The bindings of one type, in ascending order of their versions. */
export type Versions = readonly [Binding, ...Binding[]];

/** By type. It also has the types that accompany the listed ones: `TYPE:failed`, `TYPE:actor` and `TYPE:refused`. */
export type Registry = ReadonlyMap<string, Versions>;

/** Throws `INVALID`. */
export function registryOf(tasks: Listed): Registry {
  const fields: FieldProblem[] = [];
  const registry = registryIn(tasks, fields);
  if (fields.length > 0) throw invalidFields(fields);
  return registry;
}

/** Like `registryOf`, but each problem goes to `fields`. */
export function registryIn(tasks: Listed, fields: FieldProblem[]): Registry {
  const listed = bindingsIn(tasks, fields);
  const companions = listed.flatMap((each) => each.companions ?? []).map(asCompanion);
  const registry = new Map([...byType(companions), ...byType(listed)]);
  for (const [type, versions] of byType(listed)) {
    const { hookType } = failureHookOf(type);
    // A hook has the version of its handler, so an open one continues on the code that began it.
    const [first, ...others] = versions.flatMap(({ hook, version }) =>
      hook === undefined ? [] : asCompanion({ ...hook, type: hookType, version }),
    );
    if (first === undefined) continue;
    if (type === ANY_TYPE)
      fields.push({ field: 'tasks.*', message: 'cannot have onFailure, which needs a named type' });
    else if (registry.has(hookType))
      fields.push({
        field: `tasks.${hookType}`,
        message: `is the type that runs onFailure of ${type}: rename it`,
      });
    else registry.set(hookType, [first, ...others]);
  }
  for (const [type, { name, refusedType }] of sourcesIn(registry))
    if (name !== type)
      fields.push({ field: `tasks.${type}`, message: `is the source ${name}: list it under that name` });
    else if (registry.get(refusedType)?.[0].definition.source?.name !== name)
      fields.push({
        field: `tasks.${refusedType}`,
        message: `is the type of the messages that source ${name} refuses: rename it`,
      });
  return registry;
}

function asCompanion(binding: Binding): Binding {
  return { ...binding, isCompanion: true };
}

function byType(bindings: readonly Binding[]): Registry {
  const registry = new Map<string, Versions>();
  for (const each of bindings) {
    const all: [Binding, ...Binding[]] = [each, ...(registry.get(each.type) ?? [])];
    registry.set(
      each.type,
      all.sort((a, b) => a.version - b.version),
    );
  }
  return registry;
}

/** The bindings that get the tasks of this type, which may be those of `*`. */
export function versionsFor(registry: Registry, type: string): Versions | undefined {
  return registry.get(type) ?? registry.get(ANY_TYPE);
}

/** The binding that runs a task. `ran` is the highest version that has run it, or null if it has not begun. Undefined if all are too low. */
export function bindingFor(versions: Versions, ran: number | null): Binding | undefined {
  const chosen = chooseVersion(numbersOf(versions), ran);
  return versions.find(({ version }) => version === chosen);
}

export function numbersOf(versions: readonly Binding[]): number[] {
  return versions.map(({ version }) => version);
}

/** By the name under which each is listed. */
function sourcesIn(registry: Registry): [type: string, source: AnnouncedSource][] {
  return [...registry].flatMap(([type, [{ definition, version }]]) => {
    const { source } = definition;
    if (definition.kind !== 'source' || source === undefined) return [];
    // An item of `tasks` may override the version of its definition.
    return [[type, { ...source, ...(source.code && { code: { ...source.code, version } }) }]];
  });
}

/** The part of an agent's profile that its bindings decide, with the `slots` that it was given. */
export function profileOf(
  registry: Registry,
  slots?: number,
): Pick<OwnProfile, 'handles' | 'failureHooks' | 'sources' | 'pools' | 'hasDefaultSlots'> {
  const hooked = [...registry].filter(([, versions]) => versions.some(({ hook }) => hook !== undefined));
  const sources = sourcesIn(registry).map(([, source]) => source);
  const profile = {
    handles: [...registry.keys()].sort(),
    ...(hooked.length > 0 && { failureHooks: hooked.map(([type]) => failureHookOf(type)) }),
    ...(sources.length > 0 && { sources }),
  };
  const kinds = [...registry]
    .filter(([type]) => type !== ANY_TYPE)
    .map(([type, versions]) => ({ type, kind: (versions.at(-1) ?? versions[0]).definition.kind }));
  if (slots !== undefined) return profile;
  return { ...profile, ...given({ pools: defaultPools(profile, kinds) }), hasDefaultSlots: true };
}

/** What the agent's heartbeats say about its versions. */
export function typeVersionsOf(registry: Registry): TypeVersions {
  return [...registry].flatMap(([type, [{ version, definition }, ...higher]]) => {
    const { digest } = definition;
    if (version === FIRST_VERSION && digest === undefined && higher.length === 0) return [];
    return { type, version, ...given({ digest }), ...(higher.length > 0 && { higher: numbersOf(higher) }) };
  });
}

/** What the agent announces: one entry for each handler that it lists under the name of a type. */
export function announcementOf(registry: Registry): AnnouncedType[] {
  const listed = [...registry.values()]
    .flat()
    .filter(({ type, isCompanion }) => type !== ANY_TYPE && isCompanion !== true);
  return listed.map(({ type, version, definition, hook }) => ({
    ...announcedOptionsOf(definition.options),
    type,
    version,
    kind: definition.kind,
    ...cancellationTermsOf(definition),
    ...(hook && { hasFailureHook: true }),
    ...(definition.methods && { methods: [...definition.methods.keys()].slice(0, METHODS_MAX) }),
    ...given({ schemas: unlessEmpty(schemasOf(definition)) }),
  }));
}

/** Actors, machines and sources have rules of their own. */
function cancellationTermsOf({ kind, cleanup, cleanupMs = CLEANUP_MS }: Definition): Partial<AnnouncedType> {
  if (kind !== 'task' && kind !== 'workflow' && kind !== 'handler') return {};
  return { keepsResults: true, ...(kind !== 'task' && cleanup !== false && { cleanupMs }) };
}

function schemasOf({
  kind,
  payload,
  result,
  messages,
  events,
  answers = {},
  methods = new Map(),
}: Definition): TypeSchemas {
  return given({
    payload: jsonSchemaOf(payload),
    result: jsonSchemaOf(result),
    messages: jsonSchemaOf(kind === 'machine' ? events : messages),
    answers: jsonSchemasOf(Object.entries(answers)),
    methods: jsonSchemasOf(methods),
    events: kind === 'actor' ? jsonSchemaOf(events) : undefined,
  });
}

function jsonSchemasOf(named: Iterable<readonly [string, StandardSchema | null]>): TypeSchemas['methods'] {
  const converted = [...named].flatMap(([name, schema]) => {
    const json = jsonSchemaOf(schema);
    return json === undefined ? [] : [[name, json] as const];
  });
  return unlessEmpty(Object.fromEntries(converted));
}

/** Throws `INVALID` for an agent that has a key, and a type with `publish`. */
export function checkPublishForKey(tasks: Listed, keyIds: readonly string[] | undefined): void {
  if (!holdsKey(keyIds)) return;
  for (const [type, versions] of registryOf(tasks))
    if (versions.some(({ definition: { options = {} } }) => 'publish' in options && options.publish === true))
      throw invalidField(
        'tasks',
        `has the type ${type} with publish, whose subjects would show names to NATS despite the encryption key; remove publish, and follow the event task.transitioned`,
      );
}
