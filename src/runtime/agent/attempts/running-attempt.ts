/** The state of an attempt that this agent has accepted and not yet ended. */
import { attemptKey } from '../../../domain/base/state.ts';
import type { RequestCounts } from '../../messaging/micro-service.ts';
import type { Problem } from '../../../domain/base/errors.ts';
import type { TaskId } from '../../../domain/base/ids.ts';
import type { Cancellation, WorkflowInput } from '../../../wire/messages/workflows.ts';
import type { Abort, Assignment, WorkMessage } from '../../../wire/messages/work.ts';
import type { Progress } from '../../heartbeats/progress.ts';
import type { TimerHandle } from '../../../ports.ts';
import type { WorkflowAttempt, Interruption, Listener } from '../workflows/workflow-attempt.ts';
import type { AgentReport } from '../reports/reports.ts';
import type { AttemptHooks } from './attempt-hooks.ts';
import type { RunningTask } from './running-task.ts';

export interface RunningAttempt {
  listener?: Listener;
  /** The leader has told of a message before there was a `listener`. */
  hasMail?: true;
  readonly id: TaskId;
  readonly attempt: number;
  readonly assignment: Assignment;
  /** Created lazily, when the signal is read or aborted: it costs more than the rest of a short attempt. */
  abort: AbortController | null;
  progress: Progress | null;
  readonly startedAt: number;
  /** The same moment on `Clock.ledgerClock`. */
  readonly startedOnLedgerClock: number;
  /** The leader's ledger time when it sent the assignment. */
  readonly sentAt: number;
  /** The work message's `format` and `reachableFormat`. */
  readonly formats: Formats;
  /** Set by a typed handler with exact values: the options with which its result is written. */
  exactType: object | undefined;
  /** Created before the handler starts if the task has durable state, and otherwise on first use. */
  durable: (WorkflowAttempt & JournalControl) | null;
  isStartReported: boolean;
  /** Null once it no longer waits for its turn. */
  batch: Batch | null;
  /** The handler has been called. */
  hasBegun?: boolean;
  /** Those of its handler's type, once that has been called. */
  counts: RequestCounts | undefined;
  /** The leader has aborted it, so readers get none of its further output. */
  isRevoked?: true;
  /** It has `durable` only to commit tags, so its task is still a plain one. */
  hasOnlyTagged?: boolean;
  interruption?: Interruption;
  /** The handler has read its signal. */
  isSignalTaken?: true;
  /** A cancellation has aborted that signal. */
  isSignalCancelled?: boolean;
  /** Of a cancelled child that may still finish. `end` aborts it now. */
  grace?: { readonly timer: TimerHandle; readonly end: () => void } | undefined;
  /** Why the attempt has ended without its handler. A signal that is created later is aborted from the start. */
  leftBecause?: Error;
  /** Set when the handler begins, if the agent has hooks or traces. */
  hooks?: AttemptHooks;
}

/** Calls the handler of an attempt synchronously, and returns or throws what that does. It may set `hooks`. */
export type Surround = (running: RunningAttempt, task: RunningTask, handler: () => unknown) => unknown;

export function runningAttemptOf(
  assignment: Assignment,
  received: Pick<RunningAttempt, 'startedAt' | 'startedOnLedgerClock' | 'sentAt' | 'formats'>,
): RunningAttempt {
  return {
    id: assignment.id as TaskId,
    attempt: assignment.attempt,
    assignment,
    abort: null,
    progress: null,
    counts: undefined,
    startedAt: received.startedAt,
    startedOnLedgerClock: received.startedOnLedgerClock,
    sentAt: received.sentAt,
    formats: received.formats,
    exactType: undefined,
    durable: null,
    // Nothing is reported of an attempt that waits for its payload, so its run timeout does not begin.
    isStartReported: assignment.largePayload !== undefined || assignment.isStarted === true,
    batch: null,
  };
}

export type Formats = Required<Pick<WorkMessage, 'format' | 'reachableFormat'>> & {};

/** What the agent tells a durable attempt. */
export interface JournalControl {
  /** Calls `run` once the task's whole state is here, or ends the attempt if it cannot be fetched. */
  load(input: WorkflowInput, run: () => void): void;
  /** Ignored if the attempt has already suspended or failed. `report` is null if it has been sent. */
  handlerEnded(report: AgentReport | null): void;
  /** The leader's answer to the commit in flight. `refusal` is null if it was recorded. */
  answered(refusal: Problem | null): void;
  /** The leader's notice of a cleanup, which may be repeated. */
  cancelled(cancellation: Cancellation): void;
  /** No further commit of this attempt can be recorded. */
  close(reason: string): void;
}

/** Attempts that were accepted together. */
interface Batch {
  /** Number of handlers that have not been called yet. */
  waiting: number;
  /** Calls the remaining handlers. */
  readonly timer: TimerHandle;
}

/** Nearly all attempts are first attempts, so their key is the task id, which saves a string allocation. */
export function keyOf(id: string, attempt: number): string {
  return attempt === 1 ? id : attemptKey(id, attempt);
}

/** Whether what the handler returns may be the result of half its work. */
export function hasStoppedHandler({ isSignalTaken, isSignalCancelled }: RunningAttempt): boolean {
  return isSignalTaken === true && isSignalCancelled === true;
}

export function stop(running: RunningAttempt, why: Abort, isVisible: boolean): void {
  const { reason } = (running.interruption ??= {
    reason: new Error(why.reason),
    isVisible,
    isCancellation: why.cause === 'cancelled',
  });
  if (why.cause === 'cancelled') running.isSignalCancelled = true;
  (running.abort ??= new AbortController()).abort(reason);
  running.durable?.supervisor?.aborted(reason);
}

/** A new promise each time: a shared one would keep every suspended handler in memory. */
export function forever(): Promise<never> {
  return new Promise(() => undefined);
}
