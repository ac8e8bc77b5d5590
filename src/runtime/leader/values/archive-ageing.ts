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
import { PassTimer } from './pass-timer.ts';

const PAUSE_MS = 100;
/** The time until a block that could not be read is tried again. */
const RETRY_MS = 5_000;
/** Blocks that one pass takes. */
const BLOCKS_MAX = 256;

export class Ageing {
  readonly #leader: ValuesLeader;
  readonly #keeper: StreamKeeper;
  readonly #reader: ArchiveReader;
  readonly #timer: PassTimer;
  #wasHeld: boolean;
  /** These blocks are left out until the retry, so that they hold up no other. */
  readonly #unread = new Set<number>();
  readonly #retry: Timeout;

  constructor(leader: ValuesLeader, keeper: StreamKeeper, reader: ArchiveReader) {
    const { clock } = leader.options;
    this.#leader = leader;
    this.#keeper = keeper;
    this.#reader = reader;
    this.#timer = new PassTimer(leader, {
      keeper,
      kind: 'run',
      pauseMs: PAUSE_MS,
      blocksMax: BLOCKS_MAX,
      dueAt: (block) => this.#dueAt(block),
      pass: (due) => this.#pass(due),
    });
    this.#retry = new Timeout(clock);
    this.#wasHeld = leader.state.hold !== null;
    this.#timer.schedule();
  }

  /** Call after the event has been applied. */
  observe(event: LedgerEvent): void {
    const isHeld = this.#leader.state.hold !== null;
    if (event.type === 'archive.written') this.#timer.scheduleAt(this.#dueAt(event.block));
    else if (this.#wasHeld && !isHeld) this.#timer.schedule();
    this.#wasHeld = isHeld;
  }

  close(): void {
    this.#retry.clear();
  }

  /** As in memory, nothing is due during the hold after a restore. */
  #dueAt(block: Block): number {
    const { state, options } = this.#leader;
    return state.hold !== null || this.#unread.has(block.id) ? Infinity : agesAt(block, options.settings);
  }

  *#pass(due: readonly Block[]): Coroutine<void> {
    const { state } = this.#leader;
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
      this.#timer.schedule();
    });
  }
}
