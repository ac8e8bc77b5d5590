/**
 * The WebSocket `GET /coordination/events`: committed events from any retained position, plus uncommitted election events.
 * This file limits, pings and closes the sockets; `event-stream.ts` decides what each one is sent.
 *
 * A disallowed origin (403, from `auth.ts`) or an invalid query (400) is rejected with a problem document before the upgrade.
 */
import type { FastifyRequest } from 'fastify';
import type { Clock, Subscription } from '../../ports.ts';
import { Timeout, type ElectionNews, type ReadReplica } from '../../runtime/reads/index.ts';
import { hearsayJson } from './event-json.ts';
import type { EventLog } from './event-log.ts';
import { eventQueryOf, eventQuerySchema, type EventQuery } from './event-query.ts';
import { EventStream, type StreamLimits } from './event-stream.ts';
import { closeCodes, type Socket, type SocketRoute } from '../sockets/sockets.ts';
import { endBefore } from '../requests/reads.ts';
import type { Writes } from '../requests/writes.ts';

export const EVENTS_PATH = '/coordination/events';

/** Server-wide counters for `/metrics`. */
export interface SocketCounts {
  open: number;
  /** Events sent, over all sockets. */
  sent: number;
  /** Sockets closed for reading too slowly. */
  slow: number;
  /** Sockets rejected because there are too many, or because the replica is not caught up or is broken. */
  refused: number;
}

export interface EventLimits extends StreamLimits {
  readonly socketsMax: number;
  readonly pingIntervalMs: number;
  /** How long a new socket waits for the server to catch up with the ledger. */
  readonly catchUpWaitMs: number;
}

export interface EventsOptions {
  readonly readReplica: Pick<
    ReadReplica,
    'asOf' | 'isCaughtUp' | 'brokenBy' | 'ledgerNow' | 'reach' | 'restores' | 'state' | 'queries'
  >;
  readonly barrier: Writes['barrier'];
  readonly log: EventLog;
  readonly clock: Clock;
  /** Subscribes to uncommitted election events from an `ElectionWatch`. Called once. */
  readonly onNews: (listen: (news: ElectionNews) => void) => Subscription;
  readonly counts: SocketCounts;
  readonly limits?: Partial<EventLimits>;
}

const CATCH_UP_POLL_MS = 100;

const defaults: EventLimits = {
  bufferedBytesMax: 1_048_576,
  slowReaderMs: 5_000,
  socketsMax: 1_000,
  pingIntervalMs: 15_000,
  catchUpWaitMs: 10_000,
};

export function newSocketCounts(): SocketCounts {
  return { open: 0, sent: 0, slow: 0, refused: 0 };
}

export function eventsRoute(options: EventsOptions): SocketRoute {
  return {
    url: EVENTS_PATH,
    schema: {
      tags: ['events'],
      operationId: 'followEvents',
      summary: 'Stream events (WebSocket)',
      description: 'Upgrades to a WebSocket.',
      querystring: eventQuerySchema,
    },
    // Already validated by `preValidation`.
    validatorCompiler: () => () => true,
    preValidation: (request, _reply, done) => {
      const { readReplica } = options;
      const { indexed } = queryOf(request, readReplica);
      // Refuses a field that the type has never declared, which a replica that is behind cannot know.
      if (indexed !== null && readReplica.isCaughtUp) readReplica.queries.resolve(indexed);
      done();
    },
    advice: 'this is an event stream',
    sockets: new EventSockets(options),
  };
}

/** Throws `INVALID`. */
function queryOf(request: FastifyRequest, readReplica: EventsOptions['readReplica']): EventQuery {
  return eventQueryOf(request.query as Readonly<Record<string, unknown>>, readReplica.ledgerNow());
}

/** All event sockets of one server. */
class EventSockets {
  readonly #options: EventsOptions;
  readonly #limits: EventLimits;
  readonly #streams = new Set<EventStream>();
  readonly #subscriptions: readonly Subscription[];
  readonly #pingTimer: Timeout;
  #isClosed = false;

  constructor(options: EventsOptions) {
    this.#options = options;
    this.#pingTimer = new Timeout(options.clock);
    this.#limits = { ...defaults, ...options.limits };
    const { readReplica } = options;
    let { restores } = readReplica;
    this.#subscriptions = [
      options.log.onGrown(() => {
        if (restores !== readReplica.restores)
          for (const stream of this.#streams) if (stream.hasBegun) stream.closeAsRestored();
        restores = readReplica.restores;
        for (const stream of this.#streams) stream.read();
      }),
      options.onNews((news) => this.#tell(news)),
    ];
    this.#schedulePing();
  }

  add(socket: Socket, request: FastifyRequest): void {
    const { log, clock, readReplica, counts } = this.#options;
    const stream = new EventStream({
      socket,
      log,
      query: queryOf(request, readReplica),
      clock,
      limits: this.#limits,
      asOf: () => readReplica.asOf,
      onSent: () => {
        counts.sent += 1;
      },
      onSlow: () => {
        counts.slow += 1;
      },
    });
    if (this.#isClosed) {
      stream.close(closeCodes.goingAway, 'the server is closing');
      return;
    }
    if (this.#streams.size >= this.#limits.socketsMax) {
      this.#refuse(
        stream,
        `the limit of ${this.#limits.socketsMax} listeners is reached; try another server, or retry later`,
      );
      return;
    }
    this.#streams.add(stream);
    counts.open += 1;
    socket.once('close', () => {
      this.#streams.delete(stream);
      counts.open -= 1;
    });
    this.#begin(stream, request, clock.now() + this.#limits.catchUpWaitMs);
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    for (const each of this.#subscriptions) each.close();
    this.#pingTimer.clear();
    for (const stream of this.#streams) stream.close(closeCodes.goingAway, 'the server is closing');
  }

  #begin(stream: EventStream, request: FastifyRequest, patientUntil: number): void {
    const { readReplica, clock } = this.#options;
    if (readReplica.brokenBy !== null) this.#refuse(stream, 'this server cannot replicate the ledger');
    else if (readReplica.isCaughtUp) this.#beginIfWritten(stream, request);
    else if (clock.now() >= patientUntil) this.#refuse(stream, 'this server is still reading the ledger');
    else {
      clock.setTimeout(() => {
        if (!this.#isClosed && this.#streams.has(stream)) this.#begin(stream, request, patientUntil);
      }, CATCH_UP_POLL_MS);
    }
  }

  /** A position that is ahead of this replica comes from another server, or from before a restore. */
  #beginIfWritten(stream: EventStream, request: FastifyRequest): void {
    const { readReplica, barrier } = this.#options;
    const { sequence = 0, index } = queryOf(request, readReplica).since ?? {};
    // Unlike the id of an event, a bare sequence can also be meant as a point in the future.
    const mayBeFuture = index === Infinity && readReplica.restores + readReplica.state.restores.length === 0;
    endBefore(readReplica, mayBeFuture ? 0 : sequence, () => barrier(request)).then(
      (end) => (end === null ? stream.begin() : stream.closeAsRestored()),
      () => this.#refuse(stream, 'this server has not read the ledger up to `since`, and no leader replies'),
    );
  }

  #refuse(stream: EventStream, reason: string): void {
    this.#options.counts.refused += 1;
    stream.close(closeCodes.tryLater, reason);
  }

  #tell(news: ElectionNews): void {
    const { kind, ...item } = news;
    const { readReplica } = this.#options;
    const text = hearsayJson(kind, item, { term: item.term, at: readReplica.ledgerNow() });
    const about = { kind, type: null, agent: news.kind === 'election.started' ? news.agent : null };
    for (const stream of this.#streams) stream.tell(text, about);
  }

  /** Pings every socket periodically, or closes them all if the replica has broken. */
  #schedulePing(): void {
    const { readReplica } = this.#options;
    this.#pingTimer.set(this.#limits.pingIntervalMs, () => {
      for (const stream of this.#streams) {
        if (readReplica.brokenBy === null) stream.ping();
        else stream.close(closeCodes.internal, 'this server can no longer replicate the ledger');
      }
      this.#schedulePing();
    });
  }
}
