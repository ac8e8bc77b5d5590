/**
 * Checks in a recorded ledger that no task is given a name which is in the archive. It reads no block, so it knows only the names whose
 * archiving it has seen, and forgets those of a block that is rewritten.
 */
import type { EventOf, LedgerEvent } from '../base/events.ts';
import type { FleetState } from '../base/state.ts';
import { nameKeyOf, nameRecordOf } from '../workflows/names.ts';
import { isLiveRow, liveRowsOf } from './blocks.ts';

interface Place {
  readonly block: number;
  readonly digest: string;
  readonly index: number;
}

export class NameAudit {
  readonly #places = new Map<string, Place>();

  /** Call before the event is applied. Returns its problem, or null. */
  observe(state: FleetState, event: LedgerEvent): string | null {
    if (event.type === 'archive.written') this.#note(state, event);
    if (event.type !== 'task.submitted' || this.#places.size === 0) return null;
    const { id, type, options: { name } = {} } = event.task;
    const place = name === undefined ? undefined : this.#places.get(nameKeyOf(type, name));
    return place !== undefined && isLive(state, place)
      ? `task ${id} takes a name that is in block ${place.block} of the archive`
      : null;
  }

  #note(state: FleetState, { block, ids }: EventOf<'archive.written'>): void {
    if (this.#places.size > 2 * (state.archivedRuns + state.coldTasks))
      for (const [key, place] of this.#places) if (!isLive(state, place)) this.#places.delete(key);
    const indexes = liveRowsOf(block);
    ids.forEach((id, i) => {
      const task = state.tasks.get(id);
      const record = task && nameRecordOf(state, task.spec);
      if (record?.latest !== id) return;
      this.#places.set(record.key, { block: block.id, digest: block.record.hash, index: indexes[i] ?? 0 });
    });
  }
}

function isLive({ blocks }: FleetState, { block: id, digest, index }: Place): boolean {
  const block = blocks.get(id);
  return block?.record.hash === digest && isLiveRow(block, index);
}
