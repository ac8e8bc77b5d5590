/**
 * Requests on one connection: one inbox subscription for all, a map from the last token of the reply subject to
 * who waits. Cheaper than the library's (no promise, no error object, no stack for each), and its end is ours:
 * exactly one outcome per request (`request-timing.ts` says when that is a timeout), never before `request` has returned, none after it was cancelled.
 */
import { createInbox } from 'nats';
import type { Headers, Outgoing, BusRequest, RequestOutcome, Subscription } from '../../ports.ts';
import type { NatsConnection, NatsMessage } from '../connection/client.ts';
import { toMsgHdrs, toRecord } from './headers.ts';
import { linkOf } from '../connection/link-monitor.ts';
import { fence, type NatsLog } from '../log.ts';
import { RequestTimings, type RequestTiming } from './request-timing.ts';
import { keepSubscribed } from './subscription.ts';

interface Waiting {
  readonly subject: string;
  readonly done: (outcome: RequestOutcome) => void;
  readonly isEnough: (outcome: RequestOutcome) => boolean;
  readonly timing: RequestTiming;
  readonly onLateReply: BusRequest['onLateReply'];
  timer: NodeJS.Timeout;
  /** Why no answer will come, if the broker has said so. */
  why?: string;
}

/** Timed-out requests whose replies are still recognised. */
const overdueMax = 1_000;
/** How often a request whose timeout was extended is looked at again. */
const recheckMs = 250;

export interface RequestMuxOptions {
  readonly inboxPrefix?: string;
  readonly log: NatsLog;
  /** Receives replies that no request waits for, such as the second of two. */
  readonly onStray?: (data: Uint8Array) => void;
}

export class RequestMux {
  readonly #onStray: RequestMuxOptions['onStray'];
  readonly #nc: NatsConnection;
  readonly #log: NatsLog;
  readonly #inbox: string;
  readonly #subscription: Subscription;
  /** Each has a timer, so none waits for ever. */
  readonly #waiting = new Map<string, Waiting>();
  readonly #overdue = new Map<string, Pick<Waiting, 'timing' | 'onLateReply'>>();
  readonly timings: RequestTimings;
  #count = 0;

  constructor(nc: NatsConnection, options: RequestMuxOptions) {
    this.#onStray = options.onStray;
    this.#nc = nc;
    this.timings = new RequestTimings(linkOf(nc));
    this.#log = options.log;
    this.#inbox = `${createInbox(options.inboxPrefix)}.`;
    this.#subscription = keepSubscribed({ nc, subject: `${this.#inbox}*`, log: options.log }, (message) =>
      this.#answered(message),
    );
  }

  get waiting(): number {
    return this.#waiting.size;
  }

  /**
   * Throws what the library throws when it cannot send: too large, closed, a bad header. Where several answer, `isEnough` says
   * which answer ends it.
   */
  request(
    message: BusRequest,
    done: (outcome: RequestOutcome) => void,
    isEnough: (outcome: RequestOutcome) => boolean = always,
  ): () => void {
    const token = (this.#count++).toString(36);
    publish(this.#nc, message, this.#inbox + token);
    const { subject, onLateReply } = message;
    const timer = this.#expireAfter(token, message.timeoutMs);
    this.#waiting.set(token, {
      subject,
      done,
      isEnough,
      timer,
      onLateReply,
      timing: this.timings.start(message),
    });
    return () => {
      this.#forget(token);
      this.#overdue.delete(token);
    };
  }

  /** The broker's permissions forbid to publish there: who waits for an answer is told so when its time is over. */
  refused(subject: string): void {
    for (const waiting of this.#waiting.values())
      if (waiting.subject === subject)
        waiting.why = `these credentials may not publish to ${subject}; allow it for this user`;
  }

  /** Ends every request that waits, at the end of this turn. */
  endAll(outcome: RequestOutcome): void {
    for (const token of [...this.#waiting.keys()]) queueMicrotask(() => this.#end(token, outcome));
  }

  close(): void {
    this.#subscription.close();
  }

  #answered(message: NatsMessage): void {
    const token = message.subject.slice(this.#inbox.length);
    const waiting = this.#waiting.get(token);
    if (waiting === undefined) {
      this.#answeredLate(token, message);
      return;
    }
    const headers = message.headers;
    if (headers?.code === 503 && message.data.length === 0) {
      this.#end(token, { kind: 'noResponders' });
      return;
    }
    const outcome = { kind: 'reply', data: message.data, headers: toRecord(headers) } as const;
    if (!waiting.isEnough(outcome)) return;
    waiting.timing.replied();
    this.#end(token, outcome);
  }

  #answeredLate(token: string, { data, headers }: NatsMessage): void {
    const overdue = this.#overdue.get(token);
    if (overdue === undefined) {
      this.#onStray?.(data);
      return;
    }
    this.#overdue.delete(token);
    if (headers?.code === 503) return;
    overdue.timing.replied();
    fence(this.#log, 'late reply', () =>
      overdue.onLateReply?.({ kind: 'reply', data, headers: toRecord(headers) }),
    );
  }

  /** A process that was paused runs its timers first, so what has arrived meanwhile is read before it counts as silence. */
  #expireAfter(token: string, ms: number): NodeJS.Timeout {
    return setTimeout(() => setImmediate(() => this.#expired(token)), ms);
  }

  #expired(token: string): void {
    const waiting = this.#waiting.get(token);
    if (waiting === undefined) return;
    const { why, timing, onLateReply } = waiting;
    const remainingMs = why === undefined ? timing.remainingMs() : 0;
    if (remainingMs >= 1) {
      waiting.timer = this.#expireAfter(token, Math.min(remainingMs, recheckMs));
      return;
    }
    timing.timedOut();
    this.#overdue.set(token, { timing, onLateReply });
    const [oldest = ''] = this.#overdue.keys();
    if (this.#overdue.size > overdueMax) this.#overdue.delete(oldest);
    this.#end(token, why === undefined ? { kind: 'timeout' } : { kind: 'timeout', why });
  }

  #end(token: string, outcome: RequestOutcome): void {
    const done = this.#forget(token);
    if (done !== undefined) fence(this.#log, 'request', () => done(outcome));
  }

  #forget(token: string): Waiting['done'] | undefined {
    const waiting = this.#waiting.get(token);
    if (waiting === undefined) return undefined;
    clearTimeout(waiting.timer);
    waiting.timing.ended();
    this.#waiting.delete(token);
    return waiting.done;
  }
}

const always = (): boolean => true;

export function publish(nc: NatsConnection, message: Outgoing, reply?: string): void {
  const options: { reply?: string; headers?: ReturnType<typeof toMsgHdrs> } = {};
  if (reply !== undefined) options.reply = reply;
  if (hasAny(message.headers)) options.headers = toMsgHdrs(message.headers);
  nc.publish(message.subject, message.data, options);
  linkOf(nc).published(message.data.length);
}

function hasAny(headers: Headers | undefined): headers is Headers {
  if (headers !== undefined) for (const _name in headers) return true;
  return false;
}
