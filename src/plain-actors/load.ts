/**
 * Fits a stored state to the present code. A record lists the fields of the initial state that the actor has removed, so any other field
 * that it lacks is new, and gets its initial value. A record without that list cannot tell the two apart, and is left as it is.
 */
import { invalidField } from '../domain/base/errors.ts';
import { isRecord } from '../domain/base/fields.ts';
import { markDivergence } from '../runtime/agent/attempts/divergence.ts';
import { hasField } from '../values/codec.ts';
import { stateIn, storedStateOf, type ActorCode, type StoredActorState } from './code.ts';

type Fields = Readonly<Record<string, unknown>>;

export interface LoadedState {
  readonly state: StoredActorState;
  /** The fields of the initial state that have a value. Null if `state()` throws for an actor that exists. */
  readonly initial: Fields | null;
  /** The new fields among them, with the values that they have got. Undefined if there are none. */
  readonly gained: Fields | undefined;
}

/** The state that this code works with: the initial one if there is none, and otherwise the stored one, migrated and with its new fields. */
export async function loaded(
  code: ActorCode,
  name: string,
  stored: StoredActorState | undefined,
): Promise<LoadedState> {
  const { version, migrate } = code;
  if (stored === undefined) {
    const first = code.state(name);
    return {
      state: { ...storedStateOf(code, first), removed: [] },
      initial: definedIn(first),
      gained: undefined,
    };
  }
  const migrated =
    stored.version >= version || migrate === undefined
      ? { ...stored, version }
      : storedStateOf(code, await migrate(stateIn(code, stored), stored.version));
  const initial = initialFieldsOf(code, name);
  const gained = initial === null ? undefined : gainedFields(code, initial, stored, migrated);
  const filled =
    gained === undefined ? migrated : storedStateOf(code, { ...stateIn(code, migrated), ...gained });
  return { state: withRemovedFields(initial, stored, filled), initial, gained };
}

function initialFieldsOf(code: ActorCode, name: string): Fields | null {
  try {
    return definedIn(code.state(name));
  } catch {
    // Newer code may refuse to create an actor of this name, and the one that exists goes on.
    return null;
  }
}

function definedIn(state: unknown): Fields {
  if (!isRecord(state)) return {};
  if (!Object.values(state).includes(undefined)) return state;
  return Object.fromEntries(Object.entries(state).filter(([, value]) => value !== undefined));
}

/** A field that `migrate` has dropped is not new. */
function gainedFields(
  code: ActorCode,
  initial: Fields,
  stored: StoredActorState,
  migrated: StoredActorState,
): Fields | undefined {
  if (stored.removed === undefined || !isRecord(migrated.snapshot.context)) return undefined;
  const fields = unexplainedIn(initial, stored).filter((field) => !hasField(migrated.snapshot, field));
  if (fields.length === 0) return undefined;
  const values: Fields = { ...initial, ...(stored.gained && stateIn(code, { snapshot: stored.gained })) };
  return Object.fromEntries(fields.map((field) => [field, values[field]]));
}

/** The fields of the initial state that the record lacks, and does not list as removed. */
export function unexplainedIn(initial: Fields | null, { snapshot, removed }: StoredActorState): string[] {
  return Object.keys(initial ?? {}).filter(
    (field) => !hasField(snapshot, field) && removed?.includes(field) !== true,
  );
}

/** Lists what `after` has removed. A record without a list gets one as soon as the absence of no field is in doubt. */
export function withRemovedFields(
  initial: Fields | null,
  before: StoredActorState,
  after: StoredActorState,
): StoredActorState {
  const lacks = (field: string): boolean => !hasField(after.snapshot, field);
  const isInDoubt =
    initial === null || (before.removed === undefined && unexplainedIn(initial, before).some(lacks));
  // Code that has the earlier ones may return, as after a rollback.
  const earlier = before.removed?.filter((field) => !Object.hasOwn(initial ?? {}, field)) ?? [];
  const removed = isInDoubt ? undefined : earlier.concat(Object.keys(initial)).filter(lacks);
  return { ...after, removed };
}

export const MIGRATE_ADVICE = 'if it is a new field, raise version and add it in migrate';

/** Throws a divergence if a call would store a new NaN, and may have computed it from a field that the state lacks. */
export function checkNoNewNaN(
  initial: Fields | null,
  before: StoredActorState,
  after: StoredActorState,
): void {
  const earlier = new Set(placesOfNaN(before));
  const place = placesOfNaN(after).find((each) => !earlier.has(each));
  if (place === undefined || initial === null) return;
  const lacking = unexplainedIn(initial, before)[0] ?? lackingNumber(initial, before.snapshot.context, true);
  if (lacking === undefined) return;
  const text = `is not in the stored state, and the call would store NaN in ${place}; ${MIGRATE_ADVICE}`;
  throw markDivergence(invalidField(`state.${lacking}`, text), { expected: null, instead: null });
}

function placesOfNaN({ snapshot: { marks = [] } }: StoredActorState): string[] {
  return marks.flatMap(([path, kind, data]) =>
    kind === 'number' && data === 'NaN' ? ['state', ...path].join('.') : [],
  );
}

/** The path of a number that a nested object has in the initial state only. Such objects may be maps, so they are never filled. */
function lackingNumber(initial: unknown, stored: unknown, isRoot = false): string | undefined {
  if (!isRecord(initial) || !isRecord(stored)) return undefined;
  for (const [field, value] of Object.entries(initial)) {
    if (!isRoot && typeof value === 'number' && !Object.hasOwn(stored, field)) return field;
    const inner = lackingNumber(value, stored[field]);
    if (inner !== undefined) return `${field}.${inner}`;
  }
  return undefined;
}
