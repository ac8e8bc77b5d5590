/** Fault injection for stream requests and their replies, shared by the ledger and the snapshot store. */
import type { Unavailable } from '../../ports.ts';
import type { Laws } from '../engine/laws.ts';
import type { SeededRandom } from '../engine/random.ts';
import type { Stream } from './stream.ts';

/** A host id, or undefined for any host. */
export type Whose = string | undefined;

interface HazardsOptions {
  /** Labels the random generator and the trace lines. */
  readonly label: string;
  readonly laws: Laws;
  /** Requests fail while this stream has no leader. */
  readonly stream: Stream;
  /** The failure reason in that case. */
  readonly leaderless: string;
}

const LANDS_LATE_MS = { min: 500, max: 60_000 };

export class Hazards {
  /** Hosts whose next acknowledgement is dropped. */
  readonly swallows: Whose[] = [];
  readonly #options: HazardsOptions;
  readonly #random: SeededRandom;

  constructor(options: HazardsOptions) {
    this.#options = options;
    this.#random = options.laws.random.fork(options.label);
  }

  /** Decides whether a write is lost, delayed, rejected as not stored, or applied. */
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

  /** Under a fault, the removal may or may not be applied, and the caller cannot tell which. */
  remove<T>(change: () => T): T | Unavailable | null {
    const { stream, laws } = this.#options;
    if (stream.isSilent) return this.nobody();
    if (!laws.faults.strikes('readUnavailable')) return change();
    if (this.#random.next() >= 0.5) change();
    return this.nobody();
  }

  /** The reply of a leaderless stream: randomly "no responders" or silence (null). */
  nobody(): Unavailable | null {
    return this.#random.next() < 0.5 ? { kind: 'unavailable', reason: this.#options.leaderless } : null;
  }

  record(what: string): void {
    this.#options.laws.trace.record(this.#options.label, what);
  }
}

/** Removes the first element that matches the host. Returns false if there is none. */
export function take(whose: Whose[], hostId: string): boolean {
  const place = whose.findIndex((one) => one === undefined || one === hostId);
  if (place >= 0) whose.splice(place, 1);
  return place >= 0;
}
