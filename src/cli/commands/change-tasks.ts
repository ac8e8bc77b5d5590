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
import { namesAndRest, countsByType } from '../../lib/name-list.ts';
import { actorLabelOf, onTask, taskArgument } from '../input/task-argument.ts';
import { counted } from '../../lib/counted.ts';
import { callLabel } from '../../domain/workflows/current-call.ts';
import { finishingText } from '../../domain/tasks/finishing-text.ts';

interface Options extends Omit<TaskSelection, 'ids'> {
  readonly before?: number;
  readonly dryRun?: true;
  readonly skipUnindexed?: true;
  readonly yes?: true;
  readonly force?: true;
  readonly cleanup?: true;
  readonly fresh?: true;
  readonly from?: string;
  readonly only?: string;
  readonly skip?: true;
  readonly call?: number;
  readonly askAgain?: true;
  readonly despiteHook?: true;
  readonly now?: true;
  readonly finish?: true;
}

const filters = ['status', ...taskFilterNames, 'all'] as const;

const past: Readonly<Record<BulkChange, string>> = {
  cancel: 'cancelled, or told to stop',
  retry: 'queued for retry',
  delete: 'deleted',
};

const ENDED_ACTOR =
  '; the state of this actor is discarded, and calls that had begun no step go to a new actor of its name';

/** A waiting task is cancelled at once; a running one when its handler has stopped. */
export function addCancel(program: Command): void {
  addChange(
    program,
    'cancel',
    'cancel one task, or all that match a filter',
    async ({ fleet, print }, id, { force, cleanup }) => {
      const tried: { lastTries?: number } = {};
      const status = await fleet.cancel(id, {
        force,
        cleanup,
        onLastTries: (count) => (tried.lastTries = count),
      });
      // The command has succeeded even if this client may not read the task.
      const task = await fleet.task(id, { previews: true }).catch(() => null);
      print(
        { id, status, ...tried },
        () =>
          `task ${id} ${status === 'cancelled' ? 'is cancelled' : cancellingText(task)}${task?.waiting?.actor === undefined ? '' : ENDED_ACTOR}${lastTriesText(tried, 'will')}`,
      );
    },
  )
    .option(
      '--force',
      'end tasks at once, without a cleanup; this also discards the state of actors, and dismisses unfinished runs',
    )
    .option('--cleanup', 'while the fleet is held after a restore: let cancelled runs clean up');
}

function lastTriesText({ lastTries }: Pick<BulkResult, 'lastTries'>, verb: 'would' | 'will'): string {
  return lastTries === undefined
    ? ''
    : `; ${counted(lastTries, 'step')} in backoff ${verb} get one last try, which --force prevents`;
}

function cancellingText(task: TaskView | null): string {
  if (task?.diverged !== undefined && task.cleanup !== undefined)
    return 'has diverged, and cleans up once some code follows it; --force ends it now';
  if (task?.cleanup !== undefined) return 'is cleaning up; --force ends it now';
  if (task?.status === 'failed')
    return 'has failed; the descendants that it left running are being cancelled';
  if (task?.status === 'completed') return 'has finished its work all the same, and is completed';
  return 'is being cancelled: its handler was told to stop';
}

/** Retrying a failed task resets its retry budget. */
export function addRetry(program: Command): void {
  addChange(
    program,
    'retry',
    "retry one failed or diverged task, or all that match a filter; or drop an actor's call",
    async (
      { fleet, print, shared },
      id,
      { fresh, from, only, skip, call, askAgain, now, finish, yes, dryRun, despiteHook },
    ) => {
      const request = { despiteHook, fresh, from, only, skip, call, askAgain, now, finish };
      if (finish === true) {
        const plan = await fleet.planRetry(id, request);
        const text = `finishing task ${id} ${finishingText({ steps: plan.repeats })}`;
        const isMeant = dryRun !== true && (yes === true || (await isConfirmed(`${text}; go on?`)));
        if (isMeant) await fleet.retry(id, { ...request, onWarning: () => undefined });
        print({ id, ...plan }, () => `${text}; ${isMeant ? 'it is queued' : 'nothing was changed'}`);
        return;
      }
      const actor = (skip === true ? await actorLabelOf(fleet, id) : null) ?? `actor ${id}`;
      const { retryWarnings } = await import('../output/retry-warnings.ts');
      const warnings = call !== undefined ? [] : await retryWarnings(fleet, id, request, dryRun === true);
      if (dryRun === true) {
        const plan = await fleet.planRetry(id, request);
        printWarnings(shared.isJson, [...plan.warnings, ...warnings]);
        print(
          { id, ...plan },
          () =>
            `${planText(id, actor, plan)}${plan.hooked === true && despiteHook === undefined ? '; it needs --despite-hook' : ''}`,
        );
        return;
      }
      const onWarning = (warning: string): void => printWarnings(shared.isJson, [warning]);
      // The drop removes the records that name the call's steps.
      const { drops, votes } = (call ?? askAgain) === undefined ? {} : await fleet.planRetry(id, request);
      await fleet.retry(id, { ...request, onWarning });
      printWarnings(shared.isJson, warnings);
      const outcome = votes === undefined ? 'is queued for retry' : `waits for ${counted(votes, 'new vote')}`;
      print({ id, ...given({ drops, votes }) }, () =>
        drops === undefined ? `task ${id} ${outcome}` : `dropped ${dropText(actor, drops)}`,
      );
    },
  )
    .option('--ask-again', 'open a new vote for each task whose vote expired without a rejecting ballot')
    .option(
      '--now',
      'skip the backoff, or abandon a try that seems to hang; with a filter, failed tasks are not retried',
    )
    .option('--despite-hook', 'retry even if the onFailure hook may have undone the work')
    .option(
      '--finish',
      'with an id: run the steps that a cancelled run has left undone, and those that follow',
    )
    .option('--fresh', 'with an id: discard its journal and cancel its open children')
    .option('--from <step>', 'with an id: run again from this step; also works for a suspended task')
    .option('--only <step>', 'with an id: run this failed step again, and keep all others')
    .option('--skip', 'with an id: drop the message that made it fail')
    .option(
      '--call <n>',
      'with --skip: drop this call of an actor, also while it runs or waits',
      integer('call', { min: 1 }),
    );
}

function dropText(actor: string, { call, method, steps, total }: NonNullable<RetryPlan['drops']>): string {
  const effects =
    total === 0
      ? 'it has begun no step'
      : `these steps have run or begun, and their effects stay unless they have an undo: ${namesAndRest(steps, total, steps.length)}`;
  return `${callLabel({ number: call, type: method })} of ${actor}, which keeps its state; ${effects}`;
}

function planText(
  id: string,
  actor: string,
  { repeats, total, descendants, votes, drops }: RetryPlan,
): string {
  if (drops !== undefined) return `this would drop ${dropText(actor, drops)}; nothing was changed`;
  const steps = total === 0 ? 'no saved step' : namesAndRest(repeats, total, repeats.length);
  const below = descendants === 0 ? '' : `, and retry ${tasksOf(descendants)} below it`;
  const asks = votes === undefined ? '' : `, and open ${counted(votes, 'new vote')}`;
  return `this retry of task ${id} would repeat ${steps}${below}${asks}; nothing was changed`;
}

export function addDelete(program: Command): void {
  addChange(
    program,
    'delete',
    'permanently remove one ended task, or all that match a filter',
    async ({ fleet, print }, id, { force }) => {
      await fleet.delete(id, { force });
      print({ id }, () => `task ${id} is deleted`);
    },
  ).option('--force', 'also delete failed actors, and discard their state');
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
      'skip tasks that changed after this ledger entry, such as that of a dry run',
      integer('before', { min: 0 }),
    )
    .option(
      '--dry-run',
      `only count the matching tasks${change === 'retry' ? '; with an id: list the steps that would be repeated' : ', and what they would lose'}`,
    )
    .option(
      '--skip-unindexed',
      'with --where: skip open tasks whose index is missing or outdated, instead of refusing',
    )
    .option('--yes', 'do not ask for confirmation')
    .action(async (id: string | undefined, options: Options, command: Command) => {
      checkChoice(id, options);
      const countOne: typeof changeOne = (connected, one) => changeMany(connected, change, options, [one]);
      const act = options.dryRun === true && change !== 'retry' ? countOne : changeOne;
      await withFleet(command, (connected) =>
        id === undefined ? changeMany(connected, change, options) : onTask(act)(connected, id, options),
      );
    });
}

/** Requires either a task id or a filter, before connecting. Throws `INVALID`. */
function checkChoice(id: string | undefined, options: object): void {
  const first = [...filters, 'before'].find((key) => key in options);
  if (id !== undefined && first !== undefined)
    throw invalidField(first, 'selects many tasks and cannot be combined with a task id');
  const single = ['fresh', 'from', 'only', 'skip', 'call', 'finish'].find((key) => key in options);
  if (id === undefined && single !== undefined)
    throw invalidField(single, 'applies to one task: pass its id instead of a filter');
  if (id === undefined && !filters.some((key) => key in options))
    throw invalidField('id', 'is missing: pass a task id, a filter such as --status, or --all');
}

async function changeMany(
  { fleet, print, shared, warnOfUnknown }: Connected,
  change: BulkChange,
  options: Options,
  ids?: readonly [string],
): Promise<void> {
  const { yes, dryRun, askAgain, now, force, cleanup, despiteHook, before: since, ...rest } = options;
  const selection: TaskSelection = given({
    ids,
    ...Object.fromEntries(filters.map((filter) => [filter, rest[filter]])),
  });
  const act = (how: BulkOptions): Promise<BulkResult> =>
    fleet[`${change}Many`](selection, {
      ...how,
      ...given({ askAgain, now, force, cleanup, despiteHook, skipUnindexed: options.skipUnindexed }),
    });
  const found = await act({ dryRun: true, ...given({ before: since }) });
  if (
    found.count === 0 &&
    ids !== undefined &&
    (found.skippedActors ?? found.skippedInstances) === undefined
  ) {
    const task = await fleet.task(ids[0], { previews: true });
    const [answer, text] = unselected(change, task, found, force);
    print(answer, () => text);
    return;
  }
  if (found.count === 0 && found.skipped === undefined) await warnOfUnknown(selection);
  printWarnings(shared.isJson, found.warnings ?? []);
  const { unindexed = 0 } = found;
  if (unindexed > 0)
    printWarnings(shared.isJson, [`--where cannot judge ${tasksOf(unindexed)} without a current index`]);
  const types = selection.type === undefined ? typesText(found) : '';
  if (found.expiredVotes !== undefined && askAgain === undefined)
    printWarnings(shared.isJson, [
      `a vote has expired for ${tasksOf(found.expiredVotes)}; add --ask-again to open a new one`,
    ]);
  const forced = change === 'cancel' && force && found.count > (found.actors ?? 0) ? '; no cleanup runs' : '';
  if (dryRun === true) {
    const text = `${tasksOf(found.count)}, as of entry ${found.before}${types}${forced}`;
    print(
      found,
      () =>
        `${text}${votesText(found, askAgain)}${lossText(found, 'would')}${lastTriesText(found, 'would')}${skippedText(change, found)}`,
    );
    return;
  }
  const question = `${tasksOf(found.count)}${types}${forced}${votesText(found, askAgain)}${lossText(found, 'will')}${lastTriesText(found, 'will')}: ${change}?`;
  if (found.count > 0 && yes !== true && !(await isConfirmed(question))) {
    remark('nothing was changed');
    return;
  }
  const done = found.count + unindexed === 0 ? found : await act({ before: found.before });
  // Only a dry run counts the losses, and some of its tasks may have changed since.
  const loss = lossText(found, 'did', done.count < found.count ? 'up to ' : '');
  print(
    done,
    () =>
      `${tasksOf(done.count)} ${past[change]}${done.count === found.count ? votesText(found, askAgain) : ''}${loss}${lastTriesText(done, 'will')}${skippedText(change, done)}`,
  );
}

/** The dry run for one task that a bulk change would not select. Only the cancellation of a single task applies to a failed one. */
function unselected(
  change: BulkChange,
  { id, status, waiting, owesCleanup }: TaskView,
  none: BulkResult,
  force: true | undefined,
): [BulkResult, string] {
  if (change !== 'cancel' || status !== 'failed')
    return [none, `nothing to ${change}: task ${id} is ${status}`];
  if (owesCleanup === true && force === undefined)
    return [{ ...none, count: 1 }, `failed task ${id} would run its cleanup; nothing was changed`];
  if (waiting?.actor === undefined)
    return [none, `task ${id} has failed; only the descendants that it left running would be cancelled`];
  if (force === undefined)
    return [
      { ...none, skipped: 1, skippedActors: 1 },
      `failed actor ${id} would keep its state: add --force`,
    ];
  return [
    { ...none, count: 1, actors: 1 },
    `failed actor ${id} would be cancelled${ENDED_ACTOR}; nothing was changed`,
  ];
}

function typesText({ count, types }: BulkResult): string {
  return types === undefined ? '' : ` (${countsByType(types, count)})`;
}

function votesText({ expiredVotes }: BulkResult, askAgain: true | undefined): string {
  return askAgain === undefined || expiredVotes === undefined
    ? ''
    : `, ${expiredVotes.toLocaleString('en')} with a new vote`;
}

function lossText(
  { actors, withUnread, types = [] }: BulkResult,
  tense: 'would' | 'will' | 'did',
  bound = '',
): string {
  const [be, lose] = tense === 'did' ? ['was', 'lost'] : [`${tense} be`, `${tense} lose`];
  const states =
    actors === undefined ? '' : `; the state of ${bound}${counted(actors, 'actor')} ${be} discarded`;
  if (withUnread === undefined) return states;
  const byType = types.flatMap(({ type, withUnread: count }) => (count === undefined ? [] : { type, count }));
  return `${states}; ${bound}${tasksOf(withUnread)} ${lose} unread calls or messages (${countsByType(byType, withUnread)})`;
}

function skippedText(
  change: BulkChange,
  { skipped = 0, skippedActors = 0, skippedInstances = 0, skippedHooks = 0 }: BulkResult,
): string {
  const why = change === 'delete' ? 'whose successor is still open' : 'and `conclave task` tells why';
  const rest = skipped - skippedActors - skippedInstances - skippedHooks;
  const instances =
    skippedInstances === 0
      ? ''
      : `; ${counted(skippedInstances, 'instance')} left out, because nothing would undo the promises that have begun: set the machine's cancelEvent, or add --force`;
  const others = `${rest === 0 ? '' : `; ${tasksOf(rest)} skipped, ${why}`}${instances}`;
  if (skippedHooks > 0) return `${others}; ${tasksOf(skippedHooks)} of failure hooks left out`;
  if (skippedActors === 0) return others;
  return `${others}; ${counted(skippedActors, 'actor')} left out, because that would discard state or calls: to include actors, pass --force with an id, --type, --name, --tag, --group or --all`;
}

function tasksOf(count: number): string {
  return `${count.toLocaleString('en')} ${count === 1 ? 'task' : 'tasks'}`;
}

export function isConfirmed(question: string): Promise<boolean> {
  if (!process.stdin.isTTY)
    throw invalidField('yes', 'is required when standard input is not a terminal: pass --yes');
  return confirm(question);
}
