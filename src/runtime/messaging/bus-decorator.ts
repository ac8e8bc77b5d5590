/** A Bus that forwards everything to another. Subclasses override what they change. */
import type {
  Bus,
  BusSealing,
  BusStatus,
  Incoming,
  Outgoing,
  PresenceQuestion,
  BusRequest,
  RequestOutcome,
  SubscriberPresence,
  Subscription,
} from '../../ports.ts';

export abstract class BusDecorator implements Bus {
  readonly sealing: BusSealing | undefined;
  readonly #inner: Bus;

  constructor(inner: Bus) {
    this.#inner = inner;
    this.sealing = inner.sealing;
  }

  get isOnline(): boolean {
    return this.#inner.isOnline;
  }

  get serverId(): string | null {
    return this.#inner.serverId;
  }

  get serverName(): string | null {
    return this.#inner.serverName ?? null;
  }

  get payloadBytesMax(): number {
    return this.#inner.payloadBytesMax;
  }

  get isCongested(): boolean {
    return this.#inner.isCongested;
  }

  transferMs(message: BusRequest): number {
    return this.#inner.transferMs(message);
  }

  publish(message: Outgoing): boolean {
    return this.#inner.publish(message);
  }

  request(message: BusRequest, done: (outcome: RequestOutcome) => void): () => void {
    return this.#inner.request(message, done);
  }

  findSubscriber(question: PresenceQuestion, done: (presence: SubscriberPresence) => void): () => void {
    return this.#inner.findSubscriber(question, done);
  }

  subscribe(subject: string, handle: (message: Incoming) => void): Subscription {
    return this.#inner.subscribe(subject, handle);
  }

  onStatus(listen: (status: BusStatus) => void): Subscription {
    return this.#inner.onStatus(listen);
  }

  onImpaired(listen: Parameters<Bus['onImpaired']>[0]): Subscription {
    return this.#inner.onImpaired(listen);
  }
}
