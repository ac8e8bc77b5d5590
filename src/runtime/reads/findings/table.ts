/**
 * Everything that can be wrong with a fleet or its work, one row for each code. The fleet's health, "Needs attention", the metrics and
 * `conclave doctor` follow from the rows. docs/internals/recipes.md says how to add one.
 *
 * Whichever process answers runs a row's `find` or `look`. A row with neither needs the leader's knowledge: the leader finds it in
 * `src/runtime/leader/work-health/`, and publishes it in its heartbeat, so that every reader can show it.
 */
import { given } from '../../../domain/base/fields.ts';
import type { WorkProblem } from '../../../domain/base/work-problems.ts';
import { unmetFilter, unmetRemedy, unmetText } from '../../../domain/health/unmet.ts';
import type { InTense } from '../../../lib/tense.ts';
import { blockingCalls } from './blocking-calls.ts';
import { divergedRuns, nearLimits, troubledSchedules } from './early-signs.ts';
import { failingAgents } from './failing-agents.ts';
import { failingSteps } from './failing-steps.ts';
import { unawaitedRejections } from './failures.ts';
import type { Concern, Occurrence, HealthFacts, WorkSight } from './finding.ts';
import { hungWork } from './hung-work.ts';
import { queueFindings } from './standing-queues.ts';
import { stuckRuns } from './stuck-runs.ts';
import { pendingUndos } from './pending-undos.ts';
import { overtakenWork } from './overtaken-work.ts';
import { unfinishedRuns } from './unfinished-runs.ts';
import { expiringVotes, voteProblems } from './vote-problems.ts';
import { failedIndexes } from './failed-indexes.ts';

interface HealthRow {
  /** The fleet's health is at best this while the finding lasts. */
  readonly severity: 'degraded' | 'unhealthy';
  /** The console's page with the details, or null if none has any. */
  readonly page: Concern['view'] | 'elections' | null;
  /** What `conclave doctor` advises, or null if every finding has a remedy of its own. */
  readonly advice: string | null;
  /** `verb` chooses the tense, because the overview also shows past states. */
  readonly find?: (facts: HealthFacts, verb: InTense) => readonly Occurrence[];
  /** The number of further findings, for which `find` has no facts. Default 0. */
  readonly omitted?: (facts: HealthFacts) => number;
  /** Where a finding of the leader leads on the page. */
  readonly link?: (problem: WorkProblem) => Pick<Occurrence, 'id' | 'filter'>;
}

/** It needs a person, but leaves the fleet healthy. Only the overview looks for it. */
interface AttentionRow extends Pick<Concern, 'kind'> {
  readonly severity: 'attention';
  readonly page: Concern['view'];
  /** Completes "and 5 more", in the singular. That line links to the page with `filter`. */
  readonly noun: string;
  readonly filter?: Occurrence['filter'];
  /** A finding is left out while a more severe one with one of these codes names its subject. */
  readonly coveredBy?: readonly string[];
  readonly look: (sight: WorkSight) => readonly Occurrence[];
}

export type FindingRow = HealthRow | AttentionRow;

/** An average health below this makes the fleet unhealthy. */
const HEALTH_MIN = 0.3;
/** An average health below this makes the fleet degraded. */
const HEALTH_GOOD = 0.7;

const RESTART_AGENTS = '`conclave agents` shows who is missing; restart them';
const NO_STANDBY =
  "cannot be a standby in the fleet's ledger format: upgrade it, or remove its formatMax setting";
const CHECK_AGENTS =
  '`conclave agents` shows the health that each agent reports; check those with the lowest';

/** A heartbeat cannot say that the fleet is unhealthy, and each of its problems has a remedy. */
const byLeader = { isFoundByLeader: true, severity: 'degraded', advice: null } as const;
const attention = (kind: Concern['kind'], page: Concern['view']) =>
  ({ severity: 'attention', kind, page }) as const;
const stuck = attention('stuck', 'tasks');
const failingAgent = { ...stuck, page: 'agents', noun: 'failing agent' } as const;
const queue = { ...stuck, noun: 'queue', filter: { status: 'pending' } } as const;
const failures = { ...attention('failures', 'failures'), coveredBy: ['failing_tasks'] } as const;

/**
 * Findings of equal severity are shown in this order. A code is public: it is in the overview, in the header `Conclave-Causes` and, for
 * the leader's findings, in heartbeats and the label of `conclave_work_problems`.
 */
export const findingTable = {
  ledger_unusable: {
    severity: 'unhealthy',
    page: null,
    advice: 'fix the reported ledger problem; running agents recover automatically',
    find: ({ fault }) => (fault === null ? [] : [{ text: fault }]),
  },
  no_leader: {
    severity: 'unhealthy',
    page: 'elections',
    advice: RESTART_AGENTS,
    find: ({ hasLeader }) => (hasLeader ? [] : [{ text: 'nobody leads' }]),
  },
  no_agents: {
    severity: 'unhealthy',
    page: 'agents',
    advice: RESTART_AGENTS,
    find: ({ known }, verb) => (known > 0 ? [] : [{ text: `there ${verb('are', 'were')} no agents` }]),
  },
  few_alive: {
    severity: 'unhealthy',
    page: 'agents',
    advice: RESTART_AGENTS,
    find: ({ known, alive }, verb) => {
      if (alive >= known / 2) return [];
      if (alive === 0) return [{ text: `no agent ${verb('is', 'was')} alive` }];
      return [{ text: `only ${alive} of ${known} agents ${verb('are', 'were')} alive` }];
    },
  },
  very_low_health: {
    severity: 'unhealthy',
    page: 'agents',
    advice: CHECK_AGENTS,
    find: (facts, verb) => averageBetween(-Infinity, HEALTH_MIN, facts, verb),
  },
  two_ledgers: {
    severity: 'degraded',
    page: null,
    advice: 'see `one ledger`',
    find: ({ duplicate }) => (duplicate === undefined ? [] : [{ text: duplicate }]),
  },
  fleet_held: { ...byLeader, page: null },
  hung_handlers: { ...byLeader, page: 'agents', link: onlySubject },
  excluded_agents: { ...byLeader, page: 'agents', link: onlySubject },
  starved_tasks: { ...byLeader, page: 'tasks', link: tasksOfSubject('open') },
  failing_tasks: { ...byLeader, page: 'failures', link: tasksOfSubject('failed') },
  dropped_failures: { ...byLeader, page: 'failures' },
  unfinished_cleanups: { ...byLeader, page: 'tasks', link: ({ subject }) => ({ id: subject }) },
  unfinished_calls: { ...byLeader, page: 'tasks', link: ({ subject }) => ({ id: subject }) },
  unfinished_hooks: { ...byLeader, page: 'tasks', link: ({ subject }) => ({ id: subject }) },
  failed_actors: { ...byLeader, page: 'tasks', link: tasksOfSubject('failed') },
  diverged_tasks: { ...byLeader, page: 'tasks', link: tasksOfSubject('open', { diverged: 'true' }) },
  stalled_sources: { ...byLeader, page: null },
  held_timers: { ...byLeader, page: null },
  stalled_daemons: { ...byLeader, page: 'tasks', link: ({ subject }) => ({ id: subject }) },
  fleet_full: { ...byLeader, page: null },
  short_lived_keys: { ...byLeader, page: null },
  short_lived_names: { ...byLeader, page: null },
  snapshots_failing: { ...byLeader, page: null },
  overdue_schedules: { ...byLeader, page: 'schedules', link: onlySubject },
  failing_schedules: { ...byLeader, page: 'schedules', link: onlySubject },
  skipping_schedules: { ...byLeader, page: 'schedules', link: onlySubject },
  clock_went_back: { ...byLeader, page: 'schedules' },
  value_stream: { ...byLeader, page: null },
  value_stream_too_small: { ...byLeader, page: null },
  misconfigured_streams: { ...byLeader, page: null },
  missing_replicas: { ...byLeader, page: null },
  unsealed_requests: { ...byLeader, page: null },
  unknown_problem: { severity: 'degraded', page: null, advice: null, find: problemsOfLaterRelease },
  dead_agents: {
    severity: 'degraded',
    page: 'agents',
    advice: RESTART_AGENTS,
    find: ({ dead }, verb) => agentsThat(dead, `${verb('is', 'was')} dead`),
  },
  suspect_agents: {
    severity: 'degraded',
    page: 'agents',
    advice: RESTART_AGENTS,
    find: ({ suspects, deaf }, verb) => [
      ...agentsThat(suspects, `${verb('is', 'was')} suspect`),
      ...agentsThat(
        deaf,
        `${verb('is', 'was')} suspect: it sends heartbeats, but does not reply on its inbox`,
      ),
    ],
  },
  outdated_agents: {
    severity: 'degraded',
    page: 'agents',
    advice: 'upgrade these agents, or remove their formatMax setting',
    find: ({ outdated = [] }) => agentsThat(outdated, NO_STANDBY),
  },
  low_health: {
    severity: 'degraded',
    page: 'agents',
    advice: CHECK_AGENTS,
    find: (facts, verb) => averageBetween(HEALTH_MIN, HEALTH_GOOD, facts, verb),
  },
  no_capable_agent: {
    severity: 'degraded',
    page: 'tasks',
    advice:
      'start an agent that can take these tasks, or cancel them: `conclave tasks --status pending` lists them',
    find: ({ unmet, fleet = 'default' }, verb) =>
      unmet.map((each) => ({
        subject: each.requirement.type,
        ...(each.requirement.agent !== undefined && { names: [each.requirement.agent] }),
        text: unmetText(each, verb),
        filter: unmetFilter(each),
        ...given({ remedy: unmetRemedy(each, fleet) }),
      })),
    omitted: ({ unmetMore }) => unmetMore,
  },
  failed_tasks: { ...failures, noun: 'error', look: (sight) => sight.failures.unhandled },
  agent_exclusions: {
    ...failingAgent,
    coveredBy: ['excluded_agents'],
    look: (sight) => failingAgents(sight, true),
  },
  failing_agents: {
    ...failingAgent,
    coveredBy: ['failing_tasks'],
    look: (sight) => failingAgents(sight, false),
  },
  diverged_runs: {
    ...attention('diverged', 'tasks'),
    noun: 'diverged type',
    filter: { diverged: 'true' },
    coveredBy: ['diverged_tasks'],
    look: divergedRuns,
  },
  unfinished_runs: {
    ...attention('failures', 'tasks'),
    noun: 'unfinished type',
    filter: { unfinished: 'true' },
    coveredBy: ['unfinished_cleanups'],
    look: unfinishedRuns,
  },
  pending_undos: { ...attention('failures', 'tasks'), noun: 'type with pending undos', look: pendingUndos },
  overtaken_work: {
    ...attention('failures', 'tasks'),
    noun: 'type with overtaken work',
    look: overtakenWork,
  },
  failed_indexes: { ...stuck, noun: 'failed index', filter: { unindexed: 'true' }, look: failedIndexes },
  rejected_calls: { ...attention('rejections', 'failures'), noun: 'rejection', look: unawaitedRejections },
  failing_steps: { ...stuck, noun: 'failing step', look: failingSteps },
  troubled_schedules: {
    ...attention('schedule', 'schedules'),
    noun: 'schedule',
    coveredBy: ['failing_schedules', 'skipping_schedules'],
    look: troubledSchedules,
  },
  failing_votes: { ...attention('vote', 'votes'), noun: 'vote problem', look: voteProblems },
  expiring_votes: { ...attention('vote', 'votes'), noun: 'vote', look: expiringVotes },
  blocking_calls: { ...stuck, noun: 'blocked actor', filter: { sort: 'entered' }, look: blockingCalls },
  hung_work: {
    ...stuck,
    noun: 'hung step or handler',
    filter: { status: 'running', sort: 'entered' },
    look: hungWork,
  },
  hung_queues: { ...queue, coveredBy: ['hung_handlers'], look: (sight) => queueFindings(sight, true) },
  standing_queues: { ...queue, look: (sight) => queueFindings(sight, false) },
  stuck_runs: { ...stuck, noun: 'state', filter: { sort: 'entered' }, look: stuckRuns },
  near_limits: {
    ...attention('capacity', 'tasks'),
    noun: 'limit',
    coveredBy: ['fleet_full'],
    look: nearLimits,
  },
  handled_failures: { ...failures, noun: 'handled error', look: (sight) => sight.failures.handled },
} as const satisfies Record<string, FindingRow>;

export type FindingCode = keyof typeof findingTable;
type CodeOf<Row> = { [C in FindingCode]: (typeof findingTable)[C] extends Row ? C : never }[FindingCode];
/** The code of a finding that affects the fleet's health. */
export type HealthCause = CodeOf<{ readonly advice: unknown }>;
export type LeaderCause = CodeOf<typeof byLeader>;

export const codes = Object.keys(findingTable) as FindingCode[];
export const leaderCauses = codes.filter(
  (code): code is LeaderCause => 'isFoundByLeader' in findingTable[code],
);

/** Whether this release knows a cause that another process has named. */
export function isCause(name: string): name is HealthCause {
  return Object.hasOwn(findingTable, name) && 'advice' in findingTable[name as FindingCode];
}

function agentsThat(ids: readonly string[], what: string): Occurrence[] {
  return ids.map((id) => ({ subject: id, id, text: `${id} ${what}` }));
}

function problemsOfLaterRelease({ problems = [] }: HealthFacts): readonly Occurrence[] {
  return problems.filter(({ cause }) => !leaderCauses.some((known) => known === cause));
}

function tasksOfSubject(status: string, more?: Occurrence['filter']): NonNullable<HealthRow['link']> {
  return ({ subject }) => ({ filter: { status, type: subject, ...more } });
}

/** Links to the subject of a problem, unless the problem has several. */
function onlySubject({ subject, count }: WorkProblem): Pick<Occurrence, 'id'> {
  return count === 1 ? { id: subject } : {};
}

/** The text rounds down, so that a value below the bound is never displayed as equal to it. */
function averageBetween(
  from: number,
  below: number,
  { averageHealth }: HealthFacts,
  verb: InTense,
): Occurrence[] {
  if (averageHealth === null || averageHealth < from || averageHealth >= below) return [];
  return [
    { text: `average health ${verb('is', 'was')} ${Math.floor(averageHealth * 100) / 100}, below ${below}` },
  ];
}
