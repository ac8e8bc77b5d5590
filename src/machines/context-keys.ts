/** Keeps a field that the initial context has gained from being silently missing in a stored instance. */
import { given, isRecord } from '../domain/base/fields.ts';
import { codecFor, hasField } from '../values/codec.ts';
import type { InstanceInput } from '../wire/messages/workflows.ts';
import type { CompiledChart, InitialFields } from './chart.ts';
import { lacksField, runningMachines, stateOfMachine, type RunningMachine } from './known.ts';
import type { MachineTables } from './sources.ts';
import { ROOT, type PersistedState, type StoredMachine } from './stored.ts';

/** How the instance was submitted. */
export type Submitted = Pick<InstanceInput, 'inputMarks' | 'fromSnapshot'> & { readonly payload?: unknown };

export interface ContextSite {
  readonly taskId: string;
  readonly initialFields: InitialFields;
  readonly submitted: () => Submitted | Promise<Submitted>;
  readonly warn: (text: string) => void;
}

type Context = Readonly<Record<string, unknown>>;

/** For so many instances, an agent need not call the function again. */
const REMEMBERED_MAX = 10_000;
const nothing = (): void => undefined;
/** Stands for `self`, and for what `spawn` returns. */
const inertActor = { id: '', send: nothing, getSnapshot: () => ({ status: 'active', context: {} }) };

/**
 * Supplies the fields that a constant context has gained. Throws `MACHINE_CHANGED` for one that a function has gained, since its value
 * may depend on the time of the start.
 */
export async function withGainedFields(
  chart: CompiledChart,
  site: ContextSite,
  stored: StoredMachine,
): Promise<StoredMachine> {
  let result = stored;
  for (const machine of runningMachines(chart, stored)) {
    const { key, tables, state } = machine;
    const missing = missingIn(state, await initialFieldsOf(chart, site, machine));
    const gained = missing.filter((field) => stored.removed?.[key]?.includes(field) !== true);
    if (gained.length === 0) continue;
    const initial = initialContextOf(tables);
    if (typeof initial === 'function') {
      const actor = stored.actors.find((each) => each.key === key);
      throw lacksField(chart, stored, gained, actor?.id);
    }
    const fields = Object.fromEntries(gained.map((field) => [field, initial[field]]));
    result = withState(result, key, withFields(chart, state, fields));
  }
  return result;
}

/** Adds to the result of a step the fields of the initial context that its machines have removed. `before` is undefined at the start. */
export async function withRemovedFields(
  chart: CompiledChart,
  site: ContextSite,
  before: StoredMachine | undefined,
  after: StoredMachine,
): Promise<StoredMachine> {
  const removed: Record<string, readonly string[]> = {};
  for (const machine of runningMachines(chart, after)) {
    const { key, state } = machine;
    const previous = before && stateOfMachine(before, key);
    const mayLackMore = previous === undefined || fieldsOf(previous).some((field) => !hasField(state, field));
    const more = mayLackMore ? missingIn(state, await initialFieldsOf(chart, site, machine)) : [];
    const fields = new Set([...(before?.removed?.[key] ?? []), ...more]);
    if (fields.size > 0) removed[key] = [...fields];
  }
  return Object.keys(removed).length === 0 ? after : { ...after, removed };
}

/** Runs the start of an instance, and notes what its initial context has, which an entry action may remove at once. */
export function notingInitialFields(chart: CompiledChart, site: ContextSite, start: () => void): void {
  const { config } = chart.machine;
  const initial = initialContextOf(chart);
  if (typeof initial !== 'function') return start();
  const restore = (): boolean => Reflect.set(config, 'context', initial);
  Reflect.set(config, 'context', (argument: object) => {
    restore();
    const context = initial(argument);
    remember(site, definedIn(context));
    return context;
  });
  try {
    start();
  } finally {
    restore();
  }
}

function missingIn(state: PersistedState, fields: readonly string[] | null): string[] {
  return isRecord(state.context) ? (fields ?? []).filter((field) => !hasField(state, field)) : [];
}

/** A field that is undefined is stored as a mark alone. */
function fieldsOf({ context, marks = [] }: PersistedState): string[] {
  const marked = marks.flatMap(([path]) => (path.length === 1 ? String(path[0]) : []));
  return [...Object.keys(isRecord(context) ? context : {}), ...marked];
}

function initialContextOf({ machine }: MachineTables): Context | ((argument: object) => unknown) {
  return (machine.config.context ?? {}) as Context;
}

function definedIn(context: unknown): string[] {
  return isRecord(context) ? Object.keys(context).filter((field) => context[field] !== undefined) : [];
}

const withoutInput = new WeakMap<MachineTables['nodes'], readonly string[] | null>();

/** Null if the function throws. It gets an empty input for a child machine, whose input is not stored, and if it throws for the real one. */
async function initialFieldsOf(
  chart: CompiledChart,
  site: ContextSite,
  { key, tables }: RunningMachine,
): Promise<readonly string[] | null> {
  const initial = initialContextOf(tables);
  if (typeof initial !== 'function') return definedIn(initial);
  const call = (input: unknown): string[] | null => {
    try {
      return definedIn(initial({ input, spawn: () => inertActor, self: inertActor }));
    } catch {
      return null;
    }
  };
  const forAny = (): readonly string[] | null =>
    withoutInput.getOrInsertComputed(tables.nodes, () => call({}));
  if (key !== ROOT) return forAny();
  const known = site.initialFields.get(site.taskId);
  if (known !== undefined) return known;
  const submitted = await site.submitted();
  const fields = (submitted.fromSnapshot === true ? null : call(await inputOf(chart, submitted))) ?? forAny();
  if (fields === null)
    site.warn('the function of the initial context throws for this instance, so new fields cannot be found');
  remember(site, fields);
  return fields;
}

function remember({ initialFields, taskId }: ContextSite, fields: readonly string[] | null): void {
  if (initialFields.size >= REMEMBERED_MAX) initialFields.clear();
  initialFields.set(taskId, fields);
}

/** An instance goes on although a newer schema refuses the input with which it began. */
async function inputOf(
  { input, errors }: CompiledChart,
  { payload, inputMarks }: Submitted,
): Promise<unknown> {
  const codec = codecFor('machine', 'payload');
  const sent = { json: payload, marks: inputMarks };
  const value = await codec
    .receive(input, sent, 'input', { errors })
    .catch(() => codec.receive(null, sent, 'input', { errors }));
  return value ?? undefined;
}

function withFields({ errors }: CompiledChart, state: PersistedState, fields: Context): PersistedState {
  const added = codecFor('machine', 'state').write(fields, 'context', { errors });
  const marks = [...(state.marks ?? []), ...(added.marks ?? [])];
  const context = { ...(state.context as Context), ...(added.value as Context) };
  return { ...state, context, ...given({ marks: marks.length === 0 ? undefined : marks }) };
}

function withState(stored: StoredMachine, key: string, state: PersistedState): StoredMachine {
  if (key === ROOT) return { ...stored, snapshot: state };
  return {
    ...stored,
    actors: stored.actors.map((actor) => (actor.key === key ? { ...actor, state } : actor)),
  };
}
