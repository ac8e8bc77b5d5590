/**
 * Follows the ledger with an ephemeral push consumer. The library's ordered consumer monitors heartbeats by the wall clock and
 * retries indefinitely; this one uses the Bus port and a monotonic clock, and reports when it gives up.
 *
 * A reader that may lag gets a pull consumer while the ledger is busy (`pull-batches.ts`), and a backlog in slices (`replay-pacer.ts`).
 *
 * Invariants:
 * - Entries are delivered in order and at most once: a sequence at or below the last delivered one is dropped.
 * - Any anomaly (a gap in consumer sequences, silence, a reconnect) starts a new push consumer at the next entry. The
 *   broker removes the old consumer once it has no subscriber.
 * - An entry that is too large for a leaf node breaks its link. So there a restart first asks for the next entry's size, and waits
 *   while that does not fit.
 * - A gap in *stream* sequences is passed on for the reader to detect (ledger rule 6 in docs/internals/design.md).
 */
import { backoffMs } from '../../lib/backoff.ts';
import type {
  Bus,
  Clock,
  Incoming,
  LedgerFollower,
  Outgoing,
  Random,
  Subscription,
  TimerHandle,
  StreamEnd,
} from '../../ports.ts';
import {
  callApi,
  numberAt,
  objectAt,
  whyNot,
  type ApiFault,
  type ApiOutcome,
  type SendRequest,
} from '../streams/jetstream-api.ts';
import { fence, type NatsLog } from '../log.ts';
import { statusOf } from '../bus/message.ts';
import {
  batchEndStatuses,
  BusyDetector,
  emptyPullsMax,
  pullPauseMs,
  pullRequest,
  pullSubject,
} from './pull-batches.ts';
import { ReplayPacer } from './replay-pacer.ts';
import { boundsOf } from '../streams/stream-bounds.ts';
import { positionOf, type DeliveryPosition } from '../streams/delivery.ts';

const heartbeatMs = 1_000;
const silenceMs = 2_500;
const watchMs = 500;
/** How long a consumer is kept while nothing answers: the largest entry at 64 kbit/s. */
const transferMsMax = 130_000;
const retryWaitMs = 100;
const retryWaitMsMax = 2_000;
/** The follower stops after this many consecutive consumers that deliver nothing: about half a minute. */
const attemptsMax = 20;
const abandonedAfterMs = 5_000;
const nanoseconds = 1_000_000;
/** Delivers the size of one entry, without its data. */
const sizeOnly = { headers_only: true, ack_policy: 'explicit', max_ack_pending: 1 };
/** Allowance for the headers of an entry. */
const headerBytes = 256;

export interface FollowerHost {
  readonly bus: Bus;
  /** Sends requests to JetStream's API. */
  readonly request: SendRequest;
  /** Sends a request to JetStream's API whose replies go to `inbox`. */
  readonly requestTo: (inbox: string, message: Outgoing) => void;
  readonly clock: Clock;
  readonly random: Pick<Random, 'next'>;
  readonly log: NatsLog;
  readonly stream: string;
  /** The largest entry that may be delivered. */
  readonly linkBytesMax: () => number;
  /** Called with a reason when the broker is silent or rejects the consumer, and with null when messages arrive. */
  readonly onFault: (reason: string | null) => void;
  /** Returns a new consumer name and its delivery subject. */
  readonly newConsumer: () => { readonly name: string; readonly inbox: string };
}

/** One consumer on the broker. Its messages are ignored once it has been replaced. */
interface Consumer {
  readonly name: string;
  readonly inbox: string;
  readonly delivery: Subscription;
  /** Number of entries received. The broker numbers deliveries from 1. */
  heard: number;
  isProbing?: boolean;
  isSizing?: boolean;
  /** Only for a pull consumer: the reader awaits an entry, so no pause follows the next batch. */
  isHurried?: boolean;
  /** Only for a pull consumer: `heard` at the latest request, and the number of empty answers in a row. */
  pull?: { readonly heard: number; readonly empty: number };
}

export class Follower {
  readonly #host: FollowerHost;
  readonly #reader: LedgerFollower;
  readonly #status: Subscription;
  readonly #pacer: ReplayPacer;
  #next: number;
  #consumer: Consumer | null = null;
  #attempts = 0;
  /** Replicas of the consumer. One is enough, but on a tiered account the consumer's replica count must have a tier. */
  #replicas = 1;
  #heardAt: number;
  #watchedAt: number;
  /** Starts the next consumer, or sends the next pull request. */
  #retry: TimerHandle | null = null;
  /** Null if the reader may not lag, during a switch to pulling, and after a switch has failed. */
  #busy: BusyDetector | null;
  #watch: TimerHandle;
  #isClosed = false;

  constructor(host: FollowerHost, from: number, reader: LedgerFollower) {
    this.#host = host;
    this.#reader = reader;
    this.#pacer = new ReplayPacer(host.clock);
    this.#next = Math.max(1, from);
    this.#busy = reader.mayLag === true ? new BusyDetector(host.clock) : null;
    this.#heardAt = this.#watchedAt = host.clock.now();
    this.#status = host.bus.onStatus((status) => {
      if (status === 'online') this.#start();
      else if (status === 'closed') this.#stop('the bus is closed');
      else if (status === 'offline') this.#abandon();
    });
    this.#watch = host.clock.setTimeout(() => this.#watchSilence(), watchMs);
    if (host.bus.isOnline) this.#start(false);
  }

  close(): void {
    this.#isClosed = true;
    this.#abandon();
    this.#status.close();
    this.#host.clock.clearTimeout(this.#watch);
  }

  /** The next batch may hold only what was written before, so the request after it is sent without a pause too. */
  hurry(): void {
    const consumer = this.#consumer;
    if (consumer?.pull === undefined) return;
    consumer.isHurried = true;
    if (this.#retry === null) return;
    this.#host.clock.clearTimeout(this.#retry);
    this.#retry = null;
    this.#pull(consumer, 0);
  }

  #start(isSizing = this.#host.linkBytesMax() < Infinity): void {
    this.#abandon();
    this.#attempts += 1;
    if (this.#attempts > attemptsMax) {
      this.#stop(`${attemptsMax} consecutive consumers delivered nothing`);
      return;
    }
    const { name, inbox } = this.#host.newConsumer();
    const consumer = this.#listen(name, inbox);
    consumer.isSizing = isSizing;
    this.#create(name, { ...pushConfig(inbox), ...(isSizing && sizeOnly) }, (outcome) => {
      if (this.#consumer === consumer) this.#created(consumer, outcome);
    });
  }

  #listen(name: string, inbox: string): Consumer {
    const delivery = this.#host.bus.subscribe(inbox, (message) => {
      if (this.#consumer !== consumer) return;
      const entry = positionOf(message.replyTo);
      const isBacklog = this.#reader.mayLag === true && entry !== null && entry.backlog > 0;
      if (entry !== null && consumer.isSizing === true) this.#sized(Number(message.headers['Nats-Msg-Size']));
      else this.#pacer.add(() => this.#heard(consumer, message, entry), isBacklog);
    });
    const consumer: Consumer = { name, inbox, delivery, heard: 0 };
    this.#consumer = consumer;
    this.#heardAt = this.#host.clock.now();
    return consumer;
  }

  #sized(bytes: number): void {
    const { linkBytesMax, onFault } = this.#host;
    if (bytes + headerBytes <= linkBytesMax()) return this.#start(false);
    onFault(`its next entry has ${bytes} bytes, which exceeds the max_payload of this leaf node; raise it`);
    // Asks again at the slowest pace, and never gives up: a new follower would break the link again.
    this.#attempts = attemptsMax / 2;
    this.#startLater();
  }

  #create(name: string, push: object, done: (outcome: ApiOutcome) => void): void {
    const { request, stream } = this.#host;
    const config = { ...consumerConfig(name, this.#next), ...push, num_replicas: this.#replicas };
    const body = { stream_name: stream, action: 'create', config };
    callApi(request, { verb: `CONSUMER.CREATE.${stream}.${name}`, body }, done);
  }

  /** The push consumer is kept until its successor exists, so a missing permission or a consumer limit delays no entry. */
  #switchToPull(pushing: Consumer): void {
    const { request, stream, newConsumer } = this.#host;
    const busy = this.#busy;
    this.#busy = null;
    // A push consumer answers with an error, which shows that pulling is permitted.
    const trial = { subject: pullSubject(stream, pushing.name), data: pullRequest, timeoutMs: silenceMs };
    request(trial, ({ kind }) => {
      if (kind !== 'reply' || this.#isClosed) return;
      const { name, inbox } = newConsumer();
      this.#create(name, {}, (outcome) => {
        if (outcome.kind !== 'answer') return;
        this.#busy = busy;
        if (this.#consumer !== pushing) return;
        this.#abandon();
        this.#pull(this.#listen(name, inbox), 0);
      });
    });
  }

  #pull(consumer: Consumer, empty: number): void {
    const { requestTo, stream } = this.#host;
    consumer.pull = { heard: consumer.heard, empty };
    requestTo(consumer.inbox, { subject: pullSubject(stream, consumer.name), data: pullRequest });
  }

  #pullEnded(consumer: Consumer, { heard, empty }: NonNullable<Consumer['pull']>, status: number): void {
    if (!batchEndStatuses.includes(status) || empty >= emptyPullsMax) this.#start();
    else if (consumer.heard === heard) this.#pull(consumer, empty + 1);
    else if (consumer.isHurried === true) {
      consumer.isHurried = false;
      this.#pull(consumer, 0);
    } else
      this.#retry ??= this.#host.clock.setTimeout(() => {
        this.#retry = null;
        this.#pull(consumer, 0);
      }, pullPauseMs);
  }

  #created(consumer: Consumer, outcome: ApiOutcome): void {
    if (outcome.kind === 'fault' && outcome.fault === 'streamMissing') this.#stop(outcome.reason, 'missing');
    else if (outcome.kind === 'noAnswer') {
      // The consumer may exist anyway, with the reply queued behind its entries. If not, the silence check replaces it.
      if (consumer.heard === 0) this.#host.onFault(outcome.reason);
      this.#checkStreamEnd(consumer);
    } else if (outcome.kind === 'fault' && outcome.fault === 'noTier')
      this.#matchStreamReplicas(consumer, outcome);
    else if (outcome.kind !== 'answer') this.#failed(outcome);
    else {
      this.#heardAt = this.#host.clock.now();
      this.#checkStreamEnd(consumer);
    }
  }

  #failed(outcome: Exclude<ApiOutcome, { kind: 'answer' }>): void {
    this.#host.onFault(whyNot(outcome));
    this.#startLater();
  }

  /** The account has no tier for this consumer's replica count, so retry with the stream's. */
  #matchStreamReplicas(consumer: Consumer, refusal: ApiFault): void {
    const { request, stream } = this.#host;
    callApi(request, { verb: `STREAM.INFO.${stream}` }, (info) => {
      if (this.#consumer !== consumer) return;
      const replicas =
        info.kind === 'answer' ? numberAt(objectAt(info.body, 'config'), 'num_replicas') : null;
      if (replicas === null || replicas === this.#replicas) this.#failed(refusal);
      else {
        this.#replicas = replicas;
        this.#start();
      }
    });
  }

  /** Detects a stream that was recreated or lost its tail, which would leave the consumer waiting indefinitely. */
  #checkStreamEnd(consumer: Consumer): void {
    const { request, stream } = this.#host;
    const read = this.#next - 1;
    callApi(request, { verb: `STREAM.INFO.${stream}` }, (outcome) => {
      const bounds = boundsOf(outcome);
      if (this.#consumer !== consumer || bounds.kind === 'unavailable') return;
      if (bounds.last >= read)
        fence(this.#host.log, 'ledger follower', () => this.#reader.begun?.(bounds.last));
      else this.#stop(`the stream ends at ${bounds.last}, and entry ${read} has been read`, bounds.last);
    });
  }

  #heard(consumer: Consumer, message: Incoming, entry: DeliveryPosition | null): void {
    this.#heardAt = this.#host.clock.now();
    this.#attempts = 0;
    this.#host.onFault(null);
    if (entry === null && consumer.pull !== undefined)
      this.#pullEnded(consumer, consumer.pull, statusOf(message));
    else if (entry === null) this.#heardControl(consumer, message);
    else if (entry.delivery !== consumer.heard + 1) this.#start();
    else {
      consumer.heard += 1;
      if (entry.sequence < this.#next) return;
      this.#next = entry.sequence + 1;
      const arrival = { bytes: message.data.length, backlog: entry.backlog };
      if (consumer.pull === undefined && this.#busy?.isBusyAfter(arrival) === true)
        this.#switchToPull(consumer);
      fence(this.#host.log, 'ledger follower', () => this.#reader.entry(entry.sequence, message.data));
    }
  }

  /** Answers flow control, and detects lost messages from the delivery count in an idle heartbeat. */
  #heardControl(consumer: Consumer, message: Incoming): void {
    if (message.replyTo !== null) {
      if (isFlowControl(message.replyTo)) message.respond(new Uint8Array(0));
      return;
    }
    const stalled = message.headers['Nats-Consumer-Stalled'];
    if (stalled !== undefined && isFlowControl(stalled))
      this.#host.bus.publish({ subject: stalled, data: new Uint8Array(0) });
    const sent = message.headers['Nats-Last-Consumer'];
    if (sent !== undefined && Number(sent) !== consumer.heard) this.#start();
  }

  #watchSilence(): void {
    const now = this.#host.clock.now();
    // After a pause of this process, messages from the broker may still be waiting to be read.
    const wasPaused = now - this.#watchedAt > 2 * watchMs;
    this.#watchedAt = now;
    this.#watch = this.#host.clock.setTimeout(() => this.#watchSilence(), watchMs);
    if (wasPaused) this.#heardAt = Math.max(this.#heardAt, now - heartbeatMs);
    if (this.#consumer !== null && now - this.#heardAt > silenceMs) this.#probe(this.#consumer);
  }

  /**
   * A large entry may be on its way over a slow link, and a new consumer would send it again. The reply to a request
   * queues behind that entry, so a consumer is replaced only if it is still silent when a reply has arrived.
   */
  #probe(consumer: Consumer): void {
    const { request, stream, clock, bus, onFault } = this.#host;
    if (consumer.isProbing === true || bus.isCongested) return;
    consumer.isProbing = true;
    const heardAt = this.#heardAt;
    callApi(request, { verb: `STREAM.INFO.${stream}` }, (outcome) => {
      consumer.isProbing = false;
      if (this.#consumer !== consumer || this.#heardAt !== heardAt) return;
      if (outcome.kind === 'noAnswer' && clock.now() - heardAt < transferMsMax) onFault(outcome.reason);
      else this.#start();
    });
  }

  #startLater(): void {
    this.#abandon();
    const { random } = this.#host;
    const pace = { baseMs: retryWaitMs, maxMs: retryWaitMsMax };
    const waitMs = backoffMs({ ...pace, failures: this.#attempts, randomness: random.next() });
    this.#retry = this.#host.clock.setTimeout(() => {
      this.#retry = null;
      // If offline, the reconnect starts the consumer.
      if (this.#host.bus.isOnline) this.#start();
    }, waitMs);
  }

  #abandon(): void {
    this.#consumer?.delivery.close();
    this.#consumer = null;
    this.#pacer.clear();
    if (this.#retry !== null) this.#host.clock.clearTimeout(this.#retry);
    this.#retry = null;
  }

  #stop(reason: string, end?: StreamEnd): void {
    if (this.#isClosed) return;
    this.close();
    fence(this.#host.log, 'ledger follower', () => this.#reader.stopped(reason, end));
  }
}

function consumerConfig(name: string, from: number): Readonly<Record<string, unknown>> {
  return {
    name,
    deliver_policy: 'by_start_sequence',
    opt_start_seq: from,
    replay_policy: 'instant',
    ack_policy: 'none',
    max_deliver: 1,
    inactive_threshold: abandonedAfterMs * nanoseconds,
    mem_storage: true,
  };
}

function pushConfig(inbox: string): object {
  return { deliver_subject: inbox, flow_control: true, idle_heartbeat: heartbeatMs * nanoseconds };
}

/** Reply only to flow control subjects: a forged message could otherwise make the follower publish with its own permissions. */
function isFlowControl(subject: string): boolean {
  return subject.startsWith('$JS.FC.');
}
