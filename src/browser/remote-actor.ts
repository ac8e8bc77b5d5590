/** An actor, or an instance of a machine, as an XState actor reference. */
import type { AnyStateMachine, EventFromLogic, Observer, Subscription } from 'xstate';
import { Connection, RemoteError, type RemoteOptions } from './connection.ts';
import { Instance } from './instance.ts';
import type { ActorListener, ListenOptions, StopListening } from '../lib/listening.ts';
import { Listeners } from './listeners.ts';
import { MessageSender, type RemoteSendOptions } from './message-sender.ts';
import { snapshotOf, type RemoteSnapshot, type ServerSnapshot } from './remote-snapshot.ts';
import type {
  CallParameters,
  EventOfActor,
  MessageTo,
  MethodOf,
  ResultOf,
  StateOfActor,
} from './task-types.ts';

export interface RemoteActorOptions extends RemoteOptions {
  /**
   * Gets the error of a `send` that was refused or has timed out, and any error for which a listener has no callback. Default:
   * `console.error`.
   */
  readonly onError?: ((error: RemoteError) => void) | undefined;
  /**
   * What subscribers do when the actor ends. With `task`, the default, they keep the last context and complete. With `name`, they get an
   * empty context, and then follow the next actor of that name. That needs a token for the name.
   */
  readonly follow?: 'task' | 'name' | undefined;
}

/** The snapshot may include later events, but these two fields concern only the event of the request. */
export interface RemoteRequestSnapshot<
  Machine extends AnyStateMachine = AnyStateMachine,
> extends RemoteSnapshot<Machine> {
  /** The value of the action `reply`, or null. */
  readonly answer?: unknown;
  /** The event has caused no transition. */
  readonly isIgnored?: boolean | undefined;
}

/** Its functions need no `this`. */
export interface RemoteActor<Machine extends AnyStateMachine = AnyStateMachine> {
  /** Sends an event. Events are stored once and in order, and retried for 60 s. */
  readonly send: (event: EventFromLogic<Machine>) => void;
  /** Like `send`, but resolves with a snapshot that includes the event and has its `answer` and `isIgnored`, or rejects with a `RemoteError`. */
  readonly request: (
    event: EventFromLogic<Machine>,
    options?: RemoteSendOptions,
  ) => Promise<RemoteRequestSnapshot<Machine>>;
  /** The latest known snapshot. It is the same object until something changes. */
  readonly getSnapshot: () => RemoteSnapshot<Machine>;
  /** Reports each change. The actor is connected, and has a state, while it has a subscriber. */
  readonly subscribe: (
    observer: Observer<RemoteSnapshot<Machine>> | ((snapshot: RemoteSnapshot<Machine>) => void) | undefined,
    error?: (error: unknown) => void,
    complete?: () => void,
  ) => Subscription;
}

type ActorSnapshot<Actor> = Pick<RemoteSnapshot, 'status' | 'error' | 'connection'> & {
  readonly context: StateOfActor<Actor>;
};

/** What `remoteActor` returns for the type of an actor. Its functions need no `this`. */
export interface RemoteActorHandle<Actor> {
  /** Calls a method once, and resolves with its result. Throws `RemoteRejection` with the method's error, or another `RemoteError`. */
  readonly call: <Name extends MethodOf<Actor>>(
    method: Name,
    ...rest: CallParameters<Actor, Name, RemoteSendOptions>
  ) => Promise<ResultOf<Actor, Name>>;
  /** Makes a one-way call, such as `{ type: 'deposit', argument: 50 }`. It is stored in order with the calls of `call`. */
  readonly send: (message: MessageTo<Actor>) => void;
  /** The fields of the stored state that the token grants, or null if nobody has called the actor or it has ended. */
  readonly state: () => Promise<StateOfActor<Actor> | null>;
  /** The latest known snapshot, whose `context` has those fields. It is empty until the actor exists. */
  readonly getSnapshot: () => ActorSnapshot<Actor>;
  /** Like `on` of the SDK. It needs the grant `events`, and shares one stream with `subscribe`. */
  readonly on: (
    listener: ActorListener<EventOfActor<Actor>>,
    options?: ListenOptions<RemoteError>,
  ) => StopListening;
  /** Reports each change. Without `follow: 'name'`, it completes when the actor ends, and resumes only after this page's next call. */
  readonly subscribe: (
    observer: Observer<ActorSnapshot<Actor>> | ((snapshot: ActorSnapshot<Actor>) => void) | undefined,
    error?: (error: unknown) => void,
    complete?: () => void,
  ) => Subscription;
}

/** Reading the state is tried this often, and for this long. */
const STATE_TRIES = 5;
const STATE_TIMEOUT_MS = 60_000;

interface Answered extends ServerSnapshot {
  readonly answer?: unknown;
  readonly is_ignored?: boolean;
}

/**
 * Returns a client for the instance or actor that the token names. Create it once, outside of rendering.
 *
 * ```ts
 * const front = remoteActor<typeof doorChart>({ url: '/api', token: fetchToken });
 * front.subscribe(({ value }) => console.log(value));
 * ```
 */
export function remoteActor<Machine extends AnyStateMachine = AnyStateMachine>(
  options: RemoteActorOptions,
): RemoteActor<Machine>;
/** The actor that the token names: `remoteActor<typeof account>({ url, token })`. */
export function remoteActor<Actor extends { readonly type: string }>(
  options: RemoteActorOptions,
): RemoteActorHandle<Actor>;
export function remoteActor(options: RemoteActorOptions): object {
  const connection = new Connection(options);
  const { tokens } = connection;
  const sender = new MessageSender(connection);
  // oxlint-disable-next-line no-console -- a page has no other log
  const { onError = console.error, follow = 'task' } = options;
  if (!['task', 'name'].includes(follow)) throw new RemoteError('INVALID', "follow must be 'task' or 'name'");
  const listeners = new Listeners(onError);
  const instance = new Instance(connection, listeners, follow === 'name');
  /** A late reply must not bring back the state of a user who has gone. */
  const write = async (...message: Parameters<MessageSender['send']>) => {
    const { user } = tokens;
    const reply = (await sender.send(...message)) as Answered;
    return { reply, isShown: tokens.shows(user) };
  };
  const actor: RemoteActor = {
    send: (event) =>
      void write('messages', event).then(({ reply, isShown }) => isShown && instance.expect(reply), onError),
    request: async (event, sending) => {
      const known = instance.sequence;
      const { reply, isShown } = await write('requests', event, sending);
      const { answer, is_ignored: isIgnored, ...stored } = reply;
      if (isShown) {
        // Only after a restore can a new event lead to a snapshot that is older than one from before it was sent.
        const hasGoneBack = sending?.idempotencyKey === undefined && (stored.sequence ?? known) < known;
        if (hasGoneBack && instance.sequence >= known) instance.forget();
        const isNew = instance.isNew(stored);
        instance.update(stored);
        if (isNew) instance.resume();
      }
      return {
        ...snapshotOf(stored, { connection: instance.snapshot.connection, error: undefined }),
        answer,
        isIgnored,
      };
    },
    getSnapshot: () => instance.snapshot,
    subscribe: (next, error, complete) =>
      instance.subscribe(
        typeof next === 'object' ? next : ({ next, error, complete } as Observer<RemoteSnapshot>),
      ),
  };
  return {
    ...actor,
    call: async (method: string, argument?: unknown, sending?: RemoteSendOptions) => {
      const { reply, isShown } = await write('calls', { method, argument }, sending);
      if (isShown) instance.expect(reply);
      return reply.answer;
    },
    on: (listener: ActorListener<unknown>, listening: ListenOptions<RemoteError> = {}): StopListening => {
      const { needsStream, started, tried, remove } = listeners.add(listener, listening);
      if (needsStream) instance.reopen();
      // So the listener hears this page's next call.
      sender.holdUntil(tried);
      const stop = (): void => {
        remove();
        instance.closeIfUnused();
      };
      return Object.assign(stop, { started });
    },
    state: async () => {
      const signal = AbortSignal.timeout(STATE_TIMEOUT_MS);
      tokens.beginRead();
      for (;;) {
        let { user } = tokens;
        const onToken = (): void => void ({ user } = tokens);
        // Another server may have taken this page's last call.
        const call = { route: 'state', query: { consistent: true }, signal, onToken } as const;
        const { body } = await connection.request(call, STATE_TRIES);
        if (tokens.shows(user)) return (body as { readonly state: unknown }).state;
      }
    },
  };
}
