/** Sends load changes to the agent's statechart. Only changes of level are sent, and short gaps between tasks are ignored. */
import type { Clock } from '../../ports.ts';
import { Timeout } from '../messaging/timeout.ts';

export interface Load {
  readonly running: number;
  readonly slots: number;
}

type Level = 'idle' | 'busy' | 'full';

/** Time without work after which the agent counts as idle. */
const IDLE_AFTER_MS = 100;

export class Occupancy {
  readonly #load: () => Load;
  readonly #tell: (load: Load) => void;
  #told: Level = 'idle';
  readonly #timer: Timeout;

  constructor(of: { readonly clock: Clock; readonly load: () => Load; readonly tell: (load: Load) => void }) {
    this.#load = of.load;
    this.#tell = of.tell;
    this.#timer = new Timeout(of.clock);
  }

  /** With `isUrgent`, every change is sent immediately. */
  changed(isUrgent: boolean): void {
    const level = levelOf(this.#load());
    if (level === this.#told && !isUrgent) return;
    if (level !== 'idle' || isUrgent) this.say();
    else if (!this.#timer.isSet) this.#timer.set(IDLE_AFTER_MS, () => this.say());
  }

  /** Sends the current load, even if it has not changed. */
  say(): void {
    const load = this.#load();
    this.#told = levelOf(load);
    this.#tell(load);
  }

  close(): void {
    this.#timer.clear();
  }
}

function levelOf({ running, slots }: Load): Level {
  if (running === 0) return 'idle';
  return running >= slots ? 'full' : 'busy';
}
