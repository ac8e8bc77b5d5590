/** What an agent says of itself in a heartbeat: of its profile, its condition, and what its process is beside an agent. */
import { firstCharacters } from '../../lib/cut-text.ts';
import type { Profile } from '../../domain/model/events.ts';
import { supportedFormat } from '../../domain/formats/format.ts';
import type { AgentId } from '../../domain/model/ids.ts';
import type { Settings } from '../../domain/settings/settings.ts';
import type { WorkProblem } from '../../domain/health/work-problems.ts';
import type { Heartbeat } from '../../wire/messages.ts';
import type { AppendFigures } from '../ledger/append-times.ts';
import type { AgentSurroundings } from '../messaging/surroundings.ts';

/** What the agent says of itself beyond its profile. */
export interface Condition {
  health: number;
  /** Set by the author; null: used slots / slots. */
  load: number | null;
}

export interface Standing {
  readonly isLeading: boolean;
  readonly isStandby: boolean;
  /** Why nobody leads, or this process to no avail, if it is for the ledger. */
  readonly trouble: string | null;
  /** Last entry that its replica has applied; 0: it has none. */
  readonly sequence: number;
  readonly ledgerAt: number | null;
}

/** Whom a heartbeat is about. */
export interface HeartbeatSource extends AgentSurroundings {
  readonly settings: Settings;
  readonly profile: () => Profile;
  readonly condition: Condition;
  /** What this process is beside an agent: asked by probes. */
  readonly standing: () => Standing;
  /** How its appends went, while it leads; null: it does not. */
  readonly appends: () => AppendFigures | null;
  /** While it leads: members that beat and do not answer their inbox, so many at the most. */
  readonly deaf: (max: number) => readonly AgentId[];
  /** While it leads: why work does not get done. */
  readonly problems: () => readonly WorkProblem[];
  /** Why it could not save the snapshot that is due; null: it could, or none is due. */
  readonly snapshotError: () => string | null;
  readonly term: () => number;
}

/** What changes from beat to beat. */
type Present = Required<
  Pick<Heartbeat, 'number' | 'load' | 'intervalMs' | 'lagMs' | 'state' | 'running' | 'reportsPending'>
>;

/** Names in a beat. */
const DEAF_TOLD_MAX = 256;
const TROUBLE_CHARS_MAX = 512;

export function heartbeatOf(source: HeartbeatSource, now: Present): Heartbeat {
  const { incarnation, profile, condition, standing, term } = source;
  const { serverId } = source.bus;
  const { electable, priority } = profile();
  const { isStandby, ledgerAt, trouble } = standing();
  const appends = source.appends();
  const deaf = source.deaf(DEAF_TOLD_MAX);
  const problems = source.problems();
  const snapshotError = source.snapshotError();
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
    running: now.running,
    reportsPending: now.reportsPending,
    maxPayload: source.bus.payloadBytesMax,
    ...(serverId === null ? {} : { server: serverId }),
    ...(trouble === null ? {} : { trouble: firstCharacters(trouble, TROUBLE_CHARS_MAX) }),
    ...(snapshotError === null ? {} : { snapshotError: firstCharacters(snapshotError, TROUBLE_CHARS_MAX) }),
    ...(problems.length === 0 ? {} : { problems: [...problems] }),
    ...(deaf.length === 0 ? {} : { deaf: [...deaf] }),
    ...(appends === null ? {} : { appends: { ...appends, buckets: [...appends.buckets] } }),
  };
}
