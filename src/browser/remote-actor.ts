/** An actor, or an instance of a machine, as an XState actor reference. */
import type {
  AnyStateMachine,
  ContextFrom,
  EventFromLogic,
  Observer,
  OutputFrom,
  Subscription,
  TagsFrom,
} from 'xstate';
import type { StateOf, StateValueOf } from '../lib/state-paths.ts';
import { Connection, RemoteError, type RemoteOptions } from './connection.ts';
import { StreamContexts } from './contexts.ts';
import type { ActorListener, ListenOptions, StopListening } from '../lib/listening.ts';
import { Listeners, tellEach, type StreamItem } from './listeners.ts';
import { MessageSender, type RemoteSendOptions } from './message-sender.ts';
import type {
  CallParameters,
  EventOfActor,
  MessageTo,
  MethodOf,
  ResultOf,
  StateOfActor,
} from './task-types.ts';

export interface RemoteActorOptions extends RemoteOptions {
  /** Gets the error of a `send` that was refused or has timed out, and what a listener has no callback for. Default: `console.error`. */
  readonly onError?: ((error: RemoteError) => void) | undefined;
  /**
   * `name`: when the actor ends, its context becomes empty, and subscribers go on with the next actor of the name. It needs a token for
   * the name. Default `task`: they keep the last context, and complete.
   */
  readonly follow?: 'task' | 'name' | undefined;
}

export interface RemoteSnapshot<Machine extends AnyStateMachine = AnyStateMachine> {
  /** The state value. Undefined until the first snapshot arrives. */
  readonly value: StateValueOf<Machine> | undefined;
  /** The fields of the context that the token grants, as JSON. Empty until the first snapshot arrives. */
  readonly context: Partial<ContextFrom<Machine>>;
  /** As in XState: `done` in a final state, `stopped` if it was cancelled, and `error` while it is failed, when `useSelector` throws. */
  readonly status: 'active' | 'done' | 'error' | 'stopped';
  /** The machine's output, if the status is `done`. */
  readonly output: OutputFrom<Machine> | undefined;
  /** Set while the instance is failed, or while the connection cannot be made. */
  readonly error: RemoteError | undefined;
  /** The tags of the active states. */
  readonly tags: ReadonlySet<string>;
  /** `closed`: the instance has ended, or the server has refused the subscription for good. */
  readonly connection: 'connecting' | 'open' | 'closed';
  /** Whether it is in this state, or inside it. */
  matches(state: StateOf<Machine>): boolean;
  /** Whether an active state has this tag. */
  hasTag(tag: TagsFrom<Machine>): boolean;
}

/** The snapshot may include later events, but these two fields concern only the event of the request. */
export interface RemoteRequestSnapshot<
  Machine extends AnyStateMachine = AnyStateMachine,
> extends RemoteSnapshot<Machine> {
  /** What the action `reply` gave, or null. */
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
  /** Reports each change. The actor is connected while it has a subscriber. */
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
  /** A one-way call, as `{ type: 'deposit', argument: 50 }`. Calls of both kinds are stored in order. */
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
  /** Reports each change. Without `follow: 'name'`, it completes when the actor ends, and goes on only after this page's next call. */
  readonly subscribe: (
    observer: Observer<ActorSnapshot<Actor>> | ((snapshot: ActorSnapshot<Actor>) => void) | undefined,
    error?: (error: unknown) => void,
    complete?: () => void,
  ) => Subscription;
}

/** Reading the state is tried this often, and for this long. */
const STATE_TRIES = 5;
const STATE_TIMEOUT_MS = 60_000;
/** A server before 0.7.0 ends the stream with the actor, so it is asked for the next actor of the name at this interval. */
const NEXT_ACTOR_POLL_MS = 3_000;

/** What the server has told of the instance. */
interface Stored {
  readonly task_id?: string;
  readonly status?: string;
  readonly value?: unknown;
  readonly context?: object | null;
  readonly tags?: readonly string[];
  readonly output?: unknown;
  readonly sequence?: number;
}

interface Answered extends Stored {
  readonly answer?: unknown;
  readonly is_ignored?: boolean;
}

type Link = Pick<RemoteSnapshot, 'connection' | 'error'>;

const statuses: Readonly<Record<string, RemoteSnapshot['status']>> = {
  completed: 'done',
  cancelled: 'stopped',
  failed: 'error',
};

/** The instance that the token names. Create it once, outside of rendering: `remoteActor<typeof machine>({ url, token })`. */
export function remoteActor<Machine extends AnyStateMachine = AnyStateMachine>(
  options: RemoteActorOptions,
): RemoteActor<Machine>;
/** The actor that the token names: `remoteActor<typeof account>({ url, token })`. */
export function remoteActor<Actor extends { readonly type: string }>(
  options: RemoteActorOptions,
): RemoteActorHandle<Actor>;
export function remoteActor(options: RemoteActorOptions): object {
  const connection = new Connection(options);
  const sender = new MessageSender(connection);
  // oxlint-disable-next-line no-console -- a page has no other log
  const { onError = console.error, follow = 'task' } = options;
  if (!['task', 'name'].includes(follow)) throw new RemoteError('INVALID', "follow must be 'task' or 'name'");
  const listeners = new Listeners(onError);
  const instance = new Instance(connection, listeners, follow === 'name');
  const actor: RemoteActor = {
    send: (event) =>
      void sender.send('messages', event).then((receipt) => instance.expect(receipt as Stored), onError),
    request: async (event, sending) => {
      const known = instance.sequence;
      const {
        answer,
        is_ignored: isIgnored,
        ...stored
      } = (await sender.send('requests', event, sending)) as Answered;
      // Only after a restore can a new event lead to a snapshot that is older than one from before it was sent.
      const hasGoneBack = sending?.idempotencyKey === undefined && (stored.sequence ?? known) < known;
      if (hasGoneBack && instance.sequence >= known) instance.forget();
      const isNew = instance.isNew(stored);
      instance.update(stored);
      if (isNew) instance.resume();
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
      const answered = (await sender.send('calls', { method, argument }, sending)) as Answered;
      instance.expect(answered);
      return answered.answer;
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
      // Another server may have taken this page's last call.
      const { body } = await connection.request(
        { route: 'state', query: { consistent: true }, signal },
        STATE_TRIES,
      );
      return (body as { readonly state: unknown }).state;
    },
  };
}

class Instance {
  readonly #connection: Connection;
  readonly #observers = new Set<Observer<RemoteSnapshot>>();
  readonly #listeners: Listeners;
  readonly #followsName: boolean;
  #poll: ReturnType<typeof setTimeout> | undefined;
  #stored: Stored = {};
  #link: Link = { connection: 'connecting', error: undefined };
  /** Stops the stream, if there is one. */
  #following: AbortController | null = null;
  /** A task that has got this page's message, while the stream may still be that of an earlier task of the name. */
  #expected: Stored | null = null;
  snapshot = snapshotOf(this.#stored, this.#link);
  #text = textOf(this.snapshot);

  constructor(connection: Connection, listeners: Listeners, followsName: boolean) {
    this.#followsName = followsName;
    this.#connection = connection;
    this.#listeners = listeners;
  }

  subscribe(observer: Observer<RemoteSnapshot>): Subscription {
    this.#observers.add(observer);
    this.resume();
    return {
      unsubscribe: () => {
        if (this.#observers.delete(observer)) this.closeIfUnused();
      },
    };
  }

  get #isUnused(): boolean {
    return this.#observers.size === 0 && this.#listeners.isEmpty;
  }

  closeIfUnused(): void {
    if (!this.#isUnused || (this.#following ?? this.#poll) === undefined) return;
    this.#stopPolling();
    this.#following?.abort();
    this.#following = null;
    this.update({}, { connection: 'connecting', error: undefined });
  }

  /** Replaces the stream by one that serves all listeners. */
  reopen(): void {
    this.#following?.abort();
    this.#following = null;
    this.resume();
  }

  /** Whether a reply is about another task than the known one, as when an event has started the name again. */
  isNew({ task_id: id }: Stored): boolean {
    return id !== this.#stored.task_id;
  }

  /** Makes sure that the task of this reply is followed. */
  expect(reply: Stored): void {
    if (!this.isNew(reply)) return;
    this.#expected = reply;
    this.resume();
  }

  /** Opens the stream if it is wanted, and not open. */
  resume(): void {
    if (this.#following !== null || this.#isUnused) return;
    this.#stopPolling();
    this.#following = new AbortController();
    void this.#follow(this.#following.signal);
  }

  #stopPolling(): void {
    clearTimeout(this.#poll);
    this.#poll = undefined;
  }

  /** The ledger sequence of the known snapshot. */
  get sequence(): number {
    return this.#stored.sequence ?? 0;
  }

  /** Drops a snapshot that a restore of the fleet has discarded. The restored ledger may have no instance to take its place. */
  forget(): void {
    this.#stored = {};
    this.update({});
  }

  /** Ignores a snapshot that is older than the known one, since replies and the stream race. */
  update(stored: Stored, link = this.#link): void {
    const { sequence } = this;
    if ((stored.sequence ?? sequence) >= sequence) this.#stored = { ...this.#stored, ...stored };
    if (this.#followsName && hasEnded(this.#stored)) this.#stored = { ...this.#stored, context: null };
    this.#link = link;
    const [last, next] = [this.snapshot, snapshotOf(this.#stored, link)];
    const text = textOf(next);
    if (text === this.#text) return;
    this.#text = text;
    // An unchanged part keeps its identity, so that its selector renders nothing.
    for (const part of ['value', 'context', 'output'] as const)
      if (next[part] !== last[part] && JSON.stringify(next[part]) === JSON.stringify(last[part]))
        Object.assign(next, { [part]: last[part] as unknown });
    this.snapshot = next;
    this.#tell((observer) => observer.next?.(next));
    if (next.status === 'error' && last.status !== 'error')
      this.#tell((observer) => observer.error?.(next.error));
  }

  async #follow(signal: AbortSignal): Promise<void> {
    const listeners = this.#listeners;
    const hasEvents = !listeners.isEmpty;
    const after = hasEvents ? listeners.begin() : String(this.sequence);
    const headers = after === undefined ? {} : { 'Last-Event-ID': after };
    const query = hasEvents ? { events: true } : {};
    const seen = (): number | undefined => this.#stored.sequence;
    const followsName = this.#followsName;
    const newerQuery = { changes: true, follow: followsName ? 'name' : undefined };
    const call = { route: 'snapshots', query, newerQuery, followsName, headers, seen, signal } as const;
    const contexts = new StreamContexts();
    const events = this.#connection.events(call, (error) => {
      this.update({}, { connection: error === null ? 'open' : 'connecting', error: error ?? undefined });
      if (error !== null) listeners.fail(error);
    });
    let error: RemoteError | undefined;
    try {
      for await (const item of events) {
        if (signal.aborted) continue;
        const { event, data } = item;
        if (event === 'snapshot' || event === 'change') this.#take(contexts.snapshotOf(item), hasEvents);
        // The event `end` has only a status.
        else if (event === 'end') this.#take(data as Stored, hasEvents);
        else if (event === 'vacant') this.#vacate(data as Stored);
        else if (event === 'restored') this.forget();
        else if (['start', 'emitted', 'missed'].includes(event)) listeners.take(data as StreamItem);
      }
    } catch (refusal) {
      error = refusal as RemoteError;
    }
    if (signal.aborted) return;
    this.#following = null;
    if (followsName && !hasEvents && (error === undefined || error.code === 'NOT_FOUND'))
      this.#awaitNextActor();
    else this.#close(error, hasEvents);
  }

  #awaitNextActor(): void {
    const isExpected = this.#expected !== null && this.isNew(this.#expected);
    this.#expected = null;
    this.#poll = setTimeout(() => this.resume(), isExpected ? 0 : NEXT_ACTOR_POLL_MS);
    this.#vacate({});
  }

  /** The name has no actor with a state. So the known one has ended or was deleted, even if this page was not told. */
  #vacate({ sequence = this.sequence }: Stored): void {
    if (this.#stored.task_id !== undefined && !hasEnded(this.#stored))
      this.update({ status: 'cancelled', sequence });
  }

  #close(error: RemoteError | undefined, hasEvents: boolean): void {
    if (hasEvents && error !== undefined) {
      this.#listeners.fail(error);
      // The refusal may concern only the events.
      this.resume();
      if (!this.#isUnused) return;
    }
    this.update({}, { connection: 'closed', error });
    this.#tell((observer) => (error === undefined ? observer.complete?.() : observer.error?.(error)));
    if (error === undefined && this.#expected !== null && this.isNew(this.#expected)) this.resume();
    this.#expected = null;
  }

  /** A stream with events goes on when an actor ends, so only its snapshot tells of that end. */
  #take(stored: Stored, hasEvents: boolean): void {
    const before = this.snapshot;
    this.update(stored);
    const { status } = this.snapshot;
    if (hasEvents && !this.#followsName && status !== before.status && hasEnded(this.#stored))
      this.#tell((observer) => observer.complete?.());
  }

  #tell(call: (observer: Observer<RemoteSnapshot>) => void): void {
    tellEach(this.#observers, call);
  }
}

function hasEnded({ status }: Stored): boolean {
  return status === 'completed' || status === 'cancelled';
}

function snapshotOf(
  { status: stored = '', value, context, tags = [], output }: Stored,
  link: Link,
): RemoteSnapshot {
  const status = statuses[stored] ?? 'active';
  const error = status === 'error' ? new RemoteError('ALREADY_ENDED', 'the instance has failed') : link.error;
  return {
    connection: link.connection,
    value,
    context: context ?? {},
    status,
    output: status === 'done' ? output : undefined,
    error,
    tags: new Set(tags),
    matches: (state) => isWithin(value, state),
    hasTag: (tag: string) => tags.includes(tag),
  } as RemoteSnapshot;
}

/** Equal for snapshots that a page cannot tell apart. */
function textOf(snapshot: RemoteSnapshot): string {
  return JSON.stringify([snapshot, [...snapshot.tags], snapshot.error?.message]);
}

/** XState's `matchesState`, which would make every page load XState. */
function isWithin(value: unknown, state: unknown): boolean {
  const active = (typeof value === 'string' ? { [value]: {} } : (value ?? {})) as Record<string, unknown>;
  const has = (key: string, below: unknown): boolean =>
    Object.hasOwn(active, key) && isWithin(active[key], below);
  if (typeof state !== 'string') return Object.entries(state ?? {}).every(([key, below]) => has(key, below));
  // A backslash escapes a dot in a state's name.
  const [, key = '', below] = /^((?:\\.|[^.])*)(?:\.(.*))?$/s.exec(state) ?? [];
  return has(key.replaceAll(/\\(.)/g, '$1'), below);
}
