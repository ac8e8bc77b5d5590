/** What can begin a step of an instance: an event, a timer, a message from one of its actors, or the end of a task or vote. */
import { MACHINE_CHANGED } from '../domain/versions/task-versions.ts';
import type { AnyEventObject } from 'xstate';
import { isRecord } from '../domain/base/fields.ts';
import type { ActorFailure } from './actor-task.ts';
import { workOf } from './actors.ts';
import type { CompiledChart } from './chart.ts';
import type { ActorMessage } from './effects.ts';
import {
  isReserved,
  outcomeOf,
  unhandled,
  type ActorEnd,
  type ActorOutcome,
  type WithDefaults,
} from './events.ts';
import { locate } from './known.ts';
import { nameOf, update } from './stand-ins.ts';
import type { StoredActor, StoredMachine, StoredTimer } from './stored.ts';
import type { ActorTree } from './tree.ts';
import { unsupported } from './unsupported.ts';
import { present } from '../lib/assert.ts';
import type { Cause } from './moves.ts';
import type { Serialized } from '../values/codec.ts';

export interface Input extends Pick<Cause, 'kind' | 'type' | 'event' | 'isWrapped'> {
  run(tree: ActorTree): Promise<void>;
}

export function takeEvent(event: AnyEventObject): Input {
  return {
    type: event.type,
    run: (tree) =>
      tree.step(() => tree.relay(undefined, tree.root.actor, tree.references.fromOutside(event))),
  };
}

export function takeTimer(timer: StoredTimer): Input {
  const { label, event } = timer;
  return { kind: 'timer', type: label, event, run: (tree) => tree.step(() => tree.fire(timer)) };
}

function running({ actors }: StoredMachine, key: string | undefined): StoredActor | undefined {
  return actors.find((actor) => actor.key === key && actor.end === undefined);
}

/** Null if the actor that it concerns has stopped. */
export function takeMessage(
  stored: StoredMachine,
  { from, actor, to, event, snapshot }: ActorMessage,
): Input | null {
  const concerned = running(stored, actor ?? from);
  if (concerned === undefined && to === undefined) return null;
  const field = concerned?.id ?? 'actor';
  if (snapshot !== undefined)
    return {
      kind: 'actor',
      isWrapped: true,
      type: `xstate.snapshot.${field}`,
      run: (tree) =>
        tree.step(() => {
          const node = present(tree.nodes.get(from ?? ''), 'sender of a snapshot');
          update(node, tree.references.received(snapshot, `${field}.snapshot`) as object);
        }),
    };
  const type = isRecord(event?.value) ? event.value['type'] : undefined;
  if (event === undefined || typeof type !== 'string') {
    if (from === undefined) return null;
    throw unsupported(`the actor ${field} has sent a value that is not an event: send an object with a type`);
  }
  if (from === undefined && isReserved(type)) return null;
  return {
    kind: from === undefined ? 'event' : 'actor',
    isWrapped: true,
    type,
    run: (tree) =>
      tree.step(() => {
        const { references, nodes } = tree;
        const local = actor === undefined ? nodes.get(from ?? '')?.parent : nodes.get(actor);
        const target = to === undefined ? local?.actor : references.deserialize(to, 'target');
        tree.relay(undefined, target, references.received(event, `${field}.event`) as AnyEventObject);
      }),
  };
}

/** Null for the actor of an earlier visit to its state. */
export async function takeEnd(
  chart: CompiledChart,
  stored: StoredMachine,
  end: ActorEnd,
  withDefaults: WithDefaults,
): Promise<Input | null> {
  const actor = running(stored, end.key);
  if (actor === undefined) return null;
  const logic = locate(chart, stored.actors).find((each) => each.actor === actor)?.logic;
  const plain = await outcomeOf(workOf(logic), end, withDefaults);
  return {
    kind: 'actor',
    ...(actor.kind !== undefined && { isWrapped: true }),
    type: `xstate.${plain.status}.actor.${actor.id}`,
    run: async (tree) => {
      const node = present(tree.nodes.get(actor.key), 'actor ', actor.key);
      const outcome =
        actor.kind === undefined ? fromOutside(tree, plain) : (actorOutcome(tree, actor, end) ?? plain);
      try {
        await tree.step(() =>
          update(node, actor.kind === undefined ? outcome : { ...outcome, input: undefined }),
        );
      } catch (thrown) {
        throw outcome.status === 'error' && thrown === outcome.error
          ? unhandled(nameOf(node), thrown)
          : thrown;
      }
    },
  };
}

function fromOutside({ references }: ActorTree, outcome: ActorOutcome): ActorOutcome {
  return outcome.status === 'done' ? references.fromOutside(outcome) : outcome;
}

/** What a promise or listener has returned or thrown. Null if its task ended in another way, such as by a time limit. */
function actorOutcome({ references }: ActorTree, { id }: StoredActor, end: ActorEnd): ActorOutcome | null {
  if (end.kind !== 'child') return null;
  if (end.status === 'completed')
    return { status: 'done', output: references.received(end.result as Serialized, `${id}.output`) };
  const failure = end.result as ActorFailure | null | undefined;
  if (failure?.message === undefined || failure.message !== end.error?.message) {
    const { code = '', message = '' } = end.error ?? {};
    // A live actor would not have failed, so `onError` must not take it.
    if (code === 'TOO_LARGE' || code === MACHINE_CHANGED.code)
      throw unsupported(`the actor ${id} cannot run in the fleet: ${message}`);
    return null;
  }
  if (failure.thrown === undefined) throw unsupported(failure.message);
  return { status: 'error', error: references.received(failure.thrown, `${id}.error`) };
}
