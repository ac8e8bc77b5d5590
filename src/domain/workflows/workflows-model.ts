/**
 * The events of tasks that wait, and the part of their state that is not in a task. What a task saved and was sent is in
 * `Task.durable` (`workflow-state.ts`).
 */
import type { TaskError } from '../base/task-error.ts';
import type { FailureClass } from '../base/failure-class.ts';
import { defineModel } from '../base/feature-model.ts';
import { column, rowOf } from '../base/rows.ts';
import { orderedSet, recordMap } from '../base/state-parts.ts';
import type { ProposalId, TaskId } from '../base/ids.ts';
import type { EditOutcome, LedgerValue } from '../base/stored-value.ts';
import type { LoggedCall } from '../base/ended-calls.ts';
import type { Emitted, Series } from '../rooms/rooms-model.ts';
import type { GivenAnswer, RequestFields } from '../answers/answers-model.ts';
import type { Attachments, CallSeed } from '../base/message-fields.ts';
import type { OpenWait } from './waits.ts';
import type { IndexValues, TaskIndex } from '../base/task-index.ts';

/** What wakes a suspended task. Only messages that its last attempt was not shown count. */
export interface WakeCondition {
  /** Ledger time. */
  readonly at?: number;
  /** Sent messages, by their type. Default `any`. */
  readonly messages?: 'any' | readonly string[];
  /** The outcomes of children and votes. Default `any`; `all` waits until none is open. */
  readonly children?: 'any' | 'all' | 'none';
  /** Only of an actor between its calls: it ends when it has been idle for this long. */
  readonly idleMs?: number;
  /** A step pauses between two tries, and its next try may come early: see `tasks/early-tries.ts`. */
  readonly isRetry?: true;
  /** `at` has passed, and the timer waits for a source: see `sources/delivered-until.ts`. */
  readonly isHeld?: true;
}

export interface NamedValue<Value> {
  readonly name: string;
  readonly value: Value;
  readonly kind?: string;
  readonly tookMs?: number;
  /** Ledger time at which a step without `journal` ended, which is kept in place of that of its save. */
  readonly at?: number;
  readonly journal?: JournalEntry;
}

/** What an event has in place of a step's `tookMs` and `at`: see `step-times.ts`. */
interface StepTimes {
  /** The duration. */
  readonly ms?: number;
  /** The end, in milliseconds since the assignment of the attempt. */
  readonly to?: number;
}

/**
 * A value in an event. With `copies`, it and `value` are a `TextEdit` of the text that it replaces.
 * If that text is in a base, `bytes` is the size of the new one.
 * If it is a large value, the edit counts bytes, and `large` describes the new one.
 */
export type LoggedValue<Value = LedgerValue> =
  | (NamedValue<Value> & StepTimes & { readonly copies?: undefined })
  | (NamedValue<string> &
      StepTimes & {
        readonly copies: readonly number[];
        readonly bytes?: number;
        readonly large?: EditOutcome;
      });

/** A saved value's place in the history of its workflow, which replay and repair follow. */
export interface JournalEntry {
  /** The highest `order` that the handler had been given when the work began. */
  readonly after: number;
  /** Position of the work's end among the task's ends, from 1. There may be gaps. Absent while the work is open. */
  readonly order?: number;
  /** The step that this failure, part or inner step belongs to. */
  readonly of?: string;
  /** The sent message that the work has read. The value is its data. */
  readonly message?: { readonly number: number; readonly at: number; readonly type: string | null };
  /** Ledger time. */
  readonly startedAt?: number;
  /** Only if the step was tried more than once, or is to be. */
  readonly tries?: number;
  /** The oldest step that was still running at this end. */
  readonly beside?: string;
  /** Digests of the names of further steps that were running, unless an earlier record of the attempt lists them. */
  readonly alsoBeside?: string;
  /** The step ran inside the one that `of` names, or the value was saved inside a step. */
  readonly isInner?: true;
  /** I/O outside steps or a timer led to the work while other work was open. */
  readonly isUnprompted?: true;
  /** A deployment added the work before work that was already recorded. */
  readonly isAdded?: true;
  /** The result holds stored errors. */
  readonly hasErrors?: true;
  /** What the work has declared. Like the next two fields, only in ledger format 11 or later. */
  readonly undo?: UndoNote;
  /** With an undo: the generation in the work's key, unless that is the one with which the run began. */
  readonly generation?: number;
  /** The failure is final, so the undos run if it leaves the handler. */
  readonly isFinal?: true;
  /** Why the work has no result. */
  readonly mark?: JournalMark;
  /** The latest tries that failed and were followed by another, oldest first. An event has only the new ones. */
  readonly errors?: readonly FailedTry[];
}

/**
 * - `timedOut`, `cancelled`, `withdrawn`: a wait ended by its timeout, the task's cancellation or its signal.
 * - `refused`: the schema refused the message or result.
 * - `dropped`: it was still open when the handler returned.
 * - `dormant`: the handler no longer asks for this open wait.
 * - `held`: the message of this `send` has not left yet.
 */
export type JournalMark = (typeof journalMarks)[number];
export const journalMarks = [
  'timedOut',
  'cancelled',
  'withdrawn',
  'refused',
  'dropped',
  'dormant',
  'held',
] as const;

/**
 * - `pending`: the work has an undo, and may have had its side effect.
 * - `commits`: it is a point of no return, and may have had its side effect. Its success forgets the earlier undos.
 * - `refused`: it has an undo or commits, and has had no side effect.
 * - `none`: it has `undo: false`.
 * - `undoes`: it is an undo.
 * - `undone`: every undo has run, and the run ends.
 */
export type UndoNote = (typeof undoNotes)[number];
export const undoNotes = ['pending', 'commits', 'refused', 'none', 'undoes', 'undone'] as const;

export type MoveKind = (typeof moveKinds)[number];
export const moveKinds = ['start', 'event', 'timer', 'actor', 'cancel', 'migration'] as const;

/** Something that an instance of a statechart took, for its history. It leaves out what the state already has. */
export interface InstanceMove {
  /** Default `event`. */
  readonly kind?: MoveKind;
  /** Number of the message that the same changes read. It gives the data, and the defaults of `type` and `at`. */
  readonly message?: number;
  readonly type?: string;
  readonly at?: number;
  /** The leaf states before it. Default: those after the previous move. */
  readonly from?: readonly string[];
  /** Default: `from`. */
  readonly to?: readonly string[];
  /** It caused no transition. */
  readonly isIgnored?: true;
  /** Why the message was no valid event. */
  readonly error?: string;
  /** JSON text, if there is no message. With `bytes`, only the start of a text of that size. */
  readonly data?: string;
  readonly bytes?: number;
  /** The message is from an actor of the SDK, which wraps its values. */
  readonly isWrapped?: true;
  /** Only of an actor's call that has begun a step: see `call-traces.ts`. */
  readonly lastSteps?: readonly CallStep[];
  /** The history keeps the `as` of the call. */
  readonly keepsCaller?: true;
  /** The indexed fields that it has changed, with their new values. The leader sets it. */
  readonly changed?: IndexValues;
}

/** A move as an agent reports it. */
export interface ReportedMove extends Omit<InstanceMove, 'changed'> {
  /** The index after it. Default: that after the next move or, for the last move, that of the report. */
  readonly index?: TaskIndex;
}

/** The states and index of a task, as far as they differ from the previous place. A task without an index has no values. */
export type Waypoint = readonly [states: readonly string[] | null, index?: IndexValues];

/** `unfinished`: it was withdrawn, or still open when its call ended. */
export const callStepStatuses = ['done', 'failed', 'timedOut', 'unfinished'] as const;

/** A step or wait of a call that has ended. */
export interface CallStep {
  readonly name: string;
  readonly status: (typeof callStepStatuses)[number];
  readonly tookMs?: number;
}

/** A `TaskRequest`, from which a message starts a task. Only its payload is read when events are applied. */
export interface Start<Payload = LedgerValue> {
  readonly payload: Payload;
}

/** A step, wait, child or message of a workflow. */
export interface NamedOperation {
  /** A key of `stepKinds`, if it is known. */
  readonly kind?: string;
  readonly name: string;
}

/** Why an attempt could not follow the task's records, and when to offer the task again. */
export interface Decline {
  readonly message: string;
  /** The first record that the replay did not reach. */
  readonly expected?: NamedOperation;
  /** What the handler began in its place. Absent if it ended or stalled. */
  readonly instead?: NamedOperation;
  /** The task is a schedule's run, and its handler is not strict: see `schedules/overlap.ts`. */
  readonly isLenient?: true;
  /** Ledger time from which even a process that has declined the task may get it. */
  readonly offerAt: number;
  /** How long before `offerAt` that time was set. */
  readonly waitMs: number;
}

/**
 * `name`: the task waited for the previous holder of its name. `cleanup`: it was cancelled or has expired. `offer`: it has diverged.
 * `retry`: the pause of a step ends early.
 */
export type WakeCause = (typeof wakeCauses)[number];
export const wakeCauses = [
  'time',
  'message',
  'child',
  'name',
  'cleanup',
  'offer',
  'retry',
  'migration',
] as const;

type OfAttempt = { readonly id: TaskId; readonly attempt: number };

export interface WorkflowEvents {
  /** The changes of one report that concern the task itself. Its children and messages follow in the same entry. */
  'task.saved': OfAttempt & {
    /** Only if the attempt continues. */
    readonly commit?: number;
    readonly values?: readonly LoggedValue[];
    /** Numbers of the messages that were read. */
    readonly read?: readonly number[];
    /** Keys of the children and votes that the task gives up. */
    readonly cancel?: readonly string[];
    /** The proposals that were just opened for the task. */
    readonly votes?: readonly {
      readonly key: string;
      readonly id: ProposalId;
      readonly cancellable?: false;
    }[];
    /** The tasks that were just submitted for it without a parent. Each becomes a message. */
    readonly started?: readonly { readonly key: string; readonly id: TaskId }[];
    readonly cleanupMs?: number;
    /** Its new steps leave the count of failures as it is. */
    readonly keepsFailures?: true;
    readonly note?: string;
    readonly states?: readonly string[];
    /** Only if it changes. Null removes it. */
    readonly index?: TaskIndex | null;
    readonly moves?: readonly InstanceMove[];
    /** Only if the task has made a transition: where it was, and then where each transition has led. */
    readonly places?: readonly Waypoint[];
    /** Only with `places`: each transition is also published on the task's own subject. */
    readonly publishes?: true;
    /** The attempt has fetched the messages up to this number, so they count as shown. */
    readonly shown?: number;
    /** A branch reached this step after the attempt had suspended. The task wakes, and then waits for it. */
    readonly late?: string;
    /** The attempt goes on without its slot. */
    readonly freesSlot?: true;
    /** Only if an instance has read out of order: the number up to which it has read every message. */
    readonly lastRead?: number;
    /** At most one for each open request. */
    readonly answers?: readonly GivenAnswer[];
    /** The requests in `read` that stay open, for a later answer. */
    readonly accepted?: readonly number[];
    /** A plain actor's method for the message with this number is about to begin its first step. */
    readonly call?: number;
    /** That call has ended, and its records go. */
    readonly endsCall?: true;
    /** The calls of an actor among the messages that were read. */
    readonly calls?: readonly LoggedCall[];
    /** The events of those calls. */
    readonly emitted?: Emitted;
    /** The joined fingerprints of the report's children and messages that name no cause: see `effect-counts.ts`. */
    readonly counted?: string;
    /** Comes with the first state of an actor. */
    readonly isActor?: true;
    /** It requests the outcome of task `id`. The event has the `result` if that is in a segment, which `apply` cannot read. */
    readonly awaits?: {
      readonly key: string;
      readonly id: TaskId;
      readonly cancellable?: false;
      readonly result?: LedgerValue;
    };
  };
  'task.suspended': OfAttempt & {
    readonly wake: WakeCondition;
    /** Never beside `waits`. */
    readonly note?: string;
    /** See `WaitList`. */
    readonly waits?: readonly OpenWait[];
    readonly unlistedWaits?: number;
    /** The task began to clean up during this attempt, which did not learn of it. */
    readonly missedCleanup?: true;
    /** The attempt could not follow the task's records. `wake` is then met by nothing. */
    readonly divergence?: Decline;
  };
  'task.woken': { readonly id: TaskId; readonly cause: WakeCause };
  /** A message was sent to the task, which may have failed. The outcomes of children and votes become messages without an event. */
  'task.messaged': Attachments &
    CallSeed & {
      readonly id: TaskId;
      readonly number: number;
      readonly messageType: string | null;
      readonly data: LedgerValue;
      /** If the task ends without reading the message, this starts its successor. */
      readonly start?: Start;
      /** The sender's version of the task's type, if it is above 1. */
      readonly version?: number;
      readonly request?: RequestFields;
      /** The request of a task stays open when that task begins to clean up. */
      readonly cancellable?: false;
      /** The task that sent it, or the client's name if that is known. */
      readonly from?: TaskId;
      readonly by?: string;
      /** A due reminder is `from` its recipient. This is the other task that has set it. */
      readonly setBy?: TaskId;
      readonly dueAt?: number;
    };
}

/** The tasks of one type and name. */
export interface NameRecord {
  /** `nameKeyOf` the type and the name. */
  readonly key: string;
  /** The latest task to get the name. It holds the name until it completes or is cancelled. */
  readonly latest: TaskId;
  /** The task that waits for the holder's end. */
  readonly next: TaskId | null;
  /** When the first of the tasks was submitted that have replaced each other without beginning. */
  readonly burstAt: number;
  /** Only if an actor of the name has emitted an event. */
  readonly series?: Series;
  /** A task before the latest has had the name, and has not freed it: see `leavesNameUnused`. */
  readonly wasUsed?: true;
}

interface VoteOwner {
  readonly proposal: ProposalId;
  readonly task: TaskId;
  readonly key: string;
}

export interface WorkflowsState {
  readonly names: Map<string, NameRecord>;
  /** The open proposals whose decision a task awaits. */
  readonly voteOwners: Map<ProposalId, VoteOwner>;
  /** Suspended tasks that have a reason to wake. The leader wakes them before it sends its next entry. */
  readonly waking: Set<TaskId>;
  /** Open children and votes that their parent no longer wants. The leader cancels them likewise, over as many entries as it takes. */
  readonly orphans: Set<TaskId | ProposalId>;
}

export const nameRow = rowOf<NameRecord>('a name', {
  key: column.text(),
  latest: column.text(),
  next: column.textOrNull(),
  burstAt: column.number,
  series: column.added(),
  wasUsed: column.added(),
});

export const workflowsModel = defineModel<WorkflowEvents, WorkflowsState>()({
  events: {
    'task.saved': { about: 'task', kind: 'task.saved' },
    'task.suspended': { about: 'task', kind: 'task.suspended' },
    'task.woken': { about: 'task', kind: 'task.woken' },
    'task.messaged': { about: 'task', kind: 'task.messaged' },
  },
  state: {
    names: recordMap({
      keyOf: ({ key }) => key,
      row: nameRow,
      copy: 'shared',
    }),
    voteOwners: recordMap({
      keyOf: ({ proposal }) => proposal,
      row: rowOf<VoteOwner>('the owner of a vote', {
        proposal: column.text(),
        task: column.text(),
        key: column.text(),
      }),
      copy: 'shared',
    }),
    waking: orderedSet(),
    orphans: orderedSet(),
  },
});

/** What a try keeps of its error, apart from the message. */
export type TryErrorDetails = Pick<TaskError, 'name' | 'code' | 'causes'>;

/** A try of a step that another has followed. Its log lines have the same `number` and `startedAt`. Times are ledger times. */
export interface FailedTry extends TryErrorDetails {
  /** Default `other`. */
  readonly class?: FailureClass;
  readonly at: number;
  readonly message: string;
  readonly number?: number;
  readonly startedAt?: number;
}

/** A step that has failed, and is being tried again. The times are ledger times. */
export interface FailingStep extends TryErrorDetails {
  readonly step: string;
  /** When it was first tried. */
  readonly since: number;
  /** The message and the time of its latest error. */
  readonly error: string;
  readonly failedAt: number;
}

/** The error of a dropped call in its actor's history, and the reason with which its attempt is aborted. */
export const CALL_DROPPED = 'the call was dropped';
