/** The leader's part of retention: which results clients wait for, and how results and old keys are evicted for new work. */
import { tasksRemovedBy } from '../../../domain/archive/moved-tasks.ts';
import type { ArchiveCapacity } from '../../../domain/base/decision.ts';
import { decideDropForCapacity, lacksCapacityFor } from '../../../domain/retention/decide-drops.ts';
import type { LedgerEvent } from '../../../domain/base/events.ts';
import { BLOCKED_PAUSE_MS } from '../../../domain/settings/retention.ts';
import { isFullOfResults } from '../../../domain/retention/task-retention.ts';
import { areKeysShort, decideKeyDrops } from '../../../domain/capacity/key-shortage.ts';
import { AwaitedResults } from '../dispatch/awaited-results.ts';
import type { WatchingLeader } from './member-watch.ts';
import { firstOverdueKey } from '../../../domain/keys/key-lifetimes.ts';

type RetainingLeader = Pick<
  WatchingLeader,
  'options' | 'state' | 'committer' | 'context' | 'whileLeading'
> & {
  readonly archiver: ArchiveCapacity & { wantCapacity(tasks: number): void };
};

export class LeaderRetention {
  readonly awaited: AwaitedResults;
  readonly #leader: RetainingLeader;
  /** Monotonic time at which `freeCapacity` last found nothing to drop. */
  #blockedAt = -Infinity;
  /** The same for `trimKeys`. */
  #keysBlockedAt = -Infinity;
  /** Ledger time of the latest entry that has an event. */
  #eventAt: number;

  constructor(leader: RetainingLeader) {
    this.#leader = leader;
    this.#eventAt = leader.state.at;
    this.awaited = new AwaitedResults(leader.options.clock, leader.state);
  }

  /** Assign nothing while this holds: awaited results cannot be dropped, so more of them would grow without a bound. */
  get isFull(): boolean {
    return isFullOfResults(this.#leader.state, this.#leader.options.settings);
  }

  /** Call after the event has been applied. */
  observe(event: LedgerEvent): void {
    this.#eventAt = this.#leader.state.at;
    this.awaited.dropped(tasksRemovedBy(event));
    if (event.type === 'task.completed' && event.successor !== undefined)
      this.awaited.continued(event.id, event.successor);
  }

  /**
   * Call before an entry is sent. Adds an empty entry while earlier ones have left overdue keys. Keys that become due during these
   * entries do not count, or many keys with a short window would keep an idle leader writing for ever.
   */
  visitOverdueKeys(): void {
    const { state, committer } = this.#leader;
    if (firstOverdueKey(state, this.#eventAt) !== undefined) committer.afterFreshCommit(() => undefined);
  }

  /** Call before an entry is sent. A refused request also makes an entry, so its next try finds the capacity. */
  trimKeys(): void {
    const leader = this.#leader;
    const { clock, settings } = leader.options;
    if (
      !areKeysShort({ state: leader.state, settings }) ||
      clock.now() < this.#keysBlockedAt + BLOCKED_PAUSE_MS
    )
      return;
    const context = leader.context();
    // Only the start of an entry removes the keys that have expired, and those may be all that is too much.
    if (context.at > leader.state.at) return;
    if (firstOverdueKey(leader.state, context.at) !== undefined) return;
    if (!decideKeyDrops(context)) this.#keysBlockedAt = clock.now();
  }

  /** Call before deciding on new work that adds up to `tasks` tasks. Drops results rather than have it refused. */
  freeCapacity(tasks: number): void {
    const leader = this.#leader;
    const { clock, settings } = leader.options;
    const fleet = { state: leader.state, settings, archive: leader.archiver };
    while (lacksCapacityFor(fleet, tasks) && clock.now() >= this.#blockedAt + BLOCKED_PAUSE_MS) {
      const before = leader.state.tasks.size;
      leader.whileLeading('retention', () => decideDropForCapacity(leader.context(), tasks));
      if (leader.state.tasks.size < before) continue;
      this.#blockedAt = clock.now();
      break;
    }
    if (lacksCapacityFor(fleet, tasks)) leader.archiver.wantCapacity(tasks);
  }
}
