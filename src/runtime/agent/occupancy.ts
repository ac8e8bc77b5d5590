/** What the chart of an agent is told of its load: only what it can see, and not each pause between two short tasks. */
import type { Clock } from '../../ports.ts';
import { Timeout } from '../messaging/timeout.ts';

export interface Load {
  readonly running: number;
  readonly slots: number;
}

type Level = 'idle' | 'busy' | 'full';

/** Without work for so long it is idle. */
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

  /** `isUrgent`: each change counts, and at once. */
  changed(isUrgent: boolean): void {
    const level = levelOf(this.#load());
    if (level === this.#told && !isUrgent) return;
    if (level !== 'idle' || isUrgent) this.say();
    else if (!this.#timer.isSet) this.#timer.set(IDLE_AFTER_MS, () => this.say());
  }

  /** Now, whether or not it is news. */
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
