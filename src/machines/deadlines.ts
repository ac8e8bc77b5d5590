/** Decides from when the delays of a step count: from its event, or from the agent's clock, which is later after an outage. */
import type { AnyStateNode } from 'xstate';
import { ACTOR_WAIT_MS, LATE_ACTOR_MS } from '../domain/base/actor-tasks.ts';
import { given } from '../domain/base/fields.ts';
import type { StepEffect } from './effects.ts';
import { tablesOfLogic } from './sources.ts';
import type { Lateness, StoredTimer } from './stored.ts';
import { dueAt, nameOfTimer, ownerOf } from './timers.ts';
import type { StepSite, StepTime, TreeNode, TreeView } from './tree-model.ts';

/** A timer of the current step. Its `at` counts from the agent's clock until `withDeadlines` has seen the whole step. */
export interface NewTimer extends StoredTimer {
  /** `awaitedMs`: how long asynchronous actions of the step had taken when it was set. */
  readonly setting?: { readonly delay: number; readonly now: number; readonly awaitedMs: number };
}

/** Of an actor that the current step starts. Undefined if the agent is on time. */
export function latenessAt(site: StepSite): Lateness | undefined {
  if (site.time?.waitsForActors !== true) return undefined;
  const now = site.now();
  const { liveAt, fired, isInLongWait, until = now + ACTOR_WAIT_MS } = site.time;
  const lagMs = now - liveAt;
  if (lagMs < LATE_ACTOR_MS || (until <= now && isInLongWait !== true)) return undefined;
  return {
    at: liveAt,
    lagMs,
    until: Math.min(until, now + ACTOR_WAIT_MS),
    ...(fired.length > 0 && { fired }),
  };
}

export function withDeadlines(
  tree: TreeView,
  timers: readonly NewTimer[],
  effects: readonly StepEffect[],
): StoredTimer[] {
  const { time } = tree.site;
  const started = effects.flatMap((each) => ('child' in each ? (tree.nodes.get(each.child.key) ?? []) : []));
  const followers = effects.flatMap((each) =>
    each.kind === 'task' && each.child.follows !== undefined ? (tree.nodes.get(each.child.key) ?? []) : [],
  );
  const hasSent = effects.some(({ kind }) => kind === 'send');
  return timers.map((each) => {
    if (each.setting === undefined) return each;
    const { setting, ...timer } = each;
    if (time === null) return timer;
    const tables = tablesOfLogic(tree.nodes.get(ownerOf(timer))?.logic);
    const after = tables?.delays.get(timer.id);
    const set = withDeadline(timer, time, {
      ...setting,
      hasSent,
      isConstant: after?.isConstant ?? tables?.constantDelays.has(setting.delay) === true,
      startsActor: started.some((node) => isStartedBy(node, ownerOf(timer), after?.node)),
      late: latenessAt(tree.site),
    });
    const follower = after && followers.find((node) => isStartedBy(node, ownerOf(timer), after.node));
    return follower === undefined ? set : { ...set, beginsWith: { key: follower.key, at: set.at } };
  });
}

interface Facts extends NonNullable<NewTimer['setting']> {
  readonly isConstant: boolean;
  readonly startsActor: boolean;
  /** The step has sent a message to another task. */
  readonly hasSent: boolean;
  readonly late: Lateness | undefined;
}

function withDeadline(timer: StoredTimer, time: StepTime, facts: Facts): StoredTimer {
  const { delay, now, awaitedMs, isConstant, startsActor, hasSent, late } = facts;
  const { until, fired } = time;
  const isRepeated = fired.includes(nameOfTimer(timer));
  const firingAt = (at: number): StoredTimer => {
    if (at <= now) return { ...timer, at, late: { at: time.at, lagMs: 0, fired, ...given({ until }) } };
    return now - time.at < LATE_ACTOR_MS
      ? { ...timer, at }
      : { ...timer, at, late: { at: time.at, lagMs: 0 } };
  };
  // A delay such as `deadline - Date.now()` is negative once the deadline has passed. Events after that deadline must not win.
  if (!isConstant && delay < 0 && !isRepeated) return firingAt(dueAt(time.at, now + delay - time.at));
  if (startsActor && late !== undefined)
    return { ...timer, late: isConstant ? late : { at: late.at, lagMs: late.lagMs } };
  if (startsActor || !isConstant) return timer;
  const at = dueAt(time.at + awaitedMs, delay);
  // It skips the ticks that it has missed. If it paces a late actor, as a backoff does, events wait for it as for that actor.
  if (isRepeated && at <= now) return until === undefined || late === undefined ? timer : { ...timer, late };
  // The message leaves only now, so its answer gets some time, unless a stored event would gain from that.
  const awaitsAnswer = hasSent && at > time.lastEventAt;
  return firingAt(awaitsAnswer ? Math.max(at, dueAt(now, Math.min(delay, ACTOR_WAIT_MS))) : at);
}

/** Whether the timer's machine has started this actor, or one above it. For an `after`, an `invoke` counts only inside its state. */
function isStartedBy(node: TreeNode, owner: string, state: AnyStateNode | undefined): boolean {
  if (node.parent === null) return false;
  if (node.parent.key !== owner) return isStartedBy(node.parent, owner, state);
  const invokes = ({ invoke, states }: AnyStateNode): boolean =>
    invoke.some(({ id }) => id === node.actor.id) || Object.values(states).some(invokes);
  return state === undefined || !node.isInvoked || invokes(state);
}
