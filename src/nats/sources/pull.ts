/**
 * An ephemeral pull consumer without acknowledgements. The server numbers its deliveries, and repeats that number in each heartbeat, so a
 * message that is lost on its way is noticed. After that, an error or a silence, the consumer is broken and must be replaced.
 */
import type { Incoming, StreamGap, StreamMessage, Subscription } from '../../ports.ts';
import type { NatsBus } from '../bus/bus.ts';
import { statusOf } from '../bus/message.ts';
import { positionOf } from '../streams/delivery.ts';

export const NANOSECONDS = 1_000_000;
/** A pull cannot be cancelled, and only a heartbeat shows how far a filter has looked. So both are short. */
const HEARTBEAT_MS = 100;
const EXPIRES_MS = 250;
const SILENCE_MS = 3_000;
const MESSAGES_MAX = 1_000;
const BYTES_MIN = 4 * 1024 ** 2;
const status = { heartbeat: 100, noMessages: 404, expired: 408, conflict: 409 } as const;

interface ConsumerFacts {
  readonly name: string;
  readonly pullSubject: string;
  readonly inbox: string;
  /** It begins after this sequence. */
  readonly after: number;
  /** The server's limit on the messages of one pull, if it has one. */
  readonly batchMax: number | null;
  /** Its filter also matches subjects that are not wanted. */
  readonly isWider: boolean;
  readonly hasFilter: boolean;
}

export class PullConsumer {
  readonly facts: ConsumerFacts;
  /** Every matching message up to this sequence has arrived. */
  scanned: number;
  pending = 0;
  /** Without a filter: the sequences that it has passed over, until the reader takes them. */
  readonly gaps: StreamGap[] = [];
  /** Why it is broken, or null. */
  fault: string | null = null;
  hasAnswered = false;
  /** Monotonic time of its creation, or of the end of its latest pull. */
  usedAt = performance.now();
  readonly #bus: NatsBus;
  readonly #subscriptions: readonly Subscription[];
  readonly #batchMax: number;
  #deliveries = 0;
  #pull: { readonly messages: StreamMessage[]; readonly end: () => void; isSilent: boolean } | null = null;

  constructor(bus: NatsBus, facts: ConsumerFacts) {
    this.#bus = bus;
    this.facts = facts;
    this.scanned = facts.after;
    this.#batchMax = Math.min(MESSAGES_MAX, facts.batchMax ?? Infinity);
    this.#subscriptions = [
      bus.subscribe(facts.inbox, (message) => this.#heard(message)),
      bus.onStatus(() => this.close('the connection was interrupted')),
    ];
  }

  /** What arrives before a fault is valid. With both `no_wait` and `expires`, the server waits only for the first message. */
  async pull(): Promise<StreamMessage[]> {
    const messages: StreamMessage[] = [];
    if (this.fault !== null) return messages;
    const ended = new Promise<void>((end) => (this.#pull = { messages, end, isSilent: true }));
    const request = {
      batch: this.#batchMax,
      max_bytes: Math.max(BYTES_MIN, 2 * this.#bus.payloadBytesMax),
      no_wait: true,
      expires: EXPIRES_MS * NANOSECONDS,
      idle_heartbeat: HEARTBEAT_MS * NANOSECONDS,
    };
    const { pullSubject: subject, inbox } = this.facts;
    if (!this.#bus.publish({ subject, data: Buffer.from(JSON.stringify(request)) }, inbox))
      this.close('not connected');
    // After a pause of this process, timers run before the messages that have arrived are read.
    const watch = setInterval(() => setImmediate(() => this.#checkSilence(messages)), SILENCE_MS);
    await ended;
    clearInterval(watch);
    this.usedAt = performance.now();
    return messages;
  }

  close(fault: string): void {
    this.fault ??= fault;
    for (const subscription of this.#subscriptions) subscription.close();
    this.#endPull();
  }

  #endPull(): void {
    this.#pull?.end();
    this.#pull = null;
  }

  #checkSilence(messages: readonly StreamMessage[]): void {
    if (this.#pull?.messages !== messages) return;
    if (this.#pull.isSilent && !this.#bus.isCongested) this.close('its consumer does not reply');
    else this.#pull.isSilent = true;
  }

  #heard(message: Incoming): void {
    const pull = this.#pull;
    // If this was a delivery, the number of the next one or of a heartbeat shows it.
    if (pull === null) return;
    this.hasAnswered = true;
    pull.isSilent = false;
    const position = positionOf(message.replyTo);
    if (position === null) this.#heardStatus(message, pull.messages.length);
    else if (position.delivery !== this.#deliveries + 1) this.close('a delivery was lost');
    else {
      const { sequence, time, nanos, backlog } = position;
      this.#deliveries += 1;
      // Older servers move a start that is beyond the end of their replica back to that end.
      if (sequence <= this.scanned) return this.close('its consumer is on a replica that is behind');
      this.#passOver(sequence - 1);
      this.scanned = sequence;
      this.pending = backlog;
      const { subject, headers, data } = message;
      if (pull.messages.push({ subject, sequence, time, nanos, headers, data }) === this.#batchMax)
        this.#endPull();
    }
  }

  #passOver(last: number): void {
    if (!(last > this.scanned)) return;
    if (!this.facts.hasFilter) this.gaps.push({ first: this.scanned + 1, last });
    this.scanned = last;
  }

  #heardStatus(message: Incoming, received: number): void {
    const code = statusOf(message);
    const { headers } = message;
    if (code === status.heartbeat) {
      if (Number(headers['Nats-Last-Consumer']) !== this.#deliveries)
        return this.close('a delivery was lost');
      // This is how far the consumer itself has looked. The stream's last sequence would not do, since a replica may be behind.
      this.#passOver(Number(headers['Nats-Last-Stream']));
      this.pending = 0;
      return;
    }
    const missing = code === status.conflict ? headers['Nats-Pending-Messages'] : undefined;
    // Only newer servers confirm a complete batch, so that pull has ended by its count, and this may be the next one already.
    if (missing === '0') return;
    const hasAllBytes = missing !== undefined && received > 0;
    if (code === status.noMessages || code === status.expired || hasAllBytes) this.#endPull();
    else this.close(`its consumer answered with status ${code}`);
  }
}
