/**
 * The context shared by all decisions. A `decide…` function reads the state and either refuses, before emitting anything, or emits
 * events. Each event is applied immediately, so the next line sees its effect. All events of one decision go into one entry (I2).
 * Time, randomness and soft state come from the context; the events record the outcome.
 */
import type { JsonText } from './stored-value.ts';
import type { Asked, LedgerEvent, TaskError } from './events.ts';
import { problem, type ErrorCode, type FieldProblem, type Problem } from './errors.ts';
import type { AgentId, TaskId } from './ids.ts';
import type { Settings } from '../settings/settings.ts';
import type { FleetState, Member, Task } from './state.ts';
import type { DroppedMessage } from '../messages/messages-model.ts';
import type { Calendar, ClockReading } from '../schedules/calendar.ts';
import type { Lookup } from '../archive/addresses.ts';
import type { Announcements } from '../placement/eligibility/ability.ts';
import type { Block } from '../archive/archive-model.ts';
import { taskWeightOf } from './cold-tasks.ts';

/** A cleanup that has thrown or was cut off, or an actor's call that has ended without reaching its recorded effects. */
export type UnfinishedKind = 'cleanup' | 'call' | 'hook';

export interface DecisionContext extends Announcements {
  readonly state: FleetState;
  readonly settings: Settings;
  /** Ledger time of the entry that will hold these events. */
  readonly at: number;
  /** A number in [0, 1), for jitter. */
  randomness(): number;
  /** Last reported health of a member, 0–1. */
  healthOf(id: AgentId): number;
  emit(event: LedgerEvent): void;
  /** Who requested the change, and why. Absent if unknown, or if the fleet acts by itself. */
  readonly asked?: Asked;
  /** By how many bytes the request's entry may exceed the broker's message limit. Default 0. */
  readonly excessBytes?: number;
  /** Reason for rejecting new requests, or null. Retries are still answered. Default: null. */
  refusalOfNew?(): string | null;
  idleBacklog?(): IdleBacklog;
  /** Whether the assigned agent is known to have accepted the task. Default: only the ledger's record counts. */
  isAccepted?(agent: AgentId, task: TaskId): boolean;
  /** The highest ledger format in the member's last heartbeat, or null if none has arrived. Default: null. */
  readonly announcedFormat?: (member: Member) => number | null;
  /** Whether a client waits for the outcome of this task and has not been sent it. Default: none does. */
  readonly isAwaited?: (id: TaskId) => boolean;
  /** The payload of a task that has only its stub, or null if it is lost. Undefined while it is being read; the leader then decides again. */
  readonly coldPayloadOf?: (id: TaskId) => JsonText | null | undefined;
  /** Default: nothing is archived. */
  readonly archive?: ArchiveCapacity;
  /** A temporary refusal if one of these records may be in the archive. The leader then recalls them for the repeat. Default: null. */
  readonly refusalOfArchived?: (lookups: () => readonly Lookup[]) => Refusal | null;
  /** Gives tasks turns at the reserve of a full fleet. Default: no task gets one. */
  readonly capacityQueue?: CapacityKeeper;
  /** Default: no source waits for its own backlog, and no drop of refused messages is logged. */
  readonly sources?: SourceKeeper;
  /** Default: no cycle of waits for capacity in mailboxes is seen. */
  readonly mailboxWaits?: MailboxWaitKeeper;
  /** Default: nobody is warned when a run with `once` loses its name. */
  readonly onceNames?: OnceNames;
  /** Is told of each failed task that a limit drops before its age. Default: nobody is warned. */
  readonly droppedFailures?: { add(type: string, limit: keyof Settings, at: number): void };
  /** The byte limit of the ledger's stream, if it is known. */
  readonly ledgerBytesMax?: number | undefined;
  /** The `max_payload` of the leader's NATS server. Default: unlimited. */
  readonly messageBytesMax?: number;
  /** Evaluates cron expressions. Required by decisions about schedules. */
  readonly calendar?: Calendar;
  /** A digest of a JSON text that ignores the order of keys. Default: no submit is taken for a repeat by its payload. */
  readonly digestOfJson?: (text: JsonText) => string;
  /** Is told of a repeat that only a key beyond its window has caught. `type` is null for a proposal. */
  logLateRepeat?(type: string | null): void;
  /** Default: no task or call gets a seed for its step keys. */
  readonly seeding?: Seeding;
  /** The latest reading of the NATS server's clock in this term. Default: none yet. */
  readonly clockReading?: ClockReading | null;
  /** Logs a dropped message once the decision is committed. */
  logDropped?(message: DroppedMessage): void;
  /** Reports work that was given up half-way, so that what it has done or should have undone may still be in effect. */
  reportUnfinished?(kind: UnfinishedKind, task: Task, reason: string): void;
  /** Counts the task's current attempt against its agent. An event does not say whether an error was final, so placement cannot observe this. */
  readonly countFailure?: (task: Task, error: TaskError, at: number) => void;
  /** Marks the start of a separate decision, which may go into another entry. `bytes` adds to its estimated size. */
  mayBreak?(bytes?: number): void;
}

/** The leader's soft state of sources. */
export interface SourceKeeper {
  /** Why the source must wait for the work that it has caused, or null. */
  refusalOfBacklog(context: DecisionContext, source: string): Refusal | null;
  /** Call with the verdict on each commit of a source, once its events are emitted. */
  noteCommit(task: Task, refusal: Refusal | null): void;
  /** Whether the latest commit of its running attempt was refused because the fleet is full. */
  lacksRoom(source: string): boolean;
  /** Call before `limit` drops these tasks. */
  noteDrops(ids: readonly TaskId[], limit: string): void;
}

/** What the leader knows of the capacity that archiving makes in memory. */
export interface ArchiveCapacity {
  /** Whether the fleet archives what exceeds memory. If not, the other members mean nothing. */
  readonly isUsable: boolean;
  /** The ended runs that are about to be archived if their capacity is needed. */
  readonly leaving: { readonly tasks: number; readonly bytes: number };
  /** The runs that cannot be archived, oldest first. Null while archiving can make more capacity than `leaving`. */
  droppableRuns(): Iterable<TaskId> | null;
  /** It does not depend on `isUsable`. Default: a run loses its name when it is dropped. */
  readonly names?: KeptNames;
}

/** See `src/domain/retention/kept-names.ts`. */
export interface KeptNames {
  readonly isUsable: boolean;
  /** How many of the archived runs are in blocks of reduced ones. */
  readonly reducedRuns: number;
  isReducing(id: TaskId): boolean;
  reduceRun(id: TaskId): void;
  /** Drops these live rows, by default all, and reduces those that keep their names. */
  reduceRows(block: Block, rows?: readonly number[]): void;
}

/** See `src/domain/step-keys/seeds.ts`. */
export interface Seeding {
  /** In base64url. */
  readonly sha256: (text: string) => string;
  /** Random. A restore ends the term, and within a term no call number repeats, so all of its calls can share one salt. */
  readonly termSalt: string;
}

/** See `src/domain/retention/short-lived-names.ts`. */
export interface OnceNames {
  /** Runs with `once` have lost their names. `endedAt` is the latest of their ends. */
  dropped(runs: { readonly type: string; readonly endedAt: number }, limit: keyof Settings, at: number): void;
}

/** What a task needs and a full fleet does not have. */
export type Shortfall = 'bytes' | 'tasks';

/** A report that found no capacity in a mailbox. Its functions answer for the present state. */
export interface MailboxWait {
  readonly attempt: number;
  /** The key of its first recipient's backlog. */
  readonly line: string;
  hasCapacity(): boolean;
  /** The actors that must end their current call before it has capacity. */
  blockers(): readonly Task[];
}

/** By sender. See `src/domain/messages/mailbox-waits.ts`. */
export interface MailboxWaitKeeper {
  get(id: TaskId): MailboxWait | undefined;
  set(id: TaskId, wait: MailboxWait): void;
  delete(id: TaskId): void;
}

/** The tasks that a commit adds. `others` outlive the task that starts them, and may come with children. */
export type AddedTasks = 'none' | 'children' | 'others';

export interface CapacityKeeper {
  /** Whether tasks wait for bytes, and have not been called yet. */
  readonly hasQueueForBytes?: boolean;
  /** Whether a task that lacks capacity may use the reserve. */
  admits(task: Task, lack: Shortfall, adds: AddedTasks, at: number): boolean;
  /** What the task's running attempt was last refused for, if it was. */
  refusedFor(id: TaskId): Shortfall | undefined;
  /** The task's agent holds a value of this size, which the value stream has not taken. */
  awaitStream?(task: Task, bytes: number, at: number): void;
}

export interface Refusal {
  readonly kind: 'refused';
  readonly problem: Problem;
}

export type Verdict<T> = { readonly kind: 'accepted'; readonly value: T } | Refusal;

export function accepted<T>(value: T): Verdict<T> {
  return { kind: 'accepted', value };
}

export function refused(code: ErrorCode, message: string, fields?: readonly FieldProblem[]): Refusal {
  return { kind: 'refused', problem: problem(code, message, fields) };
}

/** `LIMIT_REACHED` where waiting does not help, so that the caller does not retry. */
export function refusedLastingly(message: string): Refusal {
  return { kind: 'refused', problem: { code: 'LIMIT_REACHED', message, isLasting: true } };
}

/** What counts against `tasksMax` and `keptBytesMax` when new work is admitted. */
export function stayingIn({
  state,
  archive,
}: Pick<DecisionContext, 'state' | 'archive'>): ArchiveCapacity['leaving'] {
  const { tasks = 0, bytes = 0 } = archive?.isUsable === true ? archive.leaving : {};
  return { tasks: taskWeightOf(state) - tasks, bytes: state.bytes.kept - bytes };
}

/** Reason for rejecting new work because `keptBytesMax` is reached, or null. */
export function bytesLimitOf(context: DecisionContext): string | null {
  const { keptBytesMax } = context.settings;
  if (stayingIn(context).bytes < keptBytesMax) return null;
  return `the fleet has reached its limit of ${keptBytesMax} bytes of tasks, proposals and keys (keptBytesMax)`;
}

/** What the leader knows of the idle tasks that are still in memory. */
export interface IdleBacklog {
  readonly bytes: number;
  /** Only the end of tasks, or a larger stream, can free space for them. Otherwise the stream takes them sooner or later. */
  readonly isStreamFull: boolean;
}

/** Whether the request gives a reason, and another one than the record has. */
export function hasNewReason({ asked }: DecisionContext, { reason }: Asked): boolean {
  return (asked?.reason ?? reason) !== reason;
}
