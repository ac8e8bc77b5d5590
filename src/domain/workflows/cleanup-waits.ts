/** The messages that a cancelled task waits for in its cleanup. They still reach it by its name, although another task waits for that. */
import { introducedIn } from '../../migrations/old-formats.ts';
import type { FleetState, Task } from '../base/state.ts';
import { typedWaitsIn, type TypedWait } from './wait-notes.ts';
import type { WorkflowState } from './workflow-state.ts';

/** Whether the task is in a wait that began after its cancellation, and names this type. */
export function cleanupAwaits({ durable }: Task, type: string): boolean {
  if (durable?.cleanup === undefined) return false;
  const hasEnded = (name: string): boolean => durable.saved.get(name)?.journal?.order !== undefined;
  const { waits = waitsSince(durable, durable.cleanup.at) } = durable.cleanup;
  return waits.some(({ name, types }) => types.includes(type) && !hasEnded(name));
}

/** Call when the task has suspended. The waits are copied, because a task loses its note when it wakes, and its records when it goes cold. */
export function noteCleanupWaits({ format }: FleetState, durable: WorkflowState): void {
  const { cleanup } = durable;
  if (cleanup === undefined || format < introducedIn.cleanupWaits) return;
  const waits = waitsSince(durable, cleanup.at);
  if (waits.length > 0 || cleanup.waits !== undefined) durable.cleanup = { ...cleanup, waits };
}

function waitsSince({ note, saved }: WorkflowState, at: number): TypedWait[] {
  return typedWaitsIn(note ?? '').filter(({ name }) => (saved.get(name)?.at ?? 0) >= at);
}
