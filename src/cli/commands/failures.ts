/** `conclave failures` groups the failed tasks by type and root cause. */
import type { Command } from 'commander';
import { given } from '../../domain/base/fields.ts';
import { mapTaskFilters } from '../../domain/tasks/filters.ts';
import type { FailureFilter, FailureGroup, FailuresView } from '../../index.ts';
import { counted } from '../../lib/counted.ts';
import { shellQuoted, withFleetOption } from '../../lib/suggestions.ts';
import { onFleet, type Connected } from '../fleet-connection.ts';
import { withTaskFilters } from '../input/task-filter-options.ts';
import { integer } from '../input/values.ts';
import { ago, factsOf, tableOf, type Cell, type Fact } from '../output/output.ts';
import { colors, paragraphs, type Printable } from '../output/styled.ts';
import { describeError, taskText } from './tasks.ts';

export function addFailures(program: Command): void {
  withTaskFilters(program.command('failures'))
    .description('group the failed tasks by type and root cause; of a single group, also show an example')
    .option('--limit <n>', 'most groups to list (default: 50)', integer('limit', { min: 1, max: 500 }))
    .action(onFleet(failures));
}

async function failures({ fleet, print, warnOfUnknown }: Connected, options: FailureFilter): Promise<void> {
  const choice = given(mapTaskFilters((_, name) => options[name]));
  const filter = { ...choice, ...given({ limit: options.limit }) } as FailureFilter;
  const view = await fleet.failures(filter);
  if (view.total === 0) await warnOfUnknown(filter);
  print(view, () => failuresText(view, choice, fleet.name));
}

function failuresText(view: FailuresView, choice: object, fleet: string): Printable {
  const [largest, second] = view.groups;
  if (largest === undefined) return summaryOf(view);
  const table = tableOf(['cause', 'tasks', 'type', 'first', 'last', 'root cause'], view.groups.map(rowOf));
  const flags = flagsOf({ ...choice, ...timesOf(view), cause: largest.cause });
  const suggest = (command: string): string => `${withFleetOption(`conclave ${command}`, fleet)} ${flags}`;
  const commands: Fact[] =
    second === undefined
      ? [['retry them', suggest('retry')]]
      : [
          ['example of the first', suggest('failures')],
          ['retry the first', suggest('retry')],
        ];
  const example = second === undefined ? [[colors.bold('example'), taskText(largest.example)]] : [];
  return paragraphs([table, ...example, [summaryOf(view), factsOf(commands, Infinity)]]);
}

function rowOf({ cause, count, type, firstAt, lastAt, rootCause }: FailureGroup): Cell[] {
  return [cause, count, type, ago(firstAt), ago(lastAt), describeError(rootCause)];
}

function summaryOf(view: FailuresView): string {
  const { total, unlisted, isComplete } = view;
  const range = Object.entries(timesOf(view)).map(([name, time]) => ` ${name} ${time}`);
  return [
    `${total === 0 ? 'no failed tasks' : counted(total, 'failed task')}${range.join('')}`,
    ...(unlisted === 0 ? [] : [`${unlisted} of them in smaller groups: raise --limit, or add --type`]),
    ...(isComplete ? [] : ['older failures were not searched: add --type or --until']),
  ].join('; ');
}

/** As points in time, so that a suggested command still means the same tasks later. */
function timesOf({ since, until }: FailuresView): object {
  const textOf = (at: number | null): string | undefined =>
    at === null ? undefined : new Date(at).toISOString();
  return given({ since: textOf(since), until: textOf(until) });
}

function flagsOf(choice: object): string {
  return Object.entries(choice)
    .map(([name, value]) => `--${name} ${shellQuoted(String(value))}`)
    .join(' ');
}
