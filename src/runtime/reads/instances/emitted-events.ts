/** Reads the events of an actor's name from the logs of its tasks. A reader has only a position, and no buffer. */
import type { FleetState } from '../../../domain/base/state.ts';
import type { Series } from '../../../domain/rooms/rooms-model.ts';
import { nextSeriesId } from '../../../domain/rooms/series.ts';
import { nextKept } from '../../../domain/values/logs.ts';
import { eventIdOf, type EventPosition } from '../../../lib/event-ids.ts';
import type { EventBatch } from '../../../wire/messages/instances.ts';
import type { ColdReader } from '../../values/cold-reader.ts';
import { isCold } from '../../../domain/base/cold-tasks.ts';

export interface EventsQuery {
  /** `nameKeyOf` the actor. */
  readonly key: string;
  readonly after: EventPosition;
  /** The batch has at least one event, if there is any, and more while their texts are within this length. */
  readonly lengthMax: number;
}

/** Events in one batch. */
const COUNT_MAX = 500;

/** The position behind every event so far. */
export function latestPosition(state: FleetState, key: string): EventPosition {
  const { id = nextSeriesId(state), count = 0 } = state.names.get(key)?.series ?? {};
  return { series: id, count };
}

/** Whether the position is within the current series of the name. Otherwise it may come from a later state than this one. */
export function isKnownPosition({ names }: FleetState, key: string, after: EventPosition): boolean {
  const series = names.get(key)?.series;
  const part = series?.id === after.series ? series : series?.former;
  return part?.id === after.series && after.count <= part.count;
}

/** Whether `eventsAfter` would have an event, or tell of missed ones. */
export function hasEventsAfter(state: FleetState, key: string, after: EventPosition): boolean {
  const { from, isMissed } = startOf(state, key, after);
  return isMissed || from.count < (state.names.get(key)?.series?.count ?? 0);
}

/** Consecutive events. Call it in `cold.complete`, or else those in the value stream count as missed. */
export function eventsAfter(
  state: FleetState,
  { key, after, lengthMax }: EventsQuery,
  cold: ColdReader,
): EventBatch {
  const { from, isMissed } = startOf(state, key, after);
  const series = state.names.get(key)?.series;
  const former = series?.former;
  const events: string[] = [];
  let [first, length] = [series?.count ?? 0, 0];
  for (const { number, text } of keptEvents(state, series, from.count, cold)) {
    length += text.length;
    if (events.length === 0) first = number;
    else if (number !== first + events.length || length > lengthMax || events.length === COUNT_MAX) break;
    // The events of a batch have one series in their ids.
    else if (number === former?.count) break;
    events.push(text);
  }
  const id = former !== undefined && first < former.count ? former.id : (series?.id ?? from.series);
  const cursor = eventIdOf({ series: id, count: first + events.length });
  return { events, isMissed: isMissed || first > from.count, cursor };
}

/** Where reading continues in the current series, and whether events of other series may lie before that. */
function startOf(
  state: FleetState,
  key: string,
  after: EventPosition,
): { readonly from: EventPosition; readonly isMissed: boolean } {
  if (isKnownPosition(state, key, after)) return { from: after, isMissed: false };
  const latest = latestPosition(state, key);
  const former = state.names.get(key)?.series?.former;
  // A restore has discarded the event at this position, so reading continues where the backup ended.
  if (former !== undefined && after.series >= former.id && after.series < latest.series)
    return { from: { series: latest.series, count: former.count }, isMissed: true };
  // Such a position is of another fleet, or from before a restore.
  if (after.series > latest.series || (after.series === latest.series && after.count > 0))
    return { from: latest, isMissed: true };
  // The position is in a series whose end is forgotten, or a whole series may have come and gone since.
  const isMissed = after.count > 0 || state.forgottenSeries >= after.series;
  return { from: { series: latest.series, count: 0 }, isMissed };
}

function* keptEvents(
  state: FleetState,
  series: Series | undefined,
  from: number,
  cold: ColdReader,
): Iterable<{ readonly number: number; readonly text: string }> {
  for (const id of series?.emitters ?? []) {
    const task = isCold(state, id) ? cold.kept.exact(id) : state.tasks.get(id);
    if (task !== undefined) yield* cold.log(task, 'events', nextKept(task, 'events', from), COUNT_MAX);
  }
}
