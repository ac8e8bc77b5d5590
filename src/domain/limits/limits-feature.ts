/** How the events of limits are applied and checked. `audit.ts` checks each assignment of a recorded ledger. */
import type { AppliedChanges, Feature, InvariantCheck } from '../base/feature.ts';
import type { EventOf, EventType } from '../base/events.ts';
import { given } from '../base/fields.ts';
import { introducedIn } from '../../migrations/old-formats.ts';
import type { FleetState } from '../base/state.ts';
import type { FleetLimit } from './limits-model.ts';
import { limitsOf, startedIn } from './limits.ts';
import { handlersOf } from './lingering.ts';
import { loweringsAfter } from './lowerings.ts';
import { RunningCounts } from './running-counts.ts';
import { countedScopeOf } from './scopes.ts';
import { bytesOfWindows, type Window } from './window.ts';

export const limitsFeature: Feature<'limits'> = {
  apply: {
    'limit.set': applySet,
    'limit.removed': (state, { id }) => {
      releaseWindows(state, state.limits.get(id));
      state.limits.delete(id);
    },
  },
  checkState: (state, check) => {
    for (const { name, running, rate, windows, droppedPerMs } of state.limits.values()) {
      check(running !== null || rate !== null, `limit ${name} limits nothing`);
      check(
        (rate ?? droppedPerMs) !== undefined || windows.size === 0,
        `limit ${name} has windows but no rate`,
      );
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

/** A changed rate keeps its windows, so that changing a limit lets no burst through. So does a dropped rate, for its period. */
function applySet(state: FleetState, event: EventOf<'limit.set'>): void {
  const { type: _, id: name, graceMs = 0, ...rest } = event;
  const before = state.limits.get(name);
  const keepsDropped = state.format >= introducedIn.keptWindows;
  const droppedPerMs =
    rest.rate === null && keepsDropped ? (before?.rate?.perMs ?? before?.droppedPerMs) : undefined;
  const perMs = rest.rate?.perMs ?? droppedPerMs;
  if (perMs === undefined) releaseWindows(state, before);
  const kept = perMs === undefined ? undefined : before;
  // Otherwise a limit that changes at each restart might never be swept.
  const sweepAt = Math.min(state.at + (perMs ?? 0), (keepsDropped ? kept?.sweepAt : undefined) ?? Infinity);
  const lowerings =
    state.format >= introducedIn.loweredLimits
      ? loweringsAfter(before, rest.rate, {
          tasksCreated: state.tasksCreated,
          at: state.at,
          graceEndsAt: state.at + graceMs,
        })
      : undefined;
  state.limits.set(name, {
    name,
    since: state.at,
    ...rest,
    windows: kept?.windows ?? new Map<string, Window>(),
    sweepAt,
    ...given({ droppedPerMs, lowerings }),
  });
}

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
