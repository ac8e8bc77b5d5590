/** A hook is outdated once its task has been retried. The task shows that while it is in the state, and a flag on the hook afterwards. */
import { present } from '../../lib/assert.ts';
import { introducedIn } from '../../migrations/old-formats.ts';
import { isEnded, type FleetState, type Task } from '../base/state.ts';

/** `owner` is the task whose failure the hook follows, if the state has it. */
export function isOutdatedHook(hook: Task, owner: Pick<Task, 'status' | 'endedAt'> | undefined): boolean {
  if (owner === undefined) return hook.isOutdatedHook === true;
  return owner.status !== 'failed' || (owner.endedAt ?? Infinity) > hook.submittedAt;
}

/** Call before the task leaves the state. */
export function markOutdatedHooks({ tasks, format }: FleetState, owner: Task): void {
  if (owner.hookedFailures === undefined || format < introducedIn.outdatedHooks) return;
  for (const each of tasks.companionsOf(owner.spec.id)) {
    const { id, failure } = each.spec;
    const mayBeRetried = each.status === 'failed' || !isEnded(each);
    if (failure !== undefined && mayBeRetried && isOutdatedHook(each, owner))
      present(tasks.get(id), 'task ', id).isOutdatedHook = true;
  }
}
