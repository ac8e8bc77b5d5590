/** The stored form of a value. */
import { isRecord } from '../domain/base/fields.ts';
import type { KindName } from './kinds.ts';

export type Path = readonly (string | number)[];

/** Says what the JSON at a path stands for. See `serialize.ts`. */
export type Mark = readonly [
  path: Path,
  /** Absent in the blank that follows an optional mark. */
  kind?: KindName | 'actor' | 'same' | 'key' | 'instance' | 'primitive' | 'Error',
  data?: unknown,
  /** Of an error: `instanceof` cannot give it its class. */
  needsListing?: true,
];

/** A value as JSON, with marks where it is more than that. */
export interface Serialized {
  readonly value: unknown;
  readonly marks?: readonly Mark[];
}

/** A value as JSON, with its marks as one text. */
export interface PackedValue {
  readonly json: unknown;
  /** Undefined for plain data. Empty for `undefined` itself, which most steps with an effect return. */
  readonly marks?: string | undefined;
  /** In the result of a step: the JSON has stored errors. */
  readonly hasErrors?: true | undefined;
  /** The JSON is known to be plain data of a bounded depth and size, so it needs no further check. */
  readonly isChecked?: true | undefined;
}

/** Like `filter`, but a blank stays or goes with the mark before it. */
export function marksWhere(marks: readonly Mark[], isWanted: (mark: Mark) => boolean): Mark[] {
  return marks.filter((mark, i) => isWanted(mark[1] === undefined ? (marks[i - 1] ?? mark) : mark));
}

/** Whether the stored state of an actor or machine has this field. One that is undefined is stored as a mark alone. */
export function hasField(
  { context, marks = [] }: { readonly context: unknown; readonly marks?: readonly Mark[] | undefined },
  field: string,
): boolean {
  return (isRecord(context) && Object.hasOwn(context, field)) || marks.some(([path]) => path[0] === field);
}
