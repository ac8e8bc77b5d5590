/** Reads and follows the stored state of an actor. A name whose actor has ended, or has never been called, has the initial state. */
import { ConclaveError, invalidField, problemOf } from '../domain/base/errors.ts';
import type { FleetSession } from '../sdk/fleet/session.ts';
import { untilAborted } from '../lib/until-aborted.ts';
import { plainAwait } from '../sdk/requests/awaiter.ts';
import { followSnapshots, persistently } from '../sdk/requests/instances.ts';
import { isLast, isReadableState, MACHINE, type InstanceRecord } from '../wire/messages/instances.ts';
import { stateIn, type ActorCode, type StoredActorState } from './code.ts';
import { loaded } from './load.ts';

export interface NamedActor {
  readonly code: ActorCode;
  readonly session: FleetSession;
  readonly type: string;
  readonly name: string;
}

/** While a name's ended actor is kept, the leader has no wait for the next one, so a subscriber asks this often. */
const NEXT_ACTOR_POLL_MS = 1_000;

export async function readState(actor: NamedActor): Promise<object> {
  const { code, name } = actor;
  return stateIn(code, (await loaded(code, name, await readStored(actor))).state);
}

async function readStored({ session, type, name }: NamedActor): Promise<StoredActorState | undefined> {
  try {
    const { id, status, saved } = await session.caller.call(
      'workflow',
      { type, name, value: MACHINE },
      { wait: plainAwait },
    );
    return storedIn({ id, status, state: saved[0]?.value });
  } catch (error) {
    if (problemOf(error).code === 'NOT_FOUND') return undefined;
    throw error;
  }
}

function storedIn(record: Pick<InstanceRecord, 'id' | 'status' | 'state'>): StoredActorState | undefined {
  const { id, state } = record;
  if (state === undefined || isLast(record)) return undefined;
  if (isReadableState(state)) return state;
  throw new ConclaveError('CONFLICT', `task ${id} is no actor`);
}

interface Subscriber {
  readonly stop: AbortController;
  /** Calls the user's code, unless the subscription has ended. */
  readonly tell: (call: () => unknown) => void;
  /** Ends the subscription with this error. */
  readonly fail: (error: unknown) => void;
}

/** Throws `CLOSED`. */
export function subscriberOf(
  { session, type, name }: NamedActor,
  onError?: (error: unknown) => unknown,
): Subscriber {
  session.checkOpen();
  const stop = new AbortController();
  const logError = (err: unknown): void =>
    session.log.error({ err, type, name }, 'an error in the subscription to an actor');
  // An error in a listener must not end the subscription, or the process.
  const tell = (call: () => unknown): void => {
    if (!stop.signal.aborted) Promise.try(call).catch(logError);
  };
  const fail = (error: unknown): void => {
    if (onError !== undefined || problemOf(error).code !== 'CLOSED') tell(() => (onError ?? logError)(error));
    stop.abort();
  };
  return { stop, tell, fail };
}

export function followState(
  actor: NamedActor,
  listener: (state: object) => unknown,
  onError?: (error: unknown) => unknown,
): { unsubscribe(): void } {
  const { code, name } = actor;
  if (typeof listener !== 'function') throw invalidField('listener', 'must be a function');
  const { stop, tell, fail } = subscriberOf(actor, onError);
  let latest: string | undefined;
  const tellIfChanged = (stored: StoredActorState): void => {
    const text = JSON.stringify([stored.snapshot.context, stored.snapshot.marks]);
    if (text !== latest) tell(() => listener(stateIn(code, stored)));
    latest = text;
  };
  // `migrate` may be asynchronous, and the states must keep their order.
  let told = Promise.resolve();
  let wasAbsent = false;
  const give = (stored: StoredActorState | undefined): void => {
    // An initial state may differ each time that it is made, as one with a date does.
    if (wasAbsent && stored === undefined) return;
    wasAbsent = stored === undefined;
    told = told.then(() => loaded(code, name, stored)).then(({ state }) => tellIfChanged(state), fail);
  };
  followName(actor, give, stop.signal).catch(fail);
  return { unsubscribe: () => stop.abort() };
}

/** Follows each actor of the name in turn. It only ever rejects. */
async function followName(
  actor: NamedActor,
  give: (stored: StoredActorState | undefined) => void,
  signal: AbortSignal,
): Promise<never> {
  const { session, type, name } = actor;
  for (;;) {
    give(await persistently(session.clock, signal, () => readStored(actor)));
    let onEnd!: (error?: ConclaveError) => void;
    const ended = new Promise<ConclaveError | undefined>((resolve) => (onEnd = resolve));
    const following = followSnapshots(
      session.instances,
      { type, name },
      { onSnapshot: (record) => give(storedIn(record)), onEnd },
    );
    const error = await untilAborted(ended, signal, () => following.close());
    if (error !== undefined && error.code !== 'NOT_FOUND') throw error;
    await new Promise<void>((resolve) => {
      session.clock.setTimeout(resolve, NEXT_ACTOR_POLL_MS);
    });
  }
}
