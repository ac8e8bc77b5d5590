/** The leader's part of retention: which results clients wait for, and how results and new work share `keptBytesMax`. */
import { decideDropForRoom, lacksRoomFor } from '../../../domain/retention/decide-drops.ts';
import type { LedgerEvent } from '../../../domain/base/events.ts';
import { BLOCKED_PAUSE_MS } from '../../../domain/settings/retention.ts';
import { isFullOfResults } from '../../../domain/retention/task-retention.ts';
import { AwaitedResults } from '../dispatch/awaited-results.ts';
import type { WatchingLeader } from './member-watch.ts';

type RetainingLeader = Pick<WatchingLeader, 'options' | 'state' | 'context' | 'whileLeading'>;

export class LeaderRetention {
  readonly awaited: AwaitedResults;
  readonly #leader: RetainingLeader;
  /** Monotonic time at which `makeRoom` last found nothing to drop. */
  #blockedAt = -Infinity;

  constructor(leader: RetainingLeader) {
    this.#leader = leader;
    this.awaited = new AwaitedResults(leader.options.clock, leader.state);
  }

  /** Assign nothing while this holds: awaited results cannot be dropped, so more of them would grow without a bound. */
  get isFull(): boolean {
    return isFullOfResults(this.#leader.state, this.#leader.options.settings);
  }

  /** Call after the event has been applied. */
  observe(event: LedgerEvent): void {
    if (event.type === 'tasks.dropped') this.awaited.dropped(event.ids);
    else if (event.type === 'task.completed' && event.successor !== undefined)
      this.awaited.continued(event.id, event.successor);
  }

  /** Call before deciding on new work that adds up to `tasks` tasks. Drops results rather than have it refused. */
  makeRoom(tasks: number): void {
    const leader = this.#leader;
    const { clock, settings } = leader.options;
    const fleet = { state: leader.state, settings };
    while (lacksRoomFor(fleet, tasks) && clock.now() >= this.#blockedAt + BLOCKED_PAUSE_MS) {
      const before = leader.state.tasks.size;
      leader.whileLeading('retention', () => decideDropForRoom(leader.context(), tasks));
      if (leader.state.tasks.size < before) continue;
      this.#blockedAt = clock.now();
      return;
    }
  }
}
