/**
 * All ledger events, named in the past tense. An entry carries a list of them.
 *
 * I1  An event records an outcome, never inputs to be evaluated again: replay needs no clock, randomness or settings.
 * I2  All events of one decision are in one entry.
 */
import type { TaskError } from './task-error.ts';
import type { FailureHook } from './failure-hook.ts';
import type { FeatureEventFields } from '../fleet/models.ts';
import type { IdRuns } from './id-runs.ts';
import type { AgentId, Incarnation, ProposalId, TaskId } from './ids.ts';
import type { Parent, TaskSpec } from '../tasks/task-spec.ts';
import type { Asked, MessageReceipt, RequestKey } from './request-fields.ts';
import type { attemptEnds, electionCauses, handoverReasons, losses } from './statuses.ts';
import type { LedgerValue } from './stored-value.ts';

export type { Asked, Parent, RequestKey, TaskSpec };
export type {
  Decision,
  People,
  ProposalOutcome,
  ProposalSpec,
  VoteOutcome,
  Voter,
  Weighting,
} from './proposal.ts';
import type { OutputChunk, OutputRecord } from '../output/records.ts';
import type { AnnouncedSource } from './source.ts';
import type { DaemonMove } from './daemon.ts';
import type { DefaultedSpec } from '../tasks/task-spec.ts';

/**
 * The encoding that an agent wants for its inbox. `json` suits agents in any language. This SDK uses `columns`: MessagePack with
 * long lists in the columnar form of `src/wire/encoding/columns.ts`.
 */
export const encodings = ['json', 'msgpack', 'columns'] as const;
export type Encoding = (typeof encodings)[number];

/** The properties that an agent declares when it joins. Lists are sorted and have no duplicates. */
export interface Profile {
  readonly capabilities: readonly string[];
  readonly priority: number;
  /** Maximum number of concurrent attempts of the types that are not in `pools`, at least 1. */
  readonly slots: number;
  /** Only of an agent that was given no `slots`: the types in `handles` that have slots of their own. See `slots.ts`. */
  readonly pools?: { readonly workflows: readonly string[]; readonly actors: readonly string[] };
  readonly electable: boolean;
  readonly labels: Readonly<Record<string, string>>;
  /** Task types it has handlers for; `*`: any. */
  readonly handles: readonly string[];
  /** Default: `json`. */
  readonly encoding?: Encoding;
  /** Its handlers with `onFailure`. Both types of each are in `handles`. Never empty. */
  readonly failureHooks?: readonly FailureHook[];
  /** Likewise, its sources. */
  readonly sources?: readonly AnnouncedSource[];
  /** Its announcement of each type, sorted by type. Absent if it announces nothing. */
  readonly types?: readonly TypeDigest[];
  /** How long it may be silent before it is declared dead. It is stored, because a silent agent cannot tell a new leader. */
  readonly maxSilenceMs?: number;
  /** Only of a sample agent: see `members/sample-agents.ts`. */
  readonly ceded?: CededWork;
  /** It gets only the tasks that need its code: see `placement/eligibility/retirement.ts`. */
  readonly retired?: true;
}

/** What other agents have offered. `types` are left out of `handles`, and `votes` are those without a panel. */
export interface CededWork {
  readonly types: readonly string[];
  readonly seats: readonly string[];
  readonly votes: boolean;
}

/** Names a stored announcement: see `types/types-model.ts`. */
export interface TypeDigest {
  readonly type: string;
  readonly digest: string;
}

export interface Candidate {
  readonly id: AgentId;
  readonly score: number;
}

/** Why an election began. */
export type ElectionCause = (typeof electionCauses)[number];

export type HandoverReason = (typeof handoverReasons)[number];

/** How a new task gets its name. */
export interface Naming {
  /** It waits until the holder has ended. */
  readonly isQueued?: true;
  /** It replaces a task that had not begun: see `NameRecord`. */
  readonly burstAt?: number;
  /** Its predecessor's unread messages start it. Its payload is that of the first, and is not repeated in the event. */
  readonly isRestart?: true;
}

/** What a manual retry discards. */
export interface Discards {
  /** The saved values and the children. */
  readonly fresh?: boolean;
  /** The messages in `dropped` or, without that field, the first unread message. */
  readonly skip?: boolean;
  /** The numbers of the messages that `skip` drops. */
  readonly dropped?: readonly number[];
  /** This step, and what ended after it. */
  readonly from?: string;
  /** The latest failure and the tries of this step, and nothing else. */
  readonly only?: string;
  /** The `Cancelled` of these steps of an unfinished run, which go on as its cleanup. */
  readonly finishes?: readonly string[];
}

export type { ErrorCause, TaskError } from './task-error.ts';

/** The `name` of the error of a task that failed because its children did. */
export const CHILD_FAILED = 'ChildFailed';

/** What a cancelled run has left undone. */
export interface Unfinished {
  /** The last step that each branch was refused, or the waits of a cleanup that ran out of time. */
  readonly steps: readonly string[];
  /** A step may be a compensation or has failed tries, or the cleanup has not ended. */
  readonly needsAttention?: true;
}

/** What made an attempt fail, as its agent reported. */
export interface Blame {
  /** The step or wait that threw. */
  readonly step?: string;
  /** Number of the sent message that the attempt took last, if nothing has come of it. */
  readonly message?: number;
  /** A stored failure ended the handler, so every replay would end in the same way. */
  readonly isStored?: true;
  /** The schema has refused the payload of a task that has recorded nothing, so the handler has not run. */
  readonly isPayload?: true;
  /** The step or child belongs to a cleanup, which a retry continues. */
  readonly isCleanup?: true;
  /** The default tries of the task, of a step or of a child have run out, so the error is no answer. */
  readonly isExhausted?: true;
  /** Only of a plain child: the error leaves open whether it has had its side effect. */
  readonly isInDoubt?: true;
  /** Only in the report that ends a cleanup. It is stored with the task, and not with the attempt. */
  readonly unfinished?: Unfinished;
}

export type AttemptEnd = (typeof attemptEnds)[number];

/**
 * The circumstances of a lost attempt, which determine whether it counts against the task.
 * - `alone`: the agent died while running nothing else.
 * - `beside`: the agent died while running other attempts too.
 * - `forgotten`: the agent is alive but does not know the attempt.
 * - `excused`: the agent was draining, was removed or turned out to be alive, or the task was later retried manually.
 */
export type Loss = (typeof losses)[number];

type OfMember = { readonly id: AgentId };
type OfTask = { readonly id: TaskId };
type OfAttempt = { readonly id: TaskId; readonly attempt: number };

/** The fields of each event, other than `type`. */
interface EventFields extends FeatureEventFields {
  'term.started': {
    readonly cause: ElectionCause;
    readonly candidates: readonly Candidate[];
    /** Time from the suspicion or request until the claim was sent. */
    readonly durationMs: number;
    /** Time without a leader, measured by the winner from the last sign of the previous leader. */
    readonly vacancyMs: number;
    /** Who requested the election, if there was no leader. Otherwise the handover records the requester. */
    readonly by?: string;
    /** Never stored. The reader sets it on a term of format 1. */
    readonly format?: 1;
  };
  /** `by`: who asked for an election. */
  'term.handedOver': { readonly reason: HandoverReason; readonly by?: string };
  /** From here on the ledger is in this format. A release that does not know the event or the format stops. */
  'format.raised': { readonly format: number };
  'member.joined': OfMember & {
    readonly incarnation: Incarnation;
    readonly profile: Profile;
    /** The `task/attempt` keys held by an agent that was wrongly declared dead. These losses are excused. */
    readonly survived?: readonly string[];
  };
  'member.updated': OfMember & Asked & { readonly profile: Profile };
  'member.draining': OfMember & Asked;
  'member.resumed': OfMember & Asked;
  'member.left': OfMember;
  'member.died': OfMember & { readonly reason: string };
  'member.forgotten': OfMember & {
    /** It has an attempt that can still be resumed, so its record moves to `unlisted`. */
    readonly isResumable?: true;
  };
  /** An operator removed the member; a present one has a `member.died` first. It cannot rejoin until `refusedUntil`. */
  'member.removed': OfMember & Asked & { readonly incarnation: Incarnation; readonly refusedUntil: number };
  'request.accepted': {
    readonly request: RequestKey;
    readonly tasks: IdRuns<TaskId>;
    /** Only for messages. */
    readonly receipts?: readonly MessageReceipt[];
  };
  'task.submitted': Naming & {
    readonly task: TaskSpec<LedgerValue | null>;
    readonly key?: RequestKey;
    readonly by?: string;
    /** It takes the place of this task, which has just completed. */
    readonly predecessor?: TaskId;
    /** It inherits the tags of this task, which has started it or is its parent. */
    readonly tagsFrom?: TaskId;
    /** See `TaskVersions`. */
    readonly isFromTask?: true;
    /** See `Task`. */
    readonly keySeed?: string;
    readonly payloadDigest?: string;
    /** The source whose route has submitted it. */
    readonly routedBy?: string;
    /** See `Task`. */
    readonly routedAt?: number;
    /** See `Task`. */
    readonly ownOptions?: readonly string[];
    readonly defaultExpiresMs?: number;
  };
  /** Follows the return of an attempt whose agent has evaluated the type's defaults. `notBefore` is null unless they delay the task. */
  'task.defaulted': OfTask & { readonly changes: DefaultedSpec; readonly notBefore: number | null };
  'task.approved': OfTask & { readonly notBefore: number | null };
  'task.due': OfTask & {
    /** The pause after a failed attempt ends early, and the next attempt uses no retry. */
    readonly isExtra?: true;
  };
  'task.assigned': OfAttempt & {
    readonly agent: AgentId;
    /** The version of the handler that is to run the task, if it is above 1. */
    readonly version?: number;
    /** The agent's highest version of the type, if that is another one. It only marks deployments. */
    readonly agentVersion?: number;
    /** What is assigned for the first time loses its seed: see `step-keys/choice.ts`. */
    readonly dropsSeeds?: true;
  };
  /** An operator has lowered the version that the task needs. Its status stays. */
  'task.lowered': OfTask & Asked & { readonly version: number };
  /** Recorded only for an attempt that runs for a while, has a time limit, or was lost. Short attempts skip it. */
  'task.started': OfAttempt & {
    /** Ledger time at which the attempt began. Default: the entry's time. */
    readonly since?: number;
  };
  'task.completed': OfAttempt & {
    readonly result: LedgerValue;
    /** The task continues under this id, which the next event submits. */
    readonly successor?: TaskId;
    /** The task is an actor that has been idle for its `idleMs`. `attempt` ended with its last suspension. */
    readonly isIdle?: true;
    /** The task kept a refused message, which a retry has delivered. It has had no attempt. */
    readonly isDelivered?: true;
  };
  /** This attempt failed or ran too long; another follows at `retryAt`. */
  'task.attemptFailed': OfAttempt & {
    readonly end: 'failed' | 'timedOut';
    readonly error: TaskError;
    readonly retryAt: number;
    readonly blame?: Blame;
    /** The handler asked to run again later, so the attempt uses no retry. */
    readonly isDeferred?: true;
    /** The attempt uses one of the task's default tries, and none of its `maxRetries`. */
    readonly isPatient?: true;
    /** With `isPatient`: the error is an invalid request. */
    readonly isInvalid?: true;
    /** The handler has not returned yet and keeps its slot. */
    readonly lingers: boolean;
  };
  /** The attempt was lost and the task is requeued. Counts as a failure if it had started and was `alone` or `forgotten`. */
  'task.attemptLost': OfAttempt & {
    readonly reason: string;
    readonly loss: Loss;
    /** Only of a daemon: the end of its backoff. */
    readonly retryAt?: number;
  };
  /** A daemon's handler is told to stop. Its attempt is returned when it has, or at `stopBy`. */
  'task.moving': OfAttempt & DaemonMove & { readonly stopBy: number };
  /** A daemon with `progressTimeoutMs` has reported progress late enough to make its attempt stable. */
  'task.stabilized': OfAttempt;
  /** The attempt was handed back, before or while running. It does not count against `maxRetries`. */
  'task.attemptReturned': OfAttempt & {
    /** Why it was taken back from an agent that is not leaving, which counts as an interruption. */
    readonly reason?: string;
    /** The agent did not run the task, and has named the version that it needs. */
    readonly needsVersion?: number;
    /** The agent did not run the task, whose type requires this approval first. */
    readonly proposal?: ProposalId;
    /** A moving daemon's handler has not stopped in time, and keeps its slot. */
    readonly lingers?: true;
  };
  /** The latest attempt had been lost or taken back, but its handler went on: it is the running attempt again. */
  'task.attemptResumed': OfAttempt;
  /** A handler that outlived its attempt has returned: its slot is free. */
  'attempt.released': OfAttempt & { readonly agent: AgentId };
  /** An agent has reported how much output an attempt has written. Replaces the attempt's earlier record. */
  'attempt.wrote': OfTask &
    Omit<OutputRecord, 'isDiscarded'> & {
      /** Further pieces to store. */
      readonly chunk?: OutputChunk;
    };
  /** No further attempt: retries or interruptions exhausted, told not to retry, not approved, or expired. */
  'task.failed': OfTask & {
    /** How the current attempt ended, or null if there is none. */
    readonly end: 'failed' | 'timedOut' | 'lost' | 'returned' | null;
    readonly error: TaskError;
    readonly lingers: boolean;
    /** If `end` is `lost`. Default: `alone`. */
    readonly loss?: Loss;
    readonly blame?: Blame;
    /** The whole error as its agent has encoded it. Only the parent's mailbox keeps it. */
    readonly thrown?: string;
    /** See `Task.hasFreedName`. */
    readonly freesName?: true;
  };
  /** `stopBy`: when a daemon is cancelled even if its handler has not stopped. */
  'task.cancelling': OfTask & Asked & { readonly stopBy?: number };
  'task.cancelled': OfTask &
    Asked & {
      /** The handler ignored the abort until its time limit, and keeps its slot. */
      readonly lingers?: true;
      /** Why its cleanup was not finished. */
      readonly error?: TaskError;
      /** The step that threw `error`. */
      readonly blame?: Blame;
      readonly unfinished?: Unfinished;
      /** It is a child that may have had its side effect, and its parent waits for it. */
      readonly isInDoubt?: true;
    };
  'task.retried': OfTask &
    Asked &
    Discards & {
      /** Nobody named it: an ancestor was retried. */
      readonly isWithParent?: true;
      /** The vote that takes the place of the task's expired one. */
      readonly proposal?: ProposalId;
    };
  /** One call leaves an actor's mailbox, with its records. `stopped`: the attempt that was taken back for that. */
  'task.callDropped': OfTask &
    Asked & {
      readonly call: number;
      readonly stopped?: number;
      /** The call stays until an agent has run its undos. Since format 11. */
      readonly undoes?: true;
    };
  /** Retention removed these ended tasks. `isEarly`: it did so for space in the value stream. */
  'tasks.dropped': { readonly ids: readonly TaskId[]; readonly isEarly?: true };
}

export type EventType = keyof EventFields;
export type LedgerEvent = { [T in EventType]: { readonly type: T } & EventFields[T] }[EventType];
export type EventOf<T extends EventType> = Extract<LedgerEvent, { readonly type: T }>;

const besideLifecycle = [
  'task.saved',
  'task.messaged',
  'task.messageDelayed',
  'task.messageDropped',
  'task.cleanupStarted',
  'task.cleanupHeld',
  'task.descendantsCancelled',
  'task.dismissed',
  'task.lowered',
  'task.callDropped',
  'task.tagged',
  'task.moving',
  'task.stabilized',
] as const;
/** An event about a task that leaves its status as it is. */
export type StatusKeepingEvent = EventOf<(typeof besideLifecycle)[number]>;

export function keepsStatus(event: LedgerEvent): event is StatusKeepingEvent {
  return (besideLifecycle as readonly string[]).includes(event.type);
}

/** The task that this event changes, or null if it changes none or several. */
export function taskOf(event: LedgerEvent): TaskId | null {
  const { type } = event;
  if (type === 'task.submitted') return event.task.id;
  return type.startsWith('task.') ? (event as EventOf<'task.due'>).id : null;
}

/** The member that this event changes, or null. */
export function memberOf(event: LedgerEvent): AgentId | null {
  if (event.type === 'attempt.released') return event.agent;
  return event.type.startsWith('member.') ? (event as EventOf<'member.left'>).id : null;
}

/** The position of the entry that carries an event. */
export interface EntryContext {
  readonly sequence: number;
  readonly term: number;
  /** Ledger time; never decreases from entry to entry. */
  readonly at: number;
  /** Required for a term-start. The leader begins its other entries before it knows their events. */
  readonly events?: readonly LedgerEvent[];
}

/** One record of the ledger. */
export interface Entry {
  readonly v: 1;
  /** Random id of the fleet's first entry; a recreated stream has another one. */
  readonly genesis: string;
  readonly term: number;
  readonly leader: AgentId;
  readonly incarnation: Incarnation;
  readonly at: number;
  /** SHA-256 of the previous entry's bytes, hex; empty for the first. */
  readonly previous: string;
  readonly events: readonly LedgerEvent[];
}
