/**
 * Multiplexes requests over one inbox subscription, keyed by the last token of the reply subject. Cheaper than the library's
 * requests, which allocate a promise and an error with a stack trace each.
 *
 * Each request gets exactly one outcome, never before `request` has returned, and none after it is cancelled.
 * `request-timing.ts` decides when it has timed out.
 */
import { createInbox } from 'nats';
import type { Headers, Outgoing, BusRequest, RequestOutcome, Subscription } from '../../ports.ts';
import type { NatsConnection, NatsMessage } from '../connection/client.ts';
import { toMsgHdrs, toRecord } from './headers.ts';
import { linkOf } from '../connection/link-monitor.ts';
import { writerOf } from '../connection/transport.ts';
import { fence, type NatsLog } from '../log.ts';
import { RequestTimings, type RequestTiming } from './request-timing.ts';
import { keepSubscribed } from './subscription.ts';

interface PendingRequest {
  readonly subject: string;
  readonly done: (outcome: RequestOutcome) => void;
  readonly isEnough: (outcome: RequestOutcome) => boolean;
  readonly timing: RequestTiming;
  readonly onLateReply: BusRequest['onLateReply'];
  readonly endsIfForbidden: boolean;
  timer: NodeJS.Timeout;
  /** The reason that no reply will come, if the broker has reported one. */
  why?: string;
}

/** Timed-out requests whose replies are still recognised. */
const overdueMax = 1_000;
/** Interval for rechecking a request whose timeout was extended. */
const recheckMs = 250;

export interface RequestMuxOptions {
  readonly inboxPrefix?: string;
  readonly log: NatsLog;
  /** Receives replies that no request waits for, such as the second of two. */
  readonly onStray?: (data: Uint8Array) => void;
  /** Hears the outcome of every request that was sent and not cancelled. */
  readonly onOutcome?: (subject: string, outcome: RequestOutcome) => void;
}

export class RequestMux {
  readonly #onStray: RequestMuxOptions['onStray'];
  readonly #onOutcome: RequestMuxOptions['onOutcome'];
  readonly #nc: NatsConnection;
  readonly #log: NatsLog;
  readonly #inbox: string;
  readonly #subscription: Subscription;
  /** Every pending request has a timer. */
  readonly #waiting = new Map<string, PendingRequest>();
  readonly #overdue = new Map<string, Pick<PendingRequest, 'timing' | 'onLateReply'>>();
  readonly timings: RequestTimings;
  #count = 0;

  constructor(nc: NatsConnection, options: RequestMuxOptions) {
    this.#onStray = options.onStray;
    this.#onOutcome = options.onOutcome;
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
   * Throws the library's error if it cannot send (message too large, connection closed, invalid header). With several
   * responders, `isEnough` selects the reply that ends the request.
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
      endsIfForbidden: message.endsIfForbidden === true,
      timing: this.timings.start(message),
    });
    return () => {
      this.#forget(token);
      this.#overdue.delete(token);
    };
  }

  /**
   * Records a publish permission violation. Pending requests on the subject report it when they time out. The broker does not say which
   * one it means, and an earlier one may have passed before the permissions changed. So only the latest ends at once, if it wants to.
   */
  refused(subject: string): void {
    const why = `these credentials may not publish to ${subject}; allow it for this user`;
    let latest: string | undefined;
    for (const [token, waiting] of this.#waiting) {
      if (waiting.subject !== subject) continue;
      waiting.why = why;
      latest = waiting.endsIfForbidden ? token : undefined;
    }
    if (latest !== undefined) this.#end(latest, { kind: 'timeout', why });
  }

  /** Like `refused`, but ends the requests on this subject now, as if they had timed out. */
  endRefused(subject: string, why: string): void {
    for (const [token, waiting] of [...this.#waiting])
      if (waiting.subject === subject) this.#end(token, { kind: 'timeout', why });
  }

  /** Ends all pending requests in a microtask. */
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

  /** After a process pause, timers run before I/O. `setImmediate` lets replies that have already arrived be read first. */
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
    const request = this.#forget(token);
    if (request === undefined) return;
    this.#onOutcome?.(request.subject, outcome);
    fence(this.#log, 'request', () => request.done(outcome));
  }

  #forget(token: string): PendingRequest | undefined {
    const waiting = this.#waiting.get(token);
    if (waiting === undefined) return undefined;
    clearTimeout(waiting.timer);
    waiting.timing.ended();
    this.#waiting.delete(token);
    return waiting;
  }
}

const always = (): boolean => true;

export function publish(nc: NatsConnection, message: Outgoing, reply?: string): void {
  const writer = writerOf(nc);
  if (writer === undefined) publishThroughLibrary(nc, message, reply);
  else writer.publish(message, reply);
  linkOf(nc).published(message.data.length);
}

function publishThroughLibrary(nc: NatsConnection, message: Outgoing, reply: string | undefined): void {
  const options: { reply?: string; headers?: ReturnType<typeof toMsgHdrs> } = {};
  if (reply !== undefined) options.reply = reply;
  if (hasAny(message.headers)) options.headers = toMsgHdrs(message.headers);
  nc.publish(message.subject, message.data, options);
}

function hasAny(headers: Headers | undefined): headers is Headers {
  if (headers !== undefined) for (const _name in headers) return true;
  return false;
}
