/** What a row of the table of kinds says, and what it may ask of the serializer and the deserializer. */
import type { TemporalOption } from './temporal-classes.ts';

/** The name of an object's class, and its `toStringTag`, which also fits an object from another realm. Both are empty for a primitive. */
export interface ClassNames {
  readonly name: string;
  readonly tag: string;
}

/** The kinds that only some uses keep. `uses.ts` says which. */
export type KindGroup = 'binary' | 'cutText' | 'escapedText';

export interface KindWriter {
  /** Whether the use keeps text with a lone surrogate. */
  readonly keepsAnyText: boolean;
  /** The JSON of these items or fields, which get marks of their own. */
  list(items: readonly unknown[]): unknown[];
  fields(value: object): object;
  /** Like `fields`, but an entry that is undefined becomes null. */
  entries(entries: readonly (readonly [string, unknown])[]): object;
  /** What a reader of JSON gets for this value. Throws `INVALID`. */
  json(value: unknown): unknown;
  /** A value with its own marks, for the data of a mark. */
  apart(value: unknown): unknown;
}

export interface KindReader {
  readonly json: unknown;
  readonly data: unknown;
  /** The option of the reader's type. */
  readonly temporal: TemporalOption;
  /** Names the place of the value. */
  readonly where: () => string;
  /** The list or object that `json` is, with its items revived. */
  readonly contents: () => unknown;
  /** Revives what `KindWriter.apart` has made. */
  readonly apart: (stored: unknown) => unknown;
  /** Refuses the value. `problem` completes a sentence about its place. */
  readonly refuse: (problem: string) => never;
  /** Makes the function that refuses a member of this class, because that was not stored. */
  readonly refusal: (name: string) => (member: string) => never;
  /** Call when the user's code reads a field of an array that was not stored. */
  readonly warnOfDropped: (field: string) => void;
}

export interface KindRules<Value = unknown> {
  /** A blank mark follows its mark, so that a reader which does not know the kind gets the JSON. A new kind needs this. Default false. */
  readonly isOptional?: true;
  /** Default: every use with marks keeps it. */
  readonly group?: KindGroup;
  /** Its JSON is useful by itself, so its mark is dropped from a value that has too many. Default false. */
  readonly isDispensable?: true;
  /** Its mark is an `instance` with this name, which no class of the user's can have. Default: the mark has the name of the row. */
  readonly asInstance?: string;
  is(value: unknown, names: ClassNames): boolean;
  /** Its JSON, and the data of its mark if `revive` needs more than that. */
  write(value: Value, writer: KindWriter): readonly [json: unknown, data?: unknown];
  revive(reader: KindReader): Value;
  /** Whether plain JSON refuses the value, so that a step keeps its mark even without exact values. Default false. */
  isBeyondJson?(json: unknown, data: unknown): boolean;
  /** Its form in the fields of a stored error, whose size is bounded. Default: it is left out there. */
  readonly inError?: {
    /** Undefined leaves it out. `isResult`: a step returns the error as JSON, so the field is not revived. */
    write(value: Value, isResult: boolean): unknown;
    revive(stored: never): Value;
    /** It is revived even if `isResult`. */
    readonly isAlwaysRevived?: true;
  };
}
