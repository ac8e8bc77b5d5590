/**
 * The values of Temporal. Conclave brings no implementation: a value is recognised by its `toStringTag`, which the specification fixes, and
 * is made again with the namespace that its type has as the option `temporal`. Its JSON is its own string, with or without that option.
 */
import type { KindReader } from './kind.ts';
import { isTemporalTag, lossOfTemporal, type TemporalNamespace } from './temporal-classes.ts';
import { tagOf } from './objects.ts';

type ClassName = keyof TemporalNamespace;

/** The string of a duration has these units as one decimal number, so 1,500 milliseconds would come back as a second and 500. */
const MERGED_UNITS = ['seconds', 'milliseconds', 'microseconds', 'nanoseconds'];

/** The data of a mark: the class and, for a duration, its merged units. */
type MarkData = readonly [name: ClassName, ...units: number[]];

export function markDataOf(value: object): MarkData {
  const name = tagOf(value).slice('Temporal.'.length) as ClassName;
  return name === 'Duration'
    ? [name, ...MERGED_UNITS.map((unit) => Number(Reflect.get(value, unit)))]
    : [name];
}

/** Returns the string if the reader's type lacks the option. Throws for a mark that does not fit its JSON, which any client can write. */
export function revivedTemporal({ json, data, temporal, where }: KindReader): unknown {
  const [name, ...units] = data as MarkData;
  const tag = `Temporal.${name}`;
  if (!isTemporalTag(tag) || typeof json !== 'string') throw new TypeError(`${where()} is not a ${tag}`);
  if (temporal === undefined) {
    warnOfTemporal(tag, where());
    return json;
  }
  if (name === 'ZonedDateTime') return zonedTimeOf(temporal, json);
  const value = temporal[name].from(json);
  if (name !== 'Duration') return value;
  const fields = Object.fromEntries(MERGED_UNITS.map((unit, i) => [unit, units[i]]));
  return (value as { with(fields: object): unknown }).with(fields);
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

/** A place may begin with a name that the user has computed, so a process gives at most this many warnings. */
const WARNINGS_MAX = 100;
const warned = new Set<string>();

/** Warns once in a process for each class and use. `place` is like `payload.ends`. */
export function warnOfTemporal(
  tag: string,
  place: string,
  warn = (text: string): void => process.emitWarning(text),
): void {
  const matter = `${tag} ${/^[a-z]*/i.exec(place)?.[0]}`;
  if (warned.has(matter) || warned.size >= WARNINGS_MAX) return;
  warned.add(matter);
  warn(`the ${place} ${lossOfTemporal(tag)}`);
}
