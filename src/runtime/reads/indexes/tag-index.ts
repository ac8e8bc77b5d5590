/**
 * The tags of the tasks that have any. Most tags, such as an invoice's number, belong to a few tasks, so a set for each tag would take
 * more memory than a compressed task. A query compares the tags of all tagged tasks instead, and decompresses none.
 */
import { CompressedTask } from '../../../domain/base/task-store.ts';
import type { StoredTask } from '../../../domain/fleet/task-table.ts';
import { normalTag, tagsOf } from '../../../domain/tags/tags.ts';
import { Bitmap } from '../../../lib/bitmap.ts';
import { BlockMap } from '../../../lib/block-map.ts';

export class TagIndex {
  /** By ordinal. */
  readonly #tags = new BlockMap<readonly string[]>();
  /** The latest query, which is kept up to date: an open list and a bulk change repeat theirs many times. */
  #latest: { readonly wanted: readonly string[]; readonly found: Bitmap } | null = null;

  update(task: StoredTask): void {
    const tags = task instanceof CompressedTask ? task.tags : tagsOf(task);
    if (tags === undefined || tags.length === 0) return;
    this.#tags.set(task.ordinal, tags);
    if (this.#latest !== null && hasAll(tags, this.#latest.wanted)) this.#latest.found.set(task.ordinal);
  }

  drop(ordinal: number): void {
    this.#tags.delete(ordinal);
    this.#latest?.found.clear(ordinal);
  }

  /** The ordinals of the tasks with all of these tags. */
  tagged(given: readonly string[]): Bitmap {
    const wanted = given.map((tag) => normalTag(tag));
    if (this.#latest !== null && hasAll(this.#latest.wanted, wanted) && hasAll(wanted, this.#latest.wanted))
      return this.#latest.found;
    const found = new Bitmap();
    this.#tags.forEach((tags, ordinal) => {
      if (hasAll(tags, wanted)) found.set(ordinal);
    });
    this.#latest = { wanted, found };
    return found;
  }
}

function hasAll(tags: readonly string[], wanted: readonly string[]): boolean {
  return wanted.every((tag) => tags.includes(tag));
}
