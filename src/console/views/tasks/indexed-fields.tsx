/** A type's indexed fields: as columns and filters of its lists, and on the page of a task. */
import { useMemo } from 'preact/hooks';
import type { StoredIndexValue } from '../../../domain/base/task-index.ts';
import { sumOf } from '../../../lib/sum.ts';
import type { Task } from '../../api/shapes.ts';
import { FlagFilter, TextFilter } from '../../parts/filter-fields.tsx';
import { Icon } from '../../parts/icon.tsx';
import { widthOfText, type Column } from '../../parts/long-list.tsx';
import { clock, plural } from '../../parts/wording.ts';
import { useDefinition } from '../../state/definitions.ts';
import { hrefOf, route } from '../../state/route.ts';
import { shownAt } from '../../state/shown.ts';
import { FIELD_PREFIX, filteredFields, filterTextOf, unindexedOf } from './field-filters.ts';

/** The fields that the type declares. Its tasks may have others, from code that no agent has any more. */
export function useIndexedFields(type: string | undefined, rows: readonly Task[]): readonly string[] {
  const declared = useDefinition(type ?? null)?.index ?? [];
  const stored = rows.flatMap(({ task_type: own, index = {} }) => (own === type ? Object.keys(index) : []));
  // They stay while a filter leaves no rows, so that no control vanishes under the cursor.
  const seen = useMemo(() => new Set<string>(), [type]);
  for (const field of [...declared, ...stored]) seen.add(field);
  return useMemo(() => [...seen], [seen, seen.size]);
}

function valueIn({ index = {} }: Task, field: string): StoredIndexValue | undefined {
  return Object.hasOwn(index, field) ? index[field] : undefined;
}

/** In pixels: of all the fields' columns together, and of one. */
const COLUMNS_WIDTH = 560;
const COLUMN_WIDTH_MAX = 200;

/** The widest columns give way first. */
function fittedWidths(wanted: readonly number[]): number[] {
  let max = COLUMN_WIDTH_MAX;
  while (sumOf(wanted, (each) => Math.min(each, max)) > COLUMNS_WIDTH) max -= 1;
  return wanted.map((each) => Math.min(each, max));
}

/** A column's width follows the longest value that the list has had. */
export function useFieldColumns(fields: readonly string[], rows: readonly Task[]): readonly Column<Task>[] {
  const longest = useMemo(() => fields.map(({ length }) => length), [fields]);
  for (const [place, field] of fields.entries())
    for (const row of rows)
      longest[place] = Math.max(longest[place] ?? 0, String(valueIn(row, field) ?? '').length);
  const widths = fittedWidths(longest.map(widthOfText));
  return useMemo(
    () =>
      fields.map((field, place) => ({
        head: <span title={field}>{field}</span>,
        width: widths[place] ?? 0,
        cell: (task: Task) => <Cell task={task} field={field} />,
      })),
    [fields, longest.join()],
  );
}

function Cell({ task, field }: { readonly task: Task; readonly field: string }) {
  const value = valueIn(task, field);
  if (value === undefined)
    return (
      <span class="dim" title={task.index_error ?? 'Not indexed'}>
        {task.index_error === undefined ? '–' : <Icon of="attention" tone="warn" label="The index failed" />}
      </span>
    );
  return (
    <span class={value === null ? 'dim' : ''} title={asTime(value) ?? String(value)}>
      {String(value)}
    </span>
  );
}

/** From 2001 to 2096. */
const LIKELY_TIMES = { from: 1e12, to: 4e12 };

/** A date is stored as a number, so the console cannot know that it is one. */
function asTime(value: StoredIndexValue): string | null {
  if (typeof value !== 'number' || value < LIKELY_TIMES.from || value > LIKELY_TIMES.to) return null;
  return `as a time: ${clock(value, shownAt.peek())}`;
}

const HINT =
  'A value, a list such as ["a","b"], or bounds such as >=2 <5. For a date, <1h is before an hour ago';

export function FieldFilters({
  fields,
  rows,
}: {
  readonly fields: readonly string[];
  readonly rows: readonly Task[];
}) {
  const { filter } = route.value;
  if (filter['unindexed'] !== undefined)
    return <FlagFilter name="Unindexed tasks" of="unindexed" all="Indexed or not" only="Only unindexed" />;
  const suggestions = (field: string): string[] => {
    const values = new Set(rows.map((row) => valueIn(row, field)).filter((value) => value !== undefined));
    return [...values].map(filterTextOf).sort();
  };
  return (
    <>
      {[...new Set([...fields, ...filteredFields(filter)])].map((field) => (
        <TextFilter
          key={field}
          name={field}
          of={FIELD_PREFIX + field}
          values={suggestions(field)}
          hint={HINT}
          isNamed
        />
      ))}
    </>
  );
}

/** Says how many tasks the filters on fields could not judge. */
export function UnindexedNote({ count }: { readonly count: number }) {
  if (count === 0) return null;
  const { view, filter } = route.value;
  return (
    <p class="remark unindexed" role="status">
      <Icon of="attention" tone="warn" /> This list may be incomplete: {plural(count, 'task')}{' '}
      {count === 1 ? 'has' : 'have'} no current index.{' '}
      <a class="accent" href={hrefOf({ view, filter: unindexedOf(filter) })}>
        List the unindexed tasks
      </a>
    </p>
  );
}

/** Each value leads to the tasks that share it. */
export function TaskIndex({ task }: { readonly task: Task }) {
  const { task_type: type, index, index_error: error } = task;
  if (index === undefined && error === undefined) return null;
  const listOf = (field: string, value: StoredIndexValue): string =>
    hrefOf({ view: 'tasks', filter: { type, status: 'all', [FIELD_PREFIX + field]: filterTextOf(value) } });
  return (
    <section class="region" aria-label="Index">
      <h2>Index</h2>
      {error === undefined ? (
        <dl class="run-facts">
          {Object.entries(index ?? {}).map(([field, value]) => (
            <div key={field}>
              <dt>{field}</dt>
              <dd class="message">
                <a class="accent" href={listOf(field, value)}>
                  {filterTextOf(value)}
                </a>{' '}
                <span class="dim">{asTime(value)}</span>
              </dd>
            </div>
          ))}
        </dl>
      ) : (
        <p class="message">
          <Icon of="attention" tone="warn" /> No filter on a field finds this task, because its index failed:{' '}
          <code>{error}</code>
        </p>
      )}
    </section>
  );
}
