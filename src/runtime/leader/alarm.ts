/**
 * A leader's alarm clock: sleeps until the next timer of the state is due by ledger time, and takes what is due. What
 * became of a timer is decided elsewhere.
 */
import type { FleetState } from '../../domain/model/state.ts';
import { Timers, type Timer } from '../../domain/timers.ts';
import type { LedgerEvent } from '../../domain/model/events.ts';
import type { TaskId } from '../../domain/model/ids.ts';
import type { LeaderOptions } from './options.ts';
import { Timeout } from '../messaging/timeout.ts';

export interface AlarmOptions extends Pick<LeaderOptions, 'clock' | 'settings' | 'ledgerNow'> {
  readonly state: FleetState;
  /** Time of the entry that is open: what is due by it can be decided in it. */
  readonly openAt: () => number;
  readonly isAwaited: (id: TaskId) => boolean;
  /** Something may be due. */
  readonly onRing: () => void;
}

export class Alarm {
  readonly #options: AlarmOptions;
  readonly #timers: Timers;
  readonly #timer: Timeout;
  #ringsAt = Infinity;

  constructor(options: AlarmOptions) {
    this.#options = options;
    this.#timer = new Timeout(options.clock);
    this.#timers = new Timers(options.state, options.settings, options.isAwaited);
  }

  observe(event: LedgerEvent): void {
    this.#timers.observe(event);
  }

  /** What is due when the open entry says it is, one at a time. */
  takeDue(): Timer | null {
    return this.#timers.takeDue(this.#options.openAt());
  }

  /** Sleeps until the next timer of the state. */
  set(): void {
    const { ledgerNow, openAt, onRing } = this.#options;
    const at = this.#timers.nextAt();
    if (at === null || (this.#timer.isSet && this.#ringsAt <= at)) return;
    // Due, and the open entry is older: it is looked at again when that entry is committed.
    if (at <= ledgerNow() && at > openAt()) return;
    this.#ringsAt = at;
    this.#timer.set(Math.max(1, at - ledgerNow()), onRing);
  }

  close(): void {
    this.#timer.clear();
  }
}
