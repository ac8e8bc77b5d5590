/** Builds an agent's heartbeat from its profile, its condition and its process's role in the fleet. */
import type { TypeVersions } from '../../../domain/versions/versions.ts';
import { firstCharacters } from '../../../lib/cut-text.ts';
import type { OwnProfile } from '../../../domain/base/slots.ts';
import { supportedFormat } from '../../../domain/formats/format.ts';
import type { AgentId } from '../../../domain/base/ids.ts';
import type { Settings } from '../../../domain/settings/settings.ts';
import {
  FAILING_LISTED_MAX,
  type FailingAgent,
} from '../../../domain/placement/choice/failing/failing-agent.ts';
import { WITHHELD_LISTED_MAX, type WithheldSlot } from '../../../domain/placement/choice/withheld-slot.ts';
import type { WorkProblem } from '../../../domain/base/work-problems.ts';
import { SERVER_NAME_MAX, VOTING_LISTED_MAX, type Heartbeat } from '../../../wire/messages/heartbeats.ts';
import type { AppendFigures } from '../../ledger/append-times.ts';
import type { AgentDependencies } from '../../messaging/dependencies.ts';
import { DEFAULT_SLOTS, NO_VOTE, agentFeatures } from '../../../domain/formats/agent-features.ts';
import type { ReplicatedTasks } from '../payloads/replicated-payloads.ts';
import type { Holding } from '../../../domain/capacity/holding.ts';
import type { Capacity } from '../../../domain/capacity/fullness.ts';
import type { StreamCapacity } from '../../../domain/values/stream-capacity.ts';
import { brokerLimitOf } from '../../messaging/sealing.ts';

/** The health and load that an agent reports. */
export interface Condition {
  health: number;
  /** Set by the application. If null, the load is used slots / slots. */
  load: number | null;
}

export interface Standing {
  readonly isLeading: boolean;
  readonly isStandby: boolean;
  /** It has not loaded all of the archive's directory. */
  readonly lacksDirectory?: boolean;
  /** The ledger fault that prevents an election or keeps this leader from writing, or null. */
  readonly fault: string | null;
  /** Sequence of the last entry that the replica has applied, or 0 if there is none. */
  readonly sequence: number;
  readonly replica: ReplicatedTasks | null;
  readonly ledgerAt: number | null;
}

/** The agent that a heartbeat describes. */
export interface HeartbeatSource extends AgentDependencies {
  readonly settings: Settings;
  readonly profile: () => OwnProfile;
  readonly versions?: TypeVersions;
  readonly hasWhileLeading?: boolean;
  readonly condition: Condition;
  /** The process's role in the fleet. Also used to answer probes. */
  readonly standing: () => Standing;
  /** Append latency metrics, or null if this process is not the leader. */
  readonly appends: () => AppendFigures | null;
  /** Leader only: up to `max` members that send heartbeats but do not answer on their inbox. */
  readonly deaf: (max: number) => readonly AgentId[];
  /** Leader only: reasons why work is not completing. */
  readonly problems: () => readonly WorkProblem[];
  /** Leader only. */
  readonly failingAgents?: () => readonly FailingAgent[];
  /** Leader only. */
  readonly withheldSlots?: () => Iterable<WithheldSlot>;
  /** How full the fleet is, or null if this process is not the leader. */
  readonly capacity: () => Capacity | null;
  readonly streamCapacity?: () => StreamCapacity | null;
  /** Leader only. */
  readonly ledgerRoundTripMs?: () => number | undefined;
  /** Why a due snapshot could not be saved, or null. */
  readonly snapshotError: () => string | null;
  readonly isStateOversized: () => boolean;
  readonly term: () => number;
}

/** The fields that change between heartbeats. */
type Present = Required<
  Pick<
    Heartbeat,
    'number' | 'load' | 'intervalMs' | 'lagMs' | 'state' | 'running' | 'steps' | 'reportsPending'
  >
> & {
  readonly holding?: Holding | null;
  /** Null without a vote function. */
  readonly voting?: readonly string[] | null;
} & Pick<Heartbeat, 'sources'>;

/** Maximum number of unresponsive members listed in one heartbeat. */
const UNRESPONSIVE_REPORTED_MAX = 256;
const FAULT_CHARS_MAX = 512;

export function heartbeatOf(source: HeartbeatSource, now: Present): Heartbeat {
  const { incarnation, profile, condition, standing, term } = source;
  const { serverId, serverName, sealing } = source.bus;
  const { electable, priority, maxSilenceMs, hasDefaultSlots } = profile();
  const { isStandby, lacksDirectory, ledgerAt, fault } = standing();
  const appends = source.appends();
  const deaf = source.deaf(UNRESPONSIVE_REPORTED_MAX);
  const problems = source.problems();
  const failingAgents = source.failingAgents?.().slice(0, FAILING_LISTED_MAX) ?? [];
  const withheldSlots: WithheldSlot[] = [];
  for (const each of source.withheldSlots?.() ?? [])
    if (withheldSlots.push(each) === WITHHELD_LISTED_MAX) break;
  const capacity = source.capacity();
  const streamCapacity = source.streamCapacity?.() ?? null;
  const snapshotError = source.snapshotError();
  const ledgerRoundTripMs = source.ledgerRoundTripMs?.();
  const ranksByNearness = electable && source.settings.leadNearLedger === 1;
  return {
    incarnation,
    number: now.number,
    health: condition.health,
    load: now.load,
    isLoadSet: condition.load !== null,
    intervalMs: now.intervalMs,
    lagMs: now.lagMs,
    state: now.state,
    electable,
    priority,
    isStandby,
    ledgerAt,
    term: term(),
    format: supportedFormat(source.settings),
    features: [
      ...agentFeatures.map((each) => (each === 'panels' && now.voting === null ? NO_VOTE : each)),
      ...(hasDefaultSlots === true ? [DEFAULT_SLOTS] : []),
    ],
    versions: (source.versions ?? []).map(({ higher, ...each }) =>
      higher === undefined ? each : { ...each, higher: [...higher] },
    ),
    running: now.running,
    reportsPending: now.reportsPending,
    maxPayload: brokerLimitOf(source.bus),
    ...(sealing && { keyIds: [...sealing.keyIds] }),
    ...(electable && source.hasWhileLeading === true && { hasLeaderWork: true }),
    ...(lacksDirectory === true && { lacksDirectory }),
    ...(maxSilenceMs === undefined ? {} : { maxSilenceMs }),
    ...(now.steps.length === 0 ? {} : { steps: now.steps }),
    ...(now.sources !== undefined && now.sources.length > 0 && { sources: now.sources }),
    ...(now.voting && now.voting.length > 0 && { voting: now.voting.slice(0, VOTING_LISTED_MAX) }),
    ...(now.holding && { holding: { ...now.holding, types: [...now.holding.types] } }),
    ...(serverId === null ? {} : { server: serverId }),
    ...(ranksByNearness && { serverName: firstCharacters(serverName ?? '', SERVER_NAME_MAX) }),
    ...(ledgerRoundTripMs !== undefined && { ledgerRoundTripMs }),
    ...(fault === null ? {} : { trouble: firstCharacters(fault, FAULT_CHARS_MAX) }),
    ...(snapshotError === null ? {} : { snapshotError: firstCharacters(snapshotError, FAULT_CHARS_MAX) }),
    ...(snapshotError !== null && source.isStateOversized() && { isStateOversized: true }),
    ...(problems.length === 0
      ? {}
      : { problems: problems.map((each) => ({ ...each, names: [...(each.names ?? [])] })) }),
    ...(failingAgents.length === 0 ? {} : { failingAgents }),
    ...(withheldSlots.length === 0 ? {} : { withheldSlots }),
    ...(streamCapacity === null ? {} : { streamRoom: streamCapacity }),
    ...(capacity === null ? {} : { capacity: { ...capacity, limits: [...capacity.limits] } }),
    ...(deaf.length === 0 ? {} : { deaf: [...deaf] }),
    ...(appends === null ? {} : { appends: { ...appends, buckets: [...appends.buckets] } }),
  };
}
