/**
 * Follows a fleet's stream over the bus's link, with one consumer at a time. Like the real follower, it resumes with a new
 * consumer after a reconnect, and stops if the bus closes, the stream is missing, or the stream ends before the last entry
 * read.
 */
import type { LedgerFollower, Subscription, StreamEnd } from '../../ports.ts';
import type { SimulatedBus } from './bus.ts';
import type { SimulatedLedger } from './ledger.ts';
import type { Link } from '../engine/link.ts';
import type { SimulatedProcess } from '../engine/process.ts';
import type { Consumer, StoredEntry } from './stream.ts';

const LATE_MS = { min: 1, max: 5_000 };
/** A consumer that is silent for this long, heartbeats included, is replaced. */
const SILENCE_MS = 2_500;

export class SimulatedFollower implements Subscription {
  readonly #process: SimulatedProcess;
  readonly #bus: SimulatedBus;
  readonly #ledger: SimulatedLedger;
  readonly #queries: LedgerFollower;
  readonly #status: Subscription;
  #next: number;
  /** The current consumer. Messages from earlier ones are ignored. */
  #consumer: Consumer | null = null;
  #isClosed = false;

  constructor(of: {
    process: SimulatedProcess;
    bus: SimulatedBus;
    ledger: SimulatedLedger;
    from: number;
    queries: LedgerFollower;
  }) {
    this.#process = of.process;
    this.#bus = of.bus;
    this.#ledger = of.ledger;
    this.#queries = of.queries;
    this.#next = Math.max(1, of.from);
    this.#status = of.bus.onStatus((status) => {
      if (status === 'online') this.#start();
      else if (status === 'offline') this.#consumer = null;
      else if (status === 'closed') this.#stop('the bus is closed');
    });
    this.#start();
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#status.close();
    const consumer = this.#consumer;
    if (consumer !== null) this.#bus.link?.send(() => this.#ledger.stream.release(consumer));
    this.#consumer = null;
  }

  #start(): void {
    const { link } = this.#bus;
    if (this.#isClosed || link === null || !this.#process.isAlive) return;
    const from = this.#next;
    const consumer = this.#consumerOn(link);
    this.#consumer = consumer;
    link.send(() => {
      const { exists, stream } = this.#ledger;
      if (!exists) this.#refuse(link, consumer, { reason: 'stream not found', end: 'missing' });
      else if (stream.last < from - 1) {
        const reason = `the stream ends at ${stream.last}, and entry ${from - 1} has been read`;
        this.#refuse(link, consumer, { reason, end: stream.last });
      } else if (link.isBrokerOpen) {
        const { last } = stream;
        link.toClient.send(() => {
          if (this.#consumer === consumer) this.#queries.begun?.(last);
        });
        stream.consume(from, consumer);
      }
    });
  }

  /** Creates the broker's side of a consumer. */
  #consumerOn(link: Link): Consumer {
    const { scheduler, faults } = this.#process.laws;
    let lateUntilMs = -1;
    const hear = (entry: StoredEntry): void => {
      if (!link.isBrokerOpen) return this.#ledger.stream.release(consumer);
      if (faults.strikes('followerStops')) {
        this.#ledger.stream.release(consumer);
        return this.#refuse(link, consumer, { reason: 'the consumer was deleted' });
      }
      if (faults.strikes('followerLate')) {
        lateUntilMs = Math.max(lateUntilMs, scheduler.now + faults.within('followerLate', LATE_MS));
      }
      const send = (): void => link.toClient.send(() => this.#heard(consumer, entry));
      if (lateUntilMs < scheduler.now) send();
      else scheduler.at(lateUntilMs, send);
    };
    const gone = (): void => {
      scheduler.after(SILENCE_MS, () => link.toClient.send(() => this.#replace(consumer)));
    };
    const consumer: Consumer = { hear, gone };
    return consumer;
  }

  #refuse(link: Link, consumer: Consumer, why: { readonly reason: string; readonly end?: StreamEnd }): void {
    link.toClient.send(() => {
      if (this.#consumer === consumer) this.#stop(why.reason, why.end);
    });
  }

  #replace(consumer: Consumer): void {
    if (this.#consumer === consumer) this.#start();
  }

  #heard(consumer: Consumer, entry: StoredEntry): void {
    if (this.#consumer !== consumer || entry.sequence < this.#next) return;
    this.#next = entry.sequence + 1;
    this.#process.laws.trace.record(this.#process.hostId, `follows ${entry.sequence}`);
    this.#queries.entry(entry.sequence, entry.data.slice());
  }

  #stop(reason: string, end?: StreamEnd): void {
    if (this.#isClosed) return;
    this.close();
    this.#process.laws.trace.record(this.#process.hostId, `follower stopped: ${reason}`);
    this.#queries.stopped(reason, end);
  }
}
