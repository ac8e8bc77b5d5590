/**
 * Carries work and reports between a leader and the agent of the same process, without the broker. The receiver gets the same bytes
 * through the same subscription as from NATS, so validation, size limits and rate limits apply unchanged, and the two sides share no object.
 *
 * It is only a shortcut. A request that this process does not answer in time, or whose receiver closes, is sent through NATS after all.
 * That is safe because receivers expect duplicates, and it leaves all timeouts to the real bus, which extends them on a slow link.
 */
import type { AgentId } from '../../domain/base/ids.ts';
import { bytesInMessage } from '../../domain/base/sizes.ts';
import type { Bus, BusRequest, Clock, Incoming, RequestOutcome, Subscription } from '../../ports.ts';
import type { Subjects } from '../../wire/subjects.ts';
import { BusDecorator } from './bus-decorator.ts';
import type { Log } from './log.ts';
import { Timeout } from './timeout.ts';

export interface LocalBusOptions {
  readonly clock: Clock;
  readonly subjects: Subjects;
  readonly id: AgentId;
  readonly log: Log;
  /** Whether this process leads and has no sign of a successor. Otherwise its reports must reach whoever else may lead. */
  readonly isSoleLeader: () => boolean;
}

interface Receiver {
  readonly handle: (message: Incoming) => void;
  /** For each request that it has not answered, the function that sends it through NATS. */
  readonly unanswered: Set<() => void>;
}

type Done = (outcome: RequestOutcome) => void;

export class LocalBus extends BusDecorator {
  readonly #options: LocalBusOptions;
  /** By subscribed subject: the subject on which this process addresses itself. */
  readonly #ownSubjects: ReadonlyMap<string, string>;
  readonly #receivers = new Map<string, Receiver>();
  /** Receivers check the reply subject, and identify the sender by it. Nothing is published to it. */
  readonly #replyTo: string;

  constructor(inner: Bus, options: LocalBusOptions) {
    super(inner);
    const { subjects, id } = options;
    this.#options = options;
    this.#replyTo = `${subjects.replies(id)}.local`;
    this.#ownSubjects = new Map([
      [subjects.inbox(id), subjects.inbox(id)],
      [subjects.agent('report', '*'), subjects.agent('report', id)],
    ]);
  }

  override subscribe(subject: string, handle: Receiver['handle']): Subscription {
    const subscription = super.subscribe(subject, handle);
    const own = this.#ownSubjects.get(subject);
    if (own === undefined) return subscription;
    const receiver: Receiver = { handle, unanswered: new Set() };
    this.#receivers.set(own, receiver);
    return {
      close: () => {
        subscription.close();
        if (this.#receivers.get(own) === receiver) this.#receivers.delete(own);
        for (const forward of receiver.unanswered) forward();
      },
    };
  }

  override request(message: BusRequest, done: Done): () => void {
    const receiver = message.mayStayLocal === true ? this.#receivers.get(message.subject) : undefined;
    if (receiver === undefined || !this.#options.isSoleLeader()) return super.request(message, done);
    // What the broker would not carry must fail here too, or a task would behave differently on the leader than on other agents.
    const isSendable = this.isOnline && message.data.length + bytesInMessage.headers <= this.payloadBytesMax;
    return isSendable ? this.#deliver(receiver, message, done) : super.request(message, done);
  }

  /** The request and its reply each arrive in a later turn of the event loop, so neither side is entered in the middle of a decision. */
  #deliver({ handle, unanswered }: Receiver, message: BusRequest, done: Done): () => void {
    const { subject, data, headers = {}, timeoutMs } = message;
    // It holds the next stage: the delivery, then the end of the wait, then the reply.
    const next = new Timeout(this.#options.clock);
    let isOpen = true;
    let abandonForwarded: (() => void) | null = null;
    const abandon = (): void => {
      isOpen = false;
      next.clear();
      unanswered.delete(forward);
      abandonForwarded?.();
    };
    const forward = (): void => {
      next.clear();
      unanswered.delete(forward);
      abandonForwarded = super.request(message, (outcome) => {
        isOpen = false;
        done(outcome);
      });
    };
    const respond: Incoming['respond'] = (reply, replyHeaders = {}) => {
      if (!isOpen) return true;
      abandon();
      next.set(0, () =>
        this.#safely(subject, () => done({ kind: 'reply', data: reply, headers: replyHeaders })),
      );
      return true;
    };
    unanswered.add(forward);
    next.set(0, () => {
      this.#safely(subject, () => handle({ subject, data, headers, replyTo: this.#replyTo, respond }));
      if (unanswered.has(forward)) next.set(timeoutMs, forward);
    });
    return abandon;
  }

  /** As on the real bus, an exception in a receiver does not end the process. */
  #safely(subject: string, run: () => void): void {
    try {
      run();
    } catch (error) {
      this.#options.log.error({ err: error, subject }, 'failed to handle a message');
    }
  }
}
