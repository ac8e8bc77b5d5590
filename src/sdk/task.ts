/** Tasks as a client holds them: what is submitted, and the handle on what became of it. */
import { errorText } from '../domain/model/error-text.ts';
import { ConclaveError, renamed } from '../domain/model/errors.ts';
import type { OutcomeView, TasksPage, TaskView } from '../wire/views.ts';
import type { PageFilter } from './page.ts';
import type { PeopleInput } from './proposal.ts';

export interface TaskInput {
  /** Type of the task. Agents have handlers by type. 1–63 of `A-Za-z0-9_-`. */
  readonly type: string;
  /** What the handler gets: anything that can be sent as JSON, up to `payloadBytesMax` (256 KiB). Default null. */
  readonly payload?: unknown;
  /** From 1 to 10. Tasks with 10 run first. Default 5. */
  readonly priority?: number | undefined;
  /** Only agents with all of these capabilities get the task. Default none. */
  readonly requiredCapabilities?: readonly string[] | undefined;
  /** Free text, like the address that the task is about. Lists can search for it. Default none. */
  readonly target?: string | undefined;
  /** How often a failed task is tried again. Default: this client's `settings.maxRetries`, else the leader's (3). */
  readonly maxRetries?: number | undefined;
  /** An attempt that runs longer is aborted and counts as failed. Default: no limit. */
  readonly runTimeoutMs?: number | undefined;
  /** The task waits for this long before it runs. Default 0. */
  readonly delayMs?: number | undefined;
  /**
   * Your own name for this task. If you submit the same key again while the task is open, or within an hour after it has
   * ended (`idempotencyWindowMs`), you get the first task. `delayMs` may differ.
   */
  readonly idempotencyKey?: string | undefined;
  /**
   * The trace that the task belongs to, as W3C Trace Context writes it. Default: the one that is active, if this client
   * has `openTelemetry`.
   */
  readonly traceparent?: string | undefined;
  /**
   * Who must approve the task before it runs: the fleet, or people. A task that is not approved fails with
   * `NOT_APPROVED`. Default: nobody.
   */
  readonly approval?: TaskApproval | undefined;
}

/** Who must approve a task before it runs: `{}` is the fleet, by half of its votes. */
export interface TaskApproval extends PeopleInput {
  /** Type of the proposal, which voters see with the task as its data. Default `task_approval`. */
  readonly type?: string | undefined;
  /** What voters read. Default: `may a task of type … run?`. */
  readonly description?: string | undefined;
  /** Share of the votes that must take part. Default: `settings.quorum`, this client's or the leader's (0.5). */
  readonly quorum?: number | undefined;
  /**
   * How long the vote may take. Default: `settings.proposalTimeoutMs`, this client's or the leader's (30 s); a day if
   * people are asked.
   */
  readonly timeoutMs?: number | undefined;
  /**
   * Outside voters, who vote beside the agents. Default none.
   * @deprecated The agents can outvote them. To require somebody's approval, use `people`.
   */
  readonly voters?: readonly string[] | undefined;
}

/** What can be said of a task beside its type and payload. */
export type TaskOptions = Omit<TaskInput, 'type' | 'payload'>;

/** Which tasks are meant: those that fit all that it says. */
export interface TaskChoice {
  /** What is to be done. */
  readonly type?: string | undefined;
  /** Id of the agent that has, or had, the latest attempt. */
  readonly agent?: string | undefined;
  /** A capability that the task requires. */
  readonly capability?: string | undefined;
  /** A text in `target`. Capital letters do not matter. */
  readonly text?: string | undefined;
}

/** Which tasks are listed, which part of them, and in which order; the oldest 50 of all, if it says nothing. */
export interface TaskFilter extends TaskChoice, PageFilter {
  /** Status of the task. `open`: all that have not ended. */
  readonly status?: TaskView['status'] | 'open' | undefined;
}
/** A page of tasks, with the counts of all. */
export type TaskPage = TasksPage;

/** How a task ended: with a result, or without one. */
export type TaskOutcome<Result = unknown> = CompletedTask<Result> | UnfinishedTask;

interface EndedTask {
  readonly id: string;
  /** Who had its latest attempt; null: nobody ever. */
  readonly agent: string | null;
  /** Number of its latest attempt; the first is 1, 0: there was none. */
  readonly attempt: number;
}

export interface CompletedTask<Result = unknown> extends EndedTask {
  readonly status: 'completed';
  readonly result: Result;
  readonly error?: never;
}

export interface UnfinishedTask extends EndedTask {
  readonly status: 'failed' | 'cancelled';
  /** Why it failed: of its last attempt, or `NOT_APPROVED`. */
  readonly error?: NonNullable<OutcomeView['error']>;
  readonly result?: never;
}

/**
 * A submitted task. `assigned`, `outcome` and `result` wait as long as it takes, also through elections and lost
 * connections. They throw `NOT_FOUND` when the task does not exist or was dropped, `FORBIDDEN`, and `CLOSED` when the
 * fleet is closed.
 */
export interface TaskHandle<Result = unknown> {
  /** Id of the task. `fleet.handle` makes a handle from it again, in any process. */
  readonly id: string;
  /** The task's status. Throws `NOT_FOUND`. */
  status(): Promise<TaskView['status']>;
  /** Resolves when an agent has the task. Throws `ALREADY_ENDED` when the task ended without one. */
  assigned(): Promise<{ readonly agent: string; readonly attempt: number }>;
  /** Resolves when the task has ended, however it ended. Throws `INVALID` for a result that its schema refuses here. */
  outcome(): Promise<TaskOutcome<Result>>;
  /** The handler's result. Throws `CONFLICT`, with the reason, when the task failed or was cancelled; else as `outcome`. */
  result(): Promise<Result>;
  /** Cancels the task, like `fleet.cancel`. */
  cancel(): Promise<'cancelled' | 'cancelling'>;
}

/** A single task's fields are not in a list for who submitted it. */
export function asOfOne(error: unknown): unknown {
  return renamed(error, (field) => field.replace(/^tasks\.0\.?/, '') || 'task');
}

/** The result, or the reason why there is none as an error. */
export function resultOf<Result>(outcome: TaskOutcome<Result>): Result {
  if (outcome.status === 'completed') return outcome.result;
  const { id, status, error } = outcome;
  throw new ConclaveError('CONFLICT', `task ${id} is ${status}: ${errorText(error)}`, { cause: error });
}
