/** The Ledger port of one process. Each ledger connection has its own link; followers use the bus's. */
import type { Broker } from '../../domain/health/durability.ts';
import type { Ledger, LedgerFollower, OpenOutcome, Subscription } from '../../ports.ts';
import type { SimulatedBus } from './bus.ts';
import type { Cable } from '../engine/cable.ts';
import { SimulatedFollower } from './follower.ts';
import { SimulatedLedgerConnection, type ConnectionParts } from './ledger-connection.ts';
import type { Link } from '../engine/link.ts';

export interface LedgerParts extends ConnectionParts {
  readonly cable: Cable;
  readonly bus: SimulatedBus;
}

export class LedgerClient implements Ledger {
  readonly #parts: LedgerParts;
  readonly #open = new Set<Subscription>();
  #isClosed = false;
  #broker: Broker | null = null;

  constructor(parts: LedgerParts) {
    this.#parts = parts;
  }

  get broker(): Broker | null {
    return this.#broker;
  }

  /** The real adapter detects this through a silent consumer. */
  get trouble(): string | null {
    return this.#parts.ledger.stream.isSilent ? 'the stream has no leader' : null;
  }

  connect(done: (outcome: OpenOutcome) => void): void {
    const { process, cable, ledger } = this.#parts;
    const { scheduler, constants } = process.laws;
    let isOver = false;
    const end = (outcome: OpenOutcome): void => {
      if (isOver) return;
      isOver = true;
      scheduler.cancel(timeout);
      process.laws.trace.record(process.hostId, `ledger connection ${outcome.kind}`);
      if (outcome.kind !== 'opened') link?.closeByClient();
      done(outcome);
    };
    const unavailable = (reason: string): void => end({ kind: 'unavailable', reason });
    const timeout = scheduler.after(constants.answerTimeoutMs, () =>
      process.run(() => unavailable('no answer in time')),
    );
    let connection: SimulatedLedgerConnection | null = null;
    const lost = (reason: string): void =>
      connection === null ? unavailable(reason) : connection.lost(reason);
    const link: Link | null = cable.open({ process, lost });
    link?.send(() => {
      const answer = ledger.open();
      link.toClient.send(() => {
        if (answer === 'unavailable') unavailable('the stream has no leader');
        else if (answer !== 'ready') end({ kind: 'broken', error: answer });
        else if (this.#isClosed) unavailable('closed');
        else if (!isOver) {
          connection = new SimulatedLedgerConnection(this.#parts, link, () => {
            this.#broker = ledger.broker;
          });
          this.#open.add(connection);
          this.#broker = ledger.broker;
          end({ kind: 'opened', connection });
        }
      });
    });
  }

  follow(from: number, queries: LedgerFollower): Subscription {
    const { process, bus, ledger } = this.#parts;
    const follower = new SimulatedFollower({ process, bus, ledger, from, queries });
    this.#open.add(follower);
    return follower;
  }

  /** Closes every follower and connection. A connection that is still opening ends as `unavailable`. */
  close(): void {
    this.#isClosed = true;
    for (const one of this.#open) one.close();
    this.#open.clear();
  }
}
