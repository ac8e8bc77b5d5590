/**
 * The fleet as the ledger tells it. Changed only by `apply`; the same sequence gives the same state everywhere.
 * What only a leader needs (queues, timers) it derives: see `placement.ts` and `timers.ts`.
 *
 * I4  A task is in `held` of exactly the member that its current attempt is assigned to, and of no other.
 * I5  `counts` equals what counting would give; what it counts for good never goes back.
 */
import type {
  Asked,
  AttemptEnd,
  Candidate,
  Decision,
  ElectionCause,
  HandoverReason,
  Loss,
  Profile,
  ProposalOutcome,
  ProposalSpec,
  TaskError,
  TaskSpec,
} from './events.ts';
import { FORMAT_BASE } from '../formats/format-numbers.ts';
import { IdMap, IdSet } from './id-map.ts';
import type { IdRuns } from './id-runs.ts';
import type { AgentId, Incarnation, ProposalId, TaskId } from './ids.ts';
import { proposalStatuses, taskStatuses, zeroFor, type memberStates } from './statuses.ts';

export type MemberStatus = (typeof memberStates)[number];
export type TaskStatus = (typeof taskStatuses)[number];
export type EndStatus = Extract<TaskStatus, 'completed' | 'failed' | 'cancelled'>;
export type ProposalStatus = 'open' | ProposalOutcome;

export interface Member {
  readonly id: AgentId;
  incarnation: Incarnation;
  profile: Profile;
  /** Never `suspect` here: suspicion is the leader's, not the ledger's. */
  status: MemberStatus;
  /** Ledger time of the last change of status. */
  since: number;
  joinedAt: number;
  /** Tasks whose current attempt it has. */
  readonly held: Set<TaskId>;
  /** `task/attempt` of handlers that outlived their attempt and keep their slot. */
  readonly lingering: Set<string>;
  /** The one task of `held` that must run alone: nothing is given to this member after it. Null: it has none. */
  apart: TaskId | null;
  /** `task/attempt` of all that ended with its death: if it was alive after all, their handlers still run there. */
  readonly lost: Set<string>;
  completed: number;
  /** Ledger time until which more than one handler was at work there; 0: there never was. */
  sharedUntil: number;
}

export interface Attempt {
  readonly attempt: number;
  readonly agent: AgentId;
  readonly incarnation: Incarnation;
  /** Sequence of the term-start under which it was assigned. A re-send does not change it. */
  readonly fencingToken: number;
  /** Sequence of the entry that assigned it. Equal to `fencingToken` if it was assigned in format 2, whose snapshots lack it. */
  readonly attemptToken: number;
  readonly assignedAt: number;
  startedAt: number | null;
  endedAt: number | null;
  end: AttemptEnd | null;
  /** Null: it was not lost. */
  loss: Loss | null;
  error: TaskError | null;
}

export interface Task {
  readonly spec: TaskSpec;
  /** Order of submission in this fleet. */
  readonly ordinal: number;
  readonly submittedAt: number;
  status: TaskStatus;
  /** Ledger time of the next step while `scheduled`. */
  dueAt: number | null;
  /** Number of the latest attempt; the first is 1; 0: none yet. */
  attempt: number;
  /** Attempts that count against `maxRetries`. */
  failures: number;
  /** Attempts that were lost or taken back: see `interruptions.ts`. */
  interruptions: number;
  /** How often its agent was declared dead and came back. */
  falseDeaths: number;
  /** Latest attempts, oldest first; the current one is last while the task is active. */
  attempts: readonly Attempt[];
  result: unknown;
  /** Bytes of payload and result, as `bytes.ts` measures them. */
  valueBytes: number;
  error: TaskError | null;
  endedAt: number | null;
  /** Sequence of the entry that changed it last. */
  changed: number;
}

export interface Ballot {
  readonly decision: Decision;
  readonly reason: string | null;
  readonly at: number;
}

export interface Proposal {
  readonly spec: ProposalSpec;
  readonly openedAt: number;
  status: ProposalStatus;
  decidedAt: number | null;
  /** Ballots of the electorate. */
  readonly ballots: Map<string, Ballot>;
  /** Ballots of the people who are asked by name. */
  readonly peopleBallots: Map<string, Ballot>;
  /** Bytes of the whole proposal, as `bytes.ts` measures them. */
  bytes: number;
}

/** Who led when. */
export interface Term {
  readonly term: number;
  readonly leader: AgentId;
  /** Sequence of the term's first entry: its fencing token. */
  readonly sequence: number;
  readonly startedAt: number;
  /** Why there was an election. */
  readonly cause: ElectionCause;
  /** How long nobody led before it. */
  readonly vacancyMs: number;
}

/** More than anybody looks at on one page; a fleet in trouble elects some ten times a minute. */
export const TERMS_MAX = 100;

export interface Leadership {
  readonly id: AgentId;
  readonly incarnation: Incarnation;
}

export interface Counts {
  /** Tasks that are kept. */
  readonly tasks: Record<TaskStatus, number>;
  /** Tasks that are kept. */
  readonly tasksByType: Map<string, number>;
  /** Proposals that are kept. */
  readonly proposals: Record<ProposalStatus, number>;
  /** Ends of tasks for good, dropped ones too; one that failed and was retried by hand ends again. */
  readonly outcomes: Record<EndStatus, number>;
  /** Decisions on proposals for good, dropped ones too. */
  readonly decisions: Record<ProposalOutcome, number>;
  retriedByHand: number;
  tasksDropped: number;
  proposalsDropped: number;
  elections: number;
  leaderChanges: number;
  /** Term-starts because a leader was gone or silent. */
  reElections: number;
  deaths: number;
  /** Attempts that were lost and whose task went on to wait for another agent. */
  reassigned: number;
  retries: number;
}

/** As `bytes.ts` measures them. */
export interface KeptBytes {
  /** Tasks, proposals, and keys of requests. */
  kept: number;
  /** The part of `kept` that is ended tasks, each with the proposal that it waited for. */
  ended: number;
  /** The part of `ended` that is the tasks in `FleetState.failed`. */
  failed: number;
  /** Decided proposals that no kept task waited for. */
  decided: number;
}

/** What became of a request that carried a key. */
export interface Remembered {
  readonly digest: string;
  readonly expiresAt: number;
  readonly tasks: IdRuns<TaskId>;
  readonly proposal: ProposalId | null;
  /** How long an idempotency key outlives its work: see `key-lifetimes.ts`. Format 3. */
  readonly windowMs?: number;
}

/** Work that an operator holds back. */
export interface Pause extends Asked {
  /** As `pauses.ts` says. */
  readonly name: string;
  /** Ledger time. */
  readonly since: number;
}

/** A process that was removed by hand. */
export interface Removed {
  readonly id: AgentId;
  /** Ledger time until which it cannot join again. */
  readonly expiresAt: number;
}

export interface FleetState {
  genesis: string;
  /** The ledger format in force. */
  format: number;
  /** Sequence of the last entry applied, or begun to be applied. */
  sequence: number;
  term: number;
  /** Sequence of the term-start: the fencing token of this term. */
  fencingToken: number;
  leader: Leadership | null;
  /** Why the leader has written its last entry of this term; null: it has not. */
  handover: HandoverReason | null;
  /** Who led the term before. */
  previousLeader: Leadership | null;
  /** How the term before ended. */
  previousHandover: HandoverReason | null;
  leaderSince: number;
  /** Ledger time. */
  at: number;
  lastElection: {
    cause: ElectionCause;
    candidates: readonly Candidate[];
    durationMs: number;
  } | null;
  /** The latest, oldest first; the present one is the last. Another list with each term-start. */
  terms: readonly Term[];
  readonly members: Map<AgentId, Member>;
  /** Processes that may not join again, oldest removal first, until they expire. None of them is a member. */
  readonly removed: Map<Incarnation, Removed>;
  readonly tasks: IdMap<TaskId, Task>;
  readonly proposals: Map<ProposalId, Proposal>;
  /** By name, oldest first. */
  readonly pauses: Map<string, Pause>;
  /** Requests by key, oldest first, until they expire. */
  readonly requests: Map<string, Remembered>;
  readonly keys: Map<string, Remembered>;
  /** The idempotency keys, sorted, of each task or proposal that can still end. Follows from `keys`. Empty in format 2. */
  readonly keysByWork: IdMap<TaskId | ProposalId, readonly string[]>;
  /** Tasks that have ended and are kept, in the order of their ends, except those in `failed`. */
  readonly ended: IdSet<TaskId>;
  /** Failed tasks that are kept, in the same order. They have a retention of their own. Empty in format 2. */
  readonly failed: IdSet<TaskId>;
  /** Decided proposals that no kept task waited for, in the order of their decisions. The others go with their task. */
  readonly decided: Set<ProposalId>;
  /** Ever submitted, dropped ones too. */
  tasksCreated: number;
  /** Ever opened, dropped ones too. */
  proposalsCreated: number;
  readonly counts: Counts;
  readonly bytes: KeptBytes;
}

export function emptyState(): FleetState {
  return {
    genesis: '',
    format: FORMAT_BASE,
    sequence: 0,
    term: 0,
    fencingToken: 0,
    leader: null,
    handover: null,
    previousLeader: null,
    previousHandover: null,
    leaderSince: 0,
    at: 0,
    lastElection: null,
    terms: [],
    members: new Map(),
    removed: new Map(),
    tasks: new IdMap(),
    proposals: new Map(),
    pauses: new Map(),
    requests: new Map(),
    keys: new Map(),
    keysByWork: new IdMap(),
    ended: new IdSet(),
    failed: new IdSet(),
    decided: new Set(),
    tasksCreated: 0,
    proposalsCreated: 0,
    counts: {
      tasks: zeroFor(taskStatuses),
      tasksByType: new Map(),
      proposals: zeroFor(proposalStatuses),
      outcomes: { completed: 0, failed: 0, cancelled: 0 },
      decisions: { approved: 0, rejected: 0, expired: 0, withdrawn: 0 },
      retriedByHand: 0,
      tasksDropped: 0,
      proposalsDropped: 0,
      elections: 0,
      leaderChanges: 0,
      reElections: 0,
      deaths: 0,
      reassigned: 0,
      retries: 0,
    },
    bytes: { kept: 0, ended: 0, failed: 0, decided: 0 },
  };
}

export function usedSlots(member: Member): number {
  return member.held.size + member.lingering.size;
}

/** One of its slots has become free. */
export function noteCompany(member: Member, at: number): void {
  if (usedSlots(member) > 0) member.sharedUntil = at;
}

export function isPresent(member: Member): boolean {
  return member.status === 'alive' || member.status === 'suspect' || member.status === 'draining';
}

/** The member of that id, if it is present, and in that life of its process. */
export function presentMember(
  { members }: Pick<FleetState, 'members'>,
  { id, incarnation }: { readonly id: AgentId; readonly incarnation: string },
): Member | undefined {
  const member = members.get(id);
  return member !== undefined && isPresent(member) && member.incarnation === incarnation ? member : undefined;
}

/** The attempt that the task is in, or was in last. */
export function currentAttempt(task: Task): Attempt | undefined {
  return task.attempts.at(-1);
}

export function isEnded(task: Task): boolean {
  return task.endedAt !== null;
}

/** One name for an attempt, for maps and sets. `partsOfKey` reads it. */
export function attemptKey(id: string, attempt: number): string {
  return `${id}/${attempt}`;
}

export function partsOfKey(key: string): { readonly id: TaskId; readonly attempt: number } {
  const cut = key.lastIndexOf('/');
  return { id: key.slice(0, cut) as TaskId, attempt: Number(key.slice(cut + 1)) };
}

/** Whether a task is kept that waits, or waited, for this proposal: it is not dropped before its task. */
export function isGate(state: Pick<FleetState, 'tasks'>, { spec }: Proposal): boolean {
  return spec.task !== null && state.tasks.has(spec.task);
}
