/**
 * A bus that opens its connection when it is first needed. Until then it is offline, as during an outage, and holds no socket or timer.
 * It keeps dialling while a call waits or a subscription is open. Once open, the connection reconnects by itself.
 */
import { errorKinds, errorOf, problem, problemOf, type Problem } from '../../domain/base/errors.ts';
import type {
  Bus,
  BusRequest,
  BusStatus,
  Outgoing,
  Ports,
  PresenceQuestion,
  RequestOutcome,
  SubscriberPresence,
  Subscription,
} from '../../ports.ts';
import { Timeout } from '../../runtime/messaging/timeout.ts';
import { Outage } from '../../nats/connection/outage.ts';
import { Redial } from '../../nats/connection/redial.ts';
import type { NatsLog } from '../../nats/log.ts';
import type { NatsPorts } from '../../nats/ports.ts';

interface LazyBusOptions extends Pick<Ports, 'clock' | 'random'> {
  readonly log: NatsLog;
  readonly open: () => Promise<NatsPorts>;
}

/** A subscription or listener that is made on the connection once there is one. */
interface Deferred {
  readonly make: (bus: Bus) => Subscription;
  /** Whether it is a reason to connect. */
  readonly isUse: boolean;
  made?: Subscription;
}

const closed = problem('CLOSED', 'the connection to the fleet was closed');

export class LazyBus implements Bus {
  readonly #options: LazyBusOptions;
  readonly #redial: Redial;
  readonly #outage: Outage;
  readonly #nextDial: Timeout;
  readonly #deferred = new Set<Deferred>();
  readonly #statusListeners = new Set<(status: BusStatus) => void>();
  /** Each gets null when the connection is open, or the reason why it stops waiting. */
  readonly #waiters = new Set<(why: Problem | null) => void>();
  #ports: NatsPorts | null = null;
  /** Of the latest dial, while another is scheduled or under way. */
  #failure: Problem | null = null;
  #isDialling = false;
  #isInUse = false;
  #isClosed = false;

  constructor(options: LazyBusOptions) {
    const { clock, log } = options;
    this.#options = options;
    this.#redial = new Redial(options);
    this.#outage = new Outage({ clock, log, lost: 'cannot connect to NATS', back: 'connected to NATS' });
    this.#nextDial = new Timeout(clock);
  }

  /** Null until the connection is open. */
  get ports(): NatsPorts | null {
    return this.#ports;
  }

  get opened(): Bus | null {
    return this.#ports?.bus ?? null;
  }

  get isOnline(): boolean {
    return this.opened?.isOnline ?? false;
  }

  get serverId(): string | null {
    return this.opened?.serverId ?? null;
  }

  get payloadBytesMax(): number {
    return this.opened?.payloadBytesMax ?? 0;
  }

  get isCongested(): boolean {
    return this.opened?.isCongested ?? false;
  }

  /** From now on, a new subscription opens the connection. The earlier ones are those that a client makes for itself. */
  beginUse(): void {
    this.#isInUse = true;
  }

  /**
   * Null if the connection has been opened. Otherwise it resolves when that happens. It rejects with the reason why it has not, at once
   * if a repeat cannot help, and else after `timeoutMs`.
   */
  untilOpen(timeoutMs: number): Promise<void> | null {
    if (this.#ports !== null) return null;
    return new Promise((resolve, reject) => {
      const timeout = new Timeout(this.#options.clock);
      const waiter = (why: Problem | null): void => {
        this.#waiters.delete(waiter);
        timeout.clear();
        if (why === null) resolve();
        else reject(errorOf(why));
      };
      this.#waiters.add(waiter);
      timeout.set(timeoutMs, () =>
        waiter(this.#failure ?? problem('NO_NATS', 'NATS did not accept the connection in time')),
      );
      if (this.#failure !== null && isLasting(this.#failure)) waiter(this.#failure);
      else this.#dialIfWanted();
    });
  }

  publish(message: Outgoing): boolean {
    return this.opened?.publish(message) ?? false;
  }

  request(message: BusRequest, done: (outcome: RequestOutcome) => void): () => void {
    return this.opened?.request(message, done) ?? this.#soon(() => done({ kind: 'offline' }));
  }

  transferMs(message: BusRequest): number {
    return this.opened?.transferMs(message) ?? 0;
  }

  findSubscriber(question: PresenceQuestion, done: (presence: SubscriberPresence) => void): () => void {
    return this.opened?.findSubscriber(question, done) ?? this.#soon(() => done('unknown'));
  }

  subscribe(...given: Parameters<Bus['subscribe']>): Subscription {
    return this.#defer({ make: (bus) => bus.subscribe(...given), isUse: this.#isInUse });
  }

  onImpaired(listen: (problem: Problem) => void): Subscription {
    return this.#defer({ make: (bus) => bus.onImpaired(listen), isUse: false });
  }

  onStatus(listen: (status: BusStatus) => void): Subscription {
    if (this.opened !== null) return this.opened.onStatus(listen);
    const own = (status: BusStatus): void => listen(status);
    this.#statusListeners.add(own);
    const later = this.#defer({ make: (bus) => bus.onStatus(own), isUse: false });
    return {
      close: () => {
        this.#statusListeners.delete(own);
        later.close();
      },
    };
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#nextDial.clear();
    this.#settle('closed', closed);
    await this.#ports?.close();
  }

  #defer(deferred: Deferred): Subscription {
    if (this.opened !== null) return deferred.make(this.opened);
    this.#deferred.add(deferred);
    this.#dialIfWanted();
    return {
      close: () => {
        this.#deferred.delete(deferred);
        deferred.made?.close();
      },
    };
  }

  #soon(run: () => void): () => void {
    const timeout = new Timeout(this.#options.clock);
    timeout.set(0, run);
    return () => timeout.clear();
  }

  #dialIfWanted(): void {
    if (this.#isDialling || this.#nextDial.isSet || this.#isClosed) return;
    if (this.#waiters.size === 0 && ![...this.#deferred].some(({ isUse }) => isUse)) {
      this.#failure = null;
      return;
    }
    this.#isDialling = true;
    this.#options
      .open()
      .then(
        (ports) => this.#take(ports),
        (error: unknown) => this.#failed(problemOf(error)),
      )
      .catch((err: unknown) => this.#options.log.error({ err }, 'failed to use the new connection'));
  }

  async #take(ports: NatsPorts): Promise<void> {
    if (this.#isClosed) {
      await ports.close();
      return;
    }
    this.#ports = ports;
    this.#outage.end();
    for (const deferred of this.#deferred) deferred.made = deferred.make(ports.bus);
    this.#settle('online', null);
  }

  #failed(failure: Problem): void {
    this.#isDialling = false;
    if (this.#isClosed) return;
    this.#failure = failure;
    const kind = isLasting(failure) ? 'refused' : 'away';
    if (isLasting(failure)) for (const waiter of this.#waiters) waiter(failure);
    this.#outage.begin();
    this.#outage.explain(kind, failure.message);
    this.#redial.failed(kind);
    this.#nextDial.set(this.#redial.waitMs, () => this.#dialIfWanted());
  }

  /** Ends the time without a connection. Later statuses come from the connection itself. */
  #settle(status: BusStatus, why: Problem | null): void {
    this.#deferred.clear();
    for (const listen of this.#statusListeners) listen(status);
    this.#statusListeners.clear();
    for (const waiter of this.#waiters) waiter(why);
  }
}

function isLasting({ code }: Problem): boolean {
  return !errorKinds[code].isRetryable;
}
