/** `conclave history` lists earlier events and the fleet's downtime, from the ledger and without a leader; or the events of one instance. */
import type { Command } from 'commander';
import { given } from '../../domain/base/fields.ts';
import { parsedOrThrow } from '../../domain/base/parsed.ts';
import { duration } from '../../lib/duration.ts';
import { lacksOffset, localTimeText, parseZone, systemZone, zoneText } from '../../lib/parse/local-time.ts';
import { sumOf } from '../../lib/sum.ts';
import { historyPatternOf, type EventPattern } from '../../wire/views/event-kinds.ts';
import type { DowntimeView, EventHistoryView } from '../../wire/views/history.ts';
import { EVENTS, EVENTS_MAX, rangeOf, SEARCH_MAX, type TypedRange } from '../../wire/views/history-query.ts';
import { connectOptionsOf } from '../fleet-connection.ts';
import { sharedOptionsOf } from '../input/shared-options.ts';
import { integer, list, name, text } from '../input/values.ts';
import { tableOf } from '../output/output.ts';
import { colors, paragraphs, type Printable } from '../output/styled.ts';
import { printAnswer } from '../output/terminal.ts';
import { NAME_LENGTH_MAX } from '../../domain/base/workflow-bounds.ts';
import type { InstanceOptions } from './instance-history.ts';
import { idOrName } from '../input/task-argument.ts';

interface Options extends TypedRange, InstanceOptions {
  readonly timezone?: string;
  readonly search?: string;
  readonly attention?: true;
  readonly downtime?: true;
  readonly limit?: number;
}

const help = `
Routine task events are left out, and the failures of one type within a minute share a row. Cancellations, deletions and
restores say who asked, if that is known. \`conclave replay --entries\` lists every event. With --task, or --type and
--name, it lists the events that one instance of a statechart has taken.`;

export function addHistory(program: Command): void {
  program
    .command('history')
    .description("list earlier elections, outages, failures, deletions and the like, or an instance's events")
    .argument(
      '[kinds...]',
      'patterns such as leader.*, agent.died or broker.* (default: all)',
      list(historyPatternOf),
    )
    .option('--around <time>', 'the five minutes around a time such as 18:36')
    .option('--since <time>', 'from this time, such as 18:30, 2026-03-01 18:30+01:00 or 1h')
    .option('--until <time>', 'up to this time')
    .option(
      '--timezone <zone>',
      "time zone for input and output (default: this machine's, but a date without an offset is UTC)",
      (zone) => parsedOrThrow('timezone', parseZone(zone)),
    )
    .option('--search <text>', 'only events with this text', text('search', { min: 1, max: SEARCH_MAX }))
    .option('--attention', 'only warnings and failures')
    .option('--downtime', 'list the periods without NATS or without a leader instead of events')
    .option(
      '--limit <n>',
      `most rows to list (default: ${EVENTS})`,
      integer('limit', { min: 1, max: EVENTS_MAX }),
    )
    .option('--task <id>', 'list the events of this instance of a statechart', idOrName('task'))
    .option(
      '--type <type>',
      'the type of the instance; pass it with --name instead of --task',
      name('type', 'type'),
    )
    .option(
      '--name <name>',
      'with --type: the name of the instance',
      text('name', { min: 1, max: NAME_LENGTH_MAX }),
    )
    .option(
      '--before <number>',
      "only an instance's events before the one with this number",
      integer('before', { min: 1, max: 10 ** 14 }),
    )
    .option('--transitions', "only an instance's events that changed its state or index")
    .addHelpText('after', help)
    .action(history);
}

async function history(kinds: readonly EventPattern[], options: Options, command: Command): Promise<void> {
  if ((options.task ?? options.type ?? options.name ?? options.before ?? options.transitions) !== undefined) {
    const { printInstanceHistory } = await import('./instance-history.ts');
    await printInstanceHistory(kinds, options, command);
    return;
  }
  const shared = sharedOptionsOf(command);
  const { timezone: zone = systemZone(), search, attention, limit } = options;
  const now = Date.now();
  const range = rangeOf(options.timezone === undefined ? withDatesInUtc(options) : options, { now, zone });
  const { readEventHistory } = await import('../../sdk/ledger/replay-entries.ts');
  const query = { ...range, kinds, search, attention, limit };
  const view = await readEventHistory(await connectOptionsOf(shared, 'history'), query);
  const time = (at: number): string => localTimeText(at, zone);
  const bounds = Object.entries(range).map(([bound, at]) => `${bound} ${time(at)}, `);
  const isDowntime = options.downtime === true;
  printAnswer(shared.isJson, { ...view, timezone: zone }, () =>
    paragraphs([
      isDowntime ? periodsText(view.downtime, time) : eventsText(view, time),
      [
        totalText(view.downtime),
        ...(isDowntime ? [] : notesOf(view, time, range.since)),
        colors.dim(`${bounds.join('')}times are in ${zoneText(range.since ?? now, zone)}`),
      ],
    ]),
  );
}

/** Every command reads a date without an offset as UTC. */
function withDatesInUtc({ around, since, until }: TypedRange): TypedRange {
  const inUtc = (time: string | undefined): string | undefined =>
    time === undefined || !lacksOffset(time) ? time : `${time.trim()}${time.includes(':') ? '' : ' 00:00'}Z`;
  return given({ around: inUtc(around), since: inUtc(since), until: inUtc(until) });
}

type TimeText = (at: number) => string;

function eventsText({ items }: EventHistoryView, time: TimeText): Printable {
  if (items.length === 0) return 'no matching events';
  const tones = { plain: String, good: String, warn: colors.yellow, bad: colors.red };
  const rows = items.map(({ line }) => [
    time(line.at),
    line.sequence,
    tones[line.tone](line.text),
    line.detail,
  ]);
  return tableOf(['time', 'entry', 'event', 'details'], rows);
}

function periodsText({ periods }: DowntimeView, time: TimeText): Printable {
  if (periods.length === 0) return 'no outages or elections';
  const rows = periods.map(({ from, to, outageMs, term }) => [
    time(from),
    duration(to - from),
    outageMs > 0 ? colors.red(`NATS was down for ${duration(outageMs)}`) : 'no leader',
    term === null ? 'the leader kept its term' : `term ${term} began`,
  ]);
  return tableOf(['since', 'down for', 'cause', 'afterwards'], rows);
}

function totalText({ totalMs, periods }: DowntimeView): string {
  if (periods.length === 0) return 'downtime: none';
  const outageMs = sumOf(periods, (each) => each.outageMs);
  const cause = outageMs === 0 ? 'without a leader' : `in all; NATS was down for ${duration(outageMs)}`;
  return `downtime: ${duration(totalMs)} ${cause}`;
}

function notesOf({ items, total, completeSince }: EventHistoryView, time: TimeText, since = 0): string[] {
  return [
    ...(items.length < total
      ? [`the latest ${items.length} of ${total} rows; use --until or --limit for more`]
      : []),
    ...(completeSince !== null && completeSince > since
      ? [
          `before ${time(completeSince)} only the latest elections, deaths, pauses, outages and restores are kept`,
        ]
      : []),
  ];
}
