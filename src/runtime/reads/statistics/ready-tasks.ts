/** The pending tasks that agents could take now, which is the demand to scale by. Whether a capable agent is present plays no part. */
import type { Rate } from '../../../domain/limits/limits-model.ts';
import { limitsOf, startedIn, weightIn } from '../../../domain/limits/limits.ts';
import { RunningCounts } from '../../../domain/limits/running-counts.ts';
import { costOf, countedScopeOf, groupOf } from '../../../domain/limits/scopes.ts';
import { waitingSince, type FleetState, type Task } from '../../../domain/base/state.ts';
import { pauseOfTask } from '../../../domain/pauses/pauses.ts';
import type { Catalog } from '../indexes/catalog.ts';

export interface ReadyTasks {
  readonly type: string;
  readonly count: number;
  /** The tasks of the type that agents have now. */
  readonly running: number;
  /** How long the oldest of them has waited, or 0. */
  readonly oldestMs: number;
}

/** What the limits have left in one scope. */
interface LimitCapacity {
  readonly rate: Rate | null;
  places: number;
  cost: number;
}

/**
 * One item for each retained type. Each type is given all the capacity of its limits, so types that share a limit can add up to more.
 * Only a fleet with a pause or a limit has its pending tasks scanned. `now` is ledger time.
 */
export function readyTasks(catalog: Catalog, now: number): ReadyTasks[] {
  const { state } = catalog;
  const counts = state.limits.size + state.pauses.size === 0 ? null : new RunningCounts(state);
  return Array.from(catalog.types, ([type, { pending, assigned, running: started, cancelling }]) => {
    const running = assigned + started + cancelling;
    if (pending === 0) return { type, count: 0, running, oldestMs: 0 };
    const { count, oldest } =
      counts === null
        ? { count: pending, oldest: catalog.oldest(type, 'pending') }
        : admitted(catalog.each({ type, status: 'pending' }), admission(state, counts, now));
    return {
      type,
      count,
      running,
      oldestMs: oldest === undefined ? 0 : Math.max(0, now - waitingSince(oldest)),
    };
  });
}

function admitted(
  tasks: Iterable<Task>,
  admit: (task: Task) => boolean,
): { count: number; oldest: Task | undefined } {
  let count = 0;
  let oldest: Task | undefined;
  for (const task of tasks) {
    if (!admit(task)) continue;
    count += 1;
    oldest ??= task;
  }
  return { count, oldest };
}

/** Returns a function that says whether one more task of a type could start, and takes the capacity that it needs. */
function admission(state: FleetState, running: RunningCounts, now: number): (task: Task) => boolean {
  const capacities = new Map<string, LimitCapacity>();
  /** By group and capabilities. Null for tasks that are paused. */
  const needs = new Map<string, readonly LimitCapacity[] | null>();
  const needsOf = ({ spec }: Task): LimitCapacity[] | null => {
    if (pauseOfTask(state, spec) !== undefined) return null;
    return limitsOf(state, spec).map((limit) => {
      const scope = countedScopeOf(limit.name, spec);
      return capacities.getOrInsertComputed(`${limit.name} ${scope}`, () => ({
        rate: limit.rate,
        places: (limit.running ?? Infinity) - running.in(scope),
        cost: (limit.rate?.starts ?? Infinity) - startedIn(limit, scope, now),
      }));
    });
  };
  return (task) => {
    const { spec } = task;
    const group = groupOf(spec) ?? '';
    const key =
      spec.requiredCapabilities.length === 0 ? group : [group, ...spec.requiredCapabilities].join(' ');
    const needed = needs.getOrInsertComputed(key, () => needsOf(task));
    const cost = costOf(spec);
    if (
      needed === null ||
      needed.some((capacity) => capacity.places < 1 || capacity.cost < weightIn(capacity.rate, cost))
    )
      return false;
    for (const capacity of needed) {
      capacity.places -= 1;
      capacity.cost -= weightIn(capacity.rate, cost);
    }
    return true;
  };
}
