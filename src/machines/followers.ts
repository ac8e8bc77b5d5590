/**
 * A promise begins when those that the same step has stopped have settled, so that it cannot overtake their effects. The leader holds it
 * back, and tells the instance for how long. The delays of its state are longer by that time.
 */
import type { InstanceInput } from '../wire/messages/workflows.ts';
import type { StepEffect } from './effects.ts';
import type { StoredMachine } from './stored.ts';
import type { TreeView } from './tree-model.ts';

/** An instance whose delay is shorter looks this often whether the promise has begun. */
const RECHECK_MS = 250;

/** Names the promises that these effects stop in each promise that they start. */
export function withFollowers({ nodes }: TreeView, effects: StepEffect[]): StepEffect[] {
  const follows = effects.flatMap((each) => {
    const node = each.kind === 'cancel' ? nodes.get(each.key) : undefined;
    return node?.kind === 'promise' && node.stored !== null ? node.key : [];
  });
  if (follows.length === 0) return effects;
  return effects.map((each) => {
    if (each.kind !== 'task' || each.child.actor !== 'promise') return each;
    return { ...each, child: { ...each.child, follows } };
  });
}

/** Each attempt derives these times again, from those at which the timers were set. */
export function withHeldDelays(
  stored: StoredMachine,
  { followers }: InstanceInput,
  now: number,
): StoredMachine {
  if (followers === undefined) return stored;
  const timers = stored.timers.map((timer) => {
    const follower = followers.find(({ key }) => key === timer.beginsWith?.key);
    if (follower === undefined || timer.beginsWith === undefined) return timer;
    const at = Math.ceil(timer.beginsWith.at + follower.waitedMs);
    return { ...timer, at: follower.isWaiting ? Math.max(at, Math.ceil(now + RECHECK_MS)) : at };
  });
  return { ...stored, timers };
}
