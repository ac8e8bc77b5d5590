/** Numbers and stores the events of an actor. */
import { assert, present } from '../../lib/assert.ts';
import type { Feature } from '../base/feature.ts';
import type { FleetState, Task } from '../base/state.ts';
import { appendToLog, logRangeOf } from '../values/logs.ts';
import type { Emitted, ReportedEvents, Series } from './rooms-model.ts';
import { renumberingRestore } from '../formats/renumbering.ts';

/** A listener that is further behind has missed events. */
const EMITTERS_MAX = 8;

/** No later series has a lower id, and no forgotten one has this id or a higher one. */
export function nextSeriesId(state: FleetState): number {
  // The time of a restore lifts the ids above those that it has discarded.
  return Math.max((renumberingRestore(state)?.at ?? 0) + state.sequence, state.forgottenSeries + 1);
}

/**
 * Only the calls that the same changes `read` count, since an agent may report a call twice. `key` is that of the name which the task
 * holds.
 */
export function emittedBy(
  state: FleetState,
  key: string,
  reported: readonly ReportedEvents[],
  read: readonly { readonly number: number }[],
): Emitted | undefined {
  const ended = new Set(read.map(({ number }) => number));
  const events = reported.flatMap((call) => (ended.delete(call.number) ? call.events : []));
  if (events.length === 0) return undefined;
  const { id, count = 0 } = state.names.get(key)?.series ?? {};
  const { at = 0, sequence = 0 } = renumberingRestore(state) ?? {};
  const needsId = id === undefined || id < at + sequence;
  return { key, series: needsId ? nextSeriesId(state) : id, first: count, events };
}

export function appendEmitted(state: FleetState, task: Task, { key, series, first, events }: Emitted): void {
  const record = present(state.names.get(key), 'name ', key);
  assert(first === (record.series?.count ?? 0), 'the numbers of events have a gap');
  let { emitters = [] } = record.series ?? {};
  if (task.logs?.events === undefined) {
    task.logs = { ...task.logs, events: { first, items: [], bytes: 0 } };
    emitters = [...emitters.slice(1 - EMITTERS_MAX), task.spec.id];
  }
  for (const text of events) appendToLog(state, task, 'events', text);
  const { id = series } = record.series ?? {};
  const former = id === series ? record.series?.former : { id, count: first };
  const count = first + events.length;
  state.names.set(key, { ...record, series: { id: series, count, emitters, ...(former && { former }) } });
}

/** Call when the record of a name is removed. */
export function forgetSeries(state: FleetState, series: Series | undefined): void {
  if (series !== undefined) state.forgottenSeries = Math.max(state.forgottenSeries, series.id);
}

export const roomsFeature: Feature<'rooms'> = {
  apply: {},
  checkState: ({ names, tasks }, check) => {
    for (const { key, series } of names.values()) {
      const task = series && tasks.get(series.emitters.at(-1) as Task['spec']['id']);
      if (task !== undefined)
        check(logRangeOf(task, 'events').end === series?.count, `the events of ${key} are miscounted`);
    }
  },
};
