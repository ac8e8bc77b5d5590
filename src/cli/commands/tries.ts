/** `conclave tries`: what happened in each try of a task. */
import type { Command } from 'commander';
import { NAME_LENGTH_MAX } from '../../domain/base/workflow-bounds.ts';
import type { TaskTry, TriesOptions } from '../../index.ts';
import { counted } from '../../lib/counted.ts';
import { duration } from '../../lib/duration.ts';
import { onFleet, type Connected } from '../fleet-connection.ts';
import { onTask, taskArgument } from '../input/task-argument.ts';
import { text } from '../input/values.ts';
import { ago } from '../output/output.ts';
import { colors, compose, type Printable } from '../output/styled.ts';
import { remark } from '../output/terminal.ts';

export function addTries(program: Command): void {
  program
    .command('tries')
    .description("list the tries of a task's steps, with their errors and log lines")
    .addArgument(taskArgument())
    .option('--step <name>', 'only the tries of this step', text('step', { min: 1, max: NAME_LENGTH_MAX }))
    .action(onFleet(onTask(show)));
}

async function show({ fleet, print, shared }: Connected, id: string, { step }: TriesOptions): Promise<void> {
  const found = await fleet.tries(id, { step });
  const nothing = `task ${id} has no tries${step === undefined ? '' : ` of a step ${step}`}`;
  print(found, () => (found.tries.length === 0 ? nothing : found.tries.map(tryText)));
  if (!found.isLogComplete && !shared.isJson) remark('log lines may be missing; `conclave output` says why');
}

/** Errors and log lines are indented and prefixed, so that they cannot imitate a try. */
function tryText({ step, number, status, startedAt, endedAt, error, log, omittedLines }: TaskTry): Printable {
  const name = step === null ? `attempt ${number}` : `${step}, try ${number}`;
  const took =
    startedAt === null || endedAt === null ? '' : ` after ${duration(Math.max(0, endedAt - startedAt))}`;
  const at = endedAt ?? startedAt;
  return [
    compose`${colors.bold(name)}: ${status}${took}${at === null ? '' : `, ${ago(Math.min(at, Date.now()))}`}`,
    ...(omittedLines === 0 ? [] : [colors.dim(`  ${counted(omittedLines, 'earlier line')} left out`)]),
    ...log.flatMap((line) => line.split('\n')).map((line) => colors.dim(`  log: ${line}`)),
    ...(error === null ? [] : [colors.red(`  error: ${error}`)]),
  ];
}
