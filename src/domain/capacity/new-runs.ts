/**
 * No new run starts while other tasks wait for memory. It would have its first effect and then wait too, and its attempt alone takes
 * about as much memory as the pending task did. A plain task needs no memory to end, so it starts as usual.
 */
import type { FleetState, Task } from '../base/state.ts';
import { currentAnnouncement } from '../types/known-types.ts';
import { lastCapacityWaitOf } from './capacity-wait.ts';

/** Whether the task goes on with work that has begun, and so is never held back. A failure hook finishes the work of its task. */
export function continuesRun({
  spec,
  durable,
  attempts = [],
}: Partial<Pick<Task, 'durable' | 'attempts'>> & { readonly spec: Partial<Task['spec']> }): boolean {
  if (spec.failure !== undefined) return true;
  if (durable === undefined) return attempts.length > 0 && lastCapacityWaitOf({ attempts }) !== null;
  return attempts.length > 0 || (durable.predecessor ?? durable.cleanup) !== undefined;
}

/** Whether the type is announced as one whose tasks store more than their results. */
export function isDurableType(state: FleetState, type: string): boolean {
  const kind = currentAnnouncement(state, type)?.definition.kind;
  return kind === 'workflow' || kind === 'actor' || kind === 'machine';
}
