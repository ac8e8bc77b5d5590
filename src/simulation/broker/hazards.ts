/** What may befall a request on its way to one of the broker's streams, and its answer: the same for entries and snapshots. */
import type { Unavailable } from '../../ports.ts';
import type { Laws } from '../engine/laws.ts';
import type { SeededRandom } from '../engine/random.ts';
import type { Stream } from './stream.ts';

/** undefined: any host. */
export type Whose = string | undefined;

interface HazardsOptions {
  /** Names its chance, and its lines in the trace. */
  readonly label: string;
  readonly laws: Laws;
  /** Nobody answers while this has no leader. */
  readonly stream: Stream;
  /** The reason that is given then. */
  readonly leaderless: string;
}

const LANDS_LATE_MS = { min: 500, max: 60_000 };

export class Hazards {
  /** Whose next acknowledgements are lost. */
  readonly swallows: Whose[] = [];
  readonly #options: HazardsOptions;
  readonly #random: SeededRandom;

  constructor(options: HazardsOptions) {
    this.#options = options;
    this.#random = options.laws.random.fork(options.label);
  }

  /** A write is lost, lands late, finds nobody to store it, or lands. */
  write(what: string, on: { readonly land: () => void; readonly notStored: () => void }): void {
    const { faults, scheduler } = this.#options.laws;
    if (faults.strikes('appendLost')) this.record(`lost ${what}`);
    else if (faults.strikes('appendDelayed')) {
      const lateMs = faults.within('appendDelayed', LANDS_LATE_MS);
      this.record(`${what} is ${lateMs.toFixed(0)} ms late`);
      scheduler.after(lateMs, on.land);
    } else if (faults.strikes('notStored')) on.notStored();
    else on.land();
  }

  isAckLost(hostId: string): boolean {
    return take(this.swallows, hostId) || this.#options.laws.faults.strikes('ackLost');
  }

  read<T>(look: () => T): T | Unavailable | null {
    const { stream, laws } = this.#options;
    return stream.isSilent || laws.faults.strikes('readUnavailable') ? this.nobody() : look();
  }

  /** Under a fault it is done or not, and either way nobody is told. */
  remove<T>(change: () => T): T | Unavailable | null {
    const { stream, laws } = this.#options;
    if (stream.isSilent) return this.nobody();
    if (!laws.faults.strikes('readUnavailable')) return change();
    if (this.#random.next() >= 0.5) change();
    return this.nobody();
  }

  /** Without a leader nobody subscribes to the stream's subjects, or somebody does who says nothing: null. */
  nobody(): Unavailable | null {
    return this.#random.next() < 0.5 ? { kind: 'unavailable', reason: this.#options.leaderless } : null;
  }

  record(what: string): void {
    this.#options.laws.trace.record(this.#options.label, what);
  }
}

/** Removes the first that fits this host. False: there is none. */
export function take(whose: Whose[], hostId: string): boolean {
  const place = whose.findIndex((one) => one === undefined || one === hostId);
  if (place >= 0) whose.splice(place, 1);
  return place >= 0;
}
