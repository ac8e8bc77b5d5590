/** What a report does to the indexed fields of its task. */
import { formatFor } from '../base/format-table.ts';
import type { FleetState, Task } from '../base/state.ts';
import { indexOf, isSameIndex, type TaskIndex } from '../base/task-index.ts';
import { kindOf } from '../base/task-kind.ts';
import { recordKinds } from '../workflows/step-kinds.ts';
import type { TaskChanges } from './changes.ts';

/** Undefined if the index stays as it is. Null removes it: code without an index has changed the state, so the values may be stale. */
export function indexChangeOf(
  { format }: FleetState,
  task: Task,
  { index, values }: TaskChanges,
): TaskIndex | null | undefined {
  const stored = indexOf(task);
  if (index !== undefined)
    return format < formatFor.indexes || isSameIndex(index, stored) ? undefined : index;
  if (stored === undefined) return undefined;
  // The steps of an actor's call are not part of its state.
  const isChanged = values.some(({ kind }) => kind === recordKinds.machine || kindOf(task) !== 'actor');
  return isChanged ? null : undefined;
}
