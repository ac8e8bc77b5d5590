/** One subscription on the server for all handlers of a subject, because accounts limit the subscriptions of a connection. */
import type { Subscription } from '../../ports.ts';
import type { NatsConnection, NatsMessage } from '../connection/client.ts';
import { fence, type NatsLog } from '../log.ts';
import { keepSubscribed } from './subscription.ts';

interface Listener {
  readonly handle: (message: NatsMessage) => void;
  isClosed: boolean;
}

interface Shared {
  /** Replaced on each change, so a handler that subscribes does not get the message that it is handling. */
  listeners: readonly Listener[];
  readonly subscription: Subscription;
}

export class SharedSubscriptions {
  readonly #nc: NatsConnection;
  readonly #log: NatsLog;
  readonly #bySubject = new Map<string, Shared>();

  constructor(nc: NatsConnection, log: NatsLog) {
    this.#nc = nc;
    this.#log = log;
  }

  subscribe(subject: string, handle: Listener['handle']): Subscription {
    const shared = this.#bySubject.getOrInsertComputed(subject, () => this.#open(subject));
    const listener: Listener = { handle, isClosed: false };
    shared.listeners = [...shared.listeners, listener];
    return {
      close: () => {
        if (listener.isClosed) return;
        listener.isClosed = true;
        shared.listeners = shared.listeners.filter((each) => each !== listener);
        if (shared.listeners.length > 0) return;
        this.#bySubject.delete(subject);
        shared.subscription.close();
      },
    };
  }

  #open(subject: string): Shared {
    const log = this.#log;
    const shared: Shared = {
      listeners: [],
      subscription: keepSubscribed({ nc: this.#nc, subject, log }, (message) => {
        for (const each of shared.listeners)
          if (!each.isClosed) fence(log, subject, () => each.handle(message));
      }),
    };
    return shared;
  }
}
