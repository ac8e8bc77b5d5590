/** The tasks above a child, which may be waiting for it. */
import { expiryTimeOf } from './expiry-time.ts';
import type { FleetState, Task } from './state.ts';
import { peekInMemory } from './cold-tasks.ts';

/** Nearest first, and for reading only. */
export function ancestorsOf(state: FleetState, task: Task): Task[] {
  const ancestors: Task[] = [];
  const parentOf = ({ spec }: Task): Task | undefined => spec.parent && peekInMemory(state, spec.parent.id);
  for (let next = parentOf(task); next !== undefined; next = parentOf(next)) ancestors.push(next);
  return ancestors;
}

/** The first ledger time after `after` at which the `expiresMs` of the task or an ancestor runs out, whatever its status, or infinity. */
export function nextExpiryInLineage(state: FleetState, task: Task, after: number): number {
  const times = [task, ...ancestorsOf(state, task)].map(expiryTimeOf);
  return Math.min(...times.filter((at) => at > after));
}
