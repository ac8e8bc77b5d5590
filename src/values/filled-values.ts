/**
 * Finds the values that a schema has filled in, and tells those of a function from constants. Standard Schema does not describe defaults,
 * and zod hides which are functions. So the schema runs again, while the clock and `Math.random` are watched.
 */
import { isDeepStrictEqual } from 'node:util';
import { isRecord } from '../domain/base/fields.ts';
import { DAY_MS } from '../lib/duration.ts';
import { isPlainObject } from '../wire/encoding/plain.ts';
import type { Path } from './marks.ts';
import type { StandardSchema } from './standard-schema.ts';

/** A part of a schema's output for which its input has nothing, or null. */
export interface Filled {
  readonly path: Path;
  readonly value: unknown;
}

/** A default may be one of a few random choices, so the first sight of a field takes this many validations. */
const FIRST_PROBES = 8;
/** The keys of a record are unbounded. */
const FINDINGS_MAX = 1_000;
const VARIES = Symbol('varies');

interface Findings {
  /** For each field: `VARIES`, or the latest value that was found not to. */
  readonly fields: Map<string, unknown>;
  /** The sets of fields whose filling reads the clock or a random number. Any one of them may be the cause. */
  readonly unstableSets: Set<string>;
}

const findings = new WeakMap<StandardSchema, Findings>();

export function filledIn(input: unknown, output: unknown): Filled[] {
  const filled: Filled[] = [];
  const [path, holders]: [(string | number)[], unknown[]] = [[], []];
  const visit = (given: unknown, value: unknown): void => {
    if (given === value || value === undefined || value === null) return;
    if (given === undefined || given === null) filled.push({ path: [...path], value });
    else if (typeof given === 'object' && typeof value === 'object' && !holders.includes(value)) {
      holders.push(value);
      for (const key of Array.isArray(value)
        ? value.keys()
        : ArrayBuffer.isView(value)
          ? []
          : Object.keys(value)) {
        path.push(key);
        visit(Object.hasOwn(given, key) ? Reflect.get(given, key) : undefined, Reflect.get(value, key));
        path.pop();
      }
      holders.pop();
    }
  };
  visit(input, output);
  return filled;
}

/** Those that another attempt might fill in otherwise. `validate` runs the schema on the same input. `now` is ledger time. */
export async function varyingAmong(
  filled: readonly Filled[],
  schema: StandardSchema,
  { validate, now }: { readonly validate: () => Promise<unknown>; readonly now: () => number },
): Promise<Filled[]> {
  const { fields, unstableSets } = findings.getOrInsertComputed(schema, () => ({
    fields: new Map(),
    unstableSets: new Set(),
  }));
  if (fields.size + unstableSets.size > FINDINGS_MAX) for (const each of [fields, unstableSets]) each.clear();
  const isVarying = ({ path }: Filled): boolean => fields.get(fieldOf(path)) === VARIES;
  let doubtful = filled.filter(
    (each) => !isVarying(each) && !isSame(fields.get(fieldOf(each.path)), each.value),
  );
  if (doubtful.length === 0) return filled.filter(isVarying);
  const keep = (isStable: (each: Filled) => boolean): void => {
    for (const each of doubtful) if (!isStable(each)) fields.set(fieldOf(each.path), VARIES);
    doubtful = doubtful.filter((each) => !isVarying(each));
  };
  // The watch misses `default(Date.now)`, and a clock of the program's own.
  const times = [Date.now(), now()];
  keep(({ value }) => !isAbout(value, times));
  const set = [...new Set(filled.map(({ path }) => fieldOf(path)))].join();
  const isFirst = doubtful.some(({ path }) => !fields.has(fieldOf(path)));
  let again: unknown;
  for (
    let left = isFirst ? FIRST_PROBES : 1;
    left > 0 && doubtful.length > 0 && !unstableSets.has(set);
    left -= 1
  ) {
    const probe = isFirst ? watched(validate, () => unstableSets.add(set)) : validate();
    const output = (again = await probe.catch(() => undefined));
    keep(({ path, value }) => isSame(valueAt(output, path), value));
  }
  if (unstableSets.has(set)) return [...filled.filter(isVarying), ...doubtful];
  // The handler may change its own values.
  for (const { path } of doubtful) fields.set(fieldOf(path), valueAt(again, path));
  return filled.filter(isVarying);
}

/** The items of a list are one field. */
function fieldOf(path: Path): string {
  return path.map((key) => (typeof key === 'number' ? '' : key)).join('.');
}

function valueAt(whole: unknown, path: Path): unknown {
  return path.reduce((holder, key) => Reflect.get(Object(holder), key), whole);
}

/** Whether the value has a time within a day of one of these: in milliseconds or seconds, as a date, or as text. */
function isAbout(value: unknown, times: readonly number[], depth = 3): boolean {
  if (isRecord(value) && isPlainObject(value))
    return depth > 0 && Object.values(value).some((each) => isAbout(each, times, depth - 1));
  const time =
    typeof value === 'string' && /^\d{4}-\d\d-\d\d/.test(value)
      ? Date.parse(value)
      : typeof value === 'number' || value instanceof Date
        ? Number(value)
        : NaN;
  return times.some((now) => Math.abs(now - time) <= DAY_MS || Math.abs(now - 1_000 * time) <= DAY_MS);
}

/** A value with private fields, such as one of `Temporal`, shows them only as JSON. */
export function isSame(a: unknown, b: unknown): boolean {
  const jsonOf = (value: unknown): unknown => (value as { toJSON?: () => unknown } | null)?.toJSON?.();
  return a === b || (isDeepStrictEqual(a, b) && isDeepStrictEqual(jsonOf(a), jsonOf(b)));
}

/** Calls `onRead` if the synchronous part of `run` reads the clock or a random number. No other code can see the replaced functions. */
function watched<Result>(run: () => Result, onRead: () => unknown): Result {
  const { Now = {} } = (globalThis as { Temporal?: { Now: object } }).Temporal ?? {};
  const sources = [
    [Date, 'now'],
    [globalThis, 'Date'],
    [Math, 'random'],
    ...Object.getOwnPropertyNames(Now).map((name) => [Now, name] as const),
  ] as const;
  const watch: ProxyHandler<() => unknown> = {
    apply: (target, self, args) => {
      onRead();
      return Reflect.apply(target, self, args) as unknown;
    },
    construct: (target, args, subclass) => {
      if (args.length === 0) onRead();
      return Reflect.construct(target, args, subclass) as object;
    },
  };
  const originals = sources.map(
    ([owner, name]) => [owner, name, Reflect.get(owner, name) as () => unknown] as const,
  );
  for (const [owner, name, original] of originals) Reflect.set(owner, name, new Proxy(original, watch));
  try {
    return run();
  } finally {
    for (const [owner, name, original] of originals) Reflect.set(owner, name, original);
  }
}

/** Changes `whole` in place, except where the schema has frozen it. */
export function withValueAt(whole: unknown, [key, ...rest]: Path, value: unknown): unknown {
  if (key === undefined) return value;
  const holder = whole as object;
  const part = withValueAt(Reflect.get(holder, key), rest, value);
  if (part === Reflect.get(holder, key) || Reflect.set(holder, key, part)) return holder;
  return Object.freeze(Array.isArray(holder) ? holder.with(key as number, part) : { ...holder, [key]: part });
}
