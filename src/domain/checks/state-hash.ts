/**
 * Serializes the state canonically: equal states give equal strings, regardless of the insertion order of their maps. Callers hash
 * the result, and every replica gets the same hash at the same sequence.
 *
 * As on the wire, `undefined` and null are equivalent.
 */
import { IdMap, IdSet, type Ids } from '../base/id-map.ts';
import type { FleetState } from '../base/state.ts';
import type { TaskId } from '../base/ids.ts';
import { TaskTable } from '../fleet/task-table.ts';

export function canonical(state: FleetState): string {
  return JSON.stringify(plain(state));
}

/** Whether two values have the same canonical form, without serializing them. */
export function areAlike(one: unknown, other: unknown): boolean {
  if ((one ?? null) === (other ?? null)) return true;
  if (typeof one !== 'object' || typeof other !== 'object') return false;
  if (one === null || other === null) return false;
  if (isMap(one)) return isMap(other) && areAlikeMaps(one, other);
  if (isSet(one)) return isSet(other) && areAlikeSets(one, other);
  if (Array.isArray(one))
    return (
      Array.isArray(other) && one.length === other.length && one.every((each, i) => areAlike(each, other[i]))
    );
  return areAlikeRecords(one as Fields, other as Fields);
}

/** Sorts maps, objects and sets by key, so that each has one representation. */
function plain(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (isMap(value)) return pairs(value);
  if (isSet(value)) return [...value].sort();
  if (Array.isArray(value)) return value.map(plain);
  if (value instanceof Uint8Array) return { bytes: [...value] };
  if ('toJSON' in value) return value;
  return Object.fromEntries(pairs(new Map(Object.entries(value))));
}

function pairs(of: AnyMap): [string, unknown][] {
  return [...of]
    .filter(([, value]) => value !== undefined && value !== null)
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([key, value]) => [key, plain(value)]);
}

type Fields = Readonly<Record<string, unknown>>;
type AnyMap = ReadonlyMap<string, unknown> | IdMap<string, unknown> | TaskTable;

const isMap = (value: object): value is AnyMap =>
  value instanceof Map || value instanceof IdMap || value instanceof TaskTable;
const isSet = (value: object): value is Ids<string> => value instanceof Set || value instanceof IdSet;

function areAlikeMaps(one: AnyMap, other: AnyMap): boolean {
  for (const [key, value] of one) if (!areAlike(value, other.get(key as TaskId))) return false;
  for (const [key, value] of other) if (!one.has(key as TaskId) && !areAlike(value, null)) return false;
  return true;
}

function areAlikeSets(one: Ids<string>, other: Ids<string>): boolean {
  if (one.size !== other.size) return false;
  for (const value of one) if (!other.has(value)) return false;
  return true;
}

function areAlikeRecords(one: Fields, other: Fields): boolean {
  if (Array.isArray(other) || isMap(other) || isSet(other)) return false;
  for (const key in one) if (!areAlike(one[key], other[key])) return false;
  for (const key in other) if (!(key in one) && !areAlike(other[key], null)) return false;
  return true;
}
