/** A fleet's metrics: its status, grouped by topic. The counts are maintained incrementally, so reading them is cheap. */
import type { StatusView } from '../../wire/views/views.ts';

type ProposalCounts = StatusView['proposals']['byStatus'];

/** Task and proposal counts cover those still retained. Election and recovery counts cover the fleet's lifetime. */
export interface FleetMetrics {
  readonly agents: StatusView['agents'];
  readonly leadership: {
    /** Null if there is no leader. */
    readonly leader: string | null;
    readonly term: number;
    /** Completed elections. `leaderChanges` counts those that changed the leader. */
    readonly elections: number;
    readonly leaderChanges: number;
  };
  readonly tasks: StatusView['tasks'];
  /** Proposals by status. `expired` means no quorum by the deadline. */
  readonly consensus: { readonly total: number } & ProposalCounts;
  readonly recovery: StatusView['recovery'];
}

export function metricsFrom(status: StatusView): FleetMetrics {
  const { agents, leader, term, election, tasks, proposals, recovery } = status;
  const { elections, leaderChanges } = election;
  return {
    agents,
    leadership: { leader, term, elections, leaderChanges },
    tasks,
    consensus: { total: proposals.total, ...proposals.byStatus },
    recovery,
  };
}

/** `Fleet(default: 5 agents, 4 alive, leader agent_001, term 3, 12 tasks)`, or only the name if no status was fetched yet. */
export function summaryOf(fleet: string, status: StatusView | null): string {
  if (status === null) return `Fleet(${fleet})`;
  const { agents, leader, term, tasks } = status;
  return `Fleet(${fleet}: ${agents.total} agents, ${agents.alive} alive, leader ${leader ?? 'none'}, term ${term}, ${tasks.total} tasks)`;
}
