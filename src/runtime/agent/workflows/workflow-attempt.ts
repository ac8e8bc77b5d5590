/**
 * The primitive under steps and statecharts: what an attempt was given, and how it saves and suspends. Values are plain here; the
 * runtime checks them and converts them to their stored form.
 */
import type { JournalEntry } from '../../../domain/workflows/workflows-model.ts';
import type { Blame } from '../../../domain/base/events.ts';
import { ConclaveError } from '../../../domain/base/errors.ts';
import {
  type InstanceInput,
  type Cancellation,
  type Changes,
  type MailboxMessage,
  type Wake,
} from '../../../wire/messages/workflows.ts';
import type { TryEnd, TryToken } from '../../output/agent-output.ts';
import type { RunningTask } from '../attempts/running-task.ts';
import type { AttemptHooks } from '../attempts/attempt-hooks.ts';
import type { AssignedSource, SourceReading } from '../../../wire/messages/source-work.ts';
import { contextKey } from '../../../lib/context-key.ts';
import type { LoggedTry } from '../../messaging/try-log.ts';
import type { TaskIndex } from '../../../domain/base/task-index.ts';

export interface SavedValue {
  /** The attempt's own copy. */
  readonly value: unknown;
  /** Where the value is more than its JSON: see `src/values/exact.ts`. */
  readonly marks?: string | undefined;
  readonly kind?: string | undefined;
  readonly journal?: JournalEntry | undefined;
  /** Of work that has ended: how long it took, or else, for a step without a journal entry, when it ended. */
  readonly tookMs?: number | undefined;
  readonly at?: number | undefined;
  /** The stored form, which a change to `value` does not affect. A step or wait may lack it. */
  readonly stored: unknown;
}

/** The layer that runs a handler's steps, and so decides what the handler's end means. */
export interface Supervisor {
  /** Resolves with the task's result once the work that the handler left is done. Never settles if the attempt ends otherwise. */
  returned(result: unknown): Promise<unknown>;
  /** Must fail the attempt, unless it has ended. Returns `postponed` if other branches of a cancelled handler clean up before that. */
  threw(thrown: unknown): 'postponed' | undefined;
  /** A failure or a hand-back is reported only when the returned work has settled, or after ten seconds. */
  unfinished(): Promise<void> | null;
  /** The agent is leaving, and begins no more steps: see `WorkflowAttempt.shouldHandBack`. */
  leaving?(): void;
  /** See `WorkflowAttempt.interruption`. */
  aborted(reason: Error): void;
  /** Nothing more of the attempt can be stored. */
  ended(reason: Error): void;
}

/** A handler that stays alive while its task is suspended. If it is dropped instead of resumed, its `Supervisor` gets `ended`. */
export interface ParkedHandler {
  canResume(attempt: number): boolean;
  /** Its `WorkflowAttempt` now stands for the next attempt, except that `saved` is as it was. */
  resume(): void;
}

/** `isFinal`: the task's retries must not follow. */
export type AttemptBlame = Blame & { readonly isFinal?: true };

/** Why the runtime has aborted an attempt's signal. */
export interface Interruption {
  readonly reason: Error;
  /** The task was cancelled or ran too long, which its handler may see. Otherwise its agent is leaving, or has lost it. */
  readonly isVisible: boolean;
  readonly isCancellation: boolean;
}

/** The unread messages that were stored after an attempt's assignment. */
export interface LaterMessages {
  readonly messages: readonly MailboxMessage[];
  /** The ledger time up to which there are no others. */
  readonly at: number;
  /** Replaces the attempt's field of that name. */
  readonly deliveredUntil?: number | undefined;
  /** The attempt's `Listener` will be told of the next one. */
  readonly isWatched: boolean;
}

/** What waits for messages while its attempt runs. */
export interface Listener {
  /** There may be later messages to fetch. */
  onMessage(): void;
  /** For a statechart's callback or observable: its agent is leaving, and waits for it to hand the task back. */
  onLeave?(): void;
  /** Only of a source. Called for each heartbeat. */
  reading?(): SourceReading;
}

/** `saved`, `messages` and `open` describe the task at the assignment. The attempt's own commits do not change them. */
export interface WorkflowAttempt {
  /** From 1. */
  readonly number: number;
  /** An earlier attempt has ended without telling how far it got. */
  readonly followsLoss?: boolean | undefined;
  /** See the assignment's field. */
  readonly keepsSlotInShortSleeps?: boolean | undefined;
  /** Ledger time of the assignment. Every message stored before it is in `messages`. */
  readonly at: number;
  /** Estimated ledger time, never before `at`. */
  now(): number;
  /** How often the task was retried with `from` or `fresh`. Steps that run again then get new keys. */
  readonly generation: number;
  /** The generation that its latest retry with `fresh` began, or 0. */
  readonly freshGeneration: number;
  /** `now`: the pauses between tries are over, for an extra try. `manual`: the tries of each step also begin afresh. */
  readonly retry?: 'now' | 'manual' | undefined;
  /** Names the work that the recipient of this request kept trying when its time was up, if the leader knew of any. */
  failingBehind(request: string): string | undefined;
  /** Tells the agent's log that a step pauses after a failed try. */
  logFailedTry(failed: Omit<LoggedTry, 'task' | 'type' | 'at'>): void;
  /** Absent unless the agent has hooks or traces. */
  readonly hooks?: AttemptHooks | undefined;
  /** Upper bound of what the leader adds to each child, which inherits the submitter of the task or its current call, and what that carries. */
  readonly carriedBytes?: number;
  /** What its step keys derive from, unless that is its id. */
  readonly keySeed?: string | undefined;
  /** Ledger time at which the task began, which is the same in every attempt. */
  readonly startAt: number;
  readonly saved: ReadonlyMap<string, SavedValue>;
  /** The handler has read `context.saved`. */
  isSavedRead: boolean;
  /** Unread messages, in ledger order. */
  readonly messages: readonly MailboxMessage[];
  /** Number of the latest message that it is shown, read or not. */
  readonly shown: number;
  /** The ledger time up to which `messages` has what its sources deliver. Absent if its timers wait for no source. */
  readonly deliveredUntil?: number | undefined;
  /** Never settles if the attempt ends first. `heldAt` is the time of a timer that waits for a source. */
  fetchMessages(after: number, heldAt?: number): Promise<LaterMessages>;
  /** The fleet's ledger format. */
  readonly format: number;
  /** The format to which a commit could raise the fleet. */
  readonly reachableFormat: number;
  /** What an earlier attempt passed to `reportLate`, if this one must wait for it. */
  readonly late: string | null;
  /** Wakes the task after this attempt has suspended it, because a branch has reached a step since. */
  reportLate(step: string): void;
  /** Keys of the open children and votes. */
  readonly open: ReadonlySet<string>;
  /** The version of the handler that runs this attempt. */
  readonly version: number;
  /** The version that first ran the task. */
  readonly startVersion: number;
  /** An operator has lowered the task's version, so this agent may continue from what a higher one stored. */
  readonly isLowered: boolean;
  /** The versions that had begun and last run the task when it was lowered, if it has only waited since. */
  readonly beforeRollback: { readonly start: number; readonly ran: number } | undefined;
  /** The lower version that ran the previous attempt, if that was lost. */
  readonly lostVersion: number | undefined;
  /** The task was submitted with `values: 'exact'`. */
  readonly isSubmittedExact?: boolean | undefined;
  /** Set if the handler's type has `replay: 'strict'`. */
  isStrict?: boolean;
  /** Digests of the stored statecharts of the task's type. */
  readonly charts: readonly string[];
  /** Resolves with the stored statechart of this version as JSON, if the leader has it. Never settles if the attempt ends first. */
  fetchChart(version: number): Promise<string | undefined>;
  /** Only for an instance of a statechart. */
  readonly instance: InstanceInput | undefined;
  /** Only for the task of a source, or of a message that it has refused. */
  readonly source?: AssignedSource | undefined;
  /** For a workflow: from now on, the index in this holder is stored with each journal entry, suspension and result. */
  keepIndex?(holder: { readonly current: TaskIndex }): void;
  /** Lets the agent take other work while this attempt only waits. */
  freeSlot(): void;
  /** Stores the tags before every later commit and before the attempt's end. Throws `INVALID`. */
  tag(tags: readonly string[]): void;
  /**
   * Resolves when the ledger has the changes. Rejects with `INVALID`, `TOO_LARGE` or another refusal, with `CONFLICT` if the attempt
   * is stale, and with `RetryLater` if a temporary refusal persists. `isBarrier`: later commits must not be stored without this one.
   * After its `RetryLater` they get the same, and results of steps are held together with it.
   */
  commit(changes: Changes, isBarrier?: boolean): Promise<void>;
  /** Ends the attempt and frees its slot. Never settles. A refusal fails the attempt with its error. */
  suspend(changes: Changes, wake: Wake, handler?: ParkedHandler): Promise<never>;
  /** The task has saved so much that the agent keeps that, and the leader prefers this agent for its next attempt. */
  readonly mayPark?: boolean;
  /** What the handler's task says of the present attempt. */
  readonly numbers: Pick<RunningTask, 'attempt' | 'attemptToken' | 'fencingToken'>;
  /** Throws the `INVALID` or `TOO_LARGE` with which this agent would refuse to send the changes. */
  check(changes: Changes): void;
  /** Sets the changes that are stored with the result when the handler returns. */
  completeWith(changes: Changes): void;
  /** Ends the attempt as if the handler had thrown `error`, where the handler cannot catch it. Never settles. */
  fail(error: unknown, blame?: AttemptBlame): Promise<never>;
  /** Says what is at fault, for a handler that is about to throw. */
  blame(blame: AttemptBlame): void;
  /** The agent is leaving, so its program may have closed what a step needs. */
  readonly isLeaving: boolean;
  /** The agent is leaving, and a step that starts now might not be saved in time. */
  readonly shouldHandBack: boolean;
  /** Ends the attempt without using a retry, so that another agent continues. Never settles. */
  handBack(): Promise<never>;
  readonly interruption: Interruption | null;
  /** Aborts the handler's signal for the cancellation. `renews`: the context gets a new one. */
  abortSignal(reason: Error, options?: { readonly renews: boolean }): void;
  /** The handler has taken a signal that the cancellation has aborted. */
  readonly hasStoppedHandler?: boolean;
  /** Only while a child without a cleanup may go on after its cancellation: interrupts it now. */
  readonly endGrace?: (() => void) | undefined;
  /** See `Clock.afterMicrotasks`. */
  afterMicrotasks(run: () => void): void;
  /** See `Clock.expectRejections`. */
  expectRejections(): void;
  /** Returns the function that stops the timer. A simulation skips idle time only on the ledger's clock. */
  setTimer(ms: number, clock: 'ledger' | 'local', run: () => void): () => void;
  /**
   * Tells of a likely mistake in the handler, in the agent's log and in the task's. The task's log leaves out what a replay repeats, so
   * set `isAboutReplay` for a warning that the first run cannot have given.
   */
  warn(text: string, options?: { readonly isAboutReplay: boolean }): void;
  /** A random number in [0, 1). */
  randomness(): number;
  /** The handler has returned, thrown, suspended or failed. Nothing more may begin. */
  readonly isEnding: boolean;
  /** How many bytes of values and payloads one report can safely carry. A single value may be larger. */
  readonly changesBytesMax: number;
  supervisor: Supervisor | null;
  /** Set once the task is cleaning up: from the assignment, or when the leader's notice arrives. */
  readonly cancellation: Cancellation | null;
  /** Called when `cancellation` is set during the attempt. The runtime does not abort the handler's signal for it. */
  onCancellation: (() => void) | null;
  /** Called when the attempt has known of `cancellation` for the time of its grace. Without it, a workflow's signal is aborted then. */
  onGraceEnded?: () => void;
  /** The task of a statechart's callback or observable is told of every message, and any other of the first one after each fetch. */
  listen(listener: Listener): void;
  /** True while saved steps remain to be replayed. Output from outside a step is withheld then. */
  isReplaying: boolean;
  /** Publishes the withheld output if it `isNew`, and otherwise discards it because readers have it from an earlier attempt. */
  settleWithheld(isNew: boolean): void;
  /** Returns the token of the step's try that the calling code runs in, or null outside steps. */
  writer: (() => TryToken | null) | null;
  /**
   * `saved`: call just before the commit that stores the step's result or failure. `withdrawn`: the try failed and the step will be
   * tried again, so readers discard its output. A try that never gets `saved` runs again in the next attempt.
   */
  tryEnded(token: object, end: TryEnd): void;
  /** Null unless the task has used retries. It must be told of every step that the handler asks for. */
  readonly failingPlace: { asked(step: string): void } | null;
  /** Returns the names of the steps that are running, for heartbeats. */
  runningSteps: (() => readonly { readonly name: string; readonly startedAt: number }[]) | null;
}

/** The attempt behind a handler's second argument. It is created on first use. */
export function workflowOf(context: object): WorkflowAttempt {
  const attempt = (context as { readonly [contextKey]?: { workflow?(): WorkflowAttempt } })[
    contextKey
  ]?.workflow?.();
  if (attempt !== undefined) return attempt;
  throw new ConclaveError(
    'INVALID',
    'this handler needs the context that its agent passed; a wrapper must hand it on whole, as in { ...context }',
  );
}
