/** What a row of the table of findings looks at, and what it returns. */
import type { FleetState, Proposal } from '../../../domain/base/state.ts';
import type { WorkProblem } from '../../../domain/base/work-problems.ts';
import type { Capacity } from '../../../domain/capacity/fullness.ts';
import type { DivergedTypes } from '../../../domain/divergence/diverged-problem.ts';
import type { Unmet } from '../../../domain/health/unmet.ts';
import type { FailingAgent } from '../../../domain/placement/choice/failing/failing-agent.ts';
import type { Standstill } from '../../../domain/placement/explain/standstill.ts';
import type { OverviewView } from '../../../wire/views/overview.ts';
import type { Catalog } from '../indexes/catalog.ts';

export type Concern = OverviewView['attention'][number];

/** One occurrence. Its texts are for people: a decision reads its code, subject and names. `view` defaults to the row's page. */
export interface Occurrence extends Partial<Omit<Concern, 'code' | 'names' | 'kind' | 'isRest'>> {
  /** The agent, task, type, schedule or setting. Absent if it is about the whole fleet. */
  readonly subject?: string;
  /** The other things that it is about. The page of each shows it. */
  readonly names?: readonly string[];
  readonly text: string;
}

/** The length to which a finding cuts an error or a user's text. */
export const DETAIL_MAX = 120;

export interface HealthFacts {
  /** The fleet's name, for the commands in remedies. Default `default`. */
  readonly fleet?: string;
  /** Why NATS or the ledger is unreachable, or null. If set, the other facts may be stale or a consequence of it. */
  readonly fault: string | null;
  /** Describes a second ledger of this fleet, if there is one. */
  readonly duplicate?: string | undefined;
  readonly hasLeader: boolean;
  /** Number of members, excluding those that left. */
  readonly known: number;
  readonly alive: number;
  readonly suspects: readonly string[];
  /** Suspects that send heartbeats but do not answer on their inbox. */
  readonly deaf: readonly string[];
  readonly dead: readonly string[];
  /** Electable agents that do not announce the fleet's ledger format. Default: none. */
  readonly outdated?: readonly string[];
  /** Average over the present members, 0–1, or null if there are none. */
  readonly averageHealth: number | null;
  /** Problems that the leader found to block work. Default: none. */
  readonly problems?: readonly WorkProblem[];
  readonly unmet: readonly Unmet[];
  /** Number of further unmet requirements that `unmet` omits. */
  readonly unmetMore: number;
}

/** What the overview knows of the user's work. A row may iterate over types, states and schedules, but not over all tasks. */
export interface WorkSight {
  readonly state: FleetState;
  readonly status: { readonly capacity?: Capacity };
  readonly catalog: Catalog;
  readonly ledgerBytesMax: number | undefined;
  readonly failingAgents: readonly FailingAgent[];
  readonly diverged: DivergedTypes;
  /** Open proposals, the one that expires first in front. */
  readonly proposals: readonly Proposal[];
  /** By type, the queues that stand still, the longest wait first. */
  readonly queues: readonly { readonly type: string; readonly standstill: Standstill }[];
  readonly failures: Record<'unhandled' | 'handled', readonly Occurrence[]>;
  /** Ledger time. */
  readonly at: number;
  /** Limits the findings to those that name this thing. One about several may then describe only this one. */
  readonly about?: string | undefined;
}
