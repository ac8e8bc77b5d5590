/** `conclave migrate`: brings the idle actors or instances of a type up to date. */
import type { Command } from 'commander';
import type { MigrateOptions, MigrateResult } from '../../index.ts';
import { counted } from '../../lib/counted.ts';
import { namesAndRest } from '../../lib/name-list.ts';
import { exitCodes } from '../exit-codes.ts';
import { withFleet } from '../fleet-connection.ts';
import { name } from '../input/values.ts';
import { printDiagnostic } from '../output/terminal.ts';

const PROGRESS_MS = 2_000;

const help = `
It runs migrate and index for each idle one that is unindexed or on a lower version, and no method, action or transition.
It stops with exit code 1 after a batch in which migrate fails. You can interrupt it, and run it again.`;

export function addMigrate(program: Command): void {
  program
    .command('migrate')
    .description(
      'migrate the idle actors or instances of a type to its current version, and recompute their index',
    )
    .argument('<type>', 'task type', name('type', 'type'))
    .option('--dry-run', 'only count the tasks')
    .addHelpText('after', help)
    .action((type: string, { dryRun }: MigrateOptions, command: Command) =>
      withFleet(command, async ({ fleet, shared, print }) => {
        const result = await fleet.migrate(type, { dryRun, onProgress: progressLines(shared.isJson) });
        print({ type, ...result }, () =>
          dryRun === true ? `not up to date: ${counted(result.remaining, 'task')}` : summaryOf(result),
        );
        if (result.failed.length > 0) process.exitCode = exitCodes.failed;
      }),
    );
}

/** Lines and not a bar, so that the log of a deployment has them too. */
function progressLines(isJson: boolean): MigrateOptions['onProgress'] {
  let shownAt = performance.now();
  return (progress) => {
    if (performance.now() - shownAt < PROGRESS_MS) return;
    shownAt = performance.now();
    const { count, total, waitsFor } = progress;
    const wait = waitsFor === undefined ? '' : `; waiting for a task: conclave explain ${waitsFor}`;
    printDiagnostic(isJson, progress, `${count.toLocaleString('en')} of ${counted(total, 'task')}${wait}`);
  };
}

function summaryOf({ count, failed, remaining }: MigrateResult): string {
  const done = `${counted(count, 'task')} migrated`;
  if (failed.length > 0)
    return `${done}, and then it stopped, because these have failed or diverged: ${namesAndRest(failed)}; run it again to continue without them`;
  if (remaining === 0) return `${done}; all are up to date`;
  return `${done}; not up to date: ${counted(remaining, 'task')} that are busy, failed, diverged or not yet started, or whose index throws`;
}
