/** The edit of a large state stays in memory while its task is cold. It leaves when the leader has written the whole text again. */
import type { DecisionContext } from '../base/decision.ts';
import type { TaskId } from '../base/ids.ts';
import type { Task } from '../base/state.ts';
import { isEditedValue, type EditedValue, type UploadedValue } from '../base/stored-value.ts';
import { refusalOfUpload, storeValue } from '../values/decide-values.ts';
import { uploadedBytes } from '../values/references.ts';
import { machineStateOf } from './bases.ts';

export function editedStateOf(task: Task | undefined): EditedValue | undefined {
  const stored = task && machineStateOf(task)?.value;
  return isEditedValue(stored) ? stored : undefined;
}

/** Records nothing if the state has changed since `written` was made of it. */
export function decideMerge(context: DecisionContext, id: TaskId, written: UploadedValue): void {
  const { state } = context;
  if (editedStateOf(state.tasks.get(id))?.hash !== written.hash || refusalOfUpload(state, written) !== null)
    return;
  context.mayBreak?.(uploadedBytes(written));
  storeValue(context, written);
  context.emit({ type: 'edit.merged', id });
}
