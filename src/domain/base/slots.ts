/**
 * An agent's slots. Those that it was given form one pool, which every task uses. An agent that was given none has a pool for each kind of
 * work, so that a task never needs the slot of the step that waits for it, unless both are of one kind.
 */
import { slotlessOf } from './actor-tasks.ts';
import type { Profile } from './events.ts';
import { usedSlots, type Member } from './state.ts';

/** `tasks` has `Profile.slots`, and takes every type that `Profile.pools` does not list. */
export const slotPools = ['tasks', 'workflows', 'actors'] as const;
export type SlotPool = (typeof slotPools)[number];

/** Each completes "slots for …". */
export const poolTexts: Readonly<Record<SlotPool, string>> = {
  tasks: 'plain tasks',
  workflows: 'workflows',
  actors: 'actors and machines',
};

/** The slots of each pool in `Profile.pools`. Leaders of one format must agree on it. */
export const POOL_SLOTS = 10;

const onlyTasks: readonly SlotPool[] = ['tasks'];

/** A profile as its own agent knows it. `hasDefaultSlots` travels in heartbeats, and is not stored. */
export interface OwnProfile extends Profile {
  readonly hasDefaultSlots?: true;
}

/** A profile or an ability. */
interface Pooled {
  readonly pools?: Profile['pools'];
}

export function poolOf({ pools }: Pooled, type: string): SlotPool {
  if (pools === undefined) return 'tasks';
  if (pools.workflows.includes(type)) return 'workflows';
  return pools.actors.includes(type) ? 'actors' : 'tasks';
}

/** The pools that some type of the agent uses. Never empty. */
export function poolsInUse({ pools, handles }: Pooled & Pick<Profile, 'handles'>): readonly SlotPool[] {
  if (pools === undefined) return onlyTasks;
  const hasTasks = handles.length > pools.workflows.length + pools.actors.length;
  return slotPools.filter((pool) => (pool === 'tasks' ? hasTasks : pools[pool].length > 0));
}

export function slotsIn({ slots }: Profile, pool: SlotPool): number {
  return pool === 'tasks' ? slots : POOL_SLOTS;
}

/** How many tasks of this type the agent runs at once. */
export function slotsFor(profile: Profile, type: string): number {
  return slotsIn(profile, poolOf(profile, type));
}

export function totalSlots(profile: Profile): number {
  if (profile.pools === undefined) return profile.slots;
  return poolsInUse(profile).reduce((sum, pool) => sum + slotsIn(profile, pool), 0);
}

export function usedIn(member: Member, pool: SlotPool): number {
  if (member.profile.pools === undefined) return pool === 'tasks' ? usedSlots(member) : 0;
  const { workflows = 0, actors = 0, listeners = 0, waits = 0 } = member;
  if (pool === 'workflows') return workflows;
  // Attempts that exceed the bounds of those without a slot belong to machines and sources.
  const ofActors = actors + listeners + waits - slotlessOf(member);
  return pool === 'actors' ? ofActors : usedSlots(member) - workflows - ofActors;
}

/** Negative if the member runs more than it now has slots for. */
export function freeIn(member: Member, pool: SlotPool): number {
  return slotsIn(member.profile, pool) - usedIn(member, pool);
}

/** The free slots that a task of this type could use. */
export function freeFor(member: Member, type: string): number {
  return freeIn(member, poolOf(member.profile, type));
}

/** Whether tasks of these types compete for the agent's slots. */
export function shareSlots(agent: Pooled, type: string, other: string): boolean {
  return poolOf(agent, type) === poolOf(agent, other);
}
