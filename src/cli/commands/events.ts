/** `conclave events`: streams committed events, at most once. To miss nothing, read the ledger instead. */
import { timeOfDayText } from '../output/time-of-day.ts';
import type { Command } from 'commander';
import { eventPatternOf, type EventPattern, fitsKind } from '../../wire/views/event-kinds.ts';
import { onFleet, type Connected } from '../fleet-connection.ts';
import { Interrupt } from '../interrupt.ts';
import { clipped, colors, compose, type Printable } from '../output/styled.ts';
import { printItem, remark } from '../output/terminal.ts';
import { integer, list, name } from '../input/values.ts';

interface Options {
  readonly type?: readonly string[];
  readonly agent?: readonly string[];
  readonly count?: number;
}

const help = `
Shows new events, at most once. For earlier events, use \`conclave history\`. To miss none, resume from an event
id on the event stream of \`conclave serve\`.`;

export function addEvents(program: Command): void {
  program
    .command('events')
    .description(
      'follow events until Ctrl-C: task.*, agent.*, proposal.*, ballot.*, leader.*, broker.*, recovery.*',
    )
    .argument(
      '[kinds...]',
      'patterns such as task.completed, task.* or > (default: all)',
      list(eventPatternOf),
    )
    .option('--type <type>', 'hide task events of other types; may be repeated', list(name('type', 'type')))
    .option(
      '--agent <id>',
      'only events about this agent or voter; may be repeated',
      list(name('agent', 'person')),
    )
    .option('--count <n>', 'exit after this many events', integer('count', { min: 1 }))
    .addHelpText('after', help)
    .action(onFleet(follow));
}

async function follow(
  { fleet, shared, warnOfUnknown }: Connected,
  kinds: readonly EventPattern[],
  { count = Infinity, type = [], agent = [] }: Options,
): Promise<void> {
  const filter: EventFilter = { kinds: kinds.length === 0 ? ['>'] : kinds, types: type, agents: agent };
  await new Promise<void>((resolve) => {
    let seen = 0;
    fleet.onEvent(subjectOf(filter), (item, of, where) => {
      if (seen >= count || !isWanted(of, item, filter)) return;
      seen += 1;
      printItem(shared.isJson, { kind: of, ...where, item }, () => lineOf(of, item, where.at));
      if (seen >= count) resolve();
    });
    const what = filter.kinds.join(', ');
    if (!shared.isJson) remark(`following ${what} of fleet ${shared.fleet}; press Ctrl-C to stop`);
    // Not awaited: events are also followed while the fleet has no leader to ask.
    for (const each of type) void warnOfUnknown({ type: each });
    void new Interrupt().happened.then(resolve);
  });
}

function lineOf(kind: string, item: Record<string, unknown>, at: number): Printable {
  const { id, ...rest } = item;
  const time = timeOfDayText(at);
  const subject = typeof id === 'string' ? `${id} ` : '';
  return compose`${colors.dim(time)} ${colors.bold(kind)} ${subject}${clipped(JSON.stringify(rest), 160)}`;
}

/** The filters of `conclave events`, which match those of the HTTP event stream (docs/reference/events.md). */
export interface EventFilter {
  /** NATS patterns such as `task.completed`, `task.*` or `task.>`. An event must match one of them. */
  readonly kinds: readonly EventPattern[];
  /** Task types. Task events of other types are left out; all other events are shown. */
  readonly types: readonly string[];
  /** Only events about one of these agents or voters. */
  readonly agents: readonly string[];
}

type Item = Readonly<Record<string, unknown>>;

export function isWanted(kind: string, item: Item, { kinds, types, agents }: EventFilter): boolean {
  if (!kinds.some((pattern) => fitsKind(pattern, kind))) return false;
  if (types.length > 0 && kind.startsWith('task.') && !types.includes(String(item['type']))) return false;
  return agents.length === 0 || agents.includes(String(item[fieldOfAgent(kind)]));
}

/** The pattern to subscribe to: the only one, or `>` if there are several. */
export function subjectOf({ kinds: [first = '>', second] }: EventFilter): EventPattern {
  return second === undefined ? first : '>';
}

/** The field of an event's item that names its agent or voter. */
function fieldOfAgent(kind: string): string {
  const [group] = kind.split('.');
  if (kind === 'proposal.opened') return 'proposer';
  if (group === 'agent') return 'id';
  if (group === 'ballot') return 'voter';
  return group === 'leader' ? 'leader' : 'agent';
}
