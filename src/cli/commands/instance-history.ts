/** `conclave history` for one instance of a statechart. */
import type { Command } from 'commander';
import { invalidField, renamed } from '../../domain/base/errors.ts';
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
  const { limit = HISTORY_PAGE_DEFAULT, before, timezone: zone = systemZone() } = options;
  const address = await addressIn(command, options);
  await withInstances(command, async (client, isJson) => {
    const read = (of: InstanceAddress, cursor: string | undefined, count: number): Promise<InstanceHistory> =>
      client.history({ ...of, cursor, limit: Math.min(count, PAGE_ITEMS_MAX) });
    let page = await read(address, before?.toString(), limit);
    const entries = [...page.entries];
    while (page.next !== null && entries.length < limit) {
      page = await read({ id: page.id }, page.next, limit - entries.length);
      entries.push(...page.entries);
    }
    const history = { ...page, entries: entries.toReversed() };
    printAnswer(isJson, history, () => historyText(history, zone));
  });
}

async function addressIn(command: Command, options: InstanceOptions): Promise<InstanceAddress> {
  try {
    return await addressOf(command, options.task, options);
  } catch (error) {
    throw renamed(error, (field) => (field === 'id' ? 'task' : field));
  }
}

function historyText({ id, total, first, entries, next }: InstanceHistory, zone: string): Printable {
  const last = entries.at(-1);
  if (last === undefined) return total === 0 ? `task ${id} has no history` : 'no earlier events are kept';
  const rows = entries.map((entry) => [
    entry.number,
    localTimeText(entry.at, zone),
    entry.kind === 'start' ? 'start' : entry.type,
    effectOf(entry),
    detailOf(entry),
  ]);
  const gone = first > 1 ? [`the events before number ${first} are no longer kept`] : [];
  return paragraphs([
    tableOf(['#', 'time', 'event', 'state', 'data'], rows),
    [
      ...(next === null
        ? gone
        : [`${entries.length} of ${total} events; use --before ${next} for earlier ones`]),
      colors.dim(`times are in ${zoneText(last.at, zone)}`),
    ],
  ]);
}

function effectOf({ from, to, isIgnored }: HistoryEntry): Cell {
  const [before, after] = [from.join(', '), to.join(', ')];
  if (isIgnored) return colors.dim(`ignored in ${before}`);
  return before === after || before === '' ? after : `${before} → ${after}`;
}

function detailOf({ data, preview, error }: HistoryEntry): Cell {
  if (error !== undefined) return colors.red(error.message);
  if (preview !== undefined) return `${preview.bytes} bytes`;
  return data === null ? null : brief(data);
}
