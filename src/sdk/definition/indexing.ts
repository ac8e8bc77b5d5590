/** The option `index` of a definition, and the values that it gives a task. */
import { isRecord } from '../../domain/base/fields.ts';
import { formatFor } from '../../domain/base/format-table.ts';
import {
  INDEX_ERROR_MAX,
  INDEX_FIELD_PATTERN,
  INDEX_FIELDS_MAX,
  INDEX_TEXT_MAX,
  isSameIndex,
  type StoredIndexValue,
  type TaskIndex,
} from '../../domain/base/task-index.ts';
import type { TaskChoice } from '../../domain/tasks/filters.ts';
import type { ReportedMove } from '../../domain/workflows/workflows-model.ts';
import { firstCharacters } from '../../lib/cut-text.ts';
import { errorMessage } from '../../lib/error-message.ts';

/** The value of an indexed field. A string has at most 128 characters, and a number is finite. */
export type IndexValue = string | number | boolean | Date | null;

/** The indexed fields of a type, by name. */
export type IndexFields = Readonly<Record<string, IndexValue>>;

/** For each indexed field, the function that computes it. */
export type IndexFunctions<Subject, Fields = IndexFields> = {
  readonly [Name in keyof Fields]: (subject: Subject) => Fields[Name];
};

/** A type whose tasks have these indexed fields. */
export interface IndexedType<Fields = IndexFields> {
  readonly type: string;
  /** Only for the compiler. */
  readonly '~index'?: Fields;
}

/** A time may also be a text, as in the filter `since`. */
type Bound<Value> = Value extends Date ? Date | string : Value extends number ? number : never;

/** For each field, a value that it must equal, or conditions that must all hold. Only a number or date is within a bound. */
export type Where<Fields = IndexFields> = {
  readonly [Name in keyof Fields]?:
    | Fields[Name]
    | ({ readonly in?: readonly Fields[Name][] } & {
        readonly [Operator in 'lt' | 'lte' | 'gt' | 'gte']?: Bound<Fields[Name]>;
      });
};

/** A filter whose `type` may be a definition, which then types `where`. */
export type TypedFilter<Filter, Fields = IndexFields> = Omit<Filter, 'type' | 'where'> & {
  /** Type of the task, or its definition. */
  readonly type?: string | IndexedType<Fields> | undefined;
  /** Conditions on the fields of the type's `index`. */
  readonly where?: NoInfer<string extends keyof Fields ? TaskChoice['where'] : Where<Fields>> | undefined;
};

export function indexCheck(value: unknown): string | null {
  const entries = isRecord(value) ? Object.entries(value) : [];
  if (
    entries.length === 0 ||
    entries.length > INDEX_FIELDS_MAX ||
    entries.some(([, each]) => typeof each !== 'function')
  )
    return `must be an object of 1 to ${INDEX_FIELDS_MAX} functions`;
  const [wrong] = entries.find(([name]) => !INDEX_FIELD_PATTERN.test(name)) ?? [];
  return wrong === undefined
    ? null
    : `has the field ${wrong}, but a name is a letter and up to 31 letters, digits or _`;
}

/** Computes the index of a state. It never throws, so that the state is stored all the same. */
export type Indexer<State> = (state: State) => TaskIndex;

/** Undefined if the type has no index, or the fleet cannot store one yet. `subjectOf` makes the argument of the functions. */
export function indexerOf<State>(
  functions: IndexFunctions<never> | undefined,
  { format, version }: { readonly format: number; readonly version: number },
  subjectOf: (state: State) => unknown,
): Indexer<State> | undefined {
  if (functions === undefined || format < formatFor.indexes) return undefined;
  return (state) => {
    const values: Record<string, StoredIndexValue> = {};
    let place = 'index';
    try {
      const subject = subjectOf(state) as never;
      for (const [field, valueOf] of Object.entries(functions)) {
        place = `index.${field}`;
        values[field] = storedValueOf(valueOf(subject));
      }
      return { version, values };
    } catch (error) {
      const text = firstCharacters(`${place}: ${errorMessage(error)}`, INDEX_ERROR_MAX);
      return { version, values: {}, error: text.toWellFormed() };
    }
  };
}

/**
 * Call before the moves that lead from `before` to `after` are added. A report has only its last index, so the last move with an earlier
 * one must name it. Returns whether it has.
 */
export function keepIndex(
  moves: ReportedMove[],
  before: TaskIndex | undefined,
  after: TaskIndex | undefined,
): boolean {
  const last = moves.at(-1);
  if (last === undefined || last.index !== undefined || before === undefined || isSameIndex(before, after))
    return false;
  moves[moves.length - 1] = { ...last, index: before };
  return true;
}

function storedValueOf(given: unknown): StoredIndexValue {
  const value = given instanceof Date ? given.getTime() : given;
  if (value === null || typeof value === 'boolean') return value;
  // JSON has no negative zero.
  if (typeof value === 'number' && Number.isFinite(value)) return value + 0;
  if (typeof value === 'string' && value.length <= INDEX_TEXT_MAX && value.isWellFormed()) return value;
  // The rejection of an asynchronous function would otherwise end the process.
  if (value instanceof Promise) value.catch(() => undefined);
  throw new TypeError(
    `must be a string of at most ${INDEX_TEXT_MAX} characters, a finite number, a boolean, a date or null`,
  );
}
