/** The blocks of runs or of keys, without a walk past those of cold tasks, of which a fleet may have a hundred thousand. */
import type { FleetState } from '../base/state.ts';
import type { Block } from './archive-model.ts';

interface Known {
  /** Every block with a lower id is in `ids`, or is gone. */
  next: number;
  readonly ids: Record<Block['kind'], Set<number>>;
}

/** By the state's table. A block keeps its kind, and a new one gets a higher id, so this only has to catch up. */
const tables = new WeakMap<FleetState['blocks'], Known>();

/** Oldest first. It leaves out the blocks that are written during the iteration. */
export function* blocksOfKind(
  state: Pick<FleetState, 'blocks' | 'blocksCreated'>,
  kind: Block['kind'],
): Generator<Block, undefined> {
  const { blocks, blocksCreated } = state;
  if (blocks.size === 0) return;
  let known = tables.get(blocks);
  const sizeOf = ({ ids: { run, key, cold } }: Known): number => run.size + key.size + cold.size;
  // The ids of a kind that nobody asks for would otherwise pile up.
  if (known === undefined || sizeOf(known) + blocksCreated - known.next > 2 * blocks.size) {
    known = { next: blocksCreated, ids: { run: new Set(), key: new Set(), cold: new Set() } };
    tables.set(blocks, known);
    for (const block of blocks.values()) known.ids[block.kind].add(block.id);
  }
  for (; known.next < blocksCreated; known.next += 1) {
    const block = blocks.get(known.next);
    if (block !== undefined) known.ids[block.kind].add(block.id);
  }
  const ids = known.ids[kind];
  for (const id of ids) {
    const block = blocks.get(id);
    if (block === undefined) ids.delete(id);
    else if (id < blocksCreated) yield block;
  }
}
