/** `conclave graph`: Conclave's own statecharts, drawn from the code that runs, and users' machines, from the ledger. */
import type { Command } from 'commander';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ConclaveError, invalidField } from '../../domain/base/errors.ts';
import type { ChartGraph } from '../../lib/chart-graph.ts';
import { withFolder } from '../input/named-files.ts';
import { printAnswer, printExact } from '../output/terminal.ts';
import { configure, sharedOptionsOf } from '../input/shared-options.ts';
import { integer, name, oneOf, withChoices } from '../input/values.ts';
import { readStatechart } from './statecharts.ts';

const chartNames = ['agent', 'coordinator', 'election', 'member', 'proposal', 'task'] as const;
const formats = ['mermaid', 'json'] as const;
type Format = (typeof formats)[number];
const endings: Readonly<Record<Format, string>> = { mermaid: 'mmd', json: 'json' };
const choices = `one of ${chartNames.join(', ')}, or the task type of a machine`;

interface Options {
  readonly format?: Format;
  readonly dir?: string;
  readonly at?: number;
}

export function addGraph(program: Command): void {
  program
    .command('graph')
    .description('draw a statechart, as Mermaid or JSON')
    .argument(
      '[chart]',
      `${choices} (type:NAME if it has one of these names); the first six with --dir`,
      withChoices(chartNames, (text: string) => text.trim()),
    )
    .option(
      '--format <format>',
      `${formats.join(' or ')} (default: mermaid, with --json: json)`,
      oneOf('format', formats),
    )
    .option('--dir <folder>', 'write files to this folder and print their names')
    .option('--at <sequence>', 'a machine as it was after this ledger entry', integer('at', { min: 1 }))
    .action(graph);
}

async function graph(chart: string | undefined, options: Options, command: Command): Promise<void> {
  const { isJson } = sharedOptionsOf(command);
  const { format = isJson ? 'json' : 'mermaid', dir, at } = options;
  const drawn = async (each: string): Promise<string> => {
    const { mermaidOf } = await import('../charts/mermaid.ts');
    const shape = await shapeOf(each, at, command);
    return format === 'json' ? `${JSON.stringify(shape, null, 2)}\n` : mermaidOf(shape);
  };
  if (dir === undefined) {
    if (chart === undefined) throw invalidField('chart', `must be ${choices}`);
    printExact(await drawn(chart));
    return;
  }
  const files: string[] = [];
  for (const each of chart === undefined ? chartNames : [chart]) {
    const text = await drawn(each);
    const file = join(dir, `${ownNameOf(each) ?? each.replaceAll(/[/:]/g, '_')}.${endings[format]}`);
    withFolder(dir, () => writeFileSync(file, text));
    files.push(file);
  }
  printAnswer(isJson, { files }, () => files);
}

function ownNameOf(chart: string): (typeof chartNames)[number] | undefined {
  return chartNames.find((each) => each === chart.toLowerCase());
}

async function shapeOf(chart: string, at: number | undefined, command: Command): Promise<ChartGraph> {
  const own = ownNameOf(chart);
  if (own !== undefined) {
    if (at !== undefined)
      throw invalidField('at', `applies only to your machines; the ${own} chart is part of the code`);
    const { charts, ownChartOf } = await import('../charts/own-chart.ts');
    return ownChartOf(charts[own]);
  }
  const type = name('chart', 'type')(chart.replace(/^type:/, ''));
  await configure(command, true);
  const { shape = null } = await readStatechart(command, { type, at });
  if (shape !== null) return shape;
  throw new ConclaveError('NOT_FOUND', `the shape of ${type} was too large to store, or is invalid`);
}
