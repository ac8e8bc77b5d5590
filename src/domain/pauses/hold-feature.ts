/** How the hold of a restored fleet begins and ends, and the checks that only sources ran meanwhile. */
import type { LedgerEvent } from '../base/events.ts';
import type { Feature } from '../base/feature.ts';
import { isEnded, type FleetState } from '../base/state.ts';
import { EVERYTHING } from '../limits/scopes.ts';
import { countCleanupFrom } from '../workflows/stops.ts';
import { isSourceTask } from '../base/source.ts';
import { introducedIn } from '../../migrations/old-formats.ts';

/** Call when all work is resumed. A task that was cancelled during the hold could not clean up yet, so its `cleanupMs` counts from now. */
export function endHold(state: FleetState): void {
  const { hold } = state;
  if (hold === null) return;
  state.hold = null;
  // Voters may have been stopped for the restore, so the wait for their restart begins now.
  if (state.format >= introducedIn.resumedVotes)
    for (const proposal of state.proposals.values())
      if (proposal.status === 'open') proposal.resumedAt = state.at;
  for (const [id, place] of state.keptPlaces) state.keptPlaces.set(id, { ...place, since: state.at });
  // A task that is cleaning up is never compressed.
  for (const task of state.tasks.uncompressed()) {
    const cleanup = isEnded(task) ? undefined : task.durable?.cleanup;
    if (cleanup !== undefined && cleanup.sequence >= hold.sequence && cleanup.countsFrom !== null)
      countCleanupFrom(state, task, state.at);
  }
}

function problemIfHeld({ hold }: FleetState, { type }: LedgerEvent): string | null {
  return hold === null ? null : `${type} is recorded while the fleet is held`;
}

export const holdFeature: Feature<'hold'> = {
  apply: {
    'fleet.held': (state, { datedAt }) => {
      state.hold = { sequence: state.sequence, since: state.at, datedAt };
    },
  },
  checkState: ({ hold, pauses }, check) => {
    if (hold === null) return;
    check(pauses.has(EVERYTHING), 'the fleet is held, and has no pause that could be resumed');
    check(hold.datedAt <= hold.since, 'the hold dates messages in the future');
  },
  checkHistory: {
    'fleet.held': problemIfHeld,
    'task.assigned': (state, event) => {
      const task = state.tasks.peek(event.id);
      return task !== undefined && isSourceTask(task.spec) ? null : problemIfHeld(state, event);
    },
    'schedule.ticked': problemIfHeld,
  },
};
