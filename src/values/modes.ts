/** Tells from a task type how its values are written. */
import type { StandardSchema } from './standard-schema.ts';
import { isRecord } from '../domain/base/fields.ts';
import type { CodecMode } from './uses.ts';

/** The same symbol in every copy of this package. */
export const markingKey: unique symbol = Symbol.for('conclave.marking');

export interface SentTask {
  readonly inputMarks?: string | undefined;
  readonly fromSnapshot?: boolean | undefined;
}

/** What the type of a machine or an actor brings for its senders, which may use another copy of this package. */
export interface Marking {
  eventMarks(event: unknown): string | undefined;
  /** Throws `INVALID` if the agent would refuse this payload. */
  checkPayload(json: unknown, task: SentTask, field: string): Promise<unknown>;
}

export interface MarkingType {
  readonly payload: StandardSchema | null;
  readonly [markingKey]?: Marking;
}

/** Takes whatever may be a task type. */
export function isExact(type: unknown): boolean {
  return isRecord(type) && type['values'] === 'exact';
}

/** The check of the option `values`, for `checkNames`. */
export function valuesCheck(value: unknown): string | null {
  return value === 'exact' || value === 'json' ? null : "must be 'exact' or 'json'";
}

export type ValuesOption = 'exact' | 'json' | undefined;

/**
 * The `values` of options whose type does not name them. Such options may hold either word. They must also fit a call like
 * `defineTask<Payload>(type, options)`, where the compiler infers nothing and takes the default.
 */
// oxlint-disable-next-line typescript/no-explicit-any -- No other type is assignable in both directions.
export type UnnamedValues = any;

/** `UnnamedValues` selects neither mode. */
export type NamedValues<Values> = unknown extends Values ? ValuesOption : Values;

export function modeOf(type: CodecMode | object | null | undefined): CodecMode {
  if (typeof type !== 'object' || type === null) return type ?? 'json';
  if (isExact(type)) return 'exact';
  if (!(markingKey in type)) return 'json';
  return 'machine' in type ? 'machine' : 'actor';
}
