/** `conclave output`: what a task's handler has written and logged. */
import type { Command } from 'commander';
import { onFleet, type Connected } from '../fleet-connection.ts';
import { onTask, taskArgument } from '../input/task-argument.ts';
import { printOutput } from '../output/task-output.ts';
import { remark } from '../output/terminal.ts';

interface Options {
  readonly follow?: boolean;
  readonly after?: string;
  readonly chain?: boolean;
  readonly descendants?: boolean;
}

const help = `
Values go to standard output: strings as they are, others as lines of JSON. The log goes to standard error.
The output of workflows and instances is stored. Without --keep-output, that of a plain task is kept until a minute
after its attempt, and \`conclave task\` shows the stored end of a failed attempt's log.`;

export function addOutput(program: Command): void {
  program
    .command('output')
    .description("show a task's output and log")
    .addArgument(taskArgument())
    .option('-f, --follow', 'keep printing until the task ends')
    .option('--after <cursor>', 'resume after the piece with this cursor, which --json shows')
    .option('--chain', 'read every kept task of its continueAsNew chain, from the first')
    .option('--descendants', 'include the output of its children, and of theirs')
    .addHelpText('after', help)
    .action(onFleet(onTask(show)));
}

async function show(
  { fleet, shared }: Connected,
  id: string,
  { follow = false, after, chain, descendants }: Options,
): Promise<void> {
  const count = await printOutput(
    fleet.handle(id).output({ follow, after, chain, descendants }),
    shared.isJson,
  );
  if (count === 0 && !shared.isJson)
    remark(`task ${id} has written no ${after === undefined ? '' : 'further '}output`);
}
