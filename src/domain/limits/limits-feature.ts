/** How the events of limits are applied and checked. `audit.ts` checks each assignment of a recorded ledger. */
import type { AppliedChanges, Feature, InvariantCheck } from '../base/feature.ts';
import type { EventType } from '../base/events.ts';
import type { FleetState } from '../base/state.ts';
import type { FleetLimit } from './limits-model.ts';
import { limitsOf, startedIn } from './limits.ts';
import { handlersOf } from './lingering.ts';
import { RunningCounts } from './running-counts.ts';
import { countedScopeOf } from './scopes.ts';
import { bytesOfWindows, type Window } from './window.ts';

export const limitsFeature: Feature<'limits'> = {
  apply: {
    // A changed rate keeps its windows, so that changing a limit lets no burst through.
    'limit.set': (state, { type: _, id: name, ...rest }) => {
      const before = state.limits.get(name);
      if (rest.rate === null) releaseWindows(state, before);
      const kept = rest.rate === null ? undefined : before?.windows;
      const sweepAt = state.at + (rest.rate?.perMs ?? 0);
      state.limits.set(name, {
        name,
        since: state.at,
        ...rest,
        windows: kept ?? new Map<string, Window>(),
        sweepAt,
      });
    },
    'limit.removed': (state, { id }) => {
      releaseWindows(state, state.limits.get(id));
      state.limits.delete(id);
    },
  },
  checkState: (state, check) => {
    for (const { name, running, rate, windows } of state.limits.values()) {
      check(running !== null || rate !== null, `limit ${name} limits nothing`);
      check(rate !== null || windows.size === 0, `limit ${name} has windows but no rate`);
    }
    checkDroppedHandlers(state, check);
  },
  checkChanges: (state, check, changes) => {
    checkAssignments(state, check, changes);
    checkDroppedHandlers(state, check);
  },
  checkHistory: {
    'limit.removed': ({ limits }, { id }) =>
      limits.has(id) ? null : `limit ${id} is removed and was not set`,
  },
};

function releaseWindows({ bytes }: FleetState, limit: FleetLimit | undefined): void {
  if (limit !== undefined) bytes.kept -= bytesOfWindows(limit.windows);
}

function checkDroppedHandlers({ droppedHandlers, members }: FleetState, check: InvariantCheck): void {
  if (droppedHandlers.size === 0) return;
  const known = new Set([...members.values()].flatMap(handlersOf));
  for (const key of droppedHandlers.keys()) check(known.has(key), `the scopes of handler ${key} have leaked`);
}

/** After these, use may be above a limit although no assignment exceeded it. */
const excusing: ReadonlySet<EventType> = new Set(['limit.set', 'member.joined', 'task.attemptResumed']);

/** No assignment exceeds a limit, by a fresh count of the attempts. */
function checkAssignments(state: FleetState, check: InvariantCheck, { events }: AppliedChanges): void {
  if (state.limits.size === 0) return;
  let counts: RunningCounts | undefined;
  for (const event of events.slice(events.findLastIndex(({ type }) => excusing.has(type)) + 1)) {
    const task = event.type === 'task.assigned' ? state.tasks.get(event.id) : undefined;
    if (task === undefined) continue;
    for (const limit of limitsOf(state, task.spec)) {
      const scope = countedScopeOf(limit.name, task.spec);
      const running = (counts ??= new RunningCounts(state)).in(scope);
      const started = startedIn(limit, scope, state.at);
      check(running <= (limit.running ?? Infinity), `limit ${limit.name}: ${running} run in ${scope}`);
      check(
        started <= (limit.rate?.starts ?? Infinity),
        `limit ${limit.name}: ${started} started in ${scope}`,
      );
    }
  }
}
