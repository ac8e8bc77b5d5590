/** What follows from the stored hangs. The leader removes a hang some time after its handler has ended, so each reader checks that. */
import { poolOf, type SlotPool } from '../base/slots.ts';
import { attemptKey, type FleetState, type Member } from '../base/state.ts';
import type { Hang } from './hangs-model.ts';

export function hasOpenAttempt({ members, tasks }: FleetState, { id, attempt, agent }: Hang): boolean {
  return members.get(agent)?.held.has(id) === true && tasks.peek(id)?.attempt === attempt;
}

/** Whether the handler still runs, perhaps after a cancellation or a time limit has ended its attempt. */
export function holdsSlot(state: FleetState, hang: Hang): boolean {
  const lingers = state.members.get(hang.agent)?.lingering.has(attemptKey(hang.id, hang.attempt));
  return lingers === true || hasOpenAttempt(state, hang);
}

/** How many tasks the pool runs beyond its slots: one beside each handler that seems to hang. */
export function addedSlots(state: FleetState, { id, profile }: Member, pool: SlotPool): number {
  let added = 0;
  for (const hang of state.hangs.values())
    if (
      hang.agent === id &&
      hang.addsSlot &&
      poolOf(profile, hang.taskType) === pool &&
      holdsSlot(state, hang)
    )
      added += 1;
  return added;
}
