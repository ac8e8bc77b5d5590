/** The cancelled runs that are unfinished, by their ordinals. */
import type { Task } from '../../../domain/base/state.ts';
import { Bitmap } from '../../../lib/bitmap.ts';

export class UnfinishedIndex {
  readonly all = new Bitmap();
  /** By type. No set is empty. */
  readonly needingAttention = new Map<string, Set<number>>();

  /** `task` is undefined if it was dropped. */
  touch(ordinal: number, task: Task | undefined): void {
    if (task?.unfinished !== undefined) {
      this.all.set(ordinal);
      if (task.unfinished.needsAttention === true)
        this.needingAttention.getOrInsert(task.spec.type, new Set()).add(ordinal);
    } else if (this.all.has(ordinal)) {
      this.all.clear(ordinal);
      for (const [type, ordinals] of this.needingAttention)
        if (ordinals.delete(ordinal) && ordinals.size === 0) this.needingAttention.delete(type);
    }
  }
}
