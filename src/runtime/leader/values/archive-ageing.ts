/** Drops archived runs when they reach `endedRunsMs` or their `keepMs`. The descriptors say when a block is due, so a new leader goes on. */
import type { Coroutine } from '../../../coroutine.ts';
import type { Block } from '../../../domain/archive/archive-model.ts';
import type { LedgerEvent } from '../../../domain/base/events.ts';
import {
  agesAt,
  decideAgedBlock,
  decideAgedRuns,
  runsAmong,
} from '../../../domain/retention/archived-drops.ts';
import type { ArchiveReader } from '../../archive/reader.ts';
import { Timeout } from '../../messaging/timeout.ts';
import type { StreamKeeper, ValuesLeader } from './stream-keeper.ts';

/** The least time between two passes, since each goes through all descriptors. */
const PAUSE_MS = 100;
/** The time until a block that could not be read is tried again. */
const RETRY_MS = 5_000;
/** Blocks that one pass takes. */
const BLOCKS_MAX = 256;

export class Ageing {
  readonly #leader: ValuesLeader;
  readonly #keeper: StreamKeeper;
  readonly #reader: ArchiveReader;
  /** In ledger time. */
  readonly #alarm: Timeout;
  #ringsAt = Infinity;
  #isBusy = false;
  #wasHeld: boolean;
  /** These blocks are left out until the retry, so that they hold up no other. */
  readonly #unread = new Set<number>();
  readonly #retry: Timeout;

  constructor(leader: ValuesLeader, keeper: StreamKeeper, reader: ArchiveReader) {
    const { clock } = leader.options;
    this.#leader = leader;
    this.#keeper = keeper;
    this.#reader = reader;
    this.#alarm = new Timeout(clock.ledgerClock ?? clock);
    this.#retry = new Timeout(clock);
    this.#wasHeld = leader.state.hold !== null;
    this.#schedule();
  }

  /** Call after the event has been applied. */
  observe(event: LedgerEvent): void {
    const isHeld = this.#leader.state.hold !== null;
    if (event.type === 'archive.written') this.#ringAt(this.#dueAt(event.block));
    else if (this.#wasHeld && !isHeld) this.#schedule();
    this.#wasHeld = isHeld;
  }

  close(): void {
    this.#alarm.clear();
    this.#retry.clear();
  }

  /** As in memory, nothing is due during the hold after a restore. */
  #dueAt(block: Block): number {
    const { state, options } = this.#leader;
    return state.hold !== null || this.#unread.has(block.id) ? Infinity : agesAt(block, options.settings);
  }

  #schedule(): void {
    let first = Infinity;
    for (const block of this.#leader.state.blocks.values()) first = Math.min(first, this.#dueAt(block));
    this.#ringAt(first);
  }

  #ringAt(at: number): void {
    const { phase, options } = this.#leader;
    if (this.#isBusy || at >= this.#ringsAt || phase === 'over') return;
    this.#ringsAt = at;
    this.#alarm.set(Math.max(PAUSE_MS, at - options.ledgerNow()), () => {
      this.#ringsAt = Infinity;
      this.#isBusy = true;
      this.#keeper.run(this.#pass(), () => {
        this.#isBusy = false;
        this.#schedule();
      });
    });
  }

  *#pass(): Coroutine<void> {
    const { state, options } = this.#leader;
    const now = options.ledgerNow();
    const due = [...state.blocks.values()].filter((block) => this.#dueAt(block) <= now).slice(0, BLOCKS_MAX);
    yield* this.#keeper.commit((context) => {
      for (const block of due) decideAgedBlock(context, block);
    });
    for (const { id } of due) if (state.blocks.has(id)) yield* this.#dropDueRuns(id);
  }

  *#dropDueRuns(id: number): Coroutine<void> {
    const read = yield* this.#reader.rowsOf(id);
    yield* this.#keeper.commit((context) => {
      const block = context.state.blocks.get(id);
      if (block === undefined) return;
      if (read.kind === 'rows') decideAgedRuns(context, block, runsAmong(read.rows));
      else this.#putOff(id);
    });
  }

  #putOff(id: number): void {
    this.#unread.add(id);
    if (this.#retry.isSet) return;
    this.#retry.set(RETRY_MS, () => {
      this.#unread.clear();
      this.#schedule();
    });
  }
}
