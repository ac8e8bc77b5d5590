/** `conclave backup` and `conclave restore`. */
import { userInfo } from 'node:os';
import type { Command } from 'commander';
import { ConclaveError, invalidField } from '../../domain/base/errors.ts';
import { given } from '../../domain/base/fields.ts';
import { commandText } from '../../domain/base/work-problems.ts';
import { MIB } from '../../domain/capacity/ledger-size.ts';
import { byteSize } from '../../lib/byte-size.ts';
import { personIn } from '../../lib/person-token.ts';
import type { BackupReport, Job, Steps } from '../backup/job.ts';
import type { RestoreCheck } from '../backup/restore.ts';
import { connectOptionsOf } from '../fleet-connection.ts';
import { ledgerPlacementOf } from '../input/ledger-options.ts';
import { addKeyOptions, configurationFor, sharedOptionsOf, type Login } from '../input/shared-options.ts';
import { text } from '../input/values.ts';
import { Interrupt } from '../interrupt.ts';
import { tableOf } from '../output/output.ts';
import { withProgress } from '../output/progress.ts';
import { colors, type Printable } from '../output/styled.ts';
import { exitAfterFlush, printAnswer, printWarnings, remark } from '../output/terminal.ts';

const folderName = text('dir', { min: 1, max: 4_096 });

export function addBackup(program: Command): void {
  program
    .command('backup')
    .description("copy the fleet's streams to a folder, and verify the copy; the fleet can keep running")
    .argument('<dir>', 'a new or empty folder', folderName)
    .action(backUpFleet);
}

const restoreHelp = `
It refuses a damaged or partial backup, and a fleet that has data. It replaces what an interrupted restore left, and
a fleet that never had work. Replicas and placement stay as in the backup, unless an option or the configuration sets them.`;

export function addRestore(program: Command): void {
  const command = program
    .command('restore')
    .description("create the fleet's streams from a backup")
    .argument('<dir>', 'the folder of a backup', folderName);
  addKeyOptions(command, [
    ['agent.replicas', '--replicas <n>', 'copies of each stream: 1 or 3 (default: 3 on a cluster)'],
    ['agent.ledgerCluster', '--ledger-cluster <name>', 'NATS cluster of the streams'],
    ['agent.ledgerTags', '--ledger-tag <tag>', 'tag of the servers that hold the streams; may be repeated'],
  ])
    .option('--no-placement', "drop the backup's cluster and tags")
    .option('--check', 'change nothing: verify the backup, and that the servers can take it')
    .option('--hold', "run no work and no timer until `conclave resume '*'` (default)")
    .option('--no-hold', 'resume work at once; overdue timeouts fire')
    .option(
      '--supersede',
      'if the restored ledger ever meets its original in another JetStream domain, the restored one wins',
    )
    .option('--no-supersede', 'let the original win; a restore into another domain needs one of the two')
    .addHelpText('after', restoreHelp)
    .action(restoreFleet);
}

async function backUpFleet(folder: string, _options: object, command: Command): Promise<void> {
  const report = await runJob(command, folder, backUpUntilSignal);
  const summary = `fleet ${report.fleet} as of ${timeOf(report)} is backed up in ${folder}, and verified`;
  printAnswer(sharedOptionsOf(command).isJson, report, () => [
    streamsText(report),
    '',
    colors.green(summary),
  ]);
}

/** A signal ends the process, once the backup has removed its files. */
async function backUpUntilSignal(job: Job): Promise<BackupReport> {
  const { backUp } = await import('../backup/back-up.ts');
  const [interrupt, stopping] = [new Interrupt(), new AbortController()];
  const { signal } = stopping;
  void interrupt.happened.then(() => stopping.abort());
  try {
    return await backUp({ ...job, access: { ...job.access, signal } });
  } catch (error) {
    if (interrupt.exitCode === null || error !== signal.reason) throw error;
    job.steps.warn('the backup was interrupted, and its files are removed');
    return exitAfterFlush(interrupt.exitCode);
  }
}

async function restoreFleet(
  folder: string,
  options: {
    readonly placement: boolean;
    readonly hold?: boolean;
    readonly supersede?: boolean;
    readonly check?: true;
  },
  command: Command,
): Promise<void> {
  const { isJson, login } = sharedOptionsOf(command);
  const configuration = configurationFor(command);
  const placement = ledgerPlacementOf(configuration);
  if (placement !== undefined && !options.placement)
    throw invalidField('no-placement', 'cannot be combined with a cluster or tags');
  const { checkRestore, restore } = await import('../backup/restore.ts');
  const choices = {
    by: identityOf(login),
    hold: options.hold ?? true,
    ...given({
      supersede: options.supersede,
      replicas: configuration.value('agent.replicas'),
      placement: options.placement ? placement : {},
    }),
  };
  if (options.check) {
    const checked = await runJob(command, folder, (job) => checkRestore(job, choices));
    printAnswer(isJson, checked, () => checkText(checked));
    return;
  }
  const report = await runJob(command, folder, (job) => restore(job, choices));
  printAnswer(isJson, report, () => [
    streamsText(report),
    '',
    ...(report.replaced.length === 0
      ? []
      : [`replaced, since they held no work: ${report.replaced.join(', ')}`]),
    colors.green(`fleet ${report.fleet} is restored as of ${timeOf(report)}; start its agents`),
    ...(choices.hold
      ? [
          `the fleet is held: send the lost messages again, and release it with ${commandText(report.fleet, "resume '*'")}`,
        ]
      : []),
  ]);
}

async function runJob<T>(command: Command, folder: string, use: (job: Job) => Promise<T>): Promise<T> {
  const { withJob } = await import('../backup/job.ts');
  const shared = sharedOptionsOf(command);
  const { fleet, timeoutMs, isJson } = shared;
  const steps: Steps = {
    run: (title, work) => {
      if (!isJson) remark(colors.dim(title));
      return withProgress({ total: 1, isQuiet: isJson, of: 'MiB' }, ({ show }) =>
        work((done, total) => show(Math.floor(done / MIB), Math.max(1, Math.ceil(total / MIB)))),
      );
    },
    warn: (warning) => printWarnings(isJson, [warning]),
  };
  const connect = await connectOptionsOf(shared, command.name());
  return withJob({ connect, fleet, timeoutMs, folder, steps }, use).catch(explainFileError);
}

/** The name in a role's inbox prefix, else the NATS user, else the user of the operating system. */
function identityOf({ inboxPrefix = '', user }: Login): string {
  const token = /^_INBOX_client\.[^.]+\.([^.]+)$/.exec(inboxPrefix)?.[1];
  try {
    return (token === undefined ? null : personIn(token)) ?? user ?? userInfo().username;
  } catch {
    // A container may run under an id that has no name.
    return `uid ${process.getuid?.()}`;
  }
}

/** A full disk or a missing permission is no fault of Conclave's. */
function explainFileError(error: unknown): never {
  if (!(error instanceof Error && 'syscall' in error)) throw error;
  throw new ConclaveError('CONFLICT', `the backup's files cannot be used: ${error.message}`, {
    cause: error,
  });
}

function timeOf({ backupAt }: BackupReport): string {
  return new Date(backupAt).toISOString();
}

function checkText(report: RestoreCheck): Printable {
  const { fleet, existing, unchecked } = report;
  return [
    streamsText(report),
    '',
    ...unchecked.map((what) => `not checked: ${what}`),
    ...(existing.length === 0
      ? []
      : [`counted as free, and to be deleted first if they hold work: ${existing.join(', ')}`]),
    colors.green(
      `the backup of fleet ${fleet} as of ${timeOf(report)} passed the check; nothing was changed`,
    ),
  ];
}

function streamsText({ streams }: BackupReport): Printable {
  return tableOf(
    ['stream', 'messages', 'archive', 'replicas'],
    streams.map(({ name, first, last, bytes, replicas }) => {
      return [name, first > last ? 'none' : `${first} to ${last}`, byteSize(bytes), replicas];
    }),
  );
}
