/** Filters as users write them, with a definition as `type` and dates in `where`. */
import { invalidField } from '../../domain/base/errors.ts';
import { isRecord } from '../../domain/base/fields.ts';
import type { TaskChoice } from '../../domain/tasks/filters.ts';
import { definitionOf } from './definition.ts';
import type { IndexedType, IndexFields } from './indexing.ts';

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

/** The filter as it is sent. Throws `INVALID`. */
// oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- The leader checks the fields.
export function sentFilter<Filter extends TaskChoice>(filter: object): Filter {
  if (!isRecord(filter)) return filter as Filter;
  const { type, where } = filter;
  const definition = definitionOf(type);
  return {
    ...filter,
    ...(definition && { type: definition.type }),
    ...(where !== undefined && { where: sentCondition(where, 'where') }),
  } as Filter;
}

function sentCondition(value: unknown, path: string, depth = 0): unknown {
  // If it were left out, a bulk change would select more than was meant.
  if (value === undefined) throw invalidField(path, 'must not be undefined');
  if (value instanceof Date) return value.getTime();
  // A field, an operator and an item of `in`. The leader refuses anything deeper.
  if (depth === 3) return value;
  if (Array.isArray(value)) return value.map((each, i) => sentCondition(each, `${path}.${i}`, depth + 1));
  if (!isRecord(value)) return value;
  return Object.fromEntries(
    Object.entries(value).map(([name, each]) => [name, sentCondition(each, `${path}.${name}`, depth + 1)]),
  );
}
