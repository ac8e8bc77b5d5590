/**
 * Builds the fleet overview from a state and the agents' heartbeats. A historical overview is built the same way, without
 * heartbeats. It iterates over the agents, but over no tasks other than the diverged ones.
 */
import { getOrMake } from '../../../lib/get-or-make.ts';
import { divergedTypes } from '../../../domain/divergence/diverged-problem.ts';
import type { ProposalSpec } from '../../../domain/base/proposal.ts';
import type { FleetState, Proposal } from '../../../domain/base/state.ts';
import { past, present } from '../../../lib/tense.ts';
import { MEMBERS_SHOWN, type OverviewView } from '../../../wire/views/overview.ts';
import type { StatusView } from '../../../wire/views/views.ts';
import type { ReceivedHeartbeat } from '../../heartbeats/roster.ts';
import type { TypeStatistics } from '../statistics/type-statistics.ts';
import type { Seen } from '../views/views.ts';
import { recentFailures } from '../findings/failures.ts';
import type { HealthFacts, WorkSight } from '../findings/finding.ts';
import { standingQueues } from '../findings/standing-queues.ts';
import { runRows } from './run-rows.ts';
import type { Flows } from './flows.ts';
import { electionPart, type ReceivedNews } from './election.ts';
import { leaderPart } from './leader.ts';
import type { StoryView } from './news.ts';
import { lossRows } from './losses.ts';
import { findingLines } from './finding-lines.ts';
import { kindRows, memberRows, type RowContext } from './rows.ts';
import { surveyOf } from './survey.ts';
import { troubledRows } from './troubled.ts';
import { workRows } from './work.ts';
import { awaitedNames } from '../../../domain/votes/people.ts';
import { tallyInVotes, type Tally } from '../../../domain/votes/quorum.ts';
import { shownTally } from '../../../domain/votes/panel.ts';
import type { Announcements } from '../../../domain/placement/eligibility/ability.ts';

/** The overview's inputs at one moment. */
export interface OverviewSources extends Omit<WorkSight, 'diverged' | 'proposals' | 'queues' | 'failures'> {
  readonly status: StatusView;
  readonly everybody: Iterable<Seen>;
  readonly announcements: Announcements;
  /** Grouped by kind if and only if the fleet is too large to show each agent. */
  readonly flows: Flows;
  readonly types: TypeStatistics;
  /** The facts from which `status` has its health. */
  readonly facts: HealthFacts;
  /** Recent notable events, newest first. */
  readonly news: readonly StoryView[];
  /** Election messages since the last term-start, oldest first. */
  readonly heard: readonly ReceivedNews[];
  readonly isPast: boolean;
  /** Monotonic. */
  readonly now: number;
}

/** Whether each agent has a row of its own. */
export function isSmall({ members }: Pick<FleetState, 'members'>): boolean {
  let shown = 0;
  for (const { status } of members.values()) {
    if (status !== 'left') shown += 1;
    if (shown > MEMBERS_SHOWN) return false;
  }
  return true;
}

export function overviewOf(sight: OverviewSources): OverviewView {
  const { state, status, catalog, at, isPast } = sight;
  const survey = surveyOf(sight.everybody, sight.announcements);
  const { members } = survey;
  const verb = isPast ? past : present;
  const newest = { skip: 0, take: catalog.state.proposals.size + 1, order: 'newest' } as const;
  const proposals = catalog.proposals({ status: 'open' }, newest).items;
  const byDeadline = proposals.toSorted((a, b) => a.spec.deadlineAt - b.spec.deadlineAt);
  const standing: RowContext = {
    leader: status.leader,
    candidate: candidateIn(sight.heard),
    proposal: proposals.find(({ spec }) => spec.electorate.length > 0),
    heardAt: ({ heartbeat }) => (heartbeat === undefined ? null : ledgerTimeOf(heartbeat, sight)),
  };
  const flows = sight.flows.read(at);
  const { hasLeader } = status;
  const leader = leaderPart(state, members, standing);
  const diverged = divergedTypes(state);
  const work = workRows({
    state,
    diverged,
    at: sight.at,
    catalog,
    flows,
    types: sight.types,
    able: survey.able,
    unmet: sight.facts.unmet,
    hasLeader,
    verb,
  });
  const isEach = !sight.flows.isByKind;
  const types = new Set(work.map(({ type }) => type));
  const kinds = isEach ? [] : kindRows(survey.kinds);
  const queues = standingQueues(catalog, sight.announcements, at);
  const examined = { ...sight, diverged, queues, failures: recentFailures(sight), proposals: byDeadline };
  return {
    isPast,
    sequence: state.sequence,
    at,
    status,
    ...findingLines({ ...examined, survey, standing, verb }),
    runs: runRows(examined),
    leader,
    election: hasLeader ? null : electionPart(state, leader, sight.heard),
    work,
    members: isEach ? memberRows(members, standing, sight.failingAgents) : [],
    kinds,
    troubled: isEach ? [] : troubledRows(survey, standing),
    flows: flowsBetween(flows, { work, kinds }),
    losses: isEach ? lossRows(survey.dead, types, sight) : [],
    votes: byDeadline.slice(0, VOTES_SHOWN).map(voteRow),
    news: [...sight.news],
  };
}

/** The current candidate, if any. */
function candidateIn(heard: readonly ReceivedNews[]): RowContext['candidate'] {
  const news = heard.at(-1)?.news;
  return news?.kind === 'election.started' ? { id: news.agent, term: news.term } : null;
}

/** Aggregates flows between the displayed rows. A type or kind without its own row goes to the last row. */
function flowsBetween(
  flows: ReturnType<Flows['read']>,
  { work, kinds }: Pick<OverviewView, 'work' | 'kinds'>,
): OverviewView['flows'] {
  const types = new Set(work.map(({ type }) => type));
  const names = new Set(kinds.map(({ name }) => name));
  const sums = new Map<string, { type: string | null; to: string | null; perMinute: number }>();
  for (const flow of flows) {
    const type = types.has(flow.type) ? flow.type : null;
    const to = kinds.length === 0 || names.has(flow.to) ? flow.to : null;
    const key = JSON.stringify([type, to]);
    getOrMake(sums, key, () => ({ type, to, perMinute: 0 })).perMinute += flow.perMinute;
  }
  return [...sums.values()];
}

const heard = new WeakMap<ReceivedHeartbeat, number>();

/** Cached per heartbeat: estimates of ledger time jitter, which would make an unchanged overview appear to change. */
function ledgerTimeOf(
  heartbeat: ReceivedHeartbeat,
  { at, now }: Pick<OverviewSources, 'at' | 'now'>,
): number {
  return getOrMake(heard, heartbeat, () => Math.round(at - (now - heartbeat.heardAt)));
}

/** The overview's rows for open proposals. */
type VoteRow = OverviewView['votes'][number];

const VOTES_SHOWN = 3;
const OUTSIDERS_MAX = 100;

/** Cached until the next ballot or change of voters, because an electorate may have thousands of voters. */
const counted = new WeakMap<
  Proposal,
  { readonly ballots: number; readonly spec: ProposalSpec; readonly tally: Tally }
>();

function voteRow(proposal: Proposal): VoteRow {
  const { spec, openedAt } = proposal;
  return {
    id: spec.id,
    type: spec.type,
    description: spec.description,
    proposer: spec.proposer,
    openedAt,
    deadlineAt: spec.deadlineAt,
    task: spec.task,
    quorum: spec.quorum,
    tally: tallyOf(proposal),
    ...(spec.panel && { needs: spec.panel.needs }),
    outsiders: awaitedNames(proposal).slice(0, OUTSIDERS_MAX),
  };
}

function tallyOf(proposal: Proposal): Tally {
  const { ballots, spec } = proposal;
  const known = counted.get(proposal);
  if (known?.ballots === ballots.size && known.spec === spec && ballots.size > 0) return known.tally;
  const made = tallyInVotes(shownTally(proposal));
  counted.set(proposal, { ballots: ballots.size, spec, tally: made });
  return made;
}
