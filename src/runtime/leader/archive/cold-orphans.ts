/** Recalls the cold children that their parents no longer want, so that the follow-ups can cancel them. */
import { isCold } from '../../../domain/base/cold-tasks.ts';
import { Timeout } from '../../messaging/timeout.ts';
import type { ValuesLeader } from '../values/stream-keeper.ts';
import { inLanes, run, type Coroutine } from '../../../coroutine.ts';

const LANES = 8;
const RETRY_MS = 1_000;

export class ColdOrphans {
  readonly #leader: ValuesLeader;
  readonly #timer: Timeout;
  #isBusy = false;

  constructor(leader: ValuesLeader) {
    this.#leader = leader;
    this.#timer = new Timeout(leader.options.clock);
  }

  /** Call after each commit. */
  schedule(): void {
    const { state, phase } = this.#leader;
    if (this.#isBusy || phase === 'over' || state.coldTasks === 0 || state.orphans.size === 0) return;
    this.#isBusy = true;
    run(this.#recall(), () => {
      this.#isBusy = false;
      if (state.orphans.values().some((id) => isCold(state, id))) this.schedule();
    });
  }

  close(): void {
    this.#timer.clear();
  }

  /** Each has a recall of its own, so that a damaged block holds up no other. */
  *#recall(): Coroutine<void> {
    const { state, gate } = this.#leader;
    const cold = [...state.orphans].filter((id) => isCold(state, id));
    yield* inLanes(cold.values(), LANES, function* (id) {
      yield* gate.recall([{ id }]);
    });
    if (cold.some((id) => isCold(state, id))) yield (done) => this.#timer.set(RETRY_MS, () => done(null));
  }
}
