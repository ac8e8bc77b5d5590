/** A server with only the event stream, for a fleet on a real nats-server, and a listener that records what it receives. */
import type { AddressInfo } from 'node:net';
import Fastify from 'fastify';
import { WebSocket, type ClientOptions } from 'ws';
import { settingsFrom } from '../../src/domain/settings/settings.ts';
import { guardOrigin } from '../../src/http/access/auth.ts';
import { EventLog, type EventLogOptions } from '../../src/http/events/event-log.ts';
import { eventsRoute, newSocketCounts, type EventLimits } from '../../src/http/events/event-socket.ts';
import { sendProblem } from '../../src/http/requests/problem.ts';
import { addSocketRoutes } from '../../src/http/sockets/sockets.ts';
import { realClock } from '../../src/nats/clock.ts';
import { openNatsPorts } from '../../src/nats/ports.ts';
import { ElectionWatch } from '../../src/runtime/reads/election-watch.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { ReadReplica } from '../../src/runtime/reads/read-replica.ts';
import { subjectsOf } from '../../src/wire/subjects.ts';
import { patientSettings } from './patient-settings.ts';
import { Caller } from '../../src/sdk/requests/caller.ts';
import { PATIENCE_MS } from './until.ts';

export interface EventServer {
  readonly url: string;
  readonly readReplica: ReadReplica;
  readonly log: EventLog;
  readonly counts: ReturnType<typeof newSocketCounts>;
  close(): Promise<void>;
}

export async function startEventServer(options: {
  readonly servers: string;
  readonly fleet: string;
  readonly kept?: Omit<EventLogOptions, 'readReplica'>;
  readonly limits?: Partial<EventLimits>;
  /** Called before the server has read any entry. */
  readonly beforeStart?: (parts: Pick<EventServer, 'readReplica' | 'log' | 'counts'>) => void;
}): Promise<EventServer> {
  const { servers, fleet, kept, limits = {} } = options;
  const ports = await openNatsPorts({
    servers,
    fleet,
    role: 'http',
    id: 'http',
    log: silentLog,
    mayCreate: false,
  });
  const subjects = subjectsOf(fleet);
  const readReplica = new ReadReplica({
    ...ports,
    subjects,
    settings: settingsFrom(patientSettings),
    log: silentLog,
  });
  const log = new EventLog({ readReplica, ...kept });
  const counts = newSocketCounts();
  const app = Fastify();
  app.setSerializerCompiler(() => JSON.stringify);
  app.setErrorHandler((error, request, reply) => sendProblem(reply, request, error));
  guardOrigin(
    app,
    {
      tokens: null,
      origins: ['https://allowed.example'],
      publicUrl: null,
    },
    silentLog,
  );
  const caller = new Caller({ ports, subjects, rejections: readReplica.rejections, timeoutMs: PATIENCE_MS });
  const route = eventsRoute({
    readReplica,
    log,
    clock: realClock,
    counts,
    limits,
    barrier: async () => (await caller.ask('barrier', {})).sequence,
    onNews: (onNews) =>
      new ElectionWatch({
        ...ports,
        subjects,
        rejections: readReplica.rejections,
        term: () => readReplica.state.term,
        onNews,
      }),
  });
  await addSocketRoutes(app, { clock: realClock, log: silentLog }, [route]);
  options.beforeStart?.({ readReplica, log, counts });
  readReplica.start();
  await app.listen({ port: 0, host: '127.0.0.1' });
  const { port } = app.server.address() as AddressInfo;
  return {
    url: `ws://127.0.0.1:${port}/coordination/events`,
    readReplica,
    log,
    counts,
    close: async () => {
      await app.close();
      caller.close();
      log.close();
      readReplica.close();
      await ports.close();
    },
  };
}

export interface Heard {
  readonly id?: string;
  readonly sequence?: number;
  readonly kind: string;
  readonly term?: number;
  readonly at?: number;
  readonly committed: boolean;
  readonly item?: Readonly<Record<string, unknown>>;
  readonly oldest?: string;
  readonly as_of?: { readonly sequence: number; readonly term: number };
  readonly resume?: string;
}

/** One connection. */
export class Listener {
  readonly socket: WebSocket;
  readonly heard: Heard[] = [];
  /** The close code and reason. */
  readonly ended: Promise<{ readonly code: number; readonly reason: string }>;
  pings = 0;
  readonly #watchers = new Set<() => void>();

  constructor(url: string, options: ClientOptions = {}) {
    this.socket = new WebSocket(url, options);
    this.socket.on('message', (data: Buffer) => {
      this.heard.push(JSON.parse(data.toString('utf8')) as Heard);
      this.#look();
    });
    this.socket.on('ping', () => {
      this.pings += 1;
      this.#look();
    });
    // The close event that follows handles it.
    this.socket.on('error', () => undefined);
    this.ended = new Promise((resolve) => {
      this.socket.on('close', (code, reason) => {
        resolve({ code, reason: reason.toString('utf8') });
      });
    });
  }

  /** Resolves when the condition holds after a message. */
  until(holds: (listener: this) => boolean): Promise<void> {
    return new Promise((resolve) => {
      const look = (): void => {
        if (!holds(this)) return;
        this.#watchers.delete(look);
        resolve();
      };
      this.#watchers.add(look);
      look();
    });
  }

  untilKind(kind: string, times = 1): Promise<void> {
    return this.until(({ heard }) => heard.filter((each) => each.kind === kind).length >= times);
  }

  /** Events of the ledger, by id. */
  get ids(): string[] {
    return this.heard.flatMap(({ id }) => id ?? []);
  }

  /** Drops the connection without a close frame. */
  drop(): void {
    this.socket.terminate();
  }

  #look(): void {
    for (const look of [...this.#watchers]) look();
  }
}
