/**
 * Runs a pass over the archive's descriptors of one kind when a block is due, one pass at a time. All times are ledger time.
 *
 * A heap has the time of each block. That is asked again when the block is taken, so it may grow unnoticed. If it shrinks, call `schedule`,
 * or wait until the heap is built anew.
 */
import type { Coroutine } from '../../../coroutine.ts';
import type { Block } from '../../../domain/archive/archive-model.ts';
import { blocksOfKind } from '../../../domain/archive/blocks-by-kind.ts';
import { Heap } from '../../../lib/heap.ts';
import type { BackgroundLoop } from './background-loop.ts';
import type { StreamKeeper, ValuesLeader } from './stream-keeper.ts';

interface PassTimerOptions {
  readonly keeper: Pick<StreamKeeper, 'loop'>;
  readonly kind: Block['kind'];
  /** The least time between two passes. */
  readonly pauseMs: number;
  /** How many of the due blocks one pass takes, the earliest first. Default: all. */
  readonly blocksMax?: number;
  /** Infinity for a block that needs no pass. */
  readonly dueAt: (block: Block) => number;
  readonly pass: (due: readonly Block[]) => Coroutine<void>;
}

interface DueBlock {
  readonly id: number;
  readonly at: number;
}

/** A heap is built anew once it is this old for each block that it was built from, which takes about a thousandth of the leader's time. */
const KEPT_MS_PER_BLOCK = 0.25;

export class PassTimer {
  readonly #leader: ValuesLeader;
  readonly #options: PassTimerOptions;
  readonly #loop: BackgroundLoop;
  #nextAt = Infinity;
  #heap = new Heap(isEarlier);
  #keptUntil = -Infinity;
  /** The heap has seen every block with a lower id. */
  #unseen = 0;
  /** The blocks of the running pass, which are not in the heap. */
  #taken: readonly Block[] = [];

  constructor(leader: ValuesLeader, options: PassTimerOptions) {
    this.#leader = leader;
    this.#options = options;
    this.#loop = options.keeper.loop({
      name: 'ageing the archive',
      usesLedgerTime: true,
      pass: () => this.#pass(),
      onPassed: () => this.#scheduleFirst(),
      onFailed: () => this.#scheduleFirst(),
    });
  }

  /** Asks for the time of every block, and schedules a pass for the first. */
  schedule(): void {
    this.#keptUntil = -Infinity;
    if (this.#loop.isFree) this.#scheduleFirst();
  }

  /** Does nothing during a pass, or if an earlier one is scheduled. */
  scheduleAt(at: number): void {
    if (!this.#loop.isFree) return;
    const now = this.#leader.options.ledgerNow();
    const nextAt = Math.max(at, now + this.#options.pauseMs);
    if (nextAt >= this.#nextAt) return;
    this.#nextAt = nextAt;
    this.#loop.schedule(nextAt - now);
  }

  #scheduleFirst(): void {
    this.#update();
    this.scheduleAt(this.#heap.peek()?.at ?? Infinity);
  }

  #pass(): Coroutine<void> {
    const { dueAt, pass, blocksMax = Infinity } = this.#options;
    const [{ blocks }, now] = [this.#leader.state, this.#leader.options.ledgerNow()];
    const due: Block[] = [];
    this.#update();
    while (due.length < blocksMax && (this.#heap.peek()?.at ?? Infinity) <= now) {
      const block = blocks.get((this.#heap.pop() as DueBlock).id);
      if (block !== undefined && dueAt(block) <= now) due.push(block);
      else this.#add(block);
    }
    this.#taken = due;
    this.#nextAt = Infinity;
    return pass(due);
  }

  /** Adds the blocks that are new, or were taken. */
  #update(): void {
    const [{ state }, now] = [this.#leader, this.#leader.options.ledgerNow()];
    if (now >= this.#keptUntil) {
      const all = blocksOfKind(state, this.#options.kind).toArray();
      this.#heap = new Heap(isEarlier);
      this.#keptUntil = now + KEPT_MS_PER_BLOCK * all.length;
      for (const block of all) this.#add(block);
    } else {
      for (const { id } of this.#taken) this.#add(state.blocks.get(id));
      for (let id = this.#unseen; id < state.blocksCreated; id += 1) this.#add(state.blocks.get(id));
    }
    this.#taken = [];
    this.#unseen = state.blocksCreated;
  }

  #add(block: Block | undefined): void {
    if (block?.kind !== this.#options.kind) return;
    const at = this.#options.dueAt(block);
    if (at < Infinity) this.#heap.push({ id: block.id, at });
  }
}

function isEarlier(a: DueBlock, b: DueBlock): boolean {
  return a.at === b.at ? a.id < b.id : a.at < b.at;
}
