/** `conclave history` for one instance of a statechart, or one actor. */
import type { Command } from 'commander';
import { invalidField, renamed } from '../../domain/base/errors.ts';
import { indexText } from '../../domain/base/task-index.ts';
import { argumentText } from '../../domain/workflows/workflow-outline.ts';
import { CALL_DROPPED } from '../../domain/workflows/workflows-model.ts';
import { localTimeText, systemZone, zoneText } from '../../lib/parse/local-time.ts';
import type { InstanceAddress } from '../../runtime/reads/index.ts';
import {
  HISTORY_PAGE_DEFAULT,
  type HistoryEntry,
  type InstanceHistory,
} from '../../wire/messages/instance-history.ts';
import { PAGE_ITEMS_MAX } from '../../wire/views/views.ts';
import { brief, tableOf, type Cell } from '../output/output.ts';
import { colors, paragraphs, type Printable } from '../output/styled.ts';
import { printAnswer } from '../output/terminal.ts';
import { addressOf, withInstances, type AddressOptions } from './snapshot.ts';

export interface InstanceOptions extends AddressOptions {
  readonly task?: string;
  readonly before?: number;
  readonly transitions?: true;
  readonly limit?: number;
  readonly timezone?: string;
}

const fleetOptions = ['around', 'since', 'until', 'search', 'attention', 'downtime'];

/** Prints the latest entries, oldest first. */
export async function printInstanceHistory(
  kinds: readonly unknown[],
  options: InstanceOptions,
  command: Command,
): Promise<void> {
  const foreign = kinds.length > 0 ? 'kinds' : fleetOptions.find((each) => each in options);
  if (foreign !== undefined) throw invalidField(foreign, "does not apply to an instance's events");
  const { limit = HISTORY_PAGE_DEFAULT, before, transitions, timezone: zone = systemZone() } = options;
  const address = await addressIn(command, options);
  await withInstances(command, async (client, isJson) => {
    const read = (of: InstanceAddress, cursor: string | undefined, count: number): Promise<InstanceHistory> =>
      client.history({ ...of, transitions, cursor, limit: Math.min(count, PAGE_ITEMS_MAX) });
    let page = await read(address, before?.toString(), limit);
    const entries = [...page.entries];
    while (page.next !== null && entries.length < limit) {
      page = await read({ id: page.id }, page.next, limit - entries.length);
      entries.push(...page.entries);
    }
    const history = { ...page, entries: entries.toReversed() };
    printAnswer(isJson, history, () => historyText(history, zone, transitions === true));
  });
}

async function addressIn(command: Command, options: InstanceOptions): Promise<InstanceAddress> {
  try {
    return await addressOf(command, options.task, options);
  } catch (error) {
    throw renamed(error, (field) => (field === 'id' ? 'task' : field));
  }
}

function historyText(
  { id, isActor, total, first, entries, next }: InstanceHistory,
  zone: string,
  isFiltered: boolean,
): Printable {
  const last = entries.at(-1);
  if (last === undefined && total > 0 && isFiltered) return 'no transitions';
  if (last === undefined) return total === 0 ? `task ${id} has no history` : 'no earlier events are kept';
  const [table, gone, times] =
    isActor === true
      ? [
          callsTable(entries, zone),
          `the first ${first - 1} events are no longer kept`,
          `times are in ${zoneText(last.at, zone)}, and tell when a call arrived, not when it ran`,
        ]
      : [
          eventsTable(entries, zone),
          `the events before number ${first} are no longer kept`,
          `times are in ${zoneText(last.at, zone)}`,
        ];
  const earlier =
    next === null
      ? first > 1
        ? [gone]
        : []
      : [
          `${entries.length}${isFiltered ? ' transitions' : ''} of ${total} events; use --before ${next} for earlier ones`,
        ];
  return paragraphs([table, [...earlier, colors.dim(times)]]);
}

/** It leaves out the numbers of the entries, which could be taken for those of the calls. */
function callsTable(entries: readonly HistoryEntry[], zone: string): Printable {
  const rows = entries.map(({ call, at, kind, type, data, preview, error, changed }) => {
    const time = localTimeText(at, zone);
    if (kind !== 'event') return [null, time, null, colors.dim(type), null];
    const outcome =
      error === undefined
        ? withChanged('returned', changed)
        : colors.red(error.message === CALL_DROPPED ? 'dropped' : 'rejected');
    return [call, time, type, outcome, argumentText({ value: data, preview })];
  });
  return tableOf(['call', 'arrived', 'method', 'outcome', 'argument'], rows);
}

function eventsTable(entries: readonly HistoryEntry[], zone: string): Printable {
  const rows = entries.map((entry) => [
    entry.number,
    localTimeText(entry.at, zone),
    entry.kind === 'start' ? 'start' : entry.type,
    effectOf(entry),
    detailOf(entry),
  ]);
  return tableOf(['#', 'time', 'event', 'state', 'data'], rows);
}

function effectOf({ from, to, isIgnored, isRefused, changed }: HistoryEntry): Cell {
  const [before, after] = [from.join(', '), to.join(', ')];
  if (isRefused === true) return colors.red(`refused in ${before}`);
  if (isIgnored) return colors.dim(`ignored in ${before}`);
  return withChanged(before === after || before === '' ? after : `${before} → ${after}`, changed);
}

function withChanged(text: string, changed: HistoryEntry['changed']): string {
  return changed === undefined ? text : `${text} (${indexText(changed)})`;
}

function detailOf({ data, preview, error }: HistoryEntry): Cell {
  if (error !== undefined) return colors.red(error.message);
  if (preview !== undefined) return `${preview.bytes} bytes`;
  return data === null ? null : brief(data);
}
