/**
 * What each task type has done in each minute of the last day, and which of its actors have ended the most calls in the last hour. Like
 * `Figures`, it follows from the ledger's entries, which may be added in any order.
 */
import type { Entry } from '../../../domain/base/events.ts';
import type { TaskId } from '../../../domain/base/ids.ts';
import type { FleetState } from '../../../domain/base/state.ts';
import { typeOf } from '../../../domain/fleet/task-table.ts';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../lib/duration.ts';
import { WindowedCounter } from '../../../lib/windowed-counter.ts';
import { BUSIEST_MAX, type TypeHistory } from '../../../wire/views/history.ts';

const TYPES_MAX = 200;
/** Actors of one type that are counted in one bucket. Beyond that, the half with the fewest calls is forgotten. */
const ACTORS_MAX = 500;

const counts = ['completed', 'failed', 'calls', 'rejected'] as const;
type Minute = Record<(typeof counts)[number] | 'at', number>;

export class TypeFigures {
  readonly #minutes = new WindowedCounter<Minute>({
    bucketMs: MINUTE_MS,
    windowMs: DAY_MS,
    keysMax: TYPES_MAX,
    empty: () => ({ at: 0, completed: 0, failed: 0, calls: 0, rejected: 0 }),
  });
  readonly #actors = new WindowedCounter<Map<TaskId, number>>({
    bucketMs: 5 * MINUTE_MS,
    windowMs: HOUR_MS,
    keysMax: TYPES_MAX,
    empty: () => new Map(),
  });

  /** `state`: after the entry. */
  add({ at, events }: Entry, state: FleetState): void {
    for (const event of events) {
      const isEnd = event.type === 'task.completed' || event.type === 'task.failed';
      if (!isEnd && (event.type !== 'task.saved' || event.calls === undefined)) continue;
      const task = state.tasks.head(event.id);
      if (task === undefined) continue;
      const minute = this.#minutes.at(at, typeOf(task));
      minute.at = at - (at % MINUTE_MS);
      if (event.type === 'task.saved') {
        const { id, calls = [] } = event;
        minute.calls += calls.length;
        for (const { cause } of calls) if (cause !== undefined) minute.rejected += 1;
        countCalls(this.#actors.at(at, typeOf(task)), id, calls.length);
      } else minute[event.type === 'task.failed' ? 'failed' : 'completed'] += 1;
    }
  }

  /** Null if there is no capacity to count the type. `state` is the latest, and names the actors. */
  over(
    type: string,
    { from, stepMs, steps }: Record<'from' | 'stepMs' | 'steps', number>,
    state: FleetState,
  ): Omit<TypeHistory, 'deployments'> | null {
    if (!this.#minutes.hasCapacityFor(type)) return null;
    const zeros = (): number[] => Array.from({ length: steps }, () => 0);
    const sums = { completed: zeros(), failed: zeros(), calls: zeros(), rejected: zeros() };
    for (const minute of this.#minutes.buckets(from, type)) {
      const place = Math.max(0, Math.floor((minute.at - from) / stepMs));
      if (place < steps)
        for (const name of counts) sums[name][place] = (sums[name][place] ?? 0) + minute[name];
    }
    return {
      ...sums,
      busiest: this.#busiest(type, Math.max(state.at, from + steps * stepMs) - HOUR_MS, state),
    };
  }

  #busiest(type: string, since: number, { tasks }: FleetState): TypeHistory['busiest'] {
    const sums = new Map<TaskId, number>();
    for (const bucket of this.#actors.buckets(since, type))
      for (const [id, calls] of bucket) if (tasks.has(id)) sums.set(id, (sums.get(id) ?? 0) + calls);
    return byCalls(sums)
      .slice(0, BUSIEST_MAX)
      .map(([id, calls]) => ({ id, name: tasks.peek(id)?.spec.options?.name ?? null, calls }));
  }
}

function countCalls(actors: Map<TaskId, number>, id: TaskId, calls: number): void {
  actors.set(id, (actors.get(id) ?? 0) + calls);
  if (actors.size > ACTORS_MAX)
    for (const [each] of byCalls(actors).slice(ACTORS_MAX / 2)) actors.delete(each);
}

function byCalls(actors: ReadonlyMap<TaskId, number>): [TaskId, number][] {
  return [...actors].sort(([, one], [, other]) => other - one);
}
