/** Keeps each member's counts of the slots in use in its pools (`slots.ts`). A member with a single pool has none. */
import { runningRoleOf } from './actor-tasks.ts';
import { poolOf, shareSlots, slotPools, slotsFor, slotsIn, type SlotPool } from './slots.ts';
import { isListening } from './source.ts';
import { partsOfKey, type FleetState, type Member, type Task } from './state.ts';
import { peekInMemory } from './cold-tasks.ts';

/** Whether the task's open attempt uses a slot. */
export function usesSlot({ spec, durable }: Task): boolean {
  return runningRoleOf(spec) === undefined && !isListening(spec) && durable?.hasFreedSlot !== true;
}

/** Call when a handler of this type takes a slot, or frees it. */
export function countPooled(member: Member, type: string, change: 1 | -1): void {
  addToPool(member, poolOf(member.profile, type), change);
}

/** Call when a handler enters or leaves `lingering`, before the state forgets its dropped task. */
export function countLingering(state: FleetState, member: Member, key: string, change: 1 | -1): void {
  addToPool(member, poolOfLingering(state, member, key), change);
}

/** Call when the member's profile or status has changed. */
export function recountPools(state: FleetState, member: Member): void {
  for (const pool of slotPools) if (pool !== 'tasks' && pool in member) Reflect.deleteProperty(member, pool);
  if (member.profile.pools === undefined) return;
  for (const id of member.held) {
    const task = state.tasks.peek(id);
    if (task !== undefined && usesSlot(task)) countPooled(member, task.spec.type, 1);
  }
  for (const key of member.lingering) countLingering(state, member, key, 1);
}

/** The slots of the pool that are held by handlers which outlived their attempt. */
export function lingeringIn(state: FleetState, member: Member, pool: SlotPool): string[] {
  return [...member.lingering].filter((key) => poolOfLingering(state, member, key) === pool);
}

/** Whether such handlers hold every slot of the member that a task of this type could use. */
export function isHungFor(state: FleetState, member: Member, type: string): boolean {
  const pool = poolOf(member.profile, type);
  const slots = slotsIn(member.profile, pool);
  return member.lingering.size >= slots && lingeringIn(state, member, pool).length >= slots;
}

function poolOfLingering(state: FleetState, { profile }: Member, key: string): SlotPool {
  if (profile.pools === undefined) return 'tasks';
  const spec = peekInMemory(state, partsOfKey(key).id)?.spec ?? state.droppedHandlers.get(key);
  return spec === undefined ? 'tasks' : poolOf(profile, spec.type);
}

function addToPool(member: Member, pool: SlotPool, change: 1 | -1): void {
  if (pool === 'tasks') return;
  const count = (member[pool] ?? 0) + change;
  if (count > 0) member[pool] = count;
  else Reflect.deleteProperty(member, pool);
}

/** How many of the member's slots for this type are free or will be. A daemon never frees its slot. */
export function slotsWithoutDaemons({ tasks }: FleetState, member: Member, type: string): number {
  const { profile, held, daemons = 0 } = member;
  let slots = slotsFor(profile, type);
  for (const id of daemons === 0 ? [] : held) {
    const task = tasks.peek(id);
    if (task?.daemon !== undefined && shareSlots(profile, type, task.spec.type)) slots -= 1;
  }
  return Math.max(0, slots);
}
