/** Drops archived keys that have expired, and evicts lasting ones for space. As in memory, nothing goes during the hold after a restore. */
import type { Coroutine } from '../../../coroutine.ts';
import type { Block } from '../../../domain/archive/archive-model.ts';
import { hasFixedExpiry, hasLastingKeys } from '../../../domain/archive/archived-keys.ts';
import { keyBlocksToEvict } from '../../../domain/capacity/key-archiving.ts';
import {
  decideEvictedKeyBlock,
  decideExpiredKeyBlock,
  decideKeyRowDrops,
  keyBlockDueAt,
  lackedArchiveBytes,
  lastingExcess,
  type KeyEviction,
} from '../../../domain/retention/archived-key-drops.ts';
import type { ArchivingLeader } from './run-source.ts';
import { PassTimer } from '../values/pass-timer.ts';
import { blocksOfKind } from '../../../domain/archive/blocks-by-kind.ts';

const PAUSE_MS = 1_000;
/** Blocks that one pass drops unread, and that it reads for each of its two purposes. */
const DROPS_MAX = 1_024;
const READS_MAX = 128;

interface Review {
  /** Ledger time. */
  readonly at: number;
  /** The block has outlasted an eviction, so others go in its place until its next review. */
  readonly isSpared: boolean;
}

export class KeyAgeing {
  readonly #leader: ArchivingLeader;
  readonly #timer: PassTimer;
  /** The blocks with lower ids have been through a pass. */
  #seenBlocks = 0;
  /** The latest of each block that this term has read. */
  readonly #reviews = new Map<number, Review>();

  constructor(leader: ArchivingLeader) {
    this.#leader = leader;
    this.#timer = new PassTimer(leader, {
      keeper: leader.values.keeper,
      kind: 'key',
      pauseMs: PAUSE_MS,
      dueAt: (block) => this.#dueAt(block),
      pass: (due) => this.#pass(due),
    });
  }

  /** Call when the term begins, and after each commit. */
  schedule(): void {
    const { state, options, values } = this.#leader;
    if (state.archivedKeys === 0 || state.hold !== null) return;
    const { facts } = values.keeper;
    const lacksCapacity = facts !== null && lackedArchiveBytes(state, options.settings, facts.bytesMax) > 0;
    if (lacksCapacity || state.blocksCreated > this.#seenBlocks) this.#timer.scheduleAt(0);
  }

  #mayDrop({ kind }: Block): boolean {
    return kind === 'key' && this.#leader.state.hold === null;
  }

  #dueAt(block: Block): number {
    if (!this.#mayDrop(block)) return Infinity;
    return keyBlockDueAt(block, this.#reviews.get(block.id)?.at ?? this.#leader.state.leaderSince);
  }

  *#pass(due: readonly Block[]): Coroutine<void> {
    const { state, options, values } = this.#leader;
    if (state.hold === null) this.#seenBlocks = state.blocksCreated;
    for (const id of this.#reviews.keys()) if (!state.blocks.has(id)) this.#reviews.delete(id);
    const now = options.ledgerNow();
    yield* values.keeper.commit((context) => {
      for (const block of due.filter(hasFixedExpiry).slice(0, DROPS_MAX))
        decideExpiredKeyBlock(context, block);
    });
    for (const block of due.filter((each) => !hasFixedExpiry(each)).slice(0, READS_MAX))
      yield* this.#review(block, null);
    const streamBytes = values.keeper.facts?.bytesMax;
    if (streamBytes === undefined) return;
    const evicted = this.#evictions(now, streamBytes);
    if (evicted.some(hasFixedExpiry))
      yield* values.keeper.commit((context) => {
        for (const block of evicted.filter(hasFixedExpiry).slice(0, DROPS_MAX))
          decideEvictedKeyBlock(context, block, { streamBytes });
      });
    for (const block of evicted.filter((each) => !hasFixedExpiry(each)).slice(0, READS_MAX))
      yield* this.#review(block, { streamBytes });
  }

  #evictions(at: number, streamBytes: number): Block[] {
    const { state, options } = this.#leader;
    const lasting = [...blocksOfKind(state, 'key')].filter(
      (block) => this.#mayDrop(block) && hasLastingKeys(block),
    );
    const bytes = Math.max(
      lackedArchiveBytes(state, options.settings, streamBytes),
      lastingExcess(lasting, options.settings, streamBytes),
    );
    if (bytes <= 0) return [];
    return keyBlocksToEvict(
      lasting.filter(({ id }) => this.#reviews.get(id)?.isSpared !== true),
      bytes,
      at,
    );
  }

  /** A block that cannot be read keeps its keys until its next review. */
  *#review(block: Block, eviction: KeyEviction | null): Coroutine<void> {
    const { options, values } = this.#leader;
    const read = yield* values.archive.reader.rowsOf(block.id);
    this.#reviews.set(block.id, {
      at: options.ledgerNow(),
      isSpared: eviction !== null && read.kind === 'rows',
    });
    if (read.kind === 'rows')
      yield* values.keeper.commit((context) => decideKeyRowDrops(context, block, read.rows, eviction));
  }
}
