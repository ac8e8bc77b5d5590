/**
 * Tasks whose outcome a client has asked for and has not been sent yet. Retention keeps them, also between two requests of that
 * client. A task is forgotten here when it is dropped, so there is at most one entry for each task that is kept.
 */
import { IdMap } from '../../../domain/base/id-map.ts';
import type { TaskId } from '../../../domain/base/ids.ts';
import type { FleetState } from '../../../domain/base/state.ts';
import type { Clock, Incoming } from '../../../ports.ts';
import { latestIdOf } from '../../../domain/workflows/chains.ts';
import { isCold } from '../../../domain/base/cold-tasks.ts';

/** How long after the end of its request a client still counts as waiting. It covers a lost request and a reconnect. */
export const WAITER_GRACE_MS = 15_000;
/** A client gives up a try this long after the end of its request. */
const REPLY_MS = 500;

interface Waiter {
  readonly client: string;
  /** Monotonic time. */
  readonly until: number;
}

export class AwaitedResults {
  readonly #clock: Clock;
  readonly #state: FleetState;
  /** The tasks of one request share one list, unless other clients wait for them too. */
  readonly #waiters = new IdMap<TaskId, readonly Waiter[]>();

  constructor(clock: Clock, state: FleetState) {
    this.#clock = clock;
    this.#state = state;
  }

  readonly has = (id: TaskId): boolean => {
    const waiters = this.#waiters.get(id);
    return waiters?.some(({ until }) => until > this.#clock.now()) === true;
  };

  /** The sender of `request` waits for these tasks. */
  add(request: Pick<Incoming, 'replyTo'>, ids: readonly TaskId[], waitMs: number): void {
    const client = clientOf(request);
    const own = [{ client, until: this.#clock.now() + waitMs + WAITER_GRACE_MS }];
    for (const asked of ids) {
      const id = latestIdOf(this.#state, asked);
      if (!isCold(this.#state, id) && !this.#state.tasks.has(id)) continue;
      const others = this.#othersOf(id, client);
      this.#waiters.set(id, others === null ? own : [...others, ...own]);
    }
  }

  /** The reply to `request` is being sent, with the outcomes of these tasks. If it is too late, the client will ask again. */
  delivered(request: Incoming, ids: readonly TaskId[]): void {
    const client = clientOf(request);
    const lateBefore = this.#clock.now() + WAITER_GRACE_MS - REPLY_MS;
    const isLate = (waiter: Waiter): boolean => waiter.client === client && waiter.until < lateBefore;
    for (const asked of ids) {
      const id = latestIdOf(this.#state, asked);
      if (this.#waiters.get(id)?.some(isLate) !== false) continue;
      const others = this.#othersOf(id, client);
      if (others === null) this.#waiters.delete(id);
      else this.#waiters.set(id, others);
    }
  }

  /** Those who waited for a task wait for its successor. */
  continued(id: TaskId, successor: TaskId): void {
    const waiters = this.#waiters.get(id);
    if (waiters === undefined) return;
    this.#waiters.delete(id);
    this.#waiters.set(successor, waiters);
  }

  dropped(ids: readonly TaskId[]): void {
    if (this.#waiters.size > 0) for (const id of ids) this.#waiters.delete(id);
  }

  /** Other clients that still wait for the task, or null. */
  #othersOf(id: TaskId, client: string): Waiter[] | null {
    const waiters = this.#waiters.get(id);
    if (waiters === undefined || (waiters.length === 1 && waiters[0]?.client === client)) return null;
    const now = this.#clock.now();
    const others = waiters.filter((each) => each.client !== client && each.until > now);
    return others.length === 0 ? null : others;
  }
}

/** The reply subjects of one connection differ only in their last token. */
function clientOf({ replyTo }: Pick<Incoming, 'replyTo'>): string {
  return replyTo?.slice(0, replyTo.lastIndexOf('.')) ?? '';
}
