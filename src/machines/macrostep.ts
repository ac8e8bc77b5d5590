/**
 * Runs one event through a machine: restore, transition, persist. Every event starts from the stored form, so the result cannot depend
 * on how events were batched. The machine runs its own copy of XState through the `ActorLogic` interface, in a scope that records
 * timers, actors and messages instead of running them.
 */
import {
  createEmptyActor,
  type AnyActor,
  type AnyActorScope,
  type AnyEventObject,
  type AnyMachineSnapshot,
  type ExecutableActionObject,
} from 'xstate';
import { asSent, received } from '../sdk/tasks/standard-schema.ts';
import { isAddress } from './actors.ts';
import type { DurableChart } from './chart.ts';
import { checkCount, StepChildren } from './children.ts';
import type { MachineStep, StepEffect } from './effects.ts';
import { ChildReference, revived, SelfReference, type Router } from './references.ts';
import { statePaths, type StoredMachine, type PersistedState, type StoredTimer } from './stored.ts';
import { withoutTimer, withTimer, type DelayedRaise } from './timers.ts';
import { advice, unsupported } from './unsupported.ts';

/** The attempt in which steps run. */
export interface StepSite {
  readonly taskId: string;
  readonly name: string | null;
  /** Ledger time. */
  now(): number;
  /** Returns a text that no other child of this task has in its key. */
  readonly nextSuffix: () => string;
  readonly log: (text: string, fields?: Record<string, unknown>) => void;
}

/** The parameters of XState's built-in actions, of which each has some. */
interface BuiltIn extends Omit<DelayedRaise, 'delay'> {
  readonly delay?: number;
  readonly sendId: string;
  readonly to: unknown;
  readonly label?: string;
  readonly value: unknown;
}

const ignore = (): void => undefined;
const refuseLookup = (): never => {
  throw unsupported(advice.system);
};
/** XState needs a system to create a child. No child starts, so this one stays empty. */
let emptySystem: object | null = null;

export class Macrostep implements Router {
  readonly system: object;
  readonly self: SelfReference;
  readonly children: StepChildren;
  timers: readonly StoredTimer[];
  readonly #chart: DurableChart;
  readonly #site: StepSite;
  readonly #scope: AnyActorScope;
  readonly #effects: StepEffect[] = [];
  /** The children of the current transition. They are adopted first, since an earlier action may send to them. */
  readonly #created: AnyActor[] = [];
  /** What XState does after a transition, in order. */
  readonly #deferred: (() => void)[] = [];
  /** Events that the machine sent to itself. */
  readonly #mailbox: AnyEventObject[] = [];
  /** What asynchronous actions returned. */
  readonly #promises: unknown[] = [];
  #snapshot: AnyMachineSnapshot | null = null;
  #microsteps = 0;

  constructor(chart: DurableChart, site: StepSite, before: Pick<StoredMachine, 'timers' | 'actors'>) {
    this.#chart = chart;
    this.#site = site;
    this.timers = before.timers;
    this.children = new StepChildren(chart, before.actors, this.#effects, site.nextSuffix);
    emptySystem ??= { ...createEmptyActor().system, get: refuseLookup, getAll: refuseLookup, _set: ignore };
    this.system = {
      ...emptySystem,
      _relay: (_: unknown, target: unknown, event: AnyEventObject) => this.deliver(target, event),
      _sendInspectionEvent: (event: { type: string; actorRef: AnyActor; snapshot: AnyMachineSnapshot }) => {
        if (event.type === '@xstate.actor') checkCount(this.#created.push(event.actorRef));
        else if (event.type === '@xstate.microstep') this.#count(event.snapshot);
      },
    };
    this.self = new SelfReference(this, site.taskId, site.name);
    this.#scope = {
      self: this.self,
      id: this.self.id,
      sessionId: site.taskId,
      system: this.system,
      logger: ignore,
      defer: ignore,
      emit: ignore,
      stopChild: ignore,
      actionExecutor: (action: ExecutableActionObject) => this.#execute(action),
    } as unknown as AnyActorScope;
  }

  currentSnapshot(): AnyMachineSnapshot {
    if (this.#snapshot === null) throw unsupported('the snapshot cannot be read while the machine starts');
    return this.#snapshot;
  }

  /** The `send` method of a reference. */
  deliver(target: unknown, event: AnyEventObject): void {
    // The target may be a child that is adopted only after this transition.
    if (this.#isSelf(target) || this.#deferred.length + this.#created.length === 0)
      this.#sendNow(target, event);
    else this.#deferred.push(() => this.#sendNow(target, event));
  }

  start(input: unknown): void {
    this.#settle(() => this.#chart.machine.getInitialSnapshot(this.#scope, input) as AnyMachineSnapshot);
  }

  restore({ snapshot: stored, actors, nodes }: StoredMachine): AnyMachineSnapshot {
    const children = new Map<string, ChildReference>();
    for (const actor of actors)
      if (actor.isReplaced !== true) children.set(actor.id, new ChildReference(this, actor.id, actor));
    const bare = { ...stored, context: {}, children: {}, output: undefined, error: undefined };
    const snapshot = this.#chart.machine.restoreSnapshot(bare, this.#scope) as AnyMachineSnapshot;
    snapshot.context = revived(
      stored.context,
      (id) => children.get(id) ?? new ChildReference(this, id, null),
    );
    // XState restores history states itself only from 5.19.3 on.
    snapshot.historyValue = Object.fromEntries(
      Object.entries(stored.historyValue ?? {}).map(([key, states]) => [
        key,
        states.flatMap(({ id }) => this.#chart.nodes.get(id) ?? []),
      ]),
    );
    if (children.size > 0) snapshot.children = Object.fromEntries(children);
    const known = nodes?.flatMap((id) => this.#chart.nodes.get(id) ?? []);
    // New code may have given a state another id, or added a region.
    if (known?.length === nodes?.length && known !== undefined && isSame(snapshot.value, stored.value))
      snapshot._nodes = known;
    return (this.#snapshot = snapshot);
  }

  take(event: AnyEventObject): void {
    const snapshot = this.currentSnapshot();
    this.#settle(() => this.#chart.machine.transition(snapshot, event, this.#scope) as AnyMachineSnapshot);
  }

  /** Waits for the actions, takes the events that the machine sent to itself, and returns what to store. */
  async finish(moves: StoredMachine['moves']): Promise<MachineStep> {
    for (;;) {
      const event = this.currentSnapshot().status === 'active' ? this.#mailbox.shift() : undefined;
      if (event !== undefined) this.take(event);
      else if (this.#promises.length > 0) await Promise.all(this.#promises.splice(0));
      else break;
    }
    const { version, keepsNodes, output: schema } = this.#chart;
    const snapshot = this.currentSnapshot();
    const isDone = snapshot.status === 'done';
    if (isDone) this.children.stopWhere(() => true);
    const stored: StoredMachine = {
      version,
      snapshot: persisted(snapshot),
      timers: isDone ? [] : this.timers,
      actors: this.children.stored,
      moves,
      ...(keepsNodes ? { nodes: snapshot._nodes.map(({ id }) => id) } : {}),
    };
    if (!isDone) return { stored, effects: this.#effects };
    const output = asSent(snapshot.output, 'output');
    await received(schema, output, 'output');
    return { stored, effects: this.#effects, output };
  }

  #isSelf(target: unknown): boolean {
    if (!isAddress(target)) return target === this.self;
    return 'id' in target.conclave$$to && target.conclave$$to.id === this.#site.taskId;
  }

  #sendNow(target: unknown, event: AnyEventObject): void {
    // An address may come from outside, and must not be a way to forge the end of an actor. `send` refuses such an event.
    const isForged = isAddress(target) && event.type.startsWith('xstate.');
    if (this.#isSelf(target) && !isForged) this.#mailbox.push(event);
    else this.children.send(target, event);
  }

  #settle(transition: () => AnyMachineSnapshot): void {
    try {
      const snapshot = transition();
      if (snapshot.status === 'error') throw snapshot.error;
      this.#snapshot = snapshot;
      for (const actor of this.#created.splice(0)) this.children.adopt(actor);
      // The loop also reaches what these functions add.
      for (const run of this.#deferred) run();
      this.#deferred.length = 0;
      this.children.checkOpen();
    } catch (error) {
      const isToParent = error instanceof Error && error.message.includes("actor '#_parent'");
      throw isToParent ? unsupported(advice.sendParent) : error;
    }
  }

  #execute(action: ExecutableActionObject): void {
    const params = action.params as BuiltIn;
    switch (action.type) {
      case 'xstate.raise':
        if (typeof params.delay === 'number')
          this.timers = withTimer(this.#chart, this.timers, params as DelayedRaise, this.#site.now());
        return;
      case 'xstate.cancel':
        this.timers = withoutTimer(this.timers, params.sendId);
        return;
      case 'xstate.spawnChild':
        if ((action.params as { readonly actorRef?: unknown }).actorRef === undefined)
          throw unsupported(
            `spawnChild names an unknown actor: add it to setup({ actors }) as fromTask(type)`,
          );
        return;
      case 'xstate.stopChild':
        this.#deferred.push(() => this.children.stop(action.params));
        return;
      case 'xstate.sendTo':
        if (typeof params.delay === 'number') throw unsupported(advice.delayedSend);
        // XState fills in `to` later if the state that invokes the child is only being entered.
        this.#deferred.push(() => this.#sendNow(params.to, params.event));
        return;
      case 'xstate.emit':
        this.#effects.push({ kind: 'emit', event: asSent(params.event, 'emitted') as AnyEventObject });
        return;
      case 'xstate.log':
        if (typeof params.value === 'string')
          this.#site.log(params.label === undefined ? params.value : `${params.label} ${params.value}`);
        else this.#site.log(params.label ?? 'log', { value: params.value });
        return;
      default:
        // Like a live actor, run the initial actions only when there is a snapshot.
        if (this.#snapshot === null) this.#deferred.push(() => this.#call(action));
        else this.#call(action);
    }
  }

  #call({ exec, info, params }: ExecutableActionObject): void {
    const returned = (exec as ((info: unknown, params: unknown) => unknown) | undefined)?.(info, params);
    if (typeof (returned as Partial<PromiseLike<unknown>> | null | undefined)?.then !== 'function') return;
    const promise = Promise.resolve(returned);
    // Nothing awaits it if the step throws first.
    promise.catch(ignore);
    this.#promises.push(promise);
  }

  #count({ value }: AnyMachineSnapshot): void {
    this.#microsteps += 1;
    if (this.#microsteps <= this.#chart.microstepsMax) return;
    throw unsupported(
      `one event took more than ${this.#chart.microstepsMax} transitions, the last to ${statePaths(value as PersistedState['value']).join(', ')}: ` +
        'an always or a raise loops endlessly; give it a guard that ends the loop',
    );
  }
}

function isSame(a: unknown, b: unknown): boolean {
  return a === b || JSON.stringify(a) === JSON.stringify(b);
}

function persisted(snapshot: AnyMachineSnapshot): PersistedState {
  const history = Object.entries(snapshot.historyValue);
  return {
    status: snapshot.status === 'done' ? 'done' : 'active',
    value: snapshot.value as PersistedState['value'],
    context: asSent(snapshot.context, 'context'),
    ...(history.length === 0
      ? {}
      : {
          historyValue: Object.fromEntries(
            history.map(([key, nodes]) => [key, nodes.map(({ id }) => ({ id }))]),
          ),
        }),
  };
}
