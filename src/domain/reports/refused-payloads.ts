/** What it means that an agent has refused the payload of a task. */
import type { Blame } from '../base/events.ts';
import type { Task } from '../base/state.ts';
import { recordKinds } from '../workflows/step-kinds.ts';

/** The blame as it is stored. It has `isPayload` only if the task is to fail at once, and to free its name. */
export function storedBlameOf(task: Task, blame: Blame | undefined): Blame | undefined {
  if (blame?.unfinished !== undefined && task.durable?.cleanup === undefined) {
    const { unfinished: _, ...others } = blame;
    return storedBlameOf(task, others);
  }
  if (blame?.isPayload !== true || !hasBegun(task)) return blame;
  const { isPayload: _, ...others } = blame;
  return others;
}

/** A successor continues what its chain has recorded, and a retry may have discarded records. A daemon that has run must come back after a rollback. */
function hasBegun({ durable, generation, daemon, attempts }: Task): boolean {
  if ((durable?.predecessor ?? generation) !== undefined) return true;
  if (
    daemon !== undefined &&
    attempts.slice(0, -1).some(({ end, blame }) => end !== 'returned' && blame?.isPayload !== true)
  )
    return true;
  return [...(durable?.saved.values() ?? [])].some(({ kind }) => kind !== recordKinds.part);
}
