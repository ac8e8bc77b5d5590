/** Tells from a task type how its values are written. */
import type { StandardSchema } from './standard-schema.ts';
import { temporalClasses, type TemporalNamespace } from './temporal-classes.ts';
import type { CodecMode } from './uses.ts';

export interface SentTask {
  readonly inputMarks?: string | undefined;
  readonly fromSnapshot?: boolean | undefined;
}

/** What the type of a machine or an actor brings for its senders, which may use another copy of this package. */
export interface Marking {
  eventMarks(event: unknown): string | undefined;
  /** The fields of a task that describe its payload. */
  payloadFields?(payload: unknown): Pick<SentTask, 'inputMarks'>;
  /** Throws `INVALID` if the agent would refuse this payload. */
  checkPayload(json: unknown, task: SentTask, field: string): Promise<unknown>;
}

export interface MarkingType {
  readonly payload: StandardSchema | null;
  readonly marking?: Marking;
}

/** Takes whatever may be a task type. */
export function isExact(type: unknown): boolean {
  return (type as { readonly values?: unknown } | null | undefined)?.values === 'exact';
}

/** The check of the option `values`, for `checkNames`. */
export function valuesCheck(value: unknown): string | null {
  return value === 'exact' || value === 'json' ? null : "must be 'exact' or 'json'";
}

/** Makes the check of the option `temporal` among these options, for `checkNames`. */
export function temporalCheck(options: unknown): (value: unknown) => string | null {
  return (value) => {
    const classes = Object(value) as Partial<TemporalNamespace>;
    if (!temporalClasses.every((name) => typeof classes[name]?.from === 'function'))
      return 'must be the namespace Temporal, of the platform or of a polyfill';
    return isExact(options) ? null : "cannot be combined with values: 'json'";
  };
}

export type ValuesOption = 'exact' | 'json' | undefined;

/**
 * The options of a definition, as a parameter. In a call like `defineActor<State, Methods>(type, options)`, the compiler infers nothing, so
 * `Values` is undefined. This then also admits options whose type leaves `values` open. A literal with `values: 'json'` is still an error.
 * `defaults` and `index` stay outside the condition, where a function would not get its parameter typed.
 */
export type WithOpenValues<
  Options extends { readonly defaults?: unknown; readonly index?: unknown },
  Values,
> =
  | Options
  | (Pick<Options, 'defaults' | 'index'> &
      ([Values] extends [undefined] ? Omit<Options, 'values' | 'defaults' | 'index'> : never));

export function modeOf(type: CodecMode | object | null | undefined): CodecMode {
  if (typeof type !== 'object' || type === null) return type ?? 'json';
  const { kind, values } = type as { readonly kind?: unknown; readonly values?: unknown };
  if (values === 'exact') return values;
  return kind === 'machine' || kind === 'actor' ? kind : 'json';
}
