/**
 * Requests on one connection: one inbox subscription for all, a map from the last token of the reply subject to
 * who waits. Cheaper than the library's (no promise, no error object, no stack for each), and its end is ours:
 * exactly one outcome per request, never before `request` has returned, none after it was cancelled.
 */
import { createInbox } from 'nats';
import type { Headers, Outgoing, RequestOutcome, Subscription } from '../ports.ts';
import type { NatsConnection, NatsMessage } from './client.ts';
import { toMsgHdrs, toRecord } from './headers.ts';
import { fence, type NatsLog } from './log.ts';
import { keepSubscribed } from './subscription.ts';

interface Waiting {
  readonly subject: string;
  readonly done: (outcome: RequestOutcome) => void;
  readonly isEnough: (outcome: RequestOutcome) => boolean;
  readonly timer: NodeJS.Timeout;
  /** Why no answer will come, if the broker has said so. */
  why?: string;
}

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
  #count = 0;

  constructor(nc: NatsConnection, options: RequestMuxOptions) {
    this.#onStray = options.onStray;
    this.#nc = nc;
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
    message: Outgoing & { readonly timeoutMs: number },
    done: (outcome: RequestOutcome) => void,
    isEnough: (outcome: RequestOutcome) => boolean = always,
  ): () => void {
    const token = (this.#count++).toString(36);
    publish(this.#nc, message, this.#inbox + token);
    // A process that stood still comes to its timers first: what has arrived meanwhile is read before it counts as silence.
    const timer = setTimeout(() => setImmediate(() => this.#timedOut(token)), message.timeoutMs);
    this.#waiting.set(token, { subject: message.subject, done, isEnough, timer });
    return () => this.#forget(token);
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
      this.#onStray?.(message.data);
      return;
    }
    const headers = message.headers;
    if (headers?.code === 503 && message.data.length === 0) {
      this.#end(token, { kind: 'noResponders' });
      return;
    }
    const outcome = { kind: 'reply', data: message.data, headers: toRecord(headers) } as const;
    if (waiting.isEnough(outcome)) this.#end(token, outcome);
  }

  #timedOut(token: string): void {
    const why = this.#waiting.get(token)?.why;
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
}

function hasAny(headers: Headers | undefined): headers is Headers {
  if (headers !== undefined) for (const _name in headers) return true;
  return false;
}
