/**
 * Keeps the rejected calls of actors, in groups. When capacity is short, the largest holder loses entries first, so a flood of one error does not
 * displace a reminder that is rejected once a month.
 */
import { DAY_MS, HOUR_MS } from '../../lib/duration.ts';
import { sumOf } from '../../lib/sum.ts';
import type { TaskId } from '../base/ids.ts';
import type { FleetState } from '../base/state.ts';
import type { ActorRejections, RejectionGroup, RejectionSpan } from './calls-model.ts';

export const REJECTIONS_KEPT_MS = 7 * DAY_MS;
export const GROUPS_MAX = 200;
/** Of all groups together. */
export const ACTORS_MAX = 1_000;
/** Of one group. */
export const SPANS_MAX = 100;
/** A new span takes the rejections of this long. */
const SPAN_MS = 60_000;

type Groups = FleetState['rejectionGroups'];

export interface Rejection
  extends Pick<RejectionGroup, 'cause' | 'type' | 'method'>, Omit<ActorRejections, keyof RejectionSpan> {
  readonly isAwaited: boolean;
}

export function addRejection({ rejectionGroups: groups, at }: FleetState, rejection: Rejection): void {
  const { cause, type, method, isAwaited, ...latest } = rejection;
  const own = { firstAt: at, lastAt: at, count: 1, unawaited: Number(!isAwaited) };
  const known = groups.get(cause);
  if (known === undefined && groups.size >= GROUPS_MAX) dropGroup(groups);
  const group: RejectionGroup = known ?? {
    cause,
    type,
    method,
    spans: [],
    actors: new Map(),
    isPartial: false,
  };
  moveToEnd(groups, cause, group);
  addSpan(group.spans, own);
  const before = group.actors.get(latest.id);
  moveToEnd(group.actors, latest.id, { ...latest, ...(before === undefined ? own : joined(before, own)) });
  if (before === undefined && sumOf(groups.values(), ({ actors }) => actors.size) > ACTORS_MAX)
    dropActor(groups);
}

/** Call when an actor's task is dropped or deleted. Its rejections stay counted in the groups that have other actors. */
export function forgetRejections({ rejectionGroups: groups }: FleetState, id: TaskId): void {
  for (const { cause, actors } of groups.values())
    if (actors.delete(id) && actors.size === 0) groups.delete(cause);
}

/** Drops old rejections. Readers leave them out by their times, so once an hour is enough. */
export function sweepRejections(state: FleetState): void {
  const { rejectionGroups: groups, at } = state;
  if (groups.size === 0 || at < state.rejectionsSweptAt + HOUR_MS) return;
  state.rejectionsSweptAt = at;
  const isKept = ({ lastAt }: RejectionSpan): boolean => lastAt >= at - REJECTIONS_KEPT_MS;
  for (const group of groups.values()) {
    group.spans = group.spans.filter(isKept);
    for (const actor of group.actors.values()) if (!isKept(actor)) group.actors.delete(actor.id);
    if (group.actors.size === 0) groups.delete(group.cause);
  }
}

export function joined(one: RejectionSpan, other: RejectionSpan): RejectionSpan {
  return {
    firstAt: Math.min(one.firstAt, other.firstAt),
    lastAt: Math.max(one.lastAt, other.lastAt),
    count: one.count + other.count,
    unawaited: one.unawaited + other.unawaited,
  };
}

function moveToEnd<Key, Value>(map: Map<Key, Value>, key: Key, value: Value): void {
  map.delete(key);
  map.set(key, value);
}

/** Of too many spans, the two neighbours merge that are shortest for their age. So recent times stay the most exact. */
function addSpan(spans: RejectionSpan[], own: RejectionSpan): void {
  const last = spans.at(-1);
  if (last !== undefined && own.lastAt - last.firstAt < SPAN_MS) spans.splice(-1, 1, joined(last, own));
  else spans.push(own);
  if (spans.length <= SPANS_MAX) return;
  const pairs = spans.slice(1).map((later, index) => {
    const span = joined(spans[index] as RejectionSpan, later);
    return { index, span, share: (span.lastAt - span.firstAt) / (own.lastAt - span.firstAt) };
  });
  const { index, span } = pairs.reduce((a, b) => (b.share < a.share ? b : a));
  spans.splice(index, 2, span);
}

/**
 * The method with the most groups loses its oldest. Groups with a rejection that no caller has seen count apart from the others, and win
 * a tie.
 */
function dropGroup(groups: Groups): void {
  const owners = new Map<string, { readonly oldest: string; weight: number }>();
  for (const { cause, type, method, spans } of groups.values()) {
    const isSeen = spans.every(({ unawaited }) => unawaited === 0);
    const key = `${type} ${isSeen} ${method}`;
    const owner = owners.get(key) ?? { oldest: cause, weight: isSeen ? 0.5 : 0 };
    owner.weight += 1;
    owners.set(key, owner);
  }
  groups.delete([...owners.values()].reduce((a, b) => (b.weight > a.weight ? b : a)).oldest);
}

/** There is capacity for more actors than groups, so the largest group has several. */
function dropActor(groups: Groups): void {
  const largest = [...groups.values()].reduce((a, b) => (b.actors.size > a.actors.size ? b : a));
  const [oldest] = largest.actors.keys();
  largest.actors.delete(oldest as TaskId);
  largest.isPartial = true;
}
