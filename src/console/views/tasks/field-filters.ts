/** The filters on a type's indexed fields. The route has the text that was typed for each, as in `where.firmware=<2`. */
import type { StoredIndexValue } from '../../../domain/base/task-index.ts';
import { addCondition, type Conditions } from '../../../domain/tasks/where-text.ts';
import { parseJson } from '../../../lib/parse/json.ts';

type Filter = Readonly<Record<string, string>>;

export const FIELD_PREFIX = 'where.';

/** The fields that the filter has a condition on. */
export function filteredFields(filter: Filter): string[] {
  return Object.entries(filter).flatMap(([name, text]) =>
    /^where\.[A-Za-z]\w*$/.test(name) && text !== '' ? name.slice(FIELD_PREFIX.length) : [],
  );
}

/** The parameter `where`, or undefined if no field is filtered. */
export function whereOf(filter: Filter): Conditions | undefined {
  let where: Conditions | undefined;
  for (const field of filteredFields(filter))
    for (const condition of conditionsIn(filter[FIELD_PREFIX + field] ?? ''))
      where = addCondition(field + condition, where);
  return where;
}

/** Each begins with its sign. A column shows the number 42 and the string "42" alike, so `42` finds both. */
function conditionsIn(text: string): string[] {
  const bounds = text.split(/\s+(?=[<>])/).map((each) => /^([<>]=?)\s*(.+)$/.exec(each));
  const signs = new Set(bounds.flatMap((each) => each?.[1] ?? []));
  if (signs.size === bounds.length) return bounds.map((each) => each?.slice(1).join('') ?? '');
  return [isPlain(text) || /^["[]/.test(text) ? `=${text}` : `=[${text},${JSON.stringify(text)}]`];
}

function isPlain(text: string): boolean {
  return !parseJson(text, { depthMax: 2 }).ok;
}

/** What to type to find this value. */
export function filterTextOf(value: StoredIndexValue): string {
  if (typeof value !== 'string') return String(value);
  return isPlain(value) && /^[^\s<>](.*\S)?$/.test(value) ? value : JSON.stringify(value);
}

/** Fields belong to one type, so their filters end with it. */
export function withType(filter: Filter, type: string): Filter {
  const kept = Object.entries(filter).filter(
    ([name]) => !name.startsWith(FIELD_PREFIX) && name !== 'unindexed',
  );
  return { ...Object.fromEntries(kept), type };
}

/** The same list, but of the tasks that its filters on fields cannot judge. */
export function unindexedOf(filter: Filter): Filter {
  return { ...withType(filter, filter['type'] ?? ''), unindexed: 'true' };
}
