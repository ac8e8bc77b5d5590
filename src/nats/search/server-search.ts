/**
 * Moves a process away from a NATS server that answers its clients but is cut off from its peers. From that server, the partition looks
 * like a fleet without a leader. So the process asks through a second connection to another server, and moves only if it gets an answer
 * there and then none on its own connection.
 *
 * A process that uses the ledger asks for the ledger first. If all electable agents are on the cut-off server, no leader could answer
 * anywhere until one of them has moved.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { given } from '../../domain/base/fields.ts';
import { backoffMs } from '../../lib/backoff.ts';
import type { Clock, Random } from '../../ports.ts';
import { subjectsOf } from '../../wire/subjects.ts';
import type { NatsBus } from '../bus/bus.ts';
import { RequestMux } from '../bus/request-mux.ts';
import type { ServerAddress } from '../connection/addresses.ts';
import type { NatsConnection } from '../connection/client.ts';
import { connectNats, type ReadyAddress } from '../connection/connection.ts';
import { ConnectionLimit } from '../connection/connection-limits.ts';
import type { ServerPool } from '../connection/server-pool.ts';
import type { NatsLedger } from '../ledger/ledger.ts';
import type { NatsLog } from '../log.ts';
import { inDomain, type SendRequest } from '../streams/jetstream-api.ts';
import type { LeaderContact } from './leader-contact.ts';
import { OtherServers } from './other-servers.ts';
import { reachesLeader, reachesLedger } from './probes.ts';

const checkMs = 1_000;
/** Longer than an ordinary election. */
const patienceMs = 3_000;
const pace = { baseMs: 2_000, maxMs: 30_000 };
/** A follower on a cut-off server may still get its consumer's heartbeats, so it has to ask. */
const ledgerCheckMs = 3_000;
/** How many addresses one search tries in order to connect to another server. */
const dialsMax = 3;

interface ServerSearchOptions {
  readonly address: ReadyAddress;
  readonly bus: NatsBus;
  readonly pool: ServerPool;
  readonly ledger: NatsLedger;
  readonly contact: LeaderContact;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: NatsLog;
}

export class ServerSearch {
  readonly #options: ServerSearchOptions;
  readonly #others: OtherServers;
  readonly #here: SendRequest;
  readonly #closing = new AbortController();
  #ledgerReachedAt: number;
  /** Null while the process misses neither the leader nor the ledger. */
  #next: { readonly at: number; readonly failures: number } | null = null;

  constructor(options: ServerSearchOptions) {
    this.#options = options;
    this.#others = new OtherServers(options.clock, options.pool);
    // On a server that is cut off, unanswered requests pile up. A probe that allowed for their transfer would wait for minutes.
    this.#here = (probe, done) => options.bus.request({ ...probe, isTimedAlone: true }, done);
    this.#ledgerReachedAt = options.clock.now();
    this.#run().catch((error: unknown) => {
      if (!this.#closing.signal.aborted)
        options.log.error({ err: error }, 'failed to search for another NATS server');
    });
  }

  /** Also ends a second connection, or its dial. */
  close(): void {
    this.#closing.abort();
  }

  async #run(): Promise<void> {
    const { bus, contact } = this.#options;
    for (;;) {
      await sleep(checkMs, null, { ref: false, signal: this.#closing.signal });
      this.#others.refresh(Math.max(contact.heardAt, this.#ledgerReachedAt));
      // On a congested link, the answers may be queued behind a transfer that a move would abort.
      if (bus.isOnline && !bus.isCongested) await this.#check();
    }
  }

  async #check(): Promise<void> {
    const { clock, random, contact } = this.#options;
    const begunAt = clock.now();
    if (contact.missedOn() === null && !(await this.#missesLedger())) this.#next = null;
    else if (this.#next === null) this.#next = { at: begunAt + patienceMs, failures: 0 };
    else if (clock.now() >= this.#next.at) {
      const failures = this.#next.failures + 1;
      await this.#search();
      this.#next = {
        at: clock.now() + backoffMs({ failures, ...pace, randomness: random.next() }),
        failures,
      };
    }
  }

  async #missesLedger(): Promise<boolean> {
    const { clock, ledger } = this.#options;
    if (!ledger.isInUse || clock.now() - this.#ledgerReachedAt < ledgerCheckMs) return false;
    const isReached = await this.#reachesLedger(this.#here);
    if (isReached) this.#ledgerReachedAt = clock.now();
    return !isReached;
  }

  async #search(): Promise<void> {
    const { address, bus, pool, ledger, log } = this.#options;
    const { serverId } = bus;
    const second = await this.#connectElsewhere();
    if (second === null) return;
    const { nc, server } = second;
    const mux = new RequestMux(nc, { log, ...given({ inboxPrefix: address.inboxPrefix }) });
    void nc.closed().then(() => mux.endAll({ kind: 'timeout' }));
    // A request throws if the second connection has been lost, which is no reason to move.
    const found = await this.#foundOnlyThrough(mux.request.bind(mux)).catch(() => null);
    mux.close();
    await nc.close();
    if (found === null || bus.serverId !== serverId || this.#closing.signal.aborted) return;
    log.warn(
      { from: pool.current?.listen, to: server.listen },
      `the ${found} answers only through another NATS server; moving there`,
    );
    pool.moveTo(server);
    // Ledger connections are reopened on the server of the bus, so they are closed once that has changed.
    const status = bus.onStatus(() => {
      status.close();
      ledger.closeConnections();
    });
  }

  /** Failures are not logged: the process already reports that it has no leader. */
  async #connectElsewhere(): Promise<{ readonly nc: NatsConnection; readonly server: ServerAddress } | null> {
    const { address, bus } = this.#options;
    const { signal } = this.#closing;
    let dials = 0;
    for await (const server of this.#others.inTurn()) {
      try {
        const nc = await connectNats(address, null, bus.roundTripMs, { only: server, signal });
        if (!nc.isClosed() && nc.info?.server_id !== bus.serverId) return { nc, server };
        await nc.close();
      } catch (error) {
        if (signal.aborted || error instanceof ConnectionLimit) break;
      }
      dials += 1;
      if (dials === dialsMax) break;
    }
    return null;
  }

  /** Asks here last, so that a leader which has only just been elected causes no move. */
  async #foundOnlyThrough(there: SendRequest): Promise<'ledger' | 'leader' | null> {
    const { ledger, contact } = this.#options;
    if (ledger.isInUse) {
      if (!(await this.#reachesLedger(there))) return null;
      if (!(await this.#reachesLedger(this.#here))) return 'ledger';
    }
    const subject = contact.missedOn();
    if (subject === null || !(await reachesLeader(there, subject))) return null;
    return (await reachesLeader(this.#here, subject)) || contact.missedOn() === null ? null : 'leader';
  }

  #reachesLedger(request: SendRequest): Promise<boolean> {
    const { fleet, jetstreamDomain } = this.#options.address;
    return reachesLedger(inDomain(request, jetstreamDomain), subjectsOf(fleet).stream);
  }
}
