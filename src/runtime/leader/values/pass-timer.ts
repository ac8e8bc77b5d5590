/** Runs a pass over the archive's descriptors when a block is due, one pass at a time. All times are ledger time. */
import type { Coroutine } from '../../../coroutine.ts';
import type { Block } from '../../../domain/archive/archive-model.ts';
import { Timeout } from '../../messaging/timeout.ts';
import type { StreamKeeper, ValuesLeader } from './stream-keeper.ts';

interface PassTimerOptions {
  readonly keeper: Pick<StreamKeeper, 'run'>;
  /** The least time between two passes, since each goes through all descriptors. */
  readonly pauseMs: number;
  /** Infinity for a block that needs no pass. */
  readonly dueAt: (block: Block) => number;
  readonly pass: (due: readonly Block[]) => Coroutine<void>;
}

export class PassTimer {
  readonly #leader: ValuesLeader;
  readonly #options: PassTimerOptions;
  readonly #timeout: Timeout;
  #nextAt = Infinity;
  #isBusy = false;

  constructor(leader: ValuesLeader, options: PassTimerOptions) {
    const { clock } = leader.options;
    this.#leader = leader;
    this.#options = options;
    this.#timeout = new Timeout(clock.ledgerClock ?? clock);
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
    const { phase, options } = this.#leader;
    if (this.#isBusy || phase === 'over') return;
    const now = options.ledgerNow();
    const nextAt = Math.max(at, now + this.#options.pauseMs);
    if (nextAt >= this.#nextAt) return;
    this.#nextAt = nextAt;
    this.#timeout.set(nextAt - now, () => this.#run());
  }

  close(): void {
    this.#timeout.clear();
  }

  #run(): void {
    const { keeper, dueAt, pass } = this.#options;
    const now = this.#leader.options.ledgerNow();
    const due = [...this.#leader.state.blocks.values()].filter((block) => dueAt(block) <= now);
    this.#nextAt = Infinity;
    this.#isBusy = true;
    keeper.run(pass(due), () => {
      this.#isBusy = false;
      this.schedule();
    });
  }
}
