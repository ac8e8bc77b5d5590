/** `conclave limit` sets or removes a limit, and `conclave limits` lists them with their use. */
import type { Command } from 'commander';
import type { LimitSpec } from '../../domain/limits/decide-limits.ts';
import { ruleText } from '../../domain/limits/limits-model.ts';
import { AMOUNT_MAX } from '../../domain/limits/scope-names.ts';
import { invalidField } from '../../domain/base/errors.ts';
import { given } from '../../domain/base/fields.ts';
import { exactDuration } from '../../lib/parse/duration.ts';
import type { GroupUse, LimitView } from '../../wire/messages/limits.ts';
import { onFleet, type Connected } from '../fleet-connection.ts';
import { integer, milliseconds } from '../input/values.ts';
import { tableOf, type Cell } from '../output/output.ts';

interface Flags {
  readonly running?: number;
  readonly starts?: number;
  readonly per?: number;
  readonly remove?: true;
  readonly reason?: string;
}

const amount = { min: 1, max: AMOUNT_MAX };

export function addLimit(program: Command): void {
  program
    .command('limit')
    .description('limit how many tasks run at once, or start in a period')
    .argument(
      '<name>',
      'type:NAME, capability:NAME, a group such as tenant:acme, tenant:* for each such group, or *',
    )
    .option('--running <n>', 'at most this many run at once', integer('running', amount))
    .option(
      '--starts <n>',
      'at most this many start in any period; a task counts with its cost',
      integer('starts', amount),
    )
    .option('--per <duration>', 'the period of --starts', milliseconds('per'))
    .option('--remove', 'remove the limit')
    .option('--reason <text>', 'recorded in the ledger')
    .action(onFleet(change));
}

export function addLimits(program: Command): void {
  program
    .command('limits')
    .description('list limits, their use and the tasks that they hold')
    .action(onFleet(list));
}

async function change({ fleet, print }: Connected, name: string, flags: Flags): Promise<void> {
  const spec = specOf(flags);
  await fleet.limit(name, spec, { reason: flags.reason });
  if (spec === null) {
    print({ name, state: 'removed' }, () => `${name} is not limited`);
    return;
  }
  const { running = null, starts, perMs } = spec;
  const rate = starts === undefined || perMs === undefined ? null : { starts, perMs };
  print({ name, state: 'limited', ...spec }, () => `${name} is limited to ${ruleText({ running, rate })}`);
}

function specOf({ running, starts, per, remove }: Flags): LimitSpec | null {
  const spec = given({ running, starts, perMs: per });
  const isEmpty = Object.keys(spec).length === 0;
  if (remove === true && !isEmpty) throw invalidField('remove', 'cannot be combined with a new limit');
  if (remove === true) return null;
  if (isEmpty) throw invalidField('running', 'is missing: give --running, --starts with --per, or --remove');
  if (starts !== undefined && per === undefined) throw invalidField('per', 'is required with --starts');
  if (starts === undefined && per !== undefined) throw invalidField('starts', 'is required with --per');
  return spec;
}

async function list({ fleet, print }: Connected): Promise<void> {
  const limits = await fleet.limits();
  const titles = ['limit', 'group', 'running', 'started', 'waiting', 'room'];
  print(limits, () => (limits.length === 0 ? 'no limits' : tableOf(titles, limits.flatMap(rowsOf))));
}

/** The limit of a kind has a row of totals, and one for each of its busiest groups. */
function rowsOf(limit: LimitView): Cell[][] {
  const { name, groups, active, started, starts, waiting } = limit;
  if (groups === null) return [[name, null, ...useOf(limit, limit)]];
  const { total, full, top } = groups;
  const each = ruleText({
    running: limit.running,
    rate: starts === null ? null : { starts, perMs: limit.perMs ?? 0 },
  });
  return [
    [name, `all ${total}`, active, starts === null ? null : started, waiting, `${full} full; each: ${each}`],
    ...top.map((group) => [name, group.name, ...useOf(limit, group)]),
  ];
}

function useOf({ running, starts, perMs }: LimitView, use: GroupUse): Cell[] {
  const { active, started, waiting, isFull, roomAt } = use;
  return [
    running === null ? active : `${active}/${running}`,
    starts === null ? null : `${started}/${starts} per ${exactDuration(perMs ?? 0)}`,
    waiting,
    roomAt === null ? (isFull ? 'when a task ends' : 'now') : `at ${new Date(roomAt).toISOString()}`,
  ];
}
