/** A listener's wait for the next events of an actor. Like any result from the speculative state, they leave only after their commit. */
import { invalidField } from '../../../domain/base/errors.ts';
import type { FleetState } from '../../../domain/base/state.ts';
import { nameKeyOf } from '../../../domain/workflows/names.ts';
import { EVENT_ID_PROBLEM, isEventId, positionOf } from '../../../lib/event-ids.ts';
import { sumOf } from '../../../lib/sum.ts';
import type { InstanceWait } from '../../../wire/messages/waits.ts';
import { eventsAfter, latestPosition, type EventsQuery } from '../../reads/instances/emitted-events.ts';
import type { EventWatches } from '../../reads/instances/event-watches.ts';
import { ColdReader } from '../../values/cold-reader.ts';
import type { WaitResult, Watching } from './waiter.ts';

/** A result without its events, and what each event adds to its text. */
const RESULT_BYTES = 100;
const EVENT_BYTES = 8;

/** Throws `INVALID`. */
export function watchEvents(
  {
    state,
    watches,
    lengthMax,
  }: { readonly state: FleetState; readonly watches: EventWatches; readonly lengthMax: number },
  { type = '', name = '', after }: InstanceWait,
  onChange: () => void,
): Watching {
  if (after !== undefined && !isEventId(after)) throw invalidField('after', EVENT_ID_PROBLEM);
  const key = nameKeyOf(type, name);
  const watch = watches.watch(
    key,
    after === undefined ? latestPosition(state, key) : positionOf(after),
    onChange,
  );
  return {
    look: (isLast) => {
      const unread = watch.unread();
      if (unread === null && !isLast && after !== undefined) return null;
      return resultOf(state, { key, after: unread ?? latestPosition(state, key), lengthMax });
    },
    close: () => watch.close(),
  };
}

/** New events are in memory. Only those that seem to be missed may be in the value stream. */
function resultOf(state: FleetState, query: EventsQuery): WaitResult {
  const batch = eventsAfter(state, query, new ColdReader(() => state));
  if (batch.isMissed)
    return { kind: 'cold', read: (cold) => eventsAfter(state, query, cold), bytes: query.lengthMax };
  return {
    kind: 'value',
    value: batch,
    bytes: RESULT_BYTES + sumOf(batch.events, ({ length }) => EVENT_BYTES + length),
  };
}
