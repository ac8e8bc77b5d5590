/** Argument and result types of the `Fleet` methods that concern neither tasks nor proposals. */
import type { TermView } from '../../wire/views/history.ts';
import type { AgentView, StatusView } from '../../wire/views/views.ts';

/** An empty filter selects all. */
export interface AgentFilter {
  /** State of the agent, as the leader sees it. */
  readonly state?: AgentView['state'] | undefined;
  /** A capability that the agent has. */
  readonly capability?: string | undefined;
}

/** The current leader, the latest election and the history of terms. */
export interface ElectionReport
  extends Pick<StatusView, 'hasLeader' | 'leader' | 'term' | 'sinceMs'>, Readonly<StatusView['election']> {
  /** The latest 100 terms, oldest first. */
  readonly terms: readonly TermView[];
}

export interface OrderOptions {
  /** Recorded in the ledger and shown by `status` and in events. At most 1,024 characters. */
  readonly reason?: string | undefined;
}

export interface LimitOptions extends OrderOptions {
  /**
   * Called if the new limit omits a part of the old one, or if an open task costs more than the limit allows. Default: a warning in the
   * log.
   */
  readonly onWarning?: ((warning: string) => void) | undefined;
}

export interface CallOptions {
  /** How long this call keeps retrying. Default: the client's `timeoutMs`. */
  readonly timeoutMs?: number | undefined;
}

/** Options of `runSchedule`. */
export interface RunScheduleOptions extends OrderOptions {
  /** Submits the task even if an earlier one is open and the schedule has no `overlap`. Default false. */
  readonly force?: boolean;
}
