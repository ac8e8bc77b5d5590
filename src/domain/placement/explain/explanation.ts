/** The explanation of a task's status. `explain.ts` builds it; `src/wire/views/explanation.ts` defines its wire form. */
import type { AgentId, ProposalId, TaskId } from '../../base/ids.ts';
import type { MemberStatus, TaskStatus } from '../../base/state.ts';
import type { Hold } from '../../pauses/holds.ts';
import type { Failing } from '../../workflows/failing-text.ts';

export type ObstacleKind = 'handler' | 'capability' | 'slots' | 'apart' | Exclude<MemberStatus, 'alive'>;

export interface Obstacle {
  readonly kind: ObstacleKind;
  readonly text: string;
  /** How to remove the obstacle. */
  readonly remedy: string;
}

export interface AgentVerdict {
  readonly id: AgentId;
  /** As seen by the process that explains. */
  readonly state: MemberStatus;
  readonly canTake: boolean;
  readonly obstacles: readonly Obstacle[];
}

export interface BallotCounts {
  readonly id: ProposalId;
  readonly approve: number;
  readonly reject: number;
  readonly abstain: number;
  readonly notVoted: number;
  /** The first voters who have not voted. */
  readonly awaited: readonly string[];
  /** Why no ballot can come for now, as a clause to append. */
  readonly obstacle?: string;
  /** The named people, who are counted separately from the fields above; null if there are none. */
  readonly people: AskedPeople | null;
  readonly deadlineAt: number;
}

export interface AskedPeople {
  /** How many have approved. */
  readonly approve: number;
  /** How many must approve. */
  readonly approvals: number;
  /** The first people who have not voted. Empty once enough have approved. */
  readonly awaited: readonly string[];
}

export interface Run {
  readonly agent: AgentId;
  readonly attempt: number;
  /** Ledger time at which the handler started or, until then, of the assignment. */
  readonly since: number;
  readonly retriesLeft: number;
  readonly progress: RunProgress | null;
}

export interface RunProgress {
  readonly share: number;
  readonly note: string | null;
  readonly agoMs: number;
}

/** Pending tasks that go first and compete for the same agents. */
export interface Ahead {
  readonly tasks: number;
  /** `tasks` is a lower bound, because there were too many to examine. */
  readonly isAtLeast: boolean;
}

export const waitCodes = [
  'held',
  'diverged',
  'hook',
  'data',
  'paused',
  'limit',
  'capacity',
  'turn',
  'no_agent',
  'busy',
  'alone',
  'delay',
  'retry',
  'name',
  'wake',
] as const;

/** The parts of the text of a task that waits. */
export interface Wait {
  readonly code: (typeof waitCodes)[number];
  readonly cause: string;
  /** Remedies, and what else affects the wait. */
  readonly notes: readonly string[];
}

/** Parts of the text that a view shows on lines of their own. */
export interface Clauses {
  /** What wakes a suspended task, or else where an actor stands. Each ends with what else affects the task. */
  readonly why?: string;
  readonly wakes?: string;
  /** The vote that a suspended task waits for. */
  readonly vote?: string;
  /** The call that an actor is in, and the remedies. */
  readonly call?: string;
  /** Only if a cancelled task has not finished its cleanup. */
  readonly warning?: string;
}

export interface Explanation {
  readonly id: TaskId;
  readonly status: TaskStatus;
  readonly text: string;
  /** Ledger time of the next scheduled step (due time, approval deadline or capacity in a rate limit), or null. */
  readonly until: number | null;
  /** The limits that hold a pending task; absent if none does. */
  readonly limits?: readonly Hold[];
  /** Only for a pending task whose agents all have a lower version than it needs. */
  readonly missingVersion?: { readonly needed: number; readonly highest: number | null };
  /** The first work that is tried again, in the task or in one that it waits for. */
  readonly failing?: Failing;
  readonly wait?: Wait;
  readonly clauses?: Clauses;
  /** Only if a cancellation would now run the task's cleanup. */
  readonly cleanup?: { readonly lastTries: number };
  readonly proposal: BallotCounts | null;
  readonly run: Run | null;
  readonly ahead: Ahead | null;
  /** For a waiting task, the agents closest to taking it. */
  readonly agents: readonly AgentVerdict[];
  readonly agentsTotal: number;
  readonly agentsLeftOut: number;
}
