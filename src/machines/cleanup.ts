/** The graceful cancellation of an instance with `cancelEvent`: it reaches the machine as an event, and ends the actors that are cancellable. */
import type { AnyEventObject, AnyMachineSnapshot } from 'xstate';
import { invalidField } from '../domain/base/errors.ts';
import { isRecord } from '../domain/base/fields.ts';
import { CLEANUP_MS } from '../domain/base/workflow-bounds.ts';
import type { WorkflowAttempt } from '../runtime/agent/workflows/workflow-attempt.ts';
import { Cancelled } from '../values/errors/cancelled.ts';
import type { CleanupSettings } from './chart.ts';
import { isReserved } from './events.ts';
import { takeEvent, type Input } from './inputs.ts';
import type { MachineTables } from './sources.ts';
import { cancelOf, isCancellable, update } from './stand-ins.ts';
import { MACHINE, type StoredMachine } from './stored.ts';
import type { TreeNode } from './tree-model.ts';
import type { ActorTree } from './tree.ts';
import { deliver, isRunning, STOP } from './xstate-internals.ts';

type Assigned = Pick<WorkflowAttempt, 'saved' | 'open' | 'messages'>;

interface CleanupOptions {
  readonly cleanupMs?: number | undefined;
  readonly cancelEvent?: unknown;
}

/** Undefined without `cancelEvent`. Throws `INVALID`. */
export function cleanupOf(tables: MachineTables, options: CleanupOptions): CleanupSettings | undefined {
  const { cleanupMs, cancelEvent } = options;
  if (cleanupMs === undefined && cancelEvent === undefined) return undefined;
  if (cancelEvent === undefined) throw invalidField('cleanupMs', 'requires cancelEvent');
  const event = typeof cancelEvent === 'string' ? { type: cancelEvent } : cancelEvent;
  const type = isRecord(event) ? event['type'] : undefined;
  if (typeof type !== 'string' || type === '' || type === '*' || isReserved(type))
    throw invalidField('cancelEvent', "must be an event, like { type: 'cancel' }, or its type");
  if (!tables.handles(type))
    throw invalidField(
      'cancelEvent',
      `must be an event of the machine, but no state has a transition for ${type}`,
    );
  return { ms: Math.ceil(cleanupMs ?? CLEANUP_MS), event: event as AnyEventObject };
}

export function takeCancellation({ event }: CleanupSettings, isExpiry: boolean, attempt: Assigned): Input {
  return {
    kind: 'cancel',
    type: event.type,
    event,
    run: (tree) =>
      tree.step(() => {
        const lost = lostKeysOf(attempt);
        const cancelled = [...tree.nodes.values()].filter(
          (node) =>
            node.kind !== 'machine' &&
            node.kind !== 'logic' &&
            (isCancellable(tree.chart, node) || lost.has(node.key)),
        );
        tree.relay(undefined, tree.root.actor, { ...event });
        for (const node of cancelled)
          if (isRunning(node.actor)) endActor(tree, node, new Cancelled(isExpiry));
      }),
  };
}

/** For a machine that has ignored the event. Actors that it has started since then are left to its transitions. */
export function repeatCancellation({ event }: CleanupSettings): Input {
  return { ...takeEvent({ ...event }), kind: 'cancel', event };
}

/** The actors whose tasks the leader has cancelled. Other code may have started them, with other options. */
function lostKeysOf({ saved, open, messages }: Assigned): Set<string> {
  const { actors = [] } = (saved.get(MACHINE)?.value ?? {}) as Partial<StoredMachine>;
  const keys = new Set(actors.map(({ key }) => key).filter((key) => !open.has(key)));
  for (const message of messages) if (message.kind !== 'sent') keys.delete(message.key);
  return keys;
}

/** An error that no `onError` takes would end the cleanup, so the actor then only stops. */
function endActor(tree: ActorTree, node: TreeNode, error: Cancelled): void {
  const { actor, parent, key } = node;
  const snapshot = parent?.actor.getSnapshot() as AnyMachineSnapshot | undefined;
  if (snapshot?.can({ type: `xstate.error.actor.${actor.id}`, error, actorId: actor.id }) === true) {
    tree.effects.push(cancelOf(key));
    update(node, { status: 'error', error });
  } else deliver(actor, { type: STOP });
}
