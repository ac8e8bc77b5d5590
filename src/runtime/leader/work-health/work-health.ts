/** Runs the leader's checks that work is progressing, and logs the findings. Driven by heartbeats and status requests. */
import { divergedProblem } from '../../../domain/divergence/diverged-problem.ts';
import { ShortLivedNames } from '../../../domain/retention/short-lived-names.ts';
import { firstCharacters } from '../../../lib/cut-text.ts';
import type { LedgerEvent } from '../../../domain/base/events.ts';
import {
  FINDING_NAMES_MAX,
  PROBLEM_TEXT_MAX,
  PROBLEMS_MAX,
  problemReason,
  type WorkFinding,
  type WorkProblem,
  commandText,
} from '../../../domain/base/work-problems.ts';
import { misconfiguredStreams, type StreamFault } from '../../../domain/health/durability.ts';
import { leaderCauses, type LeaderCause } from '../../reads/findings/table.ts';
import type { Bus, Clock } from '../../../ports.ts';
import type { Roster } from '../../heartbeats/roster.ts';
import type { Log } from '../../messaging/log.ts';
import type { Placement } from '../../../domain/placement/placement.ts';
import { ExcludedAgents } from './excluded-agents.ts';
import type { FailingAgent } from '../../../domain/placement/choice/failing/failing-agent.ts';
import { FailingTypes } from './failing-types.ts';
import { FullMailboxes } from './full-mailboxes.ts';
import { heldTimers } from './held-timers.ts';
import type { SourceHolds } from '../../../domain/fleet/source-holds.ts';
import { HungHandlers } from './hung-handlers.ts';
import { PausedCleanups } from './paused-cleanups.ts';
import { SkipWarnings } from './skip-warnings.ts';
import { stalledSources } from './stalled-sources.ts';
import { sourceViews } from '../../reads/views/source-views.ts';
import { StarvedTasks, type StarvedTasksOptions } from './starved-tasks.ts';
import { StreamHealth, type StreamLeader } from './stream-health.ts';
import { announcementsIn } from '../../heartbeats/announcements.ts';
import {
  clockProblem,
  overdueSchedules,
  scheduleStreakProblems,
} from '../../../domain/schedules/schedule-problems.ts';
import { isCron } from '../../../domain/base/schedule-time.ts';
import { zoneWarning } from '../../../lib/parse/zone-abbreviations.ts';
import { cronCalendar } from '../../reads/views/cron-calendar.ts';
import { fullFleet, type Capacity } from '../../../domain/capacity/fullness.ts';
import type { AgentId, TaskId } from '../../../domain/base/ids.ts';
import { isPresent, type FleetState, type Task } from '../../../domain/base/state.ts';
import { failedActorsProblem } from '../../../domain/retention/failed-actors.ts';
import { shortLivedKeys } from '../../../domain/capacity/key-shortage.ts';
import type { Settings } from '../../../domain/settings/settings.ts';
import { holdProblem } from '../../../domain/restores/hold.ts';
import type { UnfinishedKind } from '../../../domain/base/decision.ts';
import { unfinishedKinds, UnfinishedWork } from './unfinished-work.ts';
import { stalledDaemons } from './stalled-daemons.ts';
import { DroppedFailures } from '../../../domain/retention/dropped-failures.ts';
import { unsealedRequests } from './unsealed-requests.ts';

export interface WorkHealthOptions extends StarvedTasksOptions {
  readonly clock: Pick<Clock, 'now' | 'ledgerClock'>;
  readonly bus?: Pick<Bus, 'sealing'>;
  readonly ledgerNow: () => number;
  readonly roster: Pick<Roster, 'get'>;
  readonly log: Log;
  readonly settings: Settings;
  readonly capacity: () => Capacity;
  readonly failingAgents: () => readonly FailingAgent[];
  readonly downDaemons?: () => ReadonlySet<TaskId>;
  readonly sourceHolds?: Pick<SourceHolds, 'list'>;
  readonly ledgerBytesMax: number | undefined;
  readonly stream?: Pick<StreamHealth, 'observe' | 'check'>;
  readonly archive?: () => { readonly streamBytes: number | undefined; readonly isFullOfKeys: boolean };
  readonly inspected?: () => InspectedStreams;
}

interface InspectedStreams {
  readonly streamFaults: readonly StreamFault[];
  readonly missingReplicas: { readonly finding: WorkFinding | null };
}

/** A problem that comes and goes, or whose subject changes, is logged at most this often. */
const WARNING_PAUSE_MS = 60_000;

interface Warning {
  /** Null once the problem has ended. */
  readonly key: string | null;
  readonly at: number;
}

export class WorkHealth {
  readonly onceNames = new ShortLivedNames();
  readonly droppedFailures = new DroppedFailures();
  readonly #options: WorkHealthOptions;
  readonly #startedAt: number;
  readonly #hung = new HungHandlers();
  readonly #excluded: ExcludedAgents;
  readonly #starved: StarvedTasks;
  readonly #failing: FailingTypes;
  readonly #unfinished: UnfinishedWork;
  readonly #mailboxes: FullMailboxes;
  readonly #skipped: SkipWarnings;
  readonly #pausedCleanups: PausedCleanups;
  /** The latest warning for each cause. */
  readonly #warnings = new Map<string, Warning>();

  constructor(options: WorkHealthOptions) {
    this.#options = options;
    this.#startedAt = options.state.at;
    this.#excluded = new ExcludedAgents(options.log);
    this.#starved = new StarvedTasks({
      ...options,
      ...announcementsIn(options.roster),
    });
    this.#failing = new FailingTypes(options.fleet, options.state);
    this.#unfinished = new UnfinishedWork(options.fleet, options.state);
    this.#mailboxes = new FullMailboxes(options.fleet, options.state);
    this.#skipped = new SkipWarnings(options.fleet, options.log);
    this.#pausedCleanups = new PausedCleanups(options.fleet, options.state, options.log);
    for (const name of options.state.schedules.keys()) this.#warnOfZone(name);
  }

  /** Call after the event has been applied. */
  observe(event: LedgerEvent): void {
    this.#failing.observe(event);
    this.#options.stream?.observe(event);
    if (event.type === 'schedule.set') this.#warnOfZone(event.id);
    else if (event.type === 'task.cleanupHeld') this.#pausedCleanups.held(event);
    else if (event.type === 'work.resumed') this.#pausedCleanups.resumed();
  }

  /** Call once the end of the work is committed. */
  reportUnfinished(kind: UnfinishedKind, { spec }: Task, reason: string): void {
    this.#options.log.warn({ task: spec.id, type: spec.type, reason }, unfinishedKinds[kind].warning);
    this.#unfinished.add(kind, spec, this.#options.ledgerNow());
  }

  /** The current problems. The cost grows with members, queues, task types, diverged tasks and daemons that are down, not with other tasks. */
  check(): WorkProblem[] {
    const { clock, ledgerNow, fleet, state, roster, ledgerBytesMax } = this.#options;
    const [now, at] = [(clock.ledgerClock ?? clock).now(), ledgerNow()];
    const schedules = scheduleStreakProblems(fleet, state, at, cronCalendar);
    this.#skipped.check(state, at);
    const stream = this.#options.stream?.check();
    const inspected = this.#options.inspected?.();
    const archive = this.#options.archive?.();
    const sources = sourceViews(state, { fleet, roster });
    const holds = this.#options.sourceHolds?.list() ?? [];
    const findings: Record<LeaderCause, WorkFinding | null> = {
      fleet_held: holdProblem(fleet, state),
      hung_handlers: this.#hung.check(state, now),
      excluded_agents: this.#excluded.check(this.#options.failingAgents()),
      starved_tasks: this.#starved.check(now, at),
      failing_tasks: this.#failing.check(at),
      dropped_failures: this.droppedFailures.check(this.#options, at),
      unfinished_cleanups: this.#unfinished.check('cleanup', at),
      unfinished_calls: this.#unfinished.check('call', at),
      unfinished_hooks: this.#unfinished.check('hook', at),
      failed_actors: failedActorsProblem(fleet, state),
      diverged_tasks: divergedProblem(fleet, state, at),
      stalled_sources: stalledSources(sources),
      held_timers: heldTimers(holds, { sources, termStartedAt: this.#startedAt, now: at }),
      stalled_daemons: this.#stalledDaemons(at),
      fleet_full: this.#mailboxes.named(
        fullFleet(fleet, this.#options.capacity(), ledgerBytesMax, archive?.isFullOfKeys),
        now,
      ),
      short_lived_keys: shortLivedKeys(this.#options, at, archive?.streamBytes),
      short_lived_names: this.onceNames.check(this.#options, at),
      snapshots_failing: failingSnapshots(fleet, state, roster),
      overdue_schedules: overdueSchedules(state, at),
      failing_schedules: schedules.failing,
      skipping_schedules: schedules.skipping,
      clock_went_back: clockProblem(fleet, state, at),
      value_stream: stream?.blocked ?? null,
      value_stream_too_small: stream?.tooSmall ?? null,
      misconfigured_streams: misconfiguredStreams(inspected?.streamFaults ?? []),
      missing_replicas: inspected?.missingReplicas.finding ?? null,
      unsealed_requests: unsealedRequests(this.#options.bus?.sealing, clock.now()),
    };
    const problems = leaderCauses
      .flatMap((cause) => problemOf(cause, findings[cause]) ?? [])
      .slice(0, PROBLEMS_MAX);
    this.#logChanges(problems, now);
    return problems;
  }

  #stalledDaemons(now: number): WorkFinding | null {
    const { fleet, state, roster, memberState, failingAgents } = this.#options;
    const downDaemons = this.#options.downDaemons?.();
    if (downDaemons === undefined || downDaemons.size === 0 || state.hold !== null) return null;
    return stalledDaemons(fleet, state, downDaemons, {
      ...announcementsIn(roster),
      now,
      stateOf: ({ id, status }) => (memberState(id) === 'suspect' ? 'suspect' : status),
      failingAgents: failingAgents(),
    });
  }

  /** The schedule still works, so the fleet is not degraded. */
  #warnOfZone(name: string): void {
    const { state, log } = this.#options;
    const timing = state.schedules.get(name)?.timing;
    const warning = timing !== undefined && isCron(timing) ? zoneWarning(timing.timezone) : null;
    if (warning !== null) log.warn({ schedule: name }, `schedule ${name}: ${warning}`);
  }

  #logChanges(problems: readonly WorkProblem[], now: number): void {
    const { log } = this.#options;
    for (const problem of problems) {
      const { cause, subject, count } = problem;
      // Each of these has had a warning of its own.
      if (cause.startsWith('unfinished_') || cause === 'excluded_agents') continue;
      const key = `${subject} ${count}`;
      const last = this.#warnings.get(cause);
      if (last !== undefined && (last.key === key || now - last.at < WARNING_PAUSE_MS)) continue;
      this.#warnings.set(cause, { key, at: now });
      log.warn({ cause, subject }, `the fleet is degraded: ${problemReason(problem)}`);
    }
    for (const [cause, { key, at }] of this.#warnings) {
      if (key === null || problems.some((each) => each.cause === cause)) continue;
      this.#warnings.set(cause, { key: null, at });
      log.info({ cause }, 'a problem that degraded the fleet has ended');
    }
  }
}

interface CheckedLeader extends StreamLeader {
  readonly capacityWatch: StreamLeader['capacityWatch'] & { readonly capacity: Capacity };
  readonly inspectedStreams: InspectedStreams;
  readonly sources: { readonly holds: SourceHolds };
  readonly placement: Pick<Placement, 'queueHeads' | 'avoidance' | 'daemons'>;
  readonly liveness: { readonly stateOf: WorkHealthOptions['memberState'] };
}

export function workHealthOf(leader: CheckedLeader): WorkHealth {
  return new WorkHealth({
    ...leader.options,
    fleet: leader.options.subjects.fleet,
    state: leader.state,
    capacity: () => leader.capacityWatch.capacity,
    ledgerBytesMax: leader.options.ledger.broker?.bytesMax,
    inspected: () => leader.inspectedStreams,
    archive: () => ({
      streamBytes: leader.values.keeper.facts?.bytesMax,
      isFullOfKeys:
        leader.state.archivedKeys > 0 &&
        (leader.values.archive.isFull || leader.values.archive.takesOnlyRuns),
    }),
    stream: new StreamHealth(leader),
    failingAgents: () => leader.placement.avoidance.failingAgents(),
    sourceHolds: leader.sources.holds,
    downDaemons: () => leader.placement.daemons.down,
    queueHeads: () => leader.placement.queueHeads(),
    memberState: (id) => leader.liveness.stateOf(id),
  });
}

/** Cuts the texts and the list of names, because a longer one would make the whole heartbeat invalid. */
function problemOf(cause: LeaderCause, finding: WorkFinding | null): WorkProblem | null {
  if (finding === null) return null;
  const text = firstCharacters(finding.text, PROBLEM_TEXT_MAX);
  const names = [...new Set(finding.names)].slice(0, FINDING_NAMES_MAX);
  return { cause, ...finding, names, text, remedy: firstCharacters(finding.remedy, PROBLEM_TEXT_MAX) };
}

/** Finds agents that cannot save a snapshot that is due. Any standby may take one, so each reports in its heartbeat. */
function failingSnapshots(
  fleet: string,
  { members }: FleetState,
  roster: Pick<Roster, 'get'>,
): WorkFinding | null {
  const failures: { readonly id: AgentId; readonly error: string; readonly isOversized: boolean }[] = [];
  for (const member of members.values()) {
    if (!member.profile.electable || !isPresent(member)) continue;
    const heartbeat = roster.get(member.id);
    if (heartbeat?.incarnation === member.incarnation && heartbeat.snapshotError !== undefined)
      failures.push({
        id: member.id,
        error: heartbeat.snapshotError,
        isOversized: heartbeat.isStateOversized === true,
      });
  }
  const [first] = failures;
  if (first === undefined) return null;
  const remedy = first.isOversized
    ? `let open tasks end, or cancel some; ${commandText(fleet, 'types')} counts them`
    : `give the snapshot stream storage, and the agents permission to write it; ${commandText(fleet, 'doctor')} checks both`;
  return {
    subject: first.id,
    names: failures.map(({ id }) => id),
    count: failures.length,
    text: 'snapshots cannot be saved, so the ledger will fill up',
    remedy: `${remedy}. Agent \`${first.id}\` reports: ${first.error}`,
  };
}
