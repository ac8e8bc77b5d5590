/** `conclave statecharts`: users' machines, and the number of instances in each state. */
import type { Command } from 'commander';
import { ConclaveError } from '../../domain/base/errors.ts';
import type { StatechartFilter, StatechartView } from '../../index.ts';
import { statesIn } from '../../lib/chart-graph.ts';
import { connectOptionsOf, withFleet } from '../fleet-connection.ts';
import { sharedOptionsOf } from '../input/shared-options.ts';
import { integer, name } from '../input/values.ts';
import { ago, tableOf } from '../output/output.ts';
import type { Printable } from '../output/styled.ts';
import { printAnswer } from '../output/terminal.ts';

/** `at`: the ledger entry after which to read. Default: now. */
type Wanted = StatechartFilter & { readonly at?: number | undefined };

export function addStatecharts(program: Command): void {
  program
    .command('statecharts')
    .description("list the fleet's machines, or count the instances of one by state")
    .argument('[type]', 'task type of a machine', name('type', 'type'))
    .option('--at <sequence>', 'after this ledger entry (default: now)', integer('at', { min: 1 }))
    .action(list);
}

async function list(type: string | undefined, { at }: Wanted, command: Command): Promise<void> {
  const { isJson } = sharedOptionsOf(command);
  if (type !== undefined) {
    const chart = await readStatechart(command, { type, at });
    printAnswer(isJson, chart, () => statesOf(chart));
    return;
  }
  const charts = await readStatecharts(command, { at });
  const rows = charts.map((each) => [each.type, each.version, each.open, each.failed, each.completed]);
  const titles = ['type', 'version', 'open', 'failed', 'completed'];
  printAnswer(isJson, charts, () => (rows.length === 0 ? 'no statecharts' : tableOf(titles, rows)));
}

/** Throws `NOT_FOUND` if the type has no chart. */
export async function readStatechart(
  command: Command,
  wanted: Wanted & { readonly type: string },
): Promise<StatechartView> {
  const [chart] = await readStatecharts(command, wanted);
  if (chart !== undefined) return chart;
  const advice = '`conclave statecharts` lists the machines that have run';
  throw new ConclaveError('NOT_FOUND', `no statechart ${wanted.type}: ${advice}`);
}

async function readStatecharts(
  command: Command,
  { at, ...filter }: Wanted,
): Promise<readonly StatechartView[]> {
  if (at !== undefined) {
    const { replayLedger } = await import('../../sdk/ledger/replay.ts');
    const options = await connectOptionsOf(sharedOptionsOf(command), 'conclave');
    return (await replayLedger({ ...options, at })).statecharts(filter);
  }
  return withFleet(command, ({ fleet }) => fleet.statecharts(filter));
}

/** The chart's states in its own order, then those that only instances of other versions are in. */
function statesOf({ shape, states = [] }: StatechartView): Printable {
  const counts = new Map(states.map((each) => [each.state, each]));
  const own = statesIn(shape ?? { states: [] }).filter(({ kind }) => kind !== 'history');
  const rows = [...new Set([...own.map(({ id }) => id), ...counts.keys()])].map((state) => {
    const { open = 0, failed = 0, completed = 0, oldestAt } = counts.get(state) ?? {};
    return [state, open, failed, completed, oldestAt === undefined ? null : ago(oldestAt)];
  });
  return tableOf(['state', 'open', 'failed', 'completed', 'oldest entered'], rows);
}
