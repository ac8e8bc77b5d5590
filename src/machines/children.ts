/** An instance's actors during one step: which it starts and stops, and where its messages go. */
import type { AnyActor, AnyEventObject } from 'xstate';
import { NAME_LENGTH_MAX, OPEN_CHILDREN_MAX } from '../domain/base/workflow-bounds.ts';
import { firstCharacters } from '../lib/cut-text.ts';
import { asSent } from '../sdk/tasks/standard-schema.ts';
import { untyped, versionFieldsOf } from '../sdk/tasks/task-type.ts';
import { isAddress, versionFieldsAt, workOf } from './actors.ts';
import type { DurableChart } from './chart.ts';
import type { StepEffect } from './effects.ts';
import { ChildReference } from './references.ts';
import type { StoredActor } from './stored.ts';
import { advice, unsupported } from './unsupported.ts';
import { ConclaveError } from '../domain/base/errors.ts';

/** XState keeps a spawned actor that has ended until it is stopped, which would let a long-lived instance grow without limit. */
const ENDED_KEPT = 100;
/** Leaves room in a key for its unique suffix. */
const KEY_ID_LENGTH_MAX = Math.floor((NAME_LENGTH_MAX - 32) / 2);

export class StepChildren {
  readonly #chart: DurableChart;
  readonly #effects: StepEffect[];
  readonly #nextSuffix: () => string;
  #actors: readonly StoredActor[];
  /** The actors that XState created in this step, which are never started in this process, with their keys. */
  #created: Map<unknown, string> | null = null;

  constructor(
    chart: DurableChart,
    actors: readonly StoredActor[],
    effects: StepEffect[],
    nextSuffix: () => string,
  ) {
    this.#chart = chart;
    this.#actors = actors;
    this.#effects = effects;
    this.#nextSuffix = nextSuffix;
  }

  get stored(): readonly StoredActor[] {
    if (this.#actors.length <= ENDED_KEPT) return this.#actors;
    const ended = this.#actors.filter(({ end, isInvoked }) => end !== undefined && isInvoked !== true);
    const forgotten = new Set(ended.slice(0, -ENDED_KEPT));
    return this.#actors.filter((actor) => !forgotten.has(actor));
  }

  /** Call after a transition. Throws `TOO_LARGE` if the leader would refuse the children. */
  checkOpen(): void {
    if (this.#actors.length > OPEN_CHILDREN_MAX)
      checkCount(this.#actors.filter(({ end }) => end === undefined).length);
  }

  /** Call when XState has created the actor. */
  adopt(actor: AnyActor): void {
    const { id, src, sessionId } = actor;
    if (typeof src !== 'string') throw unsupported(`the actor ${id} ${advice.inline}`);
    if (id === sessionId) throw unsupported(`the actor ${src} ${advice.withoutId}`);
    const { input } = actor.getSnapshot() as { readonly input?: unknown };
    (this.#created ??= new Map()).set(actor, this.start(id, src, input));
  }

  /** Returns the key of the new child. */
  start(id: string, src: string, input: unknown): string {
    const work = workOf(this.#chart.machine.implementations.actors[src]);
    if (work === null) throw unsupported(`the actor ${id} ${advice.inline}`);
    const key = `${firstCharacters(id, KEY_ID_LENGTH_MAX)}#${this.#nextSuffix()}`;
    const payload = asSent(input, `${src}.input`);
    const child =
      work.kind === 'vote'
        ? { key, proposal: payload }
        : { key, task: { ...untyped(work.type.task(input, work.optionsFor(input))), payload } };
    // The runtime validates the task or proposal.
    this.#effects.push({ kind: work.kind, child } as StepEffect);
    const isInvoked = this.#chart.invokes.get(id)?.has(src) === true;
    const others = this.#actors.some((each) => each.id === id) ? replaced(this.#actors, id) : this.#actors;
    this.#actors = [...others, { id, src, key, ...(isInvoked ? { isInvoked } : {}) }];
    return key;
  }

  stop(reference: unknown): void {
    const key = this.#keyOf(reference);
    this.stopWhere((actor) => actor.key === key);
  }

  stopWhere(isStopped: (actor: StoredActor) => boolean): void {
    for (const actor of this.#actors)
      if (actor.end === undefined && isStopped(actor)) this.#effects.push({ kind: 'cancel', key: actor.key });
    this.#actors = this.#actors.filter((actor) => !isStopped(actor));
  }

  /** As in XState, an event for a child that has ended is dropped. So is one for a vote, which takes none. */
  send(target: unknown, event: AnyEventObject): void {
    if (event.type.startsWith('xstate.'))
      throw unsupported(`sendTo cannot send ${event.type}: types that start with xstate. are reserved`);
    const message = asSent(event, 'event');
    if (isAddress(target)) {
      const { conclave$$to: to, orStart } = asSent(target, 'target') as typeof target;
      this.#effects.push({
        kind: 'send',
        send: { to, message, ...versionFieldsAt(target), ...(orStart === undefined ? {} : { orStart }) },
      });
      return;
    }
    const key = this.#keyOf(target);
    if (key === undefined) throw unsupported(advice.foreignTarget);
    const actor = this.#actors.find((each) => each.key === key && each.end === undefined);
    const work = actor && workOf(this.#chart.machine.implementations.actors[actor.src]);
    if (actor !== undefined && work?.kind === 'task')
      this.#effects.push({
        kind: 'send',
        send: { to: { child: actor.key }, message, ...versionFieldsOf(work.type) },
      });
  }

  /** Null for a child that was stopped in an earlier step, and undefined for anything that is not a child. */
  #keyOf(reference: unknown): string | null | undefined {
    return reference instanceof ChildReference ? reference.key : this.#created?.get(reference);
  }
}

/** Throws `TOO_LARGE` for more actors than a task may have. XState copies its children for each new one, so check before it goes on. */
export function checkCount(actors: number): void {
  if (actors <= OPEN_CHILDREN_MAX) return;
  throw new ConclaveError(
    'TOO_LARGE',
    `an instance has at most ${OPEN_CHILDREN_MAX} open children and votes; spawn more as earlier ones end`,
  );
}

function replaced(actors: readonly StoredActor[], id: string): StoredActor[] {
  return actors.flatMap((each): StoredActor | [] => {
    if (each.id !== id) return each;
    return each.end === undefined ? { ...each, isReplaced: true } : [];
  });
}
