/** What a process provides to its `Queries`: the state, and what it knows beyond the ledger. */
import type { Broker } from '../../domain/health/durability.ts';
import type { WorkProblem } from '../../domain/base/work-problems.ts';
import type { FailingAgent } from '../../domain/placement/choice/failing/failing-agent.ts';
import type { WithheldSlot } from '../../domain/placement/choice/withheld-slot.ts';
import type { AgentId } from '../../domain/base/ids.ts';
import type { FleetState, Task } from '../../domain/base/state.ts';
import { settingsWithin } from '../../domain/capacity/ledger-size.ts';
import type { Settings } from '../../domain/settings/settings.ts';
import { storedSettingsOf } from '../../domain/settings/stored-settings.ts';
import type { Suspicion } from '../../wire/views/views.ts';
import type { ReceivedHeartbeat } from '../heartbeats/roster.ts';
import type { OverviewSources } from './overview/overview.ts';
import type { Capacity } from '../../domain/capacity/fullness.ts';
import type { SegmentReader } from '../values/segment-reader.ts';
import type { StreamCapacity } from '../../domain/values/stream-capacity.ts';
import type { PastColumns } from './cold/cold-matches.ts';
import type { RunArchive } from '../values/kept-tasks.ts';
import type { ColumnSource } from './cold/cold-scans.ts';

export interface QueriesSource {
  /** The heartbeats in `roster` are those by which tasks are placed. */
  readonly isLeader?: true;
  readonly fleet: string;
  /** The current state. It is a new object after a replica restarts. */
  readonly state: () => FleetState;
  /** The member's state as this process sees it, or null to use the ledger's. */
  readonly memberState: (id: AgentId) => string | null;
  /** Why the member is suspect, or null. */
  readonly suspicionOf: (id: AgentId) => Suspicion | null;
  readonly roster: { get(id: AgentId): ReceivedHeartbeat | undefined };
  /** Monotonic, milliseconds. */
  readonly now: () => number;
  /** Ledger time. */
  readonly ledgerNow: () => number;
  readonly hasLeader: () => boolean;
  /** The broker as this process sees it, or null if it has not been inspected or there is none. */
  readonly broker: () => Broker | null;
  /** A fault of this process or of the whole fleet, or null. It is listed first among the health reasons. */
  readonly fault: () => string | null;
  /** Why work is not completing, according to the leader. Default: none known. */
  readonly problems?: () => readonly WorkProblem[];
  /** The agents from which the leader keeps tasks. Default: none known. */
  readonly failingAgents?: () => readonly FailingAgent[];
  /** The free slots that the leader keeps from ready tasks. Default: none known. */
  readonly withheldSlots?: () => readonly WithheldSlot[];
  /** How full the fleet is, according to the leader. Default: not known. */
  readonly capacity?: () => Capacity | undefined;
  /** The space in the value stream, according to the leader. Default: not known. */
  readonly streamCapacity?: () => StreamCapacity | null;
  /** The leader's round trip to the ledger. Default: not known. */
  readonly ledgerRoundTripMs?: () => number | undefined;
  /** Recent news for the overview, from a process that follows the ledger continuously. */
  readonly told?: () => Pick<OverviewSources, 'news' | 'heard'>;
  /** The leader's settings. Default: those in the state. */
  readonly settings?: Settings;
  /** Default: cold tasks are shown without what has moved to the value stream. */
  readonly segments?: SegmentReader | undefined;
  /** Default: only the tasks in memory are found. */
  readonly archive?: RunArchive | undefined;
  /** Only the leader has them. Default: a list that may match a cold task is refused, unless the state is historical. */
  readonly columns?: ColumnSource;
  /** Why the task waits for the value stream, or null. Only the leader knows. */
  readonly streamObstacleTo?: (task: Task) => string | null;
  /** Whether a full fleet keeps this pending task from starting. Only the leader knows. */
  readonly isHeldBack?: (task: Task) => boolean;
  /** The state is historical. */
  readonly isPast?: true;
  readonly pastColumns?: PastColumns | undefined;
}

/** The fleet's settings in force. Undefined for a state of a format that does not store them. */
export function settingsKnownTo(
  source: Pick<QueriesSource, 'settings' | 'state' | 'broker'>,
): Settings | undefined {
  if (source.settings !== undefined) return source.settings;
  const stored = storedSettingsOf(source.state());
  return stored && settingsWithin(stored, source.broker()?.bytesMax);
}
