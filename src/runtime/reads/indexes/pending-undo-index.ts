/** The failed runs that have pending undos, by their ordinals. A failed actor is not among them, since cancelling it undoes nothing. */
import { isFailedActor } from '../../../domain/base/ended-tasks.ts';
import type { Task } from '../../../domain/base/state.ts';
import { hasPendingUndos } from '../../../domain/workflows/undos.ts';

export class PendingUndoIndex {
  /** No set is empty. */
  readonly byType = new Map<string, Set<number>>();

  /** `task` is undefined if it was dropped. */
  touch(ordinal: number, task: Task | undefined): void {
    if (task?.status === 'failed' && hasPendingUndos(task) && !isFailedActor(task))
      this.byType.getOrInsert(task.spec.type, new Set()).add(ordinal);
    else
      for (const [type, ordinals] of this.byType)
        if (ordinals.delete(ordinal) && ordinals.size === 0) this.byType.delete(type);
  }
}
