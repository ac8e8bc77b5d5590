/** Wakes the leader when the state's next timer is due in ledger time. `decideTimer` decides what a due timer does. */
import type { ArchiveCapacity } from '../../../domain/base/decision.ts';
import type { FleetState } from '../../../domain/base/state.ts';
import type { SourceHolds } from '../../../domain/fleet/source-holds.ts';
import type { Timer } from '../../../domain/fleet/timer-kinds.ts';
import { Timers } from '../../../domain/fleet/timers.ts';
import type { LedgerEvent } from '../../../domain/base/events.ts';
import type { TaskId } from '../../../domain/base/ids.ts';
import type { LeaderOptions } from '../options.ts';
import { Timeout } from '../../messaging/timeout.ts';

export interface AlarmOptions extends Pick<LeaderOptions, 'clock' | 'settings' | 'ledgerNow'> {
  readonly state: FleetState;
  /** Ledger time of the open entry. Timers due by then can be decided in that entry. */
  readonly openAt: () => number;
  readonly isAwaited: (id: TaskId) => boolean;
  readonly archive: ArchiveCapacity;
  readonly sourceHolds: SourceHolds;
  /** Called when a timer may be due. */
  readonly onRing: () => void;
}

/** Timers that fall due together are decided in batches, so that requests and heartbeats are served between them. */
export const BATCH_TIMERS = 500;
const BATCH_PAUSE_MS = 20;

export class Alarm {
  readonly #options: AlarmOptions;
  #timers: Timers;
  readonly #timer: Timeout;
  #ringsAt = Infinity;

  constructor(options: AlarmOptions) {
    this.#options = options;
    this.#timer = new Timeout(options.clock.ledgerClock ?? options.clock);
    this.#timers = timersOf(options);
  }

  /** Call when the settings have changed, from which some timers derive. */
  reload(): void {
    this.#timers = timersOf(this.#options);
  }

  observe(event: LedgerEvent): void {
    this.#timers.observe(event);
  }

  /** Removes and yields the timers that are due at the open entry's time, one by one. After a full batch, the next ring is delayed. */
  *takeBatch(): Iterable<Timer> {
    for (let taken = 0; taken < BATCH_TIMERS; taken += 1) {
      const timer = this.#timers.takeDue(this.#options.openAt());
      if (timer === null) return;
      yield timer;
    }
    this.#ringsAt = -Infinity;
    this.#timer.set(BATCH_PAUSE_MS, this.#options.onRing);
  }

  /** Arms the alarm for the state's next timer. */
  set(): void {
    const { ledgerNow, openAt, onRing } = this.#options;
    const at = this.#timers.nextAt();
    if (at === null || (this.#timer.isSet && this.#ringsAt <= at)) return;
    // The timer is due, but the open entry predates it. `set` is called again when that entry is committed.
    if (at <= ledgerNow() && at > openAt()) return;
    this.#ringsAt = at;
    this.#timer.set(Math.max(1, at - ledgerNow()), onRing);
  }

  close(): void {
    this.#timer.clear();
  }
}

function timersOf({ state, settings, isAwaited, archive, sourceHolds }: AlarmOptions): Timers {
  return new Timers(state, settings, isAwaited, archive, sourceHolds);
}
