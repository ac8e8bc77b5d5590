/** `conclave lower-version`: lets older code continue the tasks of a type after a rollback. */
import type { Command } from 'commander';
import { given } from '../../domain/base/fields.ts';
import { FIRST_VERSION } from '../../domain/versions/versions.ts';
import type { LowerVersionOptions } from '../../index.ts';
import { counted } from '../../lib/counted.ts';
import { withFleet } from '../fleet-connection.ts';
import { integer, name } from '../input/values.ts';
import { idOrName, idOf } from '../input/task-argument.ts';
import { printWarnings } from '../output/terminal.ts';

const help = `
It changes the open and failed tasks that need a higher version. Stop the newer agents and clients first, or they raise
it again. The older code then reads the steps, states and messages of the newer, without its startVersion guards.
--dry-run warns if a higher version has run any of the workflows.`;

export function addLowerVersion(program: Command): void {
  program
    .command('lower-version')
    .description('after a rollback, let an older version of a type continue its tasks')
    .argument('<type>', 'task type', name('type', 'type'))
    .argument('<version>', 'the version that the agents have now', integer('version', { min: FIRST_VERSION }))
    .option('--task <id>', 'only this task', idOrName('task'))
    .option('--dry-run', 'only count the tasks')
    .option('--reason <text>', 'reason to record in the ledger')
    .addHelpText('after', help)
    .action(
      (type: string, version: number, { task, dryRun, reason }: LowerVersionOptions, command: Command) =>
        withFleet(command, async (connected) => {
          const { fleet, shared, print, warnOfUnknown } = connected;
          const id = task === undefined ? undefined : await idOf(connected, task, type);
          const { count, warnings = [] } = await fleet.lowerVersion(
            type,
            version,
            given({ task: id, dryRun, reason }),
          );
          printWarnings(shared.isJson, warnings);
          if (count === 0) await warnOfUnknown({ type });
          const done = dryRun === true ? 'would be lowered' : 'lowered';
          print(
            { type, version, count },
            () => `${counted(count, 'task')} of type ${type} ${done} to version ${version}`,
          );
        }),
    );
}
