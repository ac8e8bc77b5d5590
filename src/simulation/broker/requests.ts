/**
 * The pending requests of one bus. They share an inbox and are keyed by the last token of the reply subject. Each ends exactly
 * once, by reply, timeout or cancellation.
 */
import { errorKinds } from '../../domain/base/errors.ts';
import type { RequestOutcome } from '../../ports.ts';
import type { BrokerMessage } from './broker.ts';
import type { SimulatedProcess } from '../engine/process.ts';
import type { Scheduled } from '../engine/scheduler.ts';

const LIMIT_STATUS = String(errorKinds.LIMIT_REACHED.status);

interface PendingRequest {
  readonly done: (outcome: RequestOutcome) => void;
  readonly timeout: Scheduled;
}

export class Requests {
  readonly #process: SimulatedProcess;
  readonly #inbox: string;
  readonly #waiting = new Map<string, PendingRequest>();
  #count = 0;

  constructor(of: { process: SimulatedProcess; inbox: string }) {
    this.#process = of.process;
    this.#inbox = of.inbox;
  }

  /** The inbox subject that the bus subscribes to. */
  get subject(): string {
    return `${this.#inbox}*`;
  }

  /** Allocates a reply subject. */
  nextReply(): string {
    this.#count += 1;
    return this.#inbox + this.#count.toString(36);
  }

  /** Registers a request that ends with `outcome` after `afterMs` unless it ends earlier. Returns a function that cancels it. */
  wait(of: {
    readonly replyTo: string;
    readonly afterMs: number;
    readonly outcome: RequestOutcome;
    readonly done: (outcome: RequestOutcome) => void;
  }): () => void {
    const { replyTo, done, outcome } = of;
    const timeout = this.#process.laws.scheduler.after(of.afterMs, () =>
      this.#process.run(() => this.#end(replyTo, outcome)),
    );
    this.#waiting.set(replyTo, { done, timeout });
    return () => this.#forget(replyTo);
  }

  answered(message: BrokerMessage): void {
    const { subject, data, headers } = message;
    // The caller retries in monotonic time. A skip meanwhile would lift a limit that a real call runs into.
    if (headers['Nats-Service-Error-Code'] === LIMIT_STATUS) this.#process.laws.scheduler.disturb();
    this.#end(subject, message.isNoResponders ? { kind: 'noResponders' } : { kind: 'reply', data, headers });
  }

  /** Ends all pending requests, after the events that are already due. */
  endAll(outcome: RequestOutcome): void {
    for (const replyTo of this.#waiting.keys()) this.#process.runSoon(() => this.#end(replyTo, outcome));
  }

  #end(replyTo: string, outcome: RequestOutcome): void {
    const waiting = this.#waiting.get(replyTo);
    if (waiting === undefined) return;
    this.#forget(replyTo);
    this.#process.laws.trace.record(this.#process.hostId, `${outcome.kind} ${replyTo}`);
    waiting.done(outcome);
  }

  #forget(replyTo: string): void {
    const waiting = this.#waiting.get(replyTo);
    if (waiting === undefined) return;
    this.#process.laws.scheduler.cancel(waiting.timeout);
    this.#waiting.delete(replyTo);
  }
}
