/** Runs a pass over the archive's descriptors when a block is due, one pass at a time. All times are ledger time. */
import type { Coroutine } from '../../../coroutine.ts';
import type { Block } from '../../../domain/archive/archive-model.ts';
import type { BackgroundLoop } from './background-loop.ts';
import type { StreamKeeper, ValuesLeader } from './stream-keeper.ts';

interface PassTimerOptions {
  readonly keeper: Pick<StreamKeeper, 'loop'>;
  /** The least time between two passes, since each goes through all descriptors. */
  readonly pauseMs: number;
  /** Infinity for a block that needs no pass. */
  readonly dueAt: (block: Block) => number;
  readonly pass: (due: readonly Block[]) => Coroutine<void>;
}

export class PassTimer {
  readonly #leader: ValuesLeader;
  readonly #options: PassTimerOptions;
  readonly #loop: BackgroundLoop;
  #nextAt = Infinity;

  constructor(leader: ValuesLeader, options: PassTimerOptions) {
    this.#leader = leader;
    this.#options = options;
    this.#loop = options.keeper.loop({
      name: 'ageing the archive',
      usesLedgerTime: true,
      pass: () => this.#pass(),
      onPassed: () => this.schedule(),
      onFailed: () => this.schedule(),
    });
  }

  /** Schedules a pass for the block that is due first. Every pass ends with this. */
  schedule(): void {
    let first = Infinity;
    for (const block of this.#leader.state.blocks.values())
      first = Math.min(first, this.#options.dueAt(block));
    this.scheduleAt(first);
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

  #pass(): Coroutine<void> {
    const { dueAt, pass } = this.#options;
    const now = this.#leader.options.ledgerNow();
    const due = [...this.#leader.state.blocks.values()].filter((block) => dueAt(block) <= now);
    this.#nextAt = Infinity;
    return pass(due);
  }
}
