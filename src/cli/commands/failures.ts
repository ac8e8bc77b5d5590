/** `conclave failures` groups the failed tasks and the rejected calls of actors by type and root cause. */
import { VOTE_EXPIRED } from '../../domain/base/not-approved.ts';
import type { Command } from 'commander';
import { errorText } from '../../domain/base/error-text.ts';
import { given } from '../../domain/base/fields.ts';
import { placesText } from '../../domain/tasks/failure-places.ts';
import { mapTaskFilters } from '../../domain/tasks/filters.ts';
import type { FailureFilter, FailureGroup, FailuresView } from '../../index.ts';
import { counted } from '../../lib/counted.ts';
import { kebabCase } from '../../lib/snake-case.ts';
import { shellQuoted, withFleetOption } from '../../lib/suggestions.ts';
import { sumOf } from '../../lib/sum.ts';
import { onFleet, type Connected } from '../fleet-connection.ts';
import { withTaskFilters } from '../input/task-filter-options.ts';
import { integer } from '../input/values.ts';
import { ago, factsOf, tableOf, type Cell, type Fact } from '../output/output.ts';
import { colors, paragraphs, type Printable } from '../output/styled.ts';
import { describeError, taskText, thrownIn } from './task.ts';

export function addFailures(program: Command): void {
  withTaskFilters(program.command('failures'))
    .description(
      'group failed tasks, retried steps and rejected calls by type and root cause; a single group is shown in detail',
    )
    .option(
      '--limit <n>',
      'maximum number of groups; for a single group, of its actors (default: 50)',
      integer('limit', { min: 1, max: 500 }),
    )
    .action(onFleet(failures));
}

async function failures({ fleet, print, warnOfUnknown }: Connected, options: FailureFilter): Promise<void> {
  const choice = given(mapTaskFilters((_, name) => options[name]));
  const filter = { ...choice, ...given({ limit: options.limit }) } as FailureFilter;
  const view = await fleet.failures(filter);
  if (view.groups.length === 0 && view.retrying === undefined) await warnOfUnknown(filter);
  print(view, () => {
    const text = failuresText(view, choice, fleet.name);
    return view.retrying === undefined
      ? text
      : paragraphs([text, ...retryingText(view.retrying, choice, fleet.name)]);
  });
}

function retryingText(groups: readonly FailureGroup[], choice: object, fleet: string): Printable[] {
  // A bulk change compares its times with the submission of an open task, and not with its latest try.
  const flags = flagsOf(given({ ...choice, since: undefined, until: undefined, cause: groups[0]?.cause }));
  const label = groups.length === 1 ? 'try them now' : 'try the first now';
  return [
    [colors.bold('being retried'), tasksText(groups)],
    factsOf([[label, `${withFleetOption('conclave retry', fleet)} ${flags} --now`]], Infinity),
  ];
}

function failuresText(view: FailuresView, choice: object, fleet: string): Printable {
  const [first, second] = view.groups;
  if (first === undefined) return summaryOf(view);
  const tasks = view.groups.filter(({ rejected }) => rejected === undefined);
  const calls = view.groups.filter(({ rejected }) => rejected !== undefined);
  const suggest = (command: string, { cause }: FailureGroup): string =>
    `${withFleetOption(`conclave ${command}`, fleet)} ${flagsOf({ ...choice, ...timesOf(view), cause })}`;
  const tables = [
    ...(tasks.length === 0 ? [] : [tasksText(tasks)]),
    ...(calls.length === 0 ? [] : [tableOf(callTitles, calls.map(callRow))]),
  ];
  const [largest] = tasks;
  const commands: Fact[] = [];
  if (second !== undefined)
    commands.push([
      largest === undefined ? 'example and actors of the first' : 'example of the first',
      suggest('failures', largest ?? first),
    ]);
  if (second !== undefined && calls[0] !== undefined && largest !== undefined)
    commands.push(['actors of the first calls', suggest('failures', calls[0])]);
  if (largest?.example.error?.name === VOTE_EXPIRED)
    commands.push(['ask again', `${suggest('retry', largest)} --ask-again`]);
  else if (largest !== undefined && !wasVotedDown(largest))
    commands.push([second === undefined ? 'retry them' : 'retry the first', suggest('retry', largest)]);
  const example = second === undefined ? [[colors.bold('example'), exampleText(first)]] : [];
  const advice = commands.length === 0 ? [] : [factsOf(commands, Infinity)];
  const actors = second === undefined ? actorsText(first) : [];
  return paragraphs([...tables, ...example, ...actors, [summaryOf(view), ...advice]]);
}

/**
 * A retry would bypass the vote, so the leader refuses it. A group of expired tasks may also have some that were approved, whatever its
 * example, and a bulk retry takes only those.
 */
function wasVotedDown({ example }: FailureGroup): boolean {
  return example.attempt === 0 && example.error?.code === 'NOT_APPROVED';
}

const callTitles = ['cause', 'calls', 'not awaited', 'type', 'method', 'first', 'last', 'root cause'];
const actorTitles = ['task', 'calls', 'not awaited', 'last', 'last call', 'reminder', 'actor'];

function tasksText(groups: readonly FailureGroup[]): Printable {
  const hasPlaces = groups.some((group) => placesText(group) !== null);
  const rows = groups.map((group): Cell[] => {
    const { cause, count, type, firstAt, lastAt, rootCause } = group;
    const place = hasPlaces ? [placesText(group)] : [];
    return [cause, count, type, ago(firstAt), ago(lastAt), ...place, describeError(rootCause)];
  });
  return tableOf(
    ['cause', 'tasks', 'type', 'first', 'last', ...(hasPlaces ? ['where'] : []), 'root cause'],
    rows,
  );
}

function callRow({ cause, count, rejected, type, firstAt, lastAt, rootCause }: FailureGroup): Cell[] {
  const times = [ago(firstAt), ago(lastAt)];
  return [cause, count, rejected?.unawaited, type, rejected?.method, ...times, describeError(rootCause)];
}

/** The actor of a rejected call goes on, so most facts of its task would say nothing about the error. */
function exampleText({ example, rejected }: FailureGroup): Printable {
  if (rejected === undefined) return taskText(example);
  const { call, method, reminder, version } = rejected;
  const facts: Fact[] = [
    ['actor', `${example.type} ${example.name ?? ''}`],
    ['task', example.id],
    ['call', `${call} (${method})${reminder === undefined ? '' : `, from reminder ${reminder}`}`],
    ['version', version],
    ['error', errorText(example.error)],
  ];
  return paragraphs([factsOf(facts), ...thrownIn(example)]);
}

function actorsText({ rejected }: FailureGroup): Printable[] {
  if (rejected?.latest === undefined) return [];
  const { latest, actors, isPartial } = rejected;
  const rows = latest.map(({ id, name, count, unawaited, lastAt, call, reminder }) => [
    id,
    count,
    unawaited,
    ago(lastAt),
    call,
    reminder,
    name,
  ]);
  const summary = [
    latest.length === actors
      ? counted(actors, 'actor')
      : `the latest ${latest.length} of ${actors} actors: raise --limit, or add a filter`,
    ...(isPartial === true ? ['actors that were rejected earlier are no longer kept'] : []),
  ];
  return [[tableOf(actorTitles, rows), summary.join('; ')]];
}

function summaryOf(view: FailuresView): Printable {
  const { rejected, isComplete } = view;
  const range = Object.entries(timesOf(view)).map(([name, time]) => ` ${name} ${time}`);
  const total = view.total - (rejected?.unawaited ?? 0);
  const unlisted = total - sumOf(view.groups, (each) => (each.rejected === undefined ? each.count : 0));
  const tasks = [
    `${total === 0 ? 'no failed tasks' : counted(total, 'failed task')}${range.join('')}`,
    ...unlistedText(unlisted),
    ...(isComplete ? [] : ['older failures were not searched: add --type or --until']),
  ].join('; ');
  return rejected === undefined ? tasks : [tasks, callsSummaryOf(rejected)];
}

function callsSummaryOf({
  count,
  unawaited,
  unlisted,
  isComplete,
}: NonNullable<FailuresView['rejected']>): string {
  return [
    count === 0 ? 'no rejected calls' : `${counted(count, 'rejected call')}, ${unawaited} not awaited`,
    ...unlistedText(unlisted),
    ...(isComplete ? [] : ['only the actors that were rejected last could be searched']),
    ...(unawaited === 0 ? [] : ['a rejected call is not repeated, and cannot be retried']),
  ].join('; ');
}

function unlistedText(count: number): string[] {
  return count === 0 ? [] : [`${count} of them in smaller groups: raise --limit, or add --type`];
}

/** As points in time, so that a suggested command still means the same tasks later. */
function timesOf({ since, until }: FailuresView): object {
  const textOf = (at: number | null): string | undefined =>
    at === null ? undefined : new Date(at).toISOString();
  return given({ since: textOf(since), until: textOf(until) });
}

function flagsOf(choice: object): string {
  return Object.entries(choice)
    .map(([name, value]) => {
      const flag = `--${kebabCase(name)}`;
      return value === true ? flag : `${flag} ${shellQuoted(String(value))}`;
    })
    .join(' ');
}
