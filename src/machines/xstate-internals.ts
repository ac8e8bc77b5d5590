/**
 * Every use of XState's private parts. An instance runs XState's own actors, in a system of ours that stores timers instead of
 * setting them. `docs/internals/design/statecharts.md` lists these parts.
 */
import {
  createActor,
  type AnyActor,
  type AnyActorLogic,
  type AnyActorScope,
  type AnyEventObject,
  type AnyMachineSnapshot,
  type AnyStateNode,
  type ExecutableActionObject,
  type Snapshot,
} from 'xstate';

/** The event that stops an actor. */
export const STOP = 'xstate.stop';
/** `ProcessingStatus.Running`. */
const RUNNING = 1;
const STOPPED = 2;

interface PrivateActor {
  logic: AnyActorLogic;
  _parent: object | undefined;
  _snapshot: unknown;
  _processingStatus: number;
  readonly _syncSnapshot?: boolean;
  readonly _actorScope: AnyActorScope;
  readonly observers: ReadonlySet<unknown>;
  readonly eventListeners: ReadonlyMap<string, ReadonlySet<unknown>>;
  _send(event: AnyEventObject): void;
  _stop(): void;
}

const inside = (actor: AnyActor): PrivateActor => actor as unknown as PrivateActor;
const ignore = (): void => undefined;

export interface DelayedEvent {
  readonly source: AnyActor;
  readonly target: unknown;
  readonly event: AnyEventObject;
  readonly delay: number;
  readonly id: string | undefined;
}

/** What XState asks of the system in which its actors live. */
export interface SystemHost {
  nextSessionId(): string;
  /** Called from the actor's constructor, before it has a snapshot. */
  created(actor: AnyActor): void;
  /** `source` is undefined for a call of `send`. */
  relay(source: AnyActor | undefined, target: unknown, event: AnyEventObject): void;
  /** `isTransition`: false if no transition took the event. */
  microstep(actor: AnyActor, snapshot: AnyMachineSnapshot, isTransition: boolean): void;
  schedule(delayed: DelayedEvent): void;
  /** Without `id`: the actor has ended. */
  cancel(source: AnyActor, id?: string): void;
  log(...values: unknown[]): void;
  /** Throws if actors cannot be found by `systemId`. */
  checkLookUp?(): void;
  /** `system.get` has found no actor. */
  missed?(systemId: string): void;
  /** The machine has called a method of the system that this one lacks. */
  lacks(method: string): never;
}

interface InspectionEvent {
  readonly type: string;
  readonly actorRef: AnyActor;
  /** Only of a microstep, like the next. */
  readonly snapshot: AnyMachineSnapshot;
  readonly _transitions: readonly unknown[];
}

export class System {
  readonly #host: SystemHost;
  readonly #actors = new Map<string, AnyActor>();
  readonly #systemIds = new Map<AnyActor, string>();
  readonly scheduler = {
    schedule: (source: AnyActor, target: unknown, event: AnyEventObject, delay: number, id?: string) =>
      this.#host.schedule({ source, target, event, delay, id }),
    cancel: (source: AnyActor, id = '') => this.#host.cancel(source, id),
    cancelAll: (source: AnyActor) => this.#host.cancel(source),
  };
  readonly get = (systemId: string): AnyActor | undefined => {
    const actor = this.#lookUp().get(systemId);
    if (actor === undefined) this.#host.missed?.(systemId);
    return actor;
  };
  readonly getAll = (): Record<string, AnyActor> => Object.fromEntries(this.#lookUp());
  readonly start = ignore;
  readonly _logger = (...values: unknown[]): void => this.#host.log(...values);

  constructor(host: SystemHost) {
    this.#host = host;
  }

  #lookUp(): ReadonlyMap<string, AnyActor> {
    this.#host.checkLookUp?.();
    return this.#actors;
  }

  systemIdOf(actor: AnyActor): string | undefined {
    return this.#systemIds.get(actor);
  }

  inspect(): never {
    return this.#host.lacks('inspect');
  }

  getSnapshot(): never {
    return this.#host.lacks('getSnapshot');
  }

  _bookId(): string {
    return this.#host.nextSessionId();
  }

  _register(sessionId: string): string {
    return sessionId;
  }

  _unregister(actor: AnyActor): void {
    const systemId = this.#systemIds.get(actor);
    if (systemId === undefined) return;
    this.#actors.delete(systemId);
    this.#systemIds.delete(actor);
  }

  _set(systemId: string, actor: AnyActor): void {
    if ((this.#actors.get(systemId) ?? actor) !== actor)
      throw new Error(`Actor with system ID '${systemId}' already exists.`);
    this.#actors.set(systemId, actor);
    this.#systemIds.set(actor, systemId);
  }

  _relay(source: AnyActor | undefined, target: unknown, event: AnyEventObject): void {
    this.#host.relay(source, target, event);
  }

  _sendInspectionEvent(event: InspectionEvent): void {
    if (event.type === '@xstate.actor') this.#host.created(event.actorRef);
    else if (event.type === '@xstate.microstep')
      this.#host.microstep(event.actorRef, event.snapshot, event._transitions.length > 0);
  }
}

export interface ActorSettings {
  readonly id: string;
  /** An actor of the system, or for the root anything that has the system. */
  readonly parent: { readonly system: object };
  readonly src?: string | undefined;
  readonly systemId?: string | undefined;
  readonly syncSnapshot?: boolean | undefined;
  readonly input?: unknown;
  readonly snapshot?: unknown;
}

export function newActor(logic: AnyActorLogic, settings: ActorSettings): AnyActor {
  return createActor(logic, settings as never) as AnyActor;
}

const active = { status: 'active', output: undefined, error: undefined } as const;
const inert: AnyActorLogic = {
  getInitialSnapshot: () => active,
  transition: () => active,
  getPersistedSnapshot: () => active,
};

/** An actor that is running, or has stopped, without having run any logic. One that syncs relays a snapshot, which the host must drop. */
export function blankActor(settings: ActorSettings, isAlive: boolean): AnyActor {
  const actor = newActor(inert, settings);
  if (isAlive) actor.start();
  else inside(actor)._processingStatus = STOPPED;
  return actor;
}

export function setLogic(actor: AnyActor, logic: AnyActorLogic): void {
  inside(actor).logic = logic;
}

export function setSnapshot(actor: AnyActor, snapshot: unknown): void {
  inside(actor)._snapshot = snapshot;
}

export function scopeOf(actor: AnyActor): AnyActorScope {
  return inside(actor)._actorScope;
}

export function parentOf(actor: AnyActor): object | undefined {
  return inside(actor)._parent;
}

/** Sets the target of `sendParent`. */
export function setParent(actor: AnyActor, parent: object | undefined): void {
  inside(actor)._parent = parent;
}

export function isRunning(actor: AnyActor): boolean {
  return inside(actor)._processingStatus === RUNNING;
}

export function syncsSnapshots(actor: AnyActor): boolean {
  return inside(actor)._syncSnapshot === true;
}

/** How many calls of `subscribe` and `on` are in effect, apart from the one with which XState syncs snapshots. */
export function subscriptionsOf(actor: AnyActor): number {
  let count = inside(actor).observers.size - Number(syncsSnapshots(actor));
  for (const listeners of inside(actor).eventListeners.values()) count += listeners.size;
  return count;
}

/** Puts the event into the actor's mailbox. As in XState, one for an actor that has stopped is dropped. */
export function deliver(actor: AnyActor, event: AnyEventObject): void {
  if (inside(actor)._processingStatus !== STOPPED) inside(actor)._send(event);
}

/** `actor.stop()`, which XState allows only for a root. */
export function stop(actor: AnyActor): void {
  inside(actor)._stop();
}

export interface ActionHooks {
  /** Gets what a plain action returns. */
  returned(value: unknown): void;
  /** Whether it only stands for a child that was stopped earlier, which XState could not stop again. */
  isGone(actor: unknown): boolean;
  /** `spawnChild` has named an actor that the machine does not have. */
  spawnedUnknown(src: unknown): void;
  /** Called after each action is resolved. XState turns a `sendTo` without a target into one to its sender. */
  resolved?(actor: AnyActor, isSendToSelf: boolean): void;
}

export function watchActions(actor: AnyActor, hooks: ActionHooks): void {
  const scope = scopeOf(actor);
  const execute = scope.actionExecutor;
  scope.actionExecutor = (action: ExecutableActionObject) => {
    const exec = action.exec as ((info: unknown, params: unknown) => unknown) | undefined;
    const params = action.params as {
      readonly actorRef?: unknown;
      readonly src?: unknown;
      readonly to?: unknown;
    };
    hooks.resolved?.(actor, action.type === 'xstate.sendTo' && params.to === actor);
    if (action.type === 'xstate.spawnChild' && params.actorRef === undefined)
      hooks.spawnedUnknown(params.src);
    if (action.type === 'xstate.stopChild' && hooks.isGone(params)) return;
    if (exec === undefined || action.type.startsWith('xstate.')) execute(action);
    else execute({ ...action, exec: (info: unknown, given: unknown) => hooks.returned(exec(info, given)) });
  };
}

/** XState's list of the active states, whose order can matter. */
export function activeNodes(snapshot: AnyMachineSnapshot): readonly AnyStateNode[] {
  return snapshot._nodes;
}

export function setActiveNodes(snapshot: AnyMachineSnapshot, nodes: AnyStateNode[]): void {
  snapshot._nodes = nodes;
}

/** The `src` of a `spawnChild` action, or undefined for any other action. */
export function spawnedBy(action: unknown): unknown {
  const { type, src } = (typeof action === 'function' ? action : {}) as { type?: unknown; src?: unknown };
  return type === 'xstate.spawnChild' ? src : undefined;
}

/** The functions that XState itself puts on a built-in action. */
export function ownCodeOf(action: object): unknown[] {
  const { resolve, execute } = action as { resolve?: unknown; execute?: unknown };
  return [resolve, execute];
}

/** Whether the logic comes from `fromPromise`, which only its behaviour tells. */
export function isPromiseLogic(logic: AnyActorLogic): boolean {
  try {
    const next: unknown = logic.transition(active, { type: 'xstate.promise.resolve' }, { self: {} } as never);
    return (next as Snapshot<unknown>).status === 'done';
  } catch {
    return false;
  }
}

/** Aborts the signal of a promise actor. Unlike `stop`, it leaves the actor to report how the promise settles. */
export function abortPromise(actor: AnyActor): void {
  inside(actor).logic.transition(actor.getSnapshot(), { type: STOP }, scopeOf(actor));
}
