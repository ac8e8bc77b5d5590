/** Client-side task types: the input of a submission and the handle that it returns. */
import type { TaskChoice } from '../../domain/tasks/filters.ts';
import { errorText } from '../../domain/base/error-text.ts';
import { ConclaveError, renamed } from '../../domain/base/errors.ts';
import type { OutcomeView, TaskView } from '../../wire/views/views.ts';
import type { TasksPage } from '../../wire/views/list-pages.ts';
import type { PageFilter } from '../options/page.ts';
import type { PanelInput, PeopleInput } from './proposal.ts';
import type { TaskOptionValues } from '../../domain/tasks/options.ts';
import type { OutputOptions, OutputPiece } from '../../runtime/output/pieces.ts';
import type { ReceiptView } from '../../wire/messages/send.ts';
import type { WaitForOptions } from '../requests/wait-limit.ts';

export interface TaskInput extends TaskOptionValues {
  /** Type of the task, which selects the handler: a name like `scan` or `email.send`. */
  readonly type: string;
  /** What the handler gets: anything that can be sent as JSON, up to `valueBytesMax` (32 MiB). Default null. */
  readonly payload?: unknown;
  /**
   * Who must approve the task before it runs: the fleet, or people. A task that is not approved fails with `NOT_APPROVED`.
   * Default: no approval.
   */
  readonly approval?: TaskApproval | undefined;
}

/** Who must approve a task before it runs: a `panel`, `people`, or both. With neither, all agents with a `vote` function vote. */
export interface TaskApproval extends PeopleInput, PanelInput {
  /** Type of the proposal, which voters see with the task as its data. Default `task_approval`. */
  readonly type?: string | undefined;
  /** The description shown to voters. Default: `may a task of type … run?`. */
  readonly description?: string | undefined;
  /**
   * How long the vote stays open. Default: this client's `settings.proposalTimeoutMs`, else the fleet's if that is set, else an hour. With
   * `people`, it is one day.
   */
  readonly timeoutMs?: number | undefined;
}

/** The fields that a type gives its tasks. Only a task that is submitted by name may need them. */
type TypeField = 'type' | 'payload' | 'values' | 'machineVersion' | 'inputMarks' | 'fromSnapshot';

/** What the submitter of a task chooses, beside its type and payload. */
export type TaskOptions = Omit<TaskInput, TypeField>;

/** The options that the tasks of a type get unless their submitter sets others. */
export type TaskDefaults = Omit<TaskOptions, 'approval'>;

/** Filter and pagination for tasks. The default is the oldest 50. */
export interface TaskFilter extends TaskChoice, PageFilter {
  /** Status of the task. `open` matches every task that has not ended. */
  readonly status?: TaskView['status'] | 'open' | undefined;
  /**
   * Sorts by name, by state, or by the time at which the state was entered. The list then has only tasks with a name or saved state, and
   * with `name` only named tasks. `order: 'newest'` reverses the list. Default: all tasks, by the time of submission.
   */
  readonly sort?: 'name' | 'state' | 'entered' | undefined;
  /**
   * Lists the archive instead of the tasks in memory, in the order of archiving. `total` is then null. A page may be short or empty, so
   * continue until `next` is null. It cannot be combined with `sort`.
   */
  readonly archived?: boolean | undefined;
}

/** Selects the tasks to count. */
export type CountFilter = Omit<TaskChoice, 'search' | 'error'> & Pick<TaskFilter, 'status'>;

/** The number of matching tasks. `unindexed` and `groups` are those of a `TaskPage`. */
export type TaskCount = { readonly total: number } & Pick<TasksPage, 'unindexed' | 'groups'>;

/** A page of tasks, with overall counts. */
export type TaskPage = TasksPage;

/** How a task ended: with a result, or without one. */
export type TaskOutcome<Result = unknown> = CompletedTask<Result> | UnfinishedTask;

interface EndedTask {
  readonly id: string;
  /** The agent of the latest attempt, or null if there was none. */
  readonly agent: string | null;
  /** Number of the latest attempt, starting at 1; 0 if there was none. */
  readonly attempt: number;
  /** Messages that the task was sent and did not read. Absent if there were none. */
  readonly unread?: number;
}

export interface CompletedTask<Result = unknown> extends EndedTask {
  readonly status: 'completed';
  readonly result: Result;
  readonly error?: never;
}

export interface UnfinishedTask extends EndedTask {
  readonly status: 'failed' | 'cancelled';
  /** The error of the last attempt, `NOT_APPROVED` or `EXPIRED`. If its vote expired, `NOT_APPROVED` has the name `VoteExpired`. */
  readonly error?: NonNullable<OutcomeView['error']>;
  /** Only of a cancelled run that has left steps undone. A retry with `finish` runs them. */
  readonly unfinished?: NonNullable<OutcomeView['unfinished']>;
  readonly result?: never;
}

/**
 * A handle for a submitted task. `assigned`, `outcome` and `result` wait indefinitely, across elections and reconnects. They throw
 * `NOT_FOUND` if the task does not exist or was dropped, `FORBIDDEN` if access is denied, and `CLOSED` if the client is closed. After
 * `continueAsNew`, the methods address the task's latest successor. The exception is `output`, which follows successors only with the
 * option `chain`.
 */
export interface TaskHandle<Result = unknown, Message = unknown> {
  /** Id of the task. Any process can pass it to `fleet.handle` to get a new handle. */
  readonly id: string;
  /** Returns the task's status. Throws `NOT_FOUND`. */
  status(): Promise<TaskView['status']>;
  /** Resolves when the task is assigned to an agent. Throws `ALREADY_ENDED` if it ended without being assigned. */
  assigned(): Promise<{ readonly agent: string; readonly attempt: number }>;
  /** Resolves when the task has completed, failed or been cancelled. Throws `INVALID` if the result does not match its schema. */
  outcome(options?: ResultOptions): Promise<TaskOutcome<Result>>;
  /** Like `outcome`, but returns the handler's result. Throws `CONFLICT`, with the reason, if the task failed or was cancelled. */
  result(options?: ResultOptions): Promise<Result>;
  /**
   * Yields what the handler passes to `write` and `log`, in order and from the start, until the task ends. A `gap` piece stands for output
   * that is no longer available. A `restart` piece follows a failed or lost attempt.
   *
   * ```ts
   * for await (const piece of task.output()) if (piece.kind === 'log') console.log(piece.text);
   * ```
   */
  output(options?: OutputOptions): AsyncIterableIterator<OutputPiece>;
  /** Cancels the task, like `fleet.cancel`. */
  cancel(options?: CancelOptions): Promise<'cancelled' | 'cancelling'>;
  /** Sends the task a message, like `fleet.send`. Throws `INVALID` if it does not match the type's `messages`. */
  send(message: Message, options?: SendOptions): Promise<Receipt>;
}

export interface TaskViewOptions {
  /** Returns only a preview of a large payload or result. The value itself is then null. Default false. */
  readonly previews?: boolean | undefined;
}

export interface CancelOptions {
  /**
   * Ends the task at once. It skips the cleanup and any further try, and does not wait for the handler to stop. You need it for an actor
   * that has a state. You also need it for an instance that has started a promise, unless the machine has a `cancelEvent`. Default false.
   */
  readonly force?: boolean | undefined;
  /**
   * While the fleet is held after a restore, cancelling a run that has begun needs either this or `force`. With this option, the run
   * cleans up. Default false.
   */
  readonly cleanup?: boolean | undefined;
  /**
   * A step that is in backoff may get one last try before the cancellation. This function gets the number of such steps. Default: a
   * warning in the log.
   */
  readonly onLastTries?: ((count: number) => void) | undefined;
}

export interface ResultOptions {
  /** Stops waiting: the call throws the signal's reason, and the task continues. Default: it waits until the task ends. */
  readonly signal?: AbortSignal | undefined;
}

export interface ReminderOptions {
  /** Makes the message a reminder: the task gets it after this long, unless it has ended. Default: no delay. */
  readonly delayMs?: number | undefined;
  /**
   * Names the reminder that `delayMs` or `everyMs` sets. A later reminder of this name to the same task replaces it, and `cancelReminder`
   * removes it. Default none.
   */
  readonly reminder?: string | undefined;
  /**
   * With `reminder`: repeats it at this interval, which is also the default of `delayMs`. A repetition is skipped while the previous
   * message is unread. Default: once.
   */
  readonly everyMs?: number | undefined;
}

export interface SendOptions extends ReminderOptions {
  /**
   * A message to the same address with the same key is stored once, until an hour (`idempotencyWindowMs`) after its recipient has ended. A
   * fleet that is short of space evicts old keys earlier. Default none.
   */
  readonly idempotencyKey?: string | undefined;
}

/** The options of a request. A repeat with the same `idempotencyKey` gets the first answer. */
export interface TaskRequestOptions extends Omit<SendOptions, keyof ReminderOptions>, WaitForOptions {}

/** The reply to `send`: the task that got the message, the message's number there, and whether it started the task. */
export type Receipt = ReceiptView;

/** By default, a retry continues after the task's last completed step. */
export interface RetryOptions {
  /** Discards the task's journal and checkpoints, and cancels its open children, so that it starts from the beginning. Default false. */
  readonly fresh?: boolean | undefined;
  /**
   * Runs the task again from the step of this name. That step, and all steps that ended after it, run again with new idempotency keys.
   * Their children are cancelled, and the messages that they received become unread. This also works for a suspended task.
   */
  readonly from?: string | undefined;
  /**
   * Runs the failed step of this name again, with the same idempotency key, although the journal has its failure. No other step is
   * repeated. Default none.
   */
  readonly only?: string | undefined;
  /**
   * Drops the message that made the task fail. If the task failed with `ChildFailed`, children that cannot be retried are submitted anew.
   * Default false.
   */
  readonly skip?: boolean | undefined;
  /**
   * With `skip`, drops the actor's call that has this number, even while the call runs or waits. Throws `CONFLICT` if it has ended. The
   * actor keeps its state and its other calls. Default none.
   */
  readonly call?: number | undefined;
  /**
   * Retries the task even if its `onFailure` hook is still open or has begun a step. Such a hook may have undone the task's work. The hook
   * itself can retry the task without this option. Default false.
   */
  readonly despiteHook?: boolean | undefined;
  /**
   * Opens a new approval vote if the previous one expired and nobody had rejected it. This also applies to children that are retried with
   * the task. Default false.
   */
  readonly askAgain?: boolean | undefined;
  /**
   * Makes an extra try at once if the task, or a task that it waits for, is in backoff. It does not shorten a delay from `retryAfter` or
   * from your own `backoff`, and has no effect on a failed task. Default false.
   */
  readonly now?: boolean | undefined;
  /**
   * Runs the steps that a cancelled run lists as `unfinished`, and what follows them. It cannot be combined with other options. Default
   * false.
   */
  readonly finish?: boolean | undefined;
  /** Gets each warning, for example that the task's parent no longer waits for it. Default: the fleet's log gets them. */
  readonly onWarning?: ((warning: string) => void) | undefined;
}

/** Strips the `tasks.0` prefix from the error's field paths, since the caller submitted a single task. */
export function asOfOne(error: unknown): unknown {
  return renamed(error, (field) => field.replace(/^tasks\.0\.?/, '') || 'task');
}

/** Returns the result. Throws `CONFLICT` if the task failed or was cancelled. */
export function resultOf<Result>(outcome: TaskOutcome<Result>): Result {
  if (outcome.status === 'completed') return outcome.result;
  const { id, status, error } = outcome;
  throw new ConclaveError('CONFLICT', `task ${id} is ${status}: ${errorText(error)}`, { cause: error });
}

/** The options of `fleet.submitToEach`. */
export interface EachOptions extends TaskOptions {
  /**
   * Ids of the agents that each get a task, even if they are not in the fleet now. Each task waits for its agent until `expiresMs`.
   * Default: all that can run it now.
   */
  readonly agents?: readonly string[] | undefined;
}
