/**
 * Sets up the demo's scratch folder, nats-server, agents, assassin and client. However the demo ends, each is closed once, in
 * reverse order.
 */
import { closeSync, openSync } from 'node:fs';
import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import {
  ConclaveError,
  connectFleet,
  startHttpServer,
  startPrivateServer,
  type Fleet,
  type HttpServer,
  type PrivateServer,
} from 'conclave';
import { Children } from './children.ts';
import type { AgentOrders, AssassinOrders, Kill, Told } from './orders.ts';
import { plant, type Planted } from './planted.ts';

const fleetName = 'threat_hunt';
const logLinesShown = 20;

/** Every capability is held by several agents, so any one of them may die. */
const cast: readonly Pick<AgentOrders, 'id' | 'capabilities' | 'priority' | 'slots'>[] = [
  { id: 'hunter_1', capabilities: ['hashing', 'signature_matching'], priority: 50, slots: 3 },
  { id: 'hunter_2', capabilities: ['hashing', 'quarantine'], priority: 40, slots: 2 },
  { id: 'hunter_3', capabilities: ['hashing', 'signature_matching', 'quarantine'], priority: 30, slots: 4 },
  { id: 'hunter_4', capabilities: ['signature_matching', 'quarantine'], priority: 20, slots: 3 },
  { id: 'hunter_5', capabilities: ['hashing', 'signature_matching'], priority: 10, slots: 4 },
];

type Closer = () => Promise<void> | void;

export class Stage {
  readonly planted: Planted;
  readonly server: PrivateServer;
  readonly fleet: Fleet;
  /** URL of the console. */
  readonly page: string;
  readonly #children: Children;
  readonly #closers: Closer[];
  #kill: Kill | null = null;

  private constructor(parts: {
    planted: Planted;
    server: PrivateServer;
    fleet: Fleet;
    page: string;
    children: Children;
    closers: Closer[];
  }) {
    this.planted = parts.planted;
    this.server = parts.server;
    this.fleet = parts.fleet;
    this.page = parts.page;
    this.#children = parts.children;
    this.#closers = parts.closers;
  }

  /** The fleet's connection options. */
  get address(): { readonly servers: string; readonly fleet: string } {
    return { servers: this.server.url, fleet: fleetName };
  }

  /** The assassin's report, or null before the kill. */
  get kill(): Kill | null {
    return this.#kill;
  }

  /** Resolves when all agents are in the fleet. Closes what it has opened when it fails. */
  static async open(options: {
    readonly natsServer: string | undefined;
    readonly indicatorsFile: string;
    readonly keep: boolean;
    readonly signal: AbortSignal;
  }): Promise<Stage> {
    const closers: Closer[] = [];
    try {
      const planted = await plant();
      if (!options.keep) closers.push(() => rm(planted.folder, { recursive: true, force: true }));
      const server = await startPrivateServer({ binary: options.natsServer });
      closers.push(() => server.stop());
      const log = openSync(logIn(planted), 'a');
      closers.push(() => {
        closeSync(log);
      });
      const children = new Children(log);
      closers.push(() => children.close());
      const where = { servers: server.url, fleet: fleetName };
      const { indicatorsFile } = options;
      const scratch = planted.folder;
      await Promise.all(
        cast.map((role) => children.start('agent', { ...where, ...role, scratch, indicatorsFile }, options)),
      );
      const fleet = await connectFleet(where);
      closers.push(() => fleet.close());
      const http = await servePage(where);
      closers.push(() => http.close());
      return new Stage({ planted, server, fleet, page: http.url, children, closers });
    } catch (error) {
      await closeAll(closers);
      throw error;
    }
  }

  /** Starts the assassin, and resolves when it is ready. */
  async sendAssassin(afterCompleted: number, signal: AbortSignal): Promise<void> {
    const orders: AssassinOrders = { ...this.address, afterCompleted };
    const onTold = (told: Told): void => {
      if (told.kind === 'killed') this.#kill = told.kill;
    };
    await this.#children.start('assassin', orders, { signal, onTold });
  }

  /** Stops the agents gracefully, after which the ledger no longer changes. */
  async dismiss(): Promise<void> {
    await this.#children.dismiss();
  }

  /** The last lines of the agents' log, for diagnosing a failure. */
  async lastWords(): Promise<string> {
    const text = (await readFile(logIn(this.planted), 'utf8')).trimEnd();
    const lines = text.split('\n').slice(-logLinesShown);
    return text === '' ? '' : `The agents' last words:\n${lines.join('\n')}\n`;
  }

  async close(): Promise<void> {
    await closeAll(this.#closers);
  }
}

/** On its usual port, or on a free one if that is in use. */
async function servePage(where: { readonly servers: string; readonly fleet: string }): Promise<HttpServer> {
  try {
    return await startHttpServer(where);
  } catch (error) {
    if (!(error instanceof ConclaveError) || error.code !== 'CONFLICT') throw error;
    return startHttpServer({ ...where, port: 0 });
  }
}

function logIn(planted: Planted): string {
  return join(planted.folder, 'agents.log');
}

/** Runs every closer even if some fail, then throws their errors. */
async function closeAll(closers: Closer[]): Promise<void> {
  const problems: unknown[] = [];
  for (const closer of closers.splice(0).reverse()) {
    try {
      await closer();
    } catch (error) {
      problems.push(error);
    }
  }
  if (problems.length > 0) throw new AggregateError(problems, 'could not clean up');
}
