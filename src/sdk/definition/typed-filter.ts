/** Filters as users write them, with a definition as `type` and dates in `where`. */
import { invalidField } from '../../domain/base/errors.ts';
import { isRecord } from '../../domain/base/fields.ts';
import type { TaskChoice } from '../../domain/tasks/filters.ts';
import { definitionOf } from './definition.ts';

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
