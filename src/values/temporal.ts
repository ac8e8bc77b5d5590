/**
 * The values of Temporal. A value of any implementation is recognised by its `toStringTag`, which the specification fixes. It is made again
 * with the reader's option `temporal`, or else with the global `Temporal`. Its JSON is its own string.
 */
import type { KindReader } from './kind.ts';
import { isTemporalTag, type TemporalNamespace, type TemporalTag } from './temporal-classes.ts';
import { tagOf } from './objects.ts';

type ClassName = keyof TemporalNamespace;

export interface TemporalValue {
  readonly [Symbol.toStringTag]: TemporalTag;
}

/** The string of a duration has these units as one decimal number, so 1,500 milliseconds would come back as a second and 500. */
const MERGED_UNITS = ['seconds', 'milliseconds', 'microseconds', 'nanoseconds'];

/** The data of a mark: the class and, for a duration, its merged units. */
type MarkData = readonly [name: ClassName, ...units: number[]];

export function markDataOf(value: object): MarkData {
  const name = classOf(tagOf(value));
  return name === 'Duration'
    ? [name, ...MERGED_UNITS.map((unit) => Number(Reflect.get(value, unit)))]
    : [name];
}

/** Throws for a mark that does not fit its JSON, which any client can write. */
export function revivedTemporal({ json, data, temporal, where, refuse }: KindReader): TemporalValue {
  const [name, ...units] = data as MarkData;
  const tag = `Temporal.${name}`;
  if (!isTemporalTag(tag) || typeof json !== 'string') throw new TypeError(`${where()} is not a ${tag}`);
  const value =
    parsedTemporal(tag, json, temporal) ??
    refuse(`is a ${tag}, but this build of Node has no Temporal: use one that has, or a global polyfill`);
  if (name !== 'Duration') return value;
  const fields = Object.fromEntries(MERGED_UNITS.map((unit, i) => [unit, units[i]]));
  return (value as TemporalValue & { with(fields: object): TemporalValue }).with(fields);
}

/** Undefined if Node was built without Temporal. The global is read at each use, since a polyfill may be installed later. */
export function parsedTemporal(
  tag: TemporalTag,
  text: string,
  temporal = (globalThis as { readonly Temporal?: TemporalNamespace }).Temporal,
): TemporalValue | undefined {
  if (temporal === undefined) return undefined;
  const name = classOf(tag);
  return (
    name === 'ZonedDateTime' ? zonedTimeOf(temporal, text) : temporal[name].from(text)
  ) as TemporalValue;
}

function classOf(tag: string): ClassName {
  return tag.slice('Temporal.'.length) as ClassName;
}

function zonedTimeOf({ ZonedDateTime }: TemporalNamespace, text: string): unknown {
  try {
    // This also restores the seconds of a historical offset, which the string has rounded.
    return ZonedDateTime.from(text);
  } catch {
    // The rules of the time zone have changed since the value was stored. It keeps its exact time.
    return ZonedDateTime.from(text, { offset: 'use' });
  }
}
