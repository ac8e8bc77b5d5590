/**
 * An agent's ear for what its leader orders. It takes them from the latest term alone, and knows when they are late:
 * a leader says them all the time.
 */
import type { AgentId } from '../../domain/model/ids.ts';
import type { Settings } from '../../domain/settings/settings.ts';
import type { Subscription } from '../../ports.ts';
import { doorFor } from '../../wire/door.ts';
import { OrdersSchema, type OrdersMessage } from '../../wire/messages.ts';
import { hear } from '../messaging/hearing.ts';
import type { Surroundings } from '../messaging/surroundings.ts';

export interface OrderWatchOptions extends Surroundings {
  readonly settings: Pick<Settings, 'heartbeatIntervalMs' | 'suspectAfterIntervals' | 'deadAfterIntervals'>;
  /** Highest term that this process has heard of. */
  readonly term: () => number;
  /** `from`: who says so; whether it leads, only the ledger knows. */
  readonly onOrders: (orders: OrdersMessage, from: AgentId) => void;
}

const door = doorFor(OrdersSchema);
/** A leader says them once in each interval: who has just come hears them within the first. */
const FIRST_INTERVALS = 2;

export class OrderWatch {
  readonly #options: OrderWatchOptions;
  readonly #subscription: Subscription;
  #last: { readonly orders: OrdersMessage; readonly heardAt: number } | null = null;

  constructor(options: OrderWatchOptions) {
    this.#options = options;
    this.#subscription = hear(options, 'orders', door, (orders, from) => {
      this.#heard(orders, from);
    });
  }

  /** The latest that were heard. */
  get last(): OrdersMessage | null {
    return this.#last?.orders ?? null;
  }

  /** Several repetitions were missed. */
  get isLate(): boolean {
    return this.#silenceMs() >= this.#options.settings.suspectAfterIntervals * this.#repeatMs();
  }

  /** Silent for longer than this, whoever said them leads no more; if none were heard yet, nobody leads. */
  get patienceMs(): number {
    const { deadAfterIntervals, heartbeatIntervalMs } = this.#options.settings;
    return this.#last === null
      ? FIRST_INTERVALS * heartbeatIntervalMs
      : deadAfterIntervals * this.#repeatMs();
  }

  close(): void {
    this.#subscription.close();
  }

  #silenceMs(): number {
    return this.#last === null ? Infinity : this.#options.clock.now() - this.#last.heardAt;
  }

  #repeatMs(): number {
    return this.#last?.orders.repeatMs ?? 0;
  }

  /** A later leader was heard since, and not just once: in the time of three of these it would have been heard again. */
  #isOutdone({ term, repeatMs }: OrdersMessage): boolean {
    return (
      term < (this.last?.term ?? 0) &&
      this.#silenceMs() < this.#options.settings.suspectAfterIntervals * repeatMs
    );
  }

  #heard(orders: OrdersMessage, from: AgentId): void {
    const { term, clock, onOrders } = this.#options;
    if (orders.term < term() || this.#isOutdone(orders)) return;
    this.#last = { orders, heardAt: clock.now() };
    onOrders(orders, from);
  }
}
