/** Queries over a historical state: there are no heartbeats or suspects, and time is frozen. */
import type { FleetState } from '../../domain/base/state.ts';
import { Queries } from './queries.ts';
import type { SegmentReader } from '../values/segment-reader.ts';
import type { PastColumns } from './cold/cold-matches.ts';
import type { RunArchive } from '../values/kept-tasks.ts';

export function pastStateQueries(
  state: FleetState,
  fleet: string,
  segments?: SegmentReader,
  rows?: RunArchive & PastColumns,
): Queries {
  return new Queries({
    fleet,
    state: () => state,
    memberState: () => null,
    suspicionOf: () => null,
    roster: { get: () => undefined },
    now: () => 0,
    ledgerNow: () => state.at,
    hasLeader: () => state.leader !== null && state.handover === null,
    broker: () => null,
    fault: () => null,
    segments,
    archive: rows,
    pastColumns: rows?.isListed === true ? rows : undefined,
    isPast: true,
  });
}
