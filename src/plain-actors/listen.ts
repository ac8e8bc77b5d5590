/** Follows the events of an actor's name for a client. */
import { invalidField } from '../domain/base/errors.ts';
import { EVENT_ID_PROBLEM, eventIdOf, isEventId } from '../lib/event-ids.ts';
import type { ActorListener, ListenOptions, StopListening } from '../lib/listening.ts';
import { callback } from '../sdk/options/option-values.ts';
import { untilAborted } from '../lib/until-aborted.ts';
import { latestEventId, nextEvents, persistently } from '../sdk/requests/instances.ts';
import { startOfBatch } from '../wire/messages/instances.ts';
import { checkNames } from '../wire/validation/unknown-name.ts';
import { eventIn } from './call-events.ts';
import { subscriberOf, type NamedActor } from './state-reads.ts';

/** Throws `INVALID`. */
export function checkListening(listener: unknown, options: ListenOptions): void {
  if (typeof listener !== 'function') throw invalidField('listener', 'must be a function');
  const after = (id: unknown): string | null => (isEventId(id) ? null : EVENT_ID_PROBLEM);
  checkNames<ListenOptions>(options, { after, onMissed: callback, onError: callback });
}

export function listen(
  actor: NamedActor,
  listener: ActorListener<unknown>,
  options: ListenOptions,
): StopListening {
  const { code, session, type, name } = actor;
  checkListening(listener, options);
  const { stop, tell, fail } = subscriberOf(actor, options.onError);
  const {
    onMissed = () => session.log.warn({ type, name }, 'a listener may have missed events of an actor'),
  } = options;
  const first = options.after === undefined ? startingId(actor, stop.signal) : Promise.resolve(options.after);
  const follow = async (): Promise<never> => {
    const { seen } = session.caller;
    let after = await first;
    for (let { restores } = seen; ;) {
      const batch = await nextEvents(session.instances, { type, name, after }, stop.signal);
      const { series, count } = startOfBatch(batch);
      if (batch.isMissed || seen.restores !== restores) tell(onMissed);
      restores = seen.restores;
      batch.events.forEach((text, i) =>
        tell(() => listener(eventIn(code, text), eventIdOf({ series, count: count + i + 1 }))),
      );
      after = batch.cursor;
    }
  };
  follow().catch(fail);
  const started = Promise.allSettled([first]).then(() => undefined);
  // In the simulation, time passes for as long as a wait is open, so this one begins only when it is asked for.
  const property = { get: () => session.wait(started) };
  return Object.defineProperty(() => stop.abort(), 'started', property) as StopListening;
}

/** The first try takes its turn among this client's calls, so the listener hears those that follow. Further tries hold no call back. */
function startingId({ session, type, name }: NamedActor, signal: AbortSignal): Promise<string> {
  const ask = (): Promise<string> => latestEventId(session.caller, { type, name });
  return persistently(session.clock, signal, (hasFailed) =>
    untilAborted(hasFailed ? ask() : session.sends.inTurn({ type, name }, ask), signal),
  );
}
