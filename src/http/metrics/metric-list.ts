/**
 * Every metric that `/metrics` shows: name, type, help and labels. The registry is built from this list, docs/reference/metrics.md
 * is held to it, and the dashboard and the alerts may name nothing else.
 *
 * Those of the fleet come from the ledger and from heartbeats: every server shows the same ones, so take the maximum
 * over servers, not the sum. Those of the server are its own.
 */
import { leaderCauses } from '../../runtime/reads/index.ts';
import { skipCauses } from '../../domain/schedules/schedule.ts';
import { appendBucketsMs } from '../../runtime/reads/index.ts';
import { dropCauses } from '../../domain/messages/messages-model.ts';
import { wakeCauses } from '../../domain/workflows/workflows-model.ts';

export interface MetricDefinition {
  readonly type: 'gauge' | 'counter' | 'histogram';
  /** `fleet`: shown once the ledger has been read. */
  readonly of: 'fleet' | 'server';
  readonly help: string;
  readonly labels: readonly string[];
  /**
   * Values of a counter's label that are known beforehand. Each is shown with 0 from the start: `increase()` sees no
   * change in a series that begins with 3.
   */
  readonly values?: readonly string[];
  /** Upper bounds of a histogram, in the metric's unit. */
  readonly buckets?: readonly number[];
}

const waits = [0.001, 0.01, 0.1, 0.5, 1, 5, 10, 60, 300, 1_800, 7_200] as const;
const runs = [0.01, 0.1, 0.5, 1, 5, 10, 30, 60, 300, 1_800, 7_200] as const;
const requests = [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10] as const;
const batches = [0, 1, 2, 5, 10, 20, 50, 100, 200, 500, 1_000, 2_000, 5_000] as const;

const gauge = (of: 'fleet' | 'server', help: string, ...labels: string[]) =>
  ({ type: 'gauge', of, help, labels }) as const;
const counter = (of: 'fleet' | 'server', help: string, ...labels: string[]) =>
  ({ type: 'counter', of, help, labels }) as const;
const counterBy = (of: 'fleet' | 'server', help: string, label: string, values: readonly string[]) =>
  ({ type: 'counter', of, help, labels: [label], values }) as const;
const histogram = (of: 'fleet' | 'server', help: string, buckets: readonly number[], ...labels: string[]) =>
  ({ type: 'histogram', of, help, labels, buckets }) as const;

const byType = (help: string) => gauge('fleet', `${help}, over 5 minutes`, 'type');

const byMethod = ['type', 'method', 'version'] as const;

export const metricList = {
  conclave_fleet_health: gauge('fleet', '1 for the current health: healthy, degraded or unhealthy', 'health'),
  conclave_work_problems: gauge(
    'fleet',
    `Agents, task types, streams, cleanups or calls that degrade the fleet, by cause: ${leaderCauses.join(', ')}`,
    'cause',
  ),
  conclave_agent_excluded_types: gauge(
    'fleet',
    'Task types from which an agent is excluded because it keeps failing their tasks; covers the first 32 exclusions',
    'agent',
  ),
  conclave_capacity_used_ratio: gauge(
    'fleet',
    'Share of a limit that is in use, without the ended tasks that can be evicted: keptBytesMax, tasksMax, requestKeysMax, proposalsOpenMax, peopleVotesBytes',
    'setting',
  ),
  conclave_capacity_waiting_tasks: gauge('fleet', 'Tasks that cannot continue until the fleet has capacity'),
  conclave_history_reach_seconds: gauge(
    'fleet',
    'How far back the fleet still has all completed and cancelled runs; absent if none is kept',
  ),
  conclave_archive_records: gauge('fleet', 'Records in the archive, by kind: run, key', 'kind'),
  conclave_large_values: gauge('fleet', 'Large values that the fleet holds in the value stream'),
  conclave_large_value_bytes: gauge(
    'fleet',
    'Size of the large values, without the garbage that the stream still holds',
  ),
  conclave_cold_tasks: gauge(
    'fleet',
    'Idle tasks that have left memory, plus idle or ended tasks that are compressed in memory',
  ),
  conclave_segment_bytes: gauge(
    'fleet',
    'Size of what tasks have moved to the value stream, without garbage',
  ),
  conclave_archive_bytes: gauge('fleet', 'Size of the archive in the value stream, without garbage'),
  conclave_schedules: gauge('fleet', 'Schedules by state: active, paused', 'state'),
  conclave_schedule_ticks_total: counterBy(
    'fleet',
    'Ticks that got a task (submitted), or were skipped (overlap, missed, late)',
    'result',
    ['submitted', ...skipCauses],
  ),
  conclave_schedule_tick_delay_seconds: histogram(
    'fleet',
    'Time from a tick until its task was submitted',
    waits,
  ),
  conclave_schedule_failed_runs: gauge(
    'fleet',
    'Runs that failed since the last one that completed, up to 50',
    'schedule',
  ),
  conclave_schedule_skipped_ticks: gauge(
    'fleet',
    'Ticks skipped since the last one that got a task',
    'schedule',
  ),
  conclave_schedule_degraded: gauge(
    'fleet',
    '1 while the runs of a schedule keep failing or its ticks keep being skipped',
    'schedule',
  ),
  conclave_source_position: gauge('fleet', 'The last stream sequence that a source has processed', 'source'),
  conclave_source_lag_messages: gauge(
    'fleet',
    'Matching messages that a source has yet to read; absent while no agent can measure it',
    'source',
  ),
  conclave_agents: gauge('fleet', 'Agents by state: alive, suspect, draining, dead, left', 'state'),
  conclave_agent_health_average: gauge('fleet', 'Mean health of the agents that are present, 0 to 1'),
  conclave_agent_load_average: gauge('fleet', 'Mean load of the agents that are present, 0 to 1'),
  conclave_agent_deaths_total: counter('fleet', 'Agents declared dead'),
  conclave_recoveries_total: counter('fleet', 'Deaths whose tasks have all been reassigned or have ended'),
  conclave_recovery_seconds: histogram(
    'fleet',
    'Time from the loss of an agent until all its tasks were reassigned',
    waits,
  ),

  conclave_has_leader: gauge('fleet', '1 while the fleet has a leader'),
  conclave_leader_info: gauge('fleet', '1 for the current leader', 'agent'),
  conclave_term: gauge('fleet', 'Current term'),
  conclave_elections_total: counter('fleet', 'Completed elections'),
  conclave_leader_changes_total: counter('fleet', 'Elections that changed the leader'),
  conclave_re_elections_total: counter('fleet', 'Elections caused by a disconnected or unresponsive leader'),

  conclave_tasks: gauge('fleet', 'Retained tasks, by status', 'status'),
  conclave_tasks_by_type: gauge(
    'fleet',
    'Retained tasks, by type; types beyond the first 100 count as other',
    'type',
  ),
  conclave_tasks_diverged: gauge(
    'fleet',
    'Diverged tasks, whose code does not match their journal, by type; types beyond the first 100 count as other',
    'type',
  ),
  conclave_tasks_submitted_total: counter('fleet', 'Submitted tasks'),
  conclave_tasks_completed_total: counter('fleet', 'Completed tasks'),
  conclave_tasks_failed_total: counter('fleet', 'Tasks that failed permanently'),
  conclave_tasks_cancelled_total: counter('fleet', 'Cancelled tasks'),
  conclave_tasks_expired_total: counter('fleet', 'Tasks that failed with EXPIRED since this server started'),
  conclave_task_attempts_deferred_total: counter(
    'fleet',
    'Attempts that ended with RetryLater since this server started',
  ),
  conclave_task_attempts_failed_total: counterBy(
    'fleet',
    'Attempts that failed or timed out and will be retried',
    'end',
    ['failed', 'timedOut'],
  ),
  conclave_task_retries_total: counter('fleet', 'Attempts that followed a failed one'),
  conclave_task_suspensions_total: counter(
    'fleet',
    'Attempts that ended with a wait since this server started',
  ),
  conclave_task_wakeups_total: counterBy(
    'fleet',
    'Suspended tasks that were woken since this server started, by cause: time, message, child, name, cleanup, offer',
    'cause',
    wakeCauses,
  ),
  conclave_task_messages_total: counter('fleet', 'Messages sent to tasks since this server started'),
  conclave_task_messages_dropped_total: counterBy(
    'fleet',
    'Messages from tasks that were dropped since this server started, by cause: ended, unheld',
    'cause',
    dropCauses,
  ),
  conclave_task_messages_delayed: gauge(
    'fleet',
    'Deferred messages between tasks: the mailbox is full, or no task has the name yet',
  ),
  conclave_tasks_dropped_early_total: counter('fleet', 'Ended tasks dropped for space in the value stream'),
  conclave_tasks_reassigned_total: counter('fleet', 'Lost attempts whose task was queued again'),
  conclave_task_waiting_seconds: histogram('fleet', 'Ledger time from submission to first assignment', waits),
  conclave_task_run_seconds: histogram(
    'fleet',
    'Ledger time from assignment to end, for completed attempts',
    runs,
  ),
  conclave_task_oldest_waiting_seconds: gauge('fleet', 'Age of the oldest pending task, or 0'),
  conclave_type_ready_tasks: gauge(
    'fleet',
    'Pending tasks that are neither paused nor delayed by a limit; types beyond the busiest 100 count as other',
    'type',
  ),
  conclave_task_oldest_ready_seconds: gauge('fleet', 'Age of the oldest ready task, or 0'),
  conclave_type_demand_tasks: gauge(
    'fleet',
    'Ready and running tasks, as a signal for autoscaling; types beyond the busiest 100 count as other',
    'type',
  ),
  conclave_step_seconds: histogram(
    'fleet',
    'Time until a step had its result, including retries; names that differ only in numbers share a series; steps beyond 40 of a type or 200 in all count as other',
    runs,
    'type',
    'step',
  ),
  conclave_step_retries_total: counter(
    'fleet',
    'Failed tries after which the step itself tried again',
    'type',
    'step',
  ),
  conclave_step_failures_total: counter(
    'fleet',
    'Steps and waits that threw to their handler',
    'type',
    'step',
  ),
  conclave_actor_calls_total: counter(
    'fleet',
    'Calls that actors have ended, including one-way calls and reminders; names that are not methods count as (unknown)',
    ...byMethod,
  ),
  conclave_actor_calls_rejected_total: counter(
    'fleet',
    'Calls that were rejected; awaited is false if no caller got the error',
    ...byMethod,
    'awaited',
  ),
  conclave_actor_call_seconds: histogram(
    'fleet',
    'Time for which a call occupied its actor, with its steps and waits',
    waits,
    ...byMethod,
  ),
  conclave_state_runs: gauge(
    'fleet',
    'Open workflows and instances, by type and state, such as order/paying; an instance counts in each active leaf state; a workflow has its status as state; beyond 100 states, the rest count as other',
    'state',
  ),
  conclave_state_oldest_seconds: gauge(
    'fleet',
    'Longest time that an open workflow or instance has been in this state',
    'state',
  ),

  conclave_type_completed_per_second: byType('Tasks completed per second'),
  conclave_type_failed_per_second: byType('Tasks failed per second'),
  conclave_type_failed_tasks: byType('Tasks that failed and have not been retried'),
  conclave_type_failed_ratio: byType('Failed tasks as a share of completed and failed ones'),
  conclave_type_waiting_p50_seconds: byType('Median wait for the first attempt'),
  conclave_type_waiting_p95_seconds: byType('95th percentile of the wait for the first attempt'),
  conclave_type_run_p50_seconds: byType('Median run time'),
  conclave_type_run_p95_seconds: byType('95th percentile of the run time'),

  conclave_limit_running: gauge(
    'fleet',
    'Handlers running under a limit; for a KIND:* limit, the sum over its groups',
    'limit',
  ),
  conclave_limit_running_max: gauge(
    'fleet',
    'Handlers that a limit allows at once; for a KIND:* limit, per group',
    'limit',
  ),
  conclave_limit_started: gauge(
    'fleet',
    "Cost started in a rate limit's window; for a KIND:* limit, the sum over its groups",
    'limit',
  ),
  conclave_limit_started_max: gauge(
    'fleet',
    'Cost that a rate limit allows in a window; for a KIND:* limit, per group',
    'limit',
  ),
  conclave_limit_held_tasks: gauge('fleet', 'Pending tasks for which a limit has no capacity', 'limit'),

  conclave_proposals: gauge('fleet', 'Retained proposals, by status', 'status'),
  conclave_ballots_total: counter('fleet', 'Ballots cast'),
  conclave_vote_errors_total: counter(
    'fleet',
    'Calls of a vote function that threw or returned an invalid vote',
  ),

  conclave_ledger_sequence: gauge('fleet', 'Sequence of the latest entry that this server has read'),
  conclave_ledger_entry_events: histogram('fleet', 'Events per entry', batches),
  conclave_ledger_round_trip_seconds: gauge(
    'fleet',
    'Round trip from the leader to the NATS server that leads the ledger',
    'agent',
  ),
  conclave_ledger_append_seconds: histogram(
    'fleet',
    'Append latency of the leader in its current term',
    appendBucketsMs.map((ms) => ms / 1_000),
    'agent',
  ),

  conclave_connected: gauge('server', '1 while this server can reach NATS and the ledger'),
  conclave_ledger_caught_up: gauge(
    'server',
    '1 once this server has caught up with the ledger after starting',
  ),
  conclave_messages_refused_total: counter('server', 'Invalid NATS messages that this server received'),
  conclave_http_requests_total: counterBy('server', 'HTTP requests served', 'status', [
    '2xx',
    '3xx',
    '4xx',
    '5xx',
  ]),
  conclave_http_request_seconds: histogram(
    'server',
    'HTTP request duration',
    requests,
    'method',
    'route',
    'status',
  ),
  conclave_http_event_sockets: gauge('server', 'Open event WebSockets'),
  conclave_http_event_sockets_refused_total: counter(
    'server',
    'Event WebSockets rejected at the connection limit, or because the ledger was not read',
  ),
  conclave_http_event_sockets_slow_total: counter(
    'server',
    'Event WebSockets closed because the client read too slowly',
  ),
  conclave_http_events_sent_total: counter('server', 'Events sent to all WebSockets'),
  conclave_http_events_kept: gauge('server', 'Events buffered for clients that resume'),
  conclave_http_events_kept_bytes: gauge('server', 'Size of the buffered events as JSON'),
  conclave_process_loop_lag_seconds: gauge('server', 'Event loop lag since the last scrape', 'quantile'),
  conclave_process_resident_bytes: gauge('server', 'Resident memory of the process'),
  conclave_process_cpu_seconds_total: counter('server', 'CPU time that the process has used'),
} as const satisfies Readonly<Record<`conclave_${string}`, MetricDefinition>>;

export type MetricName = keyof typeof metricList;
export type MetricNamesOf<T extends MetricDefinition['type']> = {
  [K in MetricName]: (typeof metricList)[K]['type'] extends T ? K : never;
}[MetricName];
