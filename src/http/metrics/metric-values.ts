/**
 * Collects the values for `/metrics` from the fleet state, from individual ledger entries, from the status view, and from this
 * process.
 */
import type { ELDHistogram } from 'node:perf_hooks';
import type { Entry, LedgerEvent } from '../../domain/base/events.ts';
import { problemWith } from '../../domain/base/work-problems.ts';
import { leaderCauses } from '../../runtime/reads/index.ts';
import { attemptOf, firstEntryIn, scheduleStreaks, type ReadReplica } from '../../runtime/reads/index.ts';
import type { StatusView } from '../../wire/views/views.ts';
import type { EventLog } from '../events/event-log.ts';
import type { SocketCounts } from '../events/event-socket.ts';
import type { MetricNamesOf } from './metric-list.ts';
import type { LimitView } from '../../wire/messages/limits.ts';
import type { TypeView } from '../../wire/views/task-types.ts';
import { EXPIRED } from '../../domain/tasks/expiry.ts';
import { SCHEDULE_PREFIX } from '../../domain/schedules/schedule.ts';
import { timeFor } from '../../domain/base/schedule-time.ts';
import { sumOf } from '../../lib/sum.ts';
import { isOfReminders } from '../../domain/messages/messages-model.ts';
import { isErrorBallot } from '../../migrations/error-ballots.ts';

export interface FigureSources {
  readonly readReplica: Pick<
    ReadReplica,
    'state' | 'isCaughtUp' | 'cutOffBy' | 'rejections' | 'queries' | 'ledgerNow'
  >;
  /** Returns `readReplica.queries.status()`. Called once per scrape. */
  readonly status: () => StatusView;
  readonly log: Pick<EventLog, 'first' | 'end' | 'bytes'>;
  readonly counts: SocketCounts;
}

type Labels = Readonly<Record<string, string>>;

/** One series of a histogram, in the metric's unit. */
export interface HistogramSeries {
  readonly labels: Labels;
  /** How many values are at most each of the metric's bounds. */
  readonly buckets: readonly number[];
  readonly sum: number;
  readonly count: number;
}

/** Records metric values by name. */
export interface Meter {
  /** Replaces all series of a gauge. */
  set(name: MetricNamesOf<'gauge'>, label: string, values: readonly (readonly [string, number])[]): void;
  /** Null removes the value. */
  setOne(name: MetricNamesOf<'gauge'>, value: number | null): void;
  /** Sets a counter whose total is maintained elsewhere. */
  setTotal(name: MetricNamesOf<'counter'>, value: number): void;
  /** Replaces all series of such a counter. */
  setTotals(name: MetricNamesOf<'counter'>, series: readonly (readonly [Labels, number])[]): void;
  /** Replaces all series of a histogram that is maintained elsewhere. */
  setHistogram(name: KeptHistogramName, series: readonly HistogramSeries[]): void;
  add(name: MetricNamesOf<'counter'>, labels?: Labels, count?: number): void;
  observe(name: MetricNamesOf<'histogram'>, labels: Labels, value: number): void;
}

/** The histograms that a heartbeat or the state has whole, so that a server observes no value of them. */
export const keptHistograms = ['conclave_ledger_append_seconds', 'conclave_actor_call_seconds'] as const;
export type KeptHistogramName = (typeof keptHistograms)[number];

/** Limit on task types with a series of their own. */
const TYPES_MAX = 100;
/** Sampling interval of the event loop histogram, and therefore its reading when there is no lag. */
export const LAG_RESOLUTION_MS = 10;
/** Label value for everything without a series of its own. */
export const OTHER = 'other';

/** Records the durations and counts that the fleet state does not keep. */
export function countEvent(
  fleet: Meter,
  { readReplica }: FigureSources,
  event: LedgerEvent,
  entry: Entry,
): void {
  switch (event.type) {
    case 'task.assigned': {
      const submittedAt = readReplica.state.tasks.get(event.id)?.submittedAt;
      if (event.attempt === 1 && submittedAt !== undefined)
        fleet.observe('conclave_task_waiting_seconds', {}, (entry.at - submittedAt) / 1_000);
      break;
    }
    case 'task.completed': {
      const assignedAt = attemptOf(readReplica.state.tasks.get(event.id), event.attempt)?.assignedAt;
      if (assignedAt !== undefined && event.isIdle !== true)
        fleet.observe('conclave_task_run_seconds', {}, (entry.at - assignedAt) / 1_000);
      break;
    }
    case 'task.attemptFailed':
      if (event.isDeferred === true) fleet.add('conclave_task_attempts_deferred_total');
      else fleet.add('conclave_task_attempts_failed_total', { end: event.end });
      break;
    case 'task.failed':
      if (event.end === null && event.error.code === EXPIRED) fleet.add('conclave_tasks_expired_total');
      break;
    case 'task.suspended':
      fleet.add('conclave_task_suspensions_total');
      break;
    case 'task.woken':
      fleet.add('conclave_task_wakeups_total', { cause: event.cause });
      break;
    case 'task.messaged':
      fleet.add('conclave_task_messages_total');
      break;
    case 'task.messageDropped':
      fleet.add('conclave_task_messages_dropped_total', { cause: event.cause });
      break;
    case 'schedule.ticked': {
      const { schedules, serverClock } = readReplica.state;
      const timing = schedules.get(event.id)?.timing;
      fleet.add('conclave_schedule_ticks_total', { result: 'submitted' });
      if (timing !== undefined)
        fleet.observe(
          'conclave_schedule_tick_delay_seconds',
          {},
          (timeFor(timing, serverClock, entry.at) - event.tickAt) / 1_000,
        );
      break;
    }
    case 'schedule.skipped':
      fleet.add('conclave_schedule_ticks_total', { result: event.cause }, event.count);
      break;
    case 'ballot.cast':
      fleet.add('conclave_ballots_total');
      if (!event.isPerson && isErrorBallot(event)) fleet.add('conclave_vote_errors_total');
      break;
    case 'seat.failed':
      fleet.add('conclave_vote_errors_total');
      break;
    default:
  }
}

export function fillFleet(fleet: Meter, { readReplica, status }: FigureSources): void {
  const { counts, term, sequence, tasksCreated } = readReplica.state;
  const view = status();
  const { total: _, averageHealth, averageLoad, ...states } = view.agents;
  const others = ['healthy', 'degraded', 'unhealthy'].filter((each) => each !== view.health);
  fleet.set('conclave_fleet_health', 'health', [
    [view.health, 1],
    ...others.map((each) => [each, 0] as const),
  ]);
  fleet.set('conclave_work_problems', 'cause', problemCounts(readReplica));
  fleet.set('conclave_agent_excluded_types', 'agent', exclusionCounts(readReplica));
  const shares = view.capacity?.limits.map(({ setting, used, max }) => [setting, used / max] as const);
  fleet.set('conclave_capacity_used_ratio', 'setting', shares ?? []);
  fleet.setOne('conclave_capacity_waiting_tasks', view.capacity?.waiting ?? null);
  fleet.setOne(
    'conclave_history_reach_seconds',
    view.history === undefined ? null : view.history.reachMs / 1_000,
  );
  const { runs = 0, keys = 0 } = view.archive ?? {};
  fleet.set('conclave_archive_records', 'kind', Object.entries({ run: runs, key: keys }));
  const backlogs = [...readReplica.state.backlogs.values()].filter((each) => !isOfReminders(each));
  fleet.setOne(
    'conclave_task_messages_delayed',
    backlogs.reduce((sum, { messages }) => sum + messages.length, 0),
  );
  fleet.setOne('conclave_large_values', readReplica.state.values.size);
  const segmentBytes =
    readReplica.state.coldBytes + sumOf(readReplica.state.packs.values(), ({ liveBytes }) => liveBytes);
  fleet.setOne(
    'conclave_large_value_bytes',
    readReplica.state.liveValueBytes - readReplica.state.archiveBytes - segmentBytes,
  );
  fleet.setOne('conclave_segment_bytes', segmentBytes);
  fleet.setOne('conclave_archive_bytes', readReplica.state.archiveBytes);
  fleet.setOne('conclave_cold_tasks', readReplica.state.tasks.compressedSize + readReplica.state.coldTasks);
  fillSchedules(fleet, readReplica);
  fillSources(fleet, view);
  fillReady(fleet, readReplica);
  fillStates(fleet, readReplica);
  fleet.set('conclave_agents', 'state', Object.entries(states));
  fleet.setOne('conclave_agent_health_average', averageHealth);
  fleet.setOne('conclave_agent_load_average', averageLoad);
  fleet.setOne('conclave_has_leader', view.hasLeader ? 1 : 0);
  fleet.set('conclave_leader_info', 'agent', view.leader === null ? [] : [[view.leader, 1]]);
  const { leader, ledgerRoundTripMs: roundTripMs } = view;
  const isMeasured = leader !== null && roundTripMs !== undefined;
  fleet.set('conclave_ledger_round_trip_seconds', 'agent', isMeasured ? [[leader, roundTripMs / 1_000]] : []);
  fleet.setOne('conclave_term', term);
  fleet.setOne('conclave_ledger_sequence', sequence);
  fleet.set('conclave_tasks', 'status', Object.entries(view.tasks.byStatus));
  fleet.set('conclave_tasks_by_type', 'type', bounded(Object.entries(view.tasks.byType)));
  const diverged = new Map<string, number>();
  for (const { type } of readReplica.state.diverged.values())
    diverged.set(type, (diverged.get(type) ?? 0) + 1);
  fleet.set('conclave_tasks_diverged', 'type', bounded([...diverged]));
  fleet.setOne('conclave_task_oldest_waiting_seconds', (view.tasks.oldestWaitingMs ?? 0) / 1_000);
  fillTypes(fleet, readReplica.queries.types({ limit: TYPES_MAX, schemas: false }).types);
  fillLimits(fleet, readReplica.queries.limits().limits);
  fleet.set('conclave_proposals', 'status', Object.entries(view.proposals.byStatus));
  fleet.setTotal('conclave_tasks_submitted_total', tasksCreated);
  fleet.setTotal('conclave_tasks_completed_total', counts.outcomes.completed);
  fleet.setTotal('conclave_tasks_failed_total', counts.outcomes.failed);
  fleet.setTotal('conclave_tasks_cancelled_total', counts.outcomes.cancelled);
  fleet.setTotal('conclave_elections_total', counts.elections);
  fleet.setTotal('conclave_leader_changes_total', counts.leaderChanges);
  fleet.setTotal('conclave_re_elections_total', counts.reElections);
  fleet.setTotal('conclave_agent_deaths_total', counts.deaths);
  fleet.setTotal('conclave_task_retries_total', counts.retries);
  fleet.setTotal('conclave_tasks_dropped_early_total', counts.tasksDroppedEarly ?? 0);
  fleet.setTotal('conclave_tasks_reassigned_total', counts.reassigned);
}

/** Returns a function that sets a gauge with one series per item. Null leaves an item's series out. */
function gaugesOver<Item>(
  fleet: Meter,
  label: string,
  items: readonly Item[],
  nameOf: (item: Item) => string,
) {
  return (metric: MetricNamesOf<'gauge'>, read: (item: Item) => number | null): void => {
    const series = items.flatMap((item) => {
      const value = read(item);
      return value === null ? [] : [[nameOf(item), value] as const];
    });
    fleet.set(metric, label, series);
  };
}

/**
 * These are gauges over the last five minutes rather than counters: those would restart with the server, and would keep a series
 * for every type that ever existed.
 */
function fillTypes(fleet: Meter, types: readonly TypeView[]): void {
  const set = gaugesOver(fleet, 'type', types, ({ type }) => type);
  set('conclave_type_completed_per_second', ({ completedPerMinute }) => completedPerMinute / 60);
  set('conclave_type_failed_per_second', ({ failedPerMinute }) => failedPerMinute / 60);
  set('conclave_type_failed_tasks', ({ failed }) => failed);
  set('conclave_type_failed_ratio', ({ failed, completed }) =>
    failed === 0 ? 0 : failed / (failed + completed),
  );
  set('conclave_type_waiting_p50_seconds', ({ waitingMs }) => waitingMs && waitingMs.p50 / 1_000);
  set('conclave_type_waiting_p95_seconds', ({ waitingMs }) => waitingMs && waitingMs.p95 / 1_000);
  set('conclave_type_run_p50_seconds', ({ runMs }) => runMs && runMs.p50 / 1_000);
  set('conclave_type_run_p95_seconds', ({ runMs }) => runMs && runMs.p95 / 1_000);
}

/** Labelled by limit, of which there are at most 1,000, and never by group. */
function fillLimits(fleet: Meter, limits: readonly LimitView[]): void {
  const set = gaugesOver(fleet, 'limit', limits, ({ name }) => name);
  set('conclave_limit_running', ({ active }) => active);
  set('conclave_limit_running_max', ({ running }) => running);
  set('conclave_limit_started', ({ starts, started }) => (starts === null ? null : started));
  set('conclave_limit_started_max', ({ starts }) => starts);
  set('conclave_limit_held_tasks', ({ held }) => held);
}

function fillSchedules(fleet: Meter, readReplica: FigureSources['readReplica']): void {
  const { state } = readReplica;
  const streaks = scheduleStreaks(state, readReplica.ledgerNow());
  const paused = streaks.filter(({ name }) => state.pauses.has(SCHEDULE_PREFIX + name)).length;
  fleet.set('conclave_schedules', 'state', [
    ['active', streaks.length - paused],
    ['paused', paused],
  ]);
  const set = gaugesOver(fleet, 'schedule', streaks, ({ name }) => name);
  set('conclave_schedule_failed_runs', ({ failedRuns }) => failedRuns);
  set('conclave_schedule_skipped_ticks', ({ skippedTicks }) => skippedTicks);
  set('conclave_schedule_degraded', ({ isReported }) => Number(isReported));
}

function exclusionCounts({ queries }: FigureSources['readReplica']): [string, number][] {
  const counts = new Map<string, number>();
  for (const { agent, isExcluded } of queries.failingAgents())
    if (isExcluded) counts.set(agent, (counts.get(agent) ?? 0) + 1);
  return [...counts];
}

function fillSources(fleet: Meter, { sources = [] }: StatusView): void {
  const set = gaugesOver(fleet, 'source', sources, ({ name }) => name);
  set('conclave_source_position', ({ position }) => position);
  set('conclave_source_lag_messages', ({ lag }) => lag);
}

/** The types with the most tasks keep their series, because an autoscaler reads them. */
function fillReady(fleet: Meter, { queries }: FigureSources['readReplica']): void {
  const ready = queries.readyTasks().sort((a, b) => b.count - a.count);
  fleet.set('conclave_type_ready_tasks', 'type', bounded(ready.map(({ type, count }) => [type, count])));
  const demand = ready.map(({ type, count, running }) => [type, count + running] as const);
  fleet.set('conclave_type_demand_tasks', 'type', bounded(demand.sort((a, b) => b[1] - a[1])));
  const oldestMs = ready.reduce((longest, each) => Math.max(longest, each.oldestMs), 0);
  fleet.setOne('conclave_task_oldest_ready_seconds', oldestMs / 1_000);
}

/** The states with the longest waits keep their series, because alerts read them. */
function fillStates(fleet: Meter, readReplica: FigureSources['readReplica']): void {
  const now = readReplica.ledgerNow();
  const byKey = new Map<string, { key: string; runs: number; since: number }>();
  for (const lane of readReplica.queries.openRuns())
    for (const state of lane.states.length > 1 ? lane.states : [lane.label]) {
      const key = `${lane.type}/${state}`;
      const series = byKey.getOrInsert(key, { key, runs: 0, since: Infinity });
      series.runs += lane.size;
      series.since = Math.min(series.since, firstEntryIn(lane, state));
    }
  const states = [...byKey.values()].sort((a, b) => a.since - b.since);
  fleet.set('conclave_state_runs', 'state', bounded(states.map(({ key, runs }) => [key, runs])));
  const oldest = states.slice(0, TYPES_MAX + 1);
  fleet.set(
    'conclave_state_oldest_seconds',
    'state',
    bounded(oldest.map(({ key, since }) => [key, Math.max(0, now - since) / 1_000])),
  );
}

/** Every known cause has a series, so that an alert sees it rise from 0. */
function problemCounts({ queries }: FigureSources['readReplica']): (readonly [string, number])[] {
  const problems = queries.problems();
  return leaderCauses.map((cause) => [cause, problemWith(cause, problems)?.count ?? 0]);
}

/** The first types keep their series; the rest share one. */
function bounded(types: readonly (readonly [string, number])[]): (readonly [string, number])[] {
  const [own, rest] = [types.slice(0, TYPES_MAX), types.slice(TYPES_MAX)];
  if (rest.length === 0) return own;
  const kept = own.filter(([type]) => type !== OTHER);
  const others = [...rest, ...own.filter(([type]) => type === OTHER)];
  return [...kept, [OTHER, others.reduce((sum, [, tasks]) => sum + tasks, 0)]];
}

export function fillServer(server: Meter, options: FigureSources, lag: ELDHistogram): void {
  const { readReplica, log, counts } = options;
  server.setOne('conclave_connected', readReplica.cutOffBy === null ? 1 : 0);
  server.setOne('conclave_ledger_caught_up', readReplica.isCaughtUp ? 1 : 0);
  server.setTotal('conclave_messages_refused_total', readReplica.rejections.total);
  server.setOne('conclave_http_event_sockets', counts.open);
  server.setTotal('conclave_http_event_sockets_refused_total', counts.refused);
  server.setTotal('conclave_http_event_sockets_slow_total', counts.slow);
  server.setTotal('conclave_http_events_sent_total', counts.sent);
  server.setOne('conclave_http_events_kept', log.end - log.first);
  server.setOne('conclave_http_events_kept_bytes', log.bytes);
  const late = (percentile: number): number => lateSeconds(lag.percentile(percentile));
  server.set('conclave_process_loop_lag_seconds', 'quantile', [
    ['0.5', late(50)],
    ['0.99', late(99)],
    ['1', lateSeconds(lag.max)],
  ]);
  lag.reset();
  server.setOne('conclave_process_resident_bytes', process.memoryUsage.rss());
  const { user, system } = process.cpuUsage();
  server.setTotal('conclave_process_cpu_seconds_total', (user + system) / 1_000_000);
}

/** Converts a histogram reading, the time between two samples, to lag by subtracting the sampling interval. */
function lateSeconds(nanoseconds: number): number {
  return Math.max(0, nanoseconds / 1e9 - LAG_RESOLUTION_MS / 1_000);
}
