/**
 * Merges the blocks of cold tasks that are half dead or small. Calls in random order recall a few rows of every block, and would otherwise
 * leave ever more descriptors and dead columns in memory. The collector runs it, so nothing else moves or rewrites a block meanwhile.
 */
import { attempt, inLanes, type Coroutine } from '../../../coroutine.ts';
import type { Block, LogMove } from '../../../domain/archive/archive-model.ts';
import { describeBlock, isLiveRow } from '../../../domain/archive/blocks.ts';
import type { DecisionContext } from '../../../domain/base/decision.ts';
import { valueBytes } from '../../../domain/base/value-bytes.ts';
import { capacityForUse } from '../../../domain/values/stream-capacity.ts';
import { sumOf } from '../../../lib/sum.ts';
import type { LiveRow } from '../../archive/reader.ts';
import { BLOCK_ROWS_MAX } from '../../archive/summary.ts';
import { bytesOfWriting, type ArchiveStore, type WrittenBlock } from './archive-store.ts';
import { isHalfDead } from './block-rewriter.ts';
import type { StreamKeeper, ValuesLeader } from './stream-keeper.ts';

/** The blocks of one merge, and the merges of one pass. */
const SOURCES_MAX = 32;
const MERGES_MAX = 32;
/** Small blocks without dead rows wait until they are this many, so that a trickle of rows is not copied again for each. */
const SMALL_SOURCES_MIN = 8;
const LANES = 4;
/** What a row and its block add to `from`, at most. */
const MOVED_ROW_BYTES = 24;

/** `logs` says how `row` differs from the one in that place. */
export interface MergedRow extends LiveRow {
  readonly logs?: readonly LogMove[];
}

export class BlockMerger {
  readonly #leader: ValuesLeader;
  readonly #keeper: StreamKeeper;
  readonly #store: ArchiveStore;
  /** The ids of small blocks that a merge has cut for the size of their rows. Merging them again would gain nothing. */
  readonly #full = new Set<number>();

  constructor(leader: ValuesLeader, keeper: StreamKeeper, store: ArchiveStore) {
    this.#leader = leader;
    this.#keeper = keeper;
    this.#store = store;
  }

  /** Merging can wait, so it leaves the last free space to compaction. */
  *pass(): Coroutine<void> {
    const keeper = this.#keeper;
    for (const sources of this.#groups().take(MERGES_MAX).toArray()) {
      const bytes = sumOf(sources, ({ record }) => record.length);
      if (keeper.load === null || capacityForUse('segments', keeper.load).fill < bytes) return;
      const outcome = yield* attempt(this.#merge(sources));
      if (outcome !== undefined) return;
    }
  }

  *#groups(): Generator<Block[]> {
    const { state } = this.#leader;
    for (const id of this.#full) if (!state.blocks.has(id)) this.#full.delete(id);
    const isSmall = ({ id, liveRows, record }: Block): boolean =>
      2 * liveRows <= BLOCK_ROWS_MAX && 2 * record.length <= this.#store.blockBytesMax && !this.#full.has(id);
    const due: Block[] = [];
    // Most blocks are cold where there are many, so a lookup of each by `blocksOfKind` would only cost more.
    for (const block of state.blocks.values())
      if (
        block.kind === 'cold' &&
        (isHalfDead(block) || isSmall(block)) &&
        !this.#keeper.damage.has(block.record)
      )
        due.push(block);
    for (const blocks of Map.groupBy(due, ({ type }) => type).values())
      for (let from = 0; from < blocks.length; from += SOURCES_MAX) {
        const sources = blocks.slice(from, from + SOURCES_MAX);
        if (sources.length >= SMALL_SOURCES_MIN || sources.some(isHalfDead)) yield sources;
      }
  }

  /** A block that cannot be read stays as it is. Throws `Abandoned`. */
  *#merge(sources: readonly Block[]): Coroutine<undefined> {
    const { reader } = this.#store;
    const rows: LiveRow[] = [];
    yield* inLanes(sources.values(), LANES, function* ({ id }) {
      const read = yield* reader.rowsOf(id);
      if (read.kind === 'rows') rows.push(...read.rows);
    });
    if (rows.length === 0) return;
    // Rows that wake at about the same time then need one read.
    const dueAt = ({ row }: LiveRow): number =>
      (row.kind === 'cold' ? row.dueAt : undefined) ?? Number.MAX_VALUE;
    rows.sort((a, b) => dueAt(a) - dueAt(b) || a.block - b.block || a.index - b.index);
    yield* this.#store.write(
      [rows],
      (context, blocks) => {
        const wasCut = blocks.length > Math.ceil(rows.length / BLOCK_ROWS_MAX);
        for (const written of blocks)
          if (decideMerge(context, written) && wasCut) this.#full.add(context.state.blocksCreated - 1);
      },
      { isMerge: true },
    );
    for (const block of sources) reader.forget(block);
  }
}

/** A row that was recalled during the write is dead in the new block. Returns false if all are. */
export function decideMerge(
  context: DecisionContext,
  { items, record, summary }: WrittenBlock<MergedRow>,
): boolean {
  const { state } = context;
  const movedBytes = items.length * MOVED_ROW_BYTES + valueBytes(logMovesOf(items));
  context.mayBreak?.(bytesOfWriting(items[0]?.row.type, summary, []) + movedBytes);
  const isLive = ({ block, index }: LiveRow): boolean =>
    isLiveRow(state.blocks.get(block) ?? { live: '' }, index);
  const live = items.filter(isLive);
  if (live.length === 0) return false;
  const logs = logMovesOf(live);
  context.emit({
    type: 'archive.written',
    block: describeBlock(
      state.blocksCreated,
      record,
      items.map((each) => (isLive(each) ? each.row : null)),
    ),
    summary,
    ids: [],
    keys: [],
    moved: live.length,
    from: Array.from(
      Map.groupBy(live, ({ block }) => block),
      ([id, rows]) => ({ id, rows: rows.map(({ index }) => index) }),
    ),
    ...(logs.length > 0 && { logs }),
  });
  return true;
}

/** One for each pair of packs. */
function logMovesOf(rows: readonly MergedRow[]): LogMove[] {
  const sums = new Map<string, LogMove>();
  for (const [from, to, length] of rows.flatMap(({ logs = [] }) => logs))
    sums.set(`${from} ${to}`, [from, to, length + (sums.get(`${from} ${to}`)?.[2] ?? 0)]);
  return [...sums.values()];
}
