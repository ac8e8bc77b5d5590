/** The queries that a leader answers, over its speculative state and what it knows of its members. */
import { ledgerFaultText } from '../../domain/health/ledger-fault-text.ts';
import type { FleetState, Task } from '../../domain/base/state.ts';
import type { Placement } from '../../domain/placement/placement.ts';
import { Queries } from '../reads/queries.ts';
import type { Liveness } from './watches/liveness.ts';
import type { LeaderOptions } from './options.ts';
import type { WorkHealth } from './work-health/work-health.ts';
import type { Capacity } from '../../domain/capacity/fullness.ts';
import type { SegmentReader } from '../values/segment-reader.ts';
import type { StreamCapacity } from '../../domain/values/stream-capacity.ts';
import type { ArchiveReader } from '../archive/reader.ts';
import { ownArchive } from '../reads/archive/own-archive.ts';
import { coolsEagerly } from '../../domain/archive/mode.ts';

interface QueriedLeader {
  readonly options: LeaderOptions;
  readonly state: FleetState;
  readonly fault: string | null;
  readonly ledgerRoundTripMs: number | undefined;
  readonly capacityWatch: { readonly capacity: Capacity; isHeldBack(task: Task): boolean };
  readonly liveness: Liveness;
  readonly placement: Placement;
  readonly workHealth: WorkHealth;
  readonly values: {
    readonly keeper: { readonly segments: SegmentReader; readonly capacity: StreamCapacity | null };
    readonly archive: { readonly reader: ArchiveReader };
    obstacleTo(task: Task): string | null;
  };
}

export function leaderQueries(leader: QueriedLeader): Queries {
  const { clock, subjects, roster, ledgerNow, ledger } = leader.options;
  return new Queries({
    settings: leader.options.settings,
    fleet: subjects.fleet,
    state: () => leader.state,
    segments: leader.values.keeper.segments,
    archive: ownArchive(() => leader.state, leader.values.archive.reader),
    columns: {
      clock,
      isEager: coolsEagerly(leader.options.settings),
      directory: () => leader.options.directoryLoader.directory,
    },
    streamObstacleTo: (task) => leader.values.obstacleTo(task),
    isHeldBack: (task) => leader.capacityWatch.isHeldBack(task),
    memberState: (id) => leader.liveness.stateOf(id),
    suspicionOf: (id) => leader.liveness.suspicionOf(id),
    roster,
    now: () => clock.now(),
    ledgerNow,
    hasLeader: () => true,
    fault: () => ledgerFaultText(leader.fault),
    problems: () => leader.workHealth.check(),
    isLeader: true,
    failingAgents: () => leader.placement.avoidance.failingAgents(),
    withheldSlots: () => [...leader.placement.withheldSlots()],
    capacity: () => leader.capacityWatch.capacity,
    streamCapacity: () => leader.values.keeper.capacity,
    ledgerRoundTripMs: () => leader.ledgerRoundTripMs,
    broker: () => ledger.broker,
  });
}
