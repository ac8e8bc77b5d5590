/** Counts the attempts of each member that may run without a slot: actors, and instances that await an asynchronous action. It also counts daemons, and the slots of pools. */
import { present } from '../../lib/assert.ts';
import { runningRoleOf, type SlotlessCounts } from '../base/actor-tasks.ts';
import { introducedIn } from '../../migrations/old-formats.ts';
import { currentAttempt, type FleetState, type Member, type Task } from '../base/state.ts';
import { isListening } from '../base/source.ts';
import { countPooled, usesSlot } from '../base/pool-counts.ts';

/** Call with 1 when the member gets an attempt of the task, and with -1 when that ends. */
export function countSlotless({ format }: FleetState, member: Member, task: Task, change: 1 | -1): void {
  if (member.profile.pools !== undefined && usesSlot(task)) countPooled(member, task.spec.type, change);
  const role = runningRoleOf(task.spec);
  if (isListening(task.spec)) add(member, 'listeners', change);
  else if (role === 'promise')
    add(member, format >= introducedIn.slotlessWaits ? 'waits' : 'promises', change);
  else if (task.daemon !== undefined) add(member, 'daemons', change);
  else if (task.durable?.hasFreedSlot === true) {
    task.durable.hasFreedSlot = undefined;
    add(member, 'waits', -1);
  }
}

/** The task's current attempt goes on without its slot. */
export function freeSlot({ members }: FleetState, task: Task): void {
  const { agent } = present(currentAttempt(task), 'attempt of task ', task.spec.id);
  const member = present(members.get(agent), 'member ', agent);
  if (usesSlot(task)) countPooled(member, task.spec.type, -1);
  present(task.durable, 'state of task ', task.spec.id).hasFreedSlot = true;
  add(member, 'waits', 1);
}

function add(counts: Member, kind: keyof SlotlessCounts | 'daemons', change: number): void {
  const count = (counts[kind] ?? 0) + change;
  if (count > 0) counts[kind] = count;
  else Reflect.deleteProperty(counts, kind);
}
