/**
 * Writes blocks of the archive anew, without their dead rows, expired keys and deleted answers. Compaction does that in place of copying
 * such a block. So the round of erasure, which compacts the whole stream, needs no list of where the copies of a deleted run are.
 * The collector runs all of it, so nothing else moves or rewrites a block meanwhile.
 */
import { available, type Coroutine } from '../../../coroutine.ts';
import { present } from '../../../lib/assert.ts';
import type { Block } from '../../../domain/archive/archive-model.ts';
import { keptKey } from '../../../domain/archive/archived-keys.ts';
import { describeBlock, isLiveRow } from '../../../domain/archive/blocks.ts';
import type { DecisionContext } from '../../../domain/base/decision.ts';
import { bytesInEntry } from '../../../domain/base/sizes.ts';
import { capacityForUse } from '../../../domain/values/stream-capacity.ts';
import type { LiveRow } from '../../archive/reader.ts';
import type { ArchiveStore, WrittenBlock } from './archive-store.ts';
import type { StreamKeeper, ValuesLeader } from './stream-keeper.ts';
import { blocksOfKind } from '../../../domain/archive/blocks-by-kind.ts';

/** Half-dead blocks that one pass rewrites. */
const BLOCKS_MAX = 128;

export class BlockRewriter {
  readonly #leader: ValuesLeader;
  readonly #keeper: StreamKeeper;
  readonly #store: ArchiveStore;

  constructor(leader: ValuesLeader, keeper: StreamKeeper, store: ArchiveStore) {
    this.#leader = leader;
    this.#keeper = keeper;
    this.#store = store;
  }

  /** Rewrites the blocks of runs and keys of which half is dead. That can wait, so it leaves the last free space to compaction. Throws `Abandoned`. */
  *pass(): Coroutine<void> {
    const [keeper, { state }] = [this.#keeper, this.#leader];
    const due = [...blocksOfKind(state, 'run'), ...blocksOfKind(state, 'key')].filter(
      (block) => isHalfDead(block) && !keeper.damage.has(block.record),
    );
    for (const { id, record } of due.slice(0, BLOCKS_MAX)) {
      if (keeper.load === null || capacityForUse('segments', keeper.load).fill < record.length) return;
      yield* this.rewrite(id);
    }
  }

  /** Returns false if the block has nothing to leave out, and so stays as it is. Throws `Abandoned`. */
  *rewrite(id: number): Coroutine<boolean> {
    const { state } = this.#leader;
    const block = state.blocks.get(id);
    if (block === undefined) return true;
    if (block.kind !== 'key' && !hasDeadRows(block)) return false;
    const { rows } = available(yield* this.#store.reader.rowsOf(id));
    const kept = rows.flatMap((each): LiveRow[] => {
      const row = each.row.kind === 'key' ? keptKey(state, each.row, state.at) : each.row;
      return row === null ? [] : [{ ...each, row }];
    });
    if (kept.length === block.rows && kept.every(({ row }, index) => row === rows[index]?.row)) return false;
    if (kept.length === 0) yield* this.#keeper.commit((context) => decideRewrite(context, id, undefined));
    else
      yield* this.#store.write(
        [kept],
        (context, [written]) => decideRewrite(context, id, present(written, 'a rewritten block')),
        { isRewrite: true },
      );
    return true;
  }
}

export function isHalfDead({ rows, liveRows }: Block): boolean {
  return 2 * liveRows <= rows;
}

export function hasDeadRows({ rows, liveRows }: Block): boolean {
  return liveRows < rows;
}

/** Without `written`, nothing is left of the block. A row that was recalled or dropped during the write is dead in the new block too. */
function decideRewrite(
  context: DecisionContext,
  id: number,
  written: WrittenBlock<LiveRow> | undefined,
): void {
  const old = context.state.blocks.get(id);
  if (old === undefined) return;
  const rows = written?.items.map(({ index, row }) => (isLiveRow(old, index) ? row : null)) ?? [];
  context.mayBreak?.(bytesInEntry.reference + (written?.summary.length ?? 0));
  if (written === undefined || rows.every((row) => row === null))
    context.emit({ type: 'archive.dropped', blocks: [{ id }] });
  else
    context.emit({
      type: 'archive.rewritten',
      block: describeBlock(id, written.record, rows),
      summary: written.summary,
    });
}
