/**
 * What the ledger can say: every event, in past tense. An entry carries a list of them.
 *
 * I1  An event records outcomes, never inputs to be judged again: replaying needs no clock, chance or setting.
 * I2  All events of one decision stand in one entry.
 */
import type { IdRuns } from './id-runs.ts';
import type { AgentId, Incarnation, ProposalId, TaskId } from './ids.ts';

/**
 * How an agent wants its inbox written. `json` is for agents in any language; `columns` is MessagePack in which long lists are
 * written as `src/wire/columns.ts` says, for our own.
 */
export const encodings = ['json', 'msgpack', 'columns'] as const;
export type Encoding = (typeof encodings)[number];

/** What an agent says of itself when it joins. Lists are sorted and without repeats. */
export interface Profile {
  readonly capabilities: readonly string[];
  readonly priority: number;
  /** How many attempts at once, ≥ 1. */
  readonly slots: number;
  readonly electable: boolean;
  readonly labels: Readonly<Record<string, string>>;
  /** Task types it has handlers for; `*`: any. */
  readonly handles: readonly string[];
  /** Not there: `json`. */
  readonly encoding?: Encoding;
}

export interface Candidate {
  readonly id: AgentId;
  readonly score: number;
}

/** Why somebody stood for election. */
export type ElectionCause =
  | 'start'
  | 'leader.gone'
  | 'leader.silent'
  | 'leader.resigned'
  | 'handover'
  | 'trigger';

export type HandoverReason = 'leave' | 'trigger' | 'cutOff' | 'lameDuck' | 'preempt';

export interface TaskSpec {
  readonly id: TaskId;
  readonly type: string;
  /** As it is stored: nothing in here looks into it (`src/wire/packed.ts`). */
  readonly payload: unknown;
  /** 1–10, 10 first. */
  readonly priority: number;
  readonly requiredCapabilities: readonly string[];
  readonly target: string | null;
  readonly maxRetries: number;
  readonly runTimeoutMs: number | null;
  /** Ledger time before which it is not assigned; null: at once. */
  readonly notBefore: number | null;
  /** The proposal that must approve it first. */
  readonly proposal: ProposalId | null;
  /** The trace that it belongs to, as W3C Trace Context writes it. */
  readonly traceparent?: string;
}

/** The caller's name for "the same request"; `digest` tells a repeat from a different body. */
export interface RequestKey {
  readonly key: string;
  readonly digest: string;
  readonly expiresAt: number;
  /** Given by the caller, for a long window. Without it the key only serves the repeats of one call. */
  readonly isIdempotency?: true;
}

export type Decision = 'approve' | 'reject' | 'abstain';
/** What ballots, or a lack of them, decide. */
export type VoteOutcome = 'approved' | 'rejected' | 'expired';
/** `withdrawn`: the task that waited for it was cancelled. */
export type ProposalOutcome = VoteOutcome | 'withdrawn';
export type Weighting = 'equal' | 'health' | 'priority';

export interface Voter {
  readonly id: string;
  /** Whole thousandths. */
  readonly weight: number;
}

/** Asked by name. The names are theirs alone: an agent of the same name is somebody else. */
export interface People {
  /** Each once. */
  readonly names: readonly string[];
  /** How many of them must approve: 1 to all. */
  readonly approvals: number;
}

export interface ProposalSpec {
  readonly id: ProposalId;
  readonly type: string;
  readonly description: string;
  readonly data: unknown;
  readonly proposer: string;
  /** Share of the electorate's weight that must take part, 0 < quorum ≤ 1. */
  readonly quorum: number;
  readonly weighting: Weighting;
  /** Ledger time at which it is decided at the latest. */
  readonly deadlineAt: number;
  /** Fixed here for good. Empty: people alone decide. */
  readonly electorate: readonly Voter[];
  /** Names of voters that are not members. */
  readonly outsiders: readonly string[];
  /** Who must approve as well as the electorate, or alone; null: nobody is asked by name. */
  readonly people: People | null;
  /** The task that waits for this approval. */
  readonly task: TaskId | null;
}

export interface ErrorCause {
  /** Never empty. */
  readonly message: string;
  /** Name of the error's class: `TypeError`. */
  readonly name?: string;
  readonly code?: string;
}

export interface TaskError extends ErrorCause {
  /** What led to it, the nearest first. */
  readonly causes?: readonly ErrorCause[];
  /** Where it was thrown: a line for each place, the innermost first. */
  readonly stack?: string;
}

export type AttemptEnd = 'completed' | 'failed' | 'timedOut' | 'lost' | 'returned' | 'cancelled';

/**
 * What a lost attempt says about its task. `alone`: its agent died, and nothing else was at work there. `beside`: others
 * were. `forgotten`: its agent lives and does not know of it. `excused`: nothing, since its agent was removed by hand or was
 * alive after all, or since the task was retried by hand afterwards.
 */
export type Loss = 'alone' | 'beside' | 'forgotten' | 'excused';

/** Who asked for a change, and why, as far as that is known. */
export interface Asked {
  /** A name that the broker's permissions pin, or that of a token of the HTTP API. */
  readonly by?: string;
  readonly reason?: string;
}

type OfMember = { readonly id: AgentId };
type OfTask = { readonly id: TaskId };
type OfAttempt = { readonly id: TaskId; readonly attempt: number };

/** What each event says beside its `type`. */
interface EventFields {
  'term.started': {
    readonly cause: ElectionCause;
    readonly candidates: readonly Candidate[];
    /** From the suspicion or request until the claim was sent. */
    readonly durationMs: number;
    /** How long nobody led, as far as who won can know: since the last sign that somebody did. */
    readonly vacancyMs: number;
    /** Who asked for the election while nobody led. A leader that is asked for one says so in its handover. */
    readonly by?: string;
    /** Never stored. The reader sets it on a term that release 0.1.0 led. */
    readonly format?: 1;
  };
  /** `by`: who asked for an election. */
  'term.handedOver': { readonly reason: HandoverReason; readonly by?: string };
  /** From here on the ledger is in this format. A release that does not know the event or the format stops. */
  'format.raised': { readonly format: number };
  'member.joined': OfMember & {
    readonly incarnation: Incarnation;
    readonly profile: Profile;
    /** It was taken for dead and lives: `task/attempt` of what it had then. Those losses were none. */
    readonly survived?: readonly string[];
  };
  'member.updated': OfMember & { readonly profile: Profile };
  'member.draining': OfMember & Asked;
  'member.resumed': OfMember & Asked;
  'member.left': OfMember;
  'member.died': OfMember & { readonly reason: string };
  'member.forgotten': OfMember;
  /** By hand. What of it was still there has died; this process cannot join again until then. */
  'member.removed': OfMember & Asked & { readonly incarnation: Incarnation; readonly refusedUntil: number };
  'request.accepted': { readonly request: RequestKey; readonly tasks: IdRuns<TaskId> };
  'task.submitted': { readonly task: TaskSpec; readonly key?: RequestKey; readonly by?: string };
  'task.approved': OfTask & { readonly notBefore: number | null };
  'task.due': OfTask;
  'task.assigned': OfAttempt & { readonly agent: AgentId };
  /** Said of an attempt that runs for a while, has a time limit, or was lost (ADR 0023). */
  'task.started': OfAttempt & {
    /** Ledger time at which it began; not there: that of the entry. */
    readonly since?: number;
  };
  'task.completed': OfAttempt & { readonly result: unknown };
  /** This attempt failed or ran too long; another follows at `retryAt`. */
  'task.attemptFailed': OfAttempt & {
    readonly end: 'failed' | 'timedOut';
    readonly error: TaskError;
    readonly retryAt: number;
    /** The handler has not returned yet and keeps its slot. */
    readonly lingers: boolean;
  };
  /** Its agent is gone; the task waits for another. Counts as a failure if it had started and was `alone` or `forgotten`. */
  'task.attemptLost': OfAttempt & { readonly reason: string; readonly loss: Loss };
  /** Its agent gave it back before or while running it; does not count as an attempt. */
  'task.attemptReturned': OfAttempt & {
    /** Why it was taken back from an agent that is not leaving, which counts as an interruption. Format 3. */
    readonly reason?: string;
  };
  /** The latest attempt had been lost or taken back, but its handler went on: it is the running attempt again. */
  'task.attemptResumed': OfAttempt;
  /** A handler that outlived its attempt has returned: its slot is free. */
  'attempt.released': OfAttempt & { readonly agent: AgentId };
  /** No further attempt: retries or interruptions exhausted, told not to retry, or not approved. */
  'task.failed': OfTask & {
    /** How the current attempt ended, or null if there is none. `returned` needs format 3. */
    readonly end: 'failed' | 'timedOut' | 'lost' | 'returned' | null;
    readonly error: TaskError;
    readonly lingers: boolean;
    /** If `end` is `lost`. Default: `alone`. Format 3. */
    readonly loss?: Loss;
  };
  'task.cancelling': OfTask & Asked;
  'task.cancelled': OfTask &
    Asked & {
      /** The handler ignored the abort until its time limit, and keeps its slot. Format 3. */
      readonly lingers?: true;
    };
  'task.retried': OfTask & Asked;
  /** They had ended, and are kept no longer. */
  'tasks.dropped': { readonly ids: readonly TaskId[] };
  /** `id`: what is held back, as `pauses.ts` names it. */
  'work.paused': { readonly id: string } & Asked;
  'work.resumed': { readonly id: string } & Asked;
  /** `by`: who sent it. The `proposer` is whatever name the sender gave. */
  'proposal.opened': { readonly proposal: ProposalSpec; readonly key?: RequestKey; readonly by?: string };
  'ballot.cast': {
    readonly id: ProposalId;
    readonly voter: string;
    /** The voter is one of the proposal's people, not of its electorate. */
    readonly isPerson: boolean;
    readonly decision: Decision;
    readonly reason: string | null;
    /** Who sent it, if that was not the voter. */
    readonly by?: string;
  };
  'proposal.decided': { readonly id: ProposalId; readonly outcome: ProposalOutcome };
  /** They were decided, and are kept no longer. */
  'proposals.dropped': { readonly ids: readonly ProposalId[] };
}

export type EventType = keyof EventFields;
export type LedgerEvent = { [T in EventType]: { readonly type: T } & EventFields[T] }[EventType];
export type EventOf<T extends EventType> = Extract<LedgerEvent, { readonly type: T }>;

/**
 * A row for each event: what it changes, and its kind in the public event stream (null: it is not published). What an operator
 * has ordered `says` what follows its name in a sentence; others have sentences of their own.
 */
export const eventTable = {
  'term.started': { about: 'term', kind: 'leader.elected' },
  'term.handedOver': { about: 'term', kind: 'leader.lost' },
  'format.raised': { about: 'format', kind: null },
  'member.joined': { about: 'member', kind: 'agent.joined' },
  'member.updated': { about: 'member', kind: 'agent.updated' },
  'member.draining': { about: 'member', kind: 'agent.draining', says: 'takes no new task' },
  'member.resumed': { about: 'member', kind: 'agent.resumed', says: 'takes tasks again' },
  'member.left': { about: 'member', kind: 'agent.left' },
  'member.died': { about: 'member', kind: 'agent.died' },
  'member.forgotten': { about: 'member', kind: 'agent.forgotten' },
  'member.removed': { about: 'member', kind: 'agent.removed' },
  'request.accepted': { about: 'request', kind: null },
  'task.submitted': { about: 'task', kind: 'task.submitted' },
  'task.approved': { about: 'task', kind: 'task.approved' },
  'task.due': { about: 'task', kind: 'task.due' },
  'task.assigned': { about: 'task', kind: 'task.assigned' },
  'task.started': { about: 'task', kind: 'task.started' },
  'task.attemptFailed': { about: 'task', kind: 'task.attemptFailed' },
  'task.attemptLost': { about: 'task', kind: 'task.attemptLost' },
  'task.attemptReturned': { about: 'task', kind: 'task.attemptReturned' },
  'task.attemptResumed': { about: 'task', kind: 'task.attemptResumed', format: 3 },
  'task.cancelling': { about: 'task', kind: 'task.cancelling' },
  'task.retried': { about: 'task', kind: 'task.retried' },
  'task.completed': { about: 'task', kind: 'task.completed' },
  'task.failed': { about: 'task', kind: 'task.failed' },
  'task.cancelled': { about: 'task', kind: 'task.cancelled' },
  'attempt.released': { about: 'attempt', kind: null },
  'tasks.dropped': { about: 'tasks', kind: null },
  'work.paused': { about: 'work', kind: 'work.paused', says: 'is paused' },
  'work.resumed': { about: 'work', kind: 'work.resumed', says: 'goes on' },
  'proposal.opened': { about: 'proposal', kind: 'proposal.opened' },
  'ballot.cast': { about: 'proposal', kind: 'ballot.cast' },
  'proposal.decided': { about: 'proposal', kind: 'proposal.decided' },
  'proposals.dropped': { about: 'proposals', kind: null },
} as const satisfies Record<EventType, EventRow>;

interface EventRow {
  readonly about: string;
  readonly kind: string | null;
  readonly says?: string;
  /** The lowest ledger format in which the event may be written. Default: any. */
  readonly format?: number;
}

/** Whether a fleet in this format may record the event. */
export function isAllowedIn(format: number, { type }: LedgerEvent): boolean {
  const row: EventRow = eventTable[type];
  return (row.format ?? format) <= format;
}

/** The types of events whose row in the table is like this. */
type TypesWith<Row> = { [T in EventType]: (typeof eventTable)[T] extends Row ? T : never }[EventType];
export type EventAbout<What extends string> = EventOf<TypesWith<{ readonly about: What }>>;
/** An event whose sentence is in the table. */
export type OrderEvent = EventOf<TypesWith<{ readonly says: string }>>;

export function isOrder(event: LedgerEvent): event is OrderEvent {
  return 'says' in eventTable[event.type];
}

/** The task that this event changes; null: none, or many. */
export function taskOf(event: LedgerEvent): TaskId | null {
  if (event.type === 'task.submitted') return event.task.id;
  return eventTable[event.type].about === 'task' ? (event as EventOf<'task.due'>).id : null;
}

/** The member that this event changes; null: none. */
export function memberOf(event: LedgerEvent): AgentId | null {
  if (event.type === 'attempt.released') return event.agent;
  return eventTable[event.type].about === 'member' ? (event as EventOf<'member.left'>).id : null;
}

/** The proposal that this event changes; null: none, or many. */
export function proposalOf(event: LedgerEvent): ProposalId | null {
  if (event.type === 'proposal.opened') return event.proposal.id;
  return eventTable[event.type].about === 'proposal' ? (event as EventOf<'proposal.decided'>).id : null;
}

/** Where an event stands: that of the entry that carries it. */
export interface EntryContext {
  readonly sequence: number;
  readonly term: number;
  /** Ledger time; never decreases from entry to entry. */
  readonly at: number;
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
