/** `conclave cancel`, `retry` and `delete`, for one task or many. A bulk change is counted first and needs confirmation. */
import { taskFilterNames } from '../../domain/tasks/filters.ts';
import type { Command } from 'commander';
import { given } from '../../domain/base/fields.ts';
import type { BulkChange } from '../../domain/tasks/decide-bulk.ts';
import { invalidField } from '../../domain/base/errors.ts';
import type { BulkOptions, BulkResult, RetryPlan, TaskSelection } from '../../index.ts';
import { taskStatuses } from '../../domain/base/statuses.ts';
import { withFleet, type Connected } from '../fleet-connection.ts';
import { confirm, printWarnings, remark } from '../output/terminal.ts';
import { withTaskFilters } from '../input/task-filter-options.ts';
import { integer, oneOf } from '../input/values.ts';
import type { TaskView } from '../../wire/views/views.ts';
import { namesAndRest } from '../../lib/name-list.ts';
import { onTask, taskArgument } from '../input/task-argument.ts';

interface Options extends Omit<TaskSelection, 'ids'> {
  readonly before?: number;
  readonly dryRun?: true;
  readonly yes?: true;
  readonly force?: true;
  readonly fresh?: true;
  readonly from?: string;
  readonly only?: string;
  readonly skip?: true;
}

const filters = ['status', ...taskFilterNames, 'all'] as const;

const past: Readonly<Record<BulkChange, string>> = {
  cancel: 'cancelled, or told to stop',
  retry: 'queued for retry',
  delete: 'deleted',
};

/** A waiting task is cancelled at once; a running one when its handler has stopped. */
export function addCancel(program: Command): void {
  addChange(
    program,
    'cancel',
    'cancel one task, or all that match a filter',
    async ({ fleet, print }, id, { force }) => {
      const status = await fleet.cancel(id, given({ force }));
      // The command has succeeded even if this client may not read the task.
      const task = status === 'cancelled' ? null : await fleet.task(id, { previews: true }).catch(() => null);
      print(
        { id, status },
        () => `task ${id} ${status === 'cancelled' ? 'is cancelled' : cancellingText(task)}`,
      );
    },
  ).option('--force', 'with an id: end it now, without waiting for its cleanup or its handler');
}

function cancellingText(task: TaskView | null): string {
  if (task?.diverged !== undefined && task.cleanup !== undefined)
    return 'has diverged, and cleans up once some code follows it; --force ends it now';
  if (task?.cleanup !== undefined) return 'is cleaning up; --force ends it now';
  if (task?.status === 'failed')
    return 'has failed; the descendants that it left running are being cancelled';
  return 'is being cancelled: its handler was told to stop';
}

/** Retrying a failed task resets its retry budget. */
export function addRetry(program: Command): void {
  addChange(
    program,
    'retry',
    'retry one failed or diverged task, or all that match a filter',
    async ({ fleet, print, shared }, id, { fresh, from, only, skip, dryRun }) => {
      const request = { fresh, from, only, skip };
      const { retryWarnings } = await import('../output/retry-warnings.ts');
      const warnings = await retryWarnings(fleet, id, request, dryRun === true);
      if (dryRun === true) {
        const plan = await fleet.planRetry(id, request);
        printWarnings(shared.isJson, [...plan.warnings, ...warnings]);
        print({ id, ...plan }, () => planText(id, plan));
        return;
      }
      const onWarning = (warning: string): void => printWarnings(shared.isJson, [warning]);
      await fleet.retry(id, { ...request, onWarning });
      printWarnings(shared.isJson, warnings);
      print({ id }, () => `task ${id} is queued for retry`);
    },
  )
    .option('--fresh', 'with an id: discard its saved steps and cancel its open children')
    .option(
      '--from <step>',
      'with an id: forget this step and all that ended after it; also of a suspended task',
    )
    .option('--only <step>', 'with an id: run this failed step again, and keep all others')
    .option('--skip', 'with an id: drop the message that made it fail');
}

function planText(id: string, { repeats, total, descendants }: RetryPlan): string {
  const steps = total === 0 ? 'no saved step' : namesAndRest(repeats, total, repeats.length);
  const below = descendants === 0 ? '' : `, and retry ${tasksOf(descendants)} below it`;
  return `this retry of task ${id} would repeat ${steps}${below}; nothing was changed`;
}

export function addDelete(program: Command): void {
  addChange(
    program,
    'delete',
    'remove one ended task, or all that match a filter, for good',
    async ({ fleet, print }, id) => {
      await fleet.delete(id);
      print({ id }, () => `task ${id} is deleted`);
    },
  );
}

function addChange(
  program: Command,
  change: BulkChange,
  description: string,
  changeOne: (connected: Connected, id: string, options: Options) => Promise<void>,
): Command {
  return withTaskFilters(program.command(change))
    .description(description)
    .addArgument(taskArgument('[id]'))
    .option('--status <status>', 'tasks with this status', oneOf('status', taskStatuses))
    .option('--all', 'every task')
    .option(
      '--before <sequence>',
      'skip tasks that changed after this ledger entry',
      integer('before', { min: 0 }),
    )
    .option(
      '--dry-run',
      `only count the matching tasks${change === 'retry' ? '; with an id: list the steps that would be repeated' : ''}`,
    )
    .option('--yes', 'do not ask for confirmation')
    .action(async (id: string | undefined, options: Options, command: Command) => {
      checkChoice(change, id, options);
      await withFleet(command, (connected) =>
        id === undefined ? changeMany(connected, change, options) : onTask(changeOne)(connected, id, options),
      );
    });
}

/** Requires either a task id or a filter, before connecting. Throws `INVALID`. */
function checkChoice(change: BulkChange, id: string | undefined, options: object): void {
  const first = [...filters, 'before', ...(change === 'retry' ? [] : ['dryRun'])].find(
    (key) => key in options,
  );
  if (id !== undefined && first !== undefined)
    throw invalidField(first, 'selects many tasks and cannot be combined with a task id');
  const single = ['force', 'fresh', 'from', 'only', 'skip'].find((key) => key in options);
  if (id === undefined && single !== undefined)
    throw invalidField(single, 'applies to one task: pass its id instead of a filter');
  if (id === undefined && !filters.some((key) => key in options))
    throw invalidField('id', 'is missing: pass a task id, a filter such as --status, or --all');
}

async function changeMany(
  { fleet, print, warnOfUnknown }: Connected,
  change: BulkChange,
  options: Options,
): Promise<void> {
  const { yes, dryRun, before: since, ...rest } = options;
  const selection: TaskSelection = given(
    Object.fromEntries(filters.map((filter) => [filter, rest[filter]])) as TaskSelection,
  );
  const act = (how: BulkOptions): Promise<BulkResult> => fleet[`${change}Many`](selection, how);
  const found = await act({ dryRun: true, ...given({ before: since }) });
  if (found.count === 0 && found.skipped === undefined) await warnOfUnknown(selection);
  if (dryRun === true) {
    print(found, () => `${tasksOf(found.count)}, as of entry ${found.before}${skippedText(change, found)}`);
    return;
  }
  if (found.count > 0 && yes !== true && !(await isConfirmed(`${tasksOf(found.count)}: ${change}?`))) {
    remark('nothing was changed');
    return;
  }
  const done = found.count === 0 ? found : await act({ before: found.before });
  print(done, () => `${tasksOf(done.count)} ${past[change]}${skippedText(change, done)}`);
}

function skippedText(change: BulkChange, { skipped }: BulkResult): string {
  const why = change === 'delete' ? 'whose successor is still open' : 'and `conclave task` tells why';
  return skipped === undefined ? '' : `; ${tasksOf(skipped)} skipped, ${why}`;
}

function tasksOf(count: number): string {
  return `${count.toLocaleString('en')} ${count === 1 ? 'task' : 'tasks'}`;
}

function isConfirmed(question: string): Promise<boolean> {
  if (!process.stdin.isTTY)
    throw invalidField('yes', 'is required when standard input is not a terminal: pass --yes');
  return confirm(question);
}
