/**
 * The rows of `make bench` for workflows, actors and statecharts. Each is measured in a process of its own, because Restate and Temporal may
 * run only in a network namespace, and all contestants of a row must share one.
 */
import { startPrivateServer, type PrivateServer } from 'conclave';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { withCluster } from './cluster.ts';
import type { ConclaveOptions } from './contestants/conclave.ts';
import { PROCESSES } from './contestants/contestant.ts';
import { startDbos } from './contestants/dbos.ts';
import { startDurableConclave, type DurableConclave } from './contestants/durable-conclave.ts';
import { Missing } from './contestants/programs.ts';
import type { Release } from './contestants/release.ts';
import { startRestate, type RestateOptions } from './contestants/restate.ts';
import { startTemporal } from './contestants/temporal.ts';
import { SEATS } from './contestants/vote-types.ts';
import { startDelayingProxy, type DelayingProxy } from './delaying-proxy.ts';
import { isolatingPrefix } from './isolation.ts';
import { actorCallsOf, lateCallOf } from './measures/actor-calls.ts';
import { arrivalsOf } from './measures/arrivals.ts';
import { chatOf } from './measures/chat.ts';
import { conversationOf } from './measures/conversation.ts';
import type { DurablePace, DurableSides } from './measures/durable-turns.ts';
import { atMost, type Finding } from './measures/finding.ts';
import { httpSubmitsOf } from './measures/http-submits.ts';
import { fanOutOf, longWorkflowOf } from './measures/long-runs.ts';
import { leaderCpuOf, MANY_AGENTS, MANY_CLIENTS, manyClientsOf } from './measures/leader-cpu.ts';
import { coldInstancesOf, coldSettings, idleActorsOf, idleMachinesOf } from './measures/many-actors.ts';
import {
  ENTRY_SERVER,
  nearLeaderOf,
  nearOneServer,
  nearThreeServers,
  untilNear,
} from './measures/near-leader.ts';
import { hopsOf, delayedOf, roundTripOf } from './measures/network.ts';
import { panelSettings, panelsOf } from './measures/panels.ts';
import { roomOf } from './measures/room.ts';
import { sourceOf } from './measures/source.ts';
import { openInstancesOf, suspendedOf } from './measures/suspended.ts';
import { workflowDefaultsOf } from './measures/workflow-defaults.ts';
import { eventsOf, replicatedOf, workflowsOf } from './measures/workflows.ts';
import { inheritedFlags } from './processes.ts';
import type { Row } from './rows.ts';
import type { ContestantName } from './selection.ts';

export interface DurableRequest extends DurablePace {
  readonly row: Row;
  readonly contestants: readonly ContestantName[];
  readonly release: Release | null;
  /** The number of workflows that a fleet has run before its steps are measured. */
  readonly endedRuns: number;
  /** The number of actors that are too many to stay resident. */
  readonly actors: number;
  /** The number of suspended tasks. There are half as many open statecharts. */
  readonly suspended: number;
  /** The late turn of a conversation, and the usual number of a workflow's waits or children. */
  readonly turns: number;
  /** The late call to one actor. */
  readonly lateCall: number;
  /** The number of pages that follow one room. */
  readonly pages: number;
}

export interface DurableResults {
  readonly findings: Finding[];
  readonly rivals: string[];
  /** Why a rival was left out. */
  readonly skipped: string[];
}

const ROLE = 'durable-rows';

export async function measureDurableRow(request: DurableRequest): Promise<DurableResults> {
  const own = [
    process.execPath,
    ...inheritedFlags,
    fileURLToPath(import.meta.url),
    ROLE,
    JSON.stringify(request),
  ];
  const [command = '', ...words] = [...isolatingPrefix(), ...own];
  const child = spawn(command, words, { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] });
  const answers: DurableResults[] = [];
  child.on('message', (results: DurableResults) => answers.push(results));
  const [code] = (await once(child, 'close')) as [number | null];
  if (answers[0] === undefined) throw new Error(`the row ${request.row} ended with ${code}`);
  return answers[0];
}

interface FleetOptions extends Partial<ConclaveOptions> {
  /** It gets a fleet of its own. Default: none. */
  readonly baseline?: Release | null;
  /** Starts a Restate with these options. Default: none. */
  readonly restate?: RestateOptions;
}

/** Starts the contestants of one row, and collects its results. */
class DurableRun {
  readonly results: DurableResults = { findings: [], rivals: [], skipped: [] };
  readonly request: DurableRequest;
  readonly server: PrivateServer;
  #fleets = 0;

  constructor(request: DurableRequest, server: PrivateServer) {
    this.request = request;
    this.server = server;
  }

  async measure(): Promise<DurableResults> {
    await durableRows[this.request.row]?.(this, this.request);
    return this.results;
  }

  /** Null if it is not selected or not available. */
  async rival<Rival extends { readonly name: string }>(
    name: ContestantName,
    start: () => Promise<Rival>,
  ): Promise<Rival | null> {
    try {
      const rival = this.request.contestants.includes(name) ? await start() : null;
      if (rival !== null) this.results.rivals.push(rival.name);
      return rival;
    } catch (error) {
      if (!(error instanceof Missing)) throw error;
      this.results.skipped.push(error.message);
      return null;
    }
  }

  start(options: Partial<ConclaveOptions>): Promise<DurableConclave> {
    const { url, pid } = this.server;
    return startDurableConclave({ servers: url, pids: [pid], fleet: `fleet-${this.#fleets++}`, ...options });
  }

  async withSides(
    options: FleetOptions,
    run: (sides: DurableSides) => Promise<readonly Finding[]>,
  ): Promise<void> {
    const { baseline = null, restate: restateOptions, ...given } = options;
    const ours = await this.start(given);
    const releases = baseline === null ? [] : [await this.start({ ...given, release: baseline })];
    const restate =
      restateOptions === undefined ? null : await this.rival('restate', () => startRestate(restateOptions));
    this.results.findings.push(...(await run({ ours, releases, restate })));
    for (const side of [ours, ...releases, restate]) await side?.close();
  }

  /** `options` lead both contestants through the proxy. */
  async withProxy(run: (proxy: DelayingProxy, options: FleetOptions) => Promise<void>): Promise<void> {
    const proxy = await startDelayingProxy();
    await run(proxy, { servers: await delayedUrlOf(proxy, this.server.url), restate: { proxy } });
    await proxy.close();
  }
}

async function delayedUrlOf(proxy: DelayingProxy, url: string): Promise<string> {
  return `nats://127.0.0.1:${await proxy.portTo(Number(new URL(url).port))}`;
}

const besideBoth = ({ release }: DurableRequest): FleetOptions => ({ baseline: release, restate: {} });
const withIdleLeader = { agents: 1 + PROCESSES, hasIdleLeader: true };

const durableRows: Partial<Record<Row, (run: DurableRun, request: DurableRequest) => Promise<void>>> = {
  workflows: async (run, request) => {
    const dbos = await run.rival('dbos', startDbos);
    const temporal = await run.rival('temporal', startTemporal);
    const others = temporal?.forSteps ?? [];
    await run.withSides(besideBoth(request), (sides) => workflowsOf({ ...sides, dbos, others }, request));
    for (const rival of [dbos, temporal]) await rival?.close();
  },
  'workflow-defaults': (run, request) =>
    run.withSides({ agents: 1 }, ({ ours }) => workflowDefaultsOf(ours, request)),
  'long-workflow': (run, request) =>
    run.withSides(besideBoth(request), (sides) => longWorkflowOf(sides, request)),
  'fan-out': (run, request) => run.withSides({ restate: {} }, (sides) => fanOutOf(sides, request)),
  'http-submits': (run, request) =>
    run.withSides({ agents: 1 }, ({ ours }) => httpSubmitsOf(ours, run.server.url, request)),
  panels: async (run, request) => {
    const voters = { agents: SEATS.length, seats: SEATS, settings: panelSettings };
    const children = await run.start(voters);
    await run.withSides(voters, ({ ours }) => panelsOf({ panels: ours, children }, request));
    await children.close();
  },
  actors: async (run, request) => {
    const rival = await run.rival('temporal', startTemporal);
    const temporal = rival?.forCalls ?? null;
    await run.withSides(besideBoth(request), (sides) => actorCallsOf({ ...sides, temporal }, request));
    await rival?.close();
    await run.withSides({ agents: 1 }, ({ ours }) => lateCallOf(ours, request));
  },
  statecharts: (run, request) =>
    run.withSides(besideBoth(request), (sides) => eventsOf(sides, 'small', request)),
  'large-statecharts': (run, request) =>
    run.withSides(besideBoth(request), (sides) => eventsOf(sides, 'large', request)),
  'many-statecharts': (run, request) =>
    run.withSides(besideBoth(request), (sides) => idleMachinesOf(sides, request)),
  'many-actors': (run, request) =>
    run.withSides(besideBoth(request), (sides) => idleActorsOf(sides, request)),
  'cold-statecharts': (run, request) =>
    run.withSides({ ...besideBoth(request), settings: coldSettings }, (sides) =>
      coldInstancesOf(sides, request, 'small'),
    ),
  'cold-actors': (run, request) =>
    run.withSides({ ...besideBoth(request), settings: coldSettings }, (sides) =>
      coldInstancesOf(sides, request, 'methods'),
    ),
  'durable-replicas': (run, request) =>
    withCluster((servers) =>
      run.withSides({ servers, pids: [], replicas: 3, restate: { nodes: 3 } }, (sides) =>
        replicatedOf(sides, request),
      ),
    ),
  'leader-cpu': (run, request) => run.withSides(withIdleLeader, ({ ours }) => leaderCpuOf(ours, request)),
  'many-clients': async (run, request) => {
    const few = await run.start(withIdleLeader);
    await run.withSides({ ...withIdleLeader, agents: 1 + MANY_AGENTS, clients: MANY_CLIENTS }, ({ ours }) =>
      manyClientsOf({ few, many: ours }, request),
    );
    await few.close();
  },
  network: (run, request) =>
    run.withProxy(async (proxy, options) => {
      run.results.findings.push(await roundTripOf(proxy, request));
      for (const agents of [PROCESSES, 1]) {
        const layout = {
          name: agents === 1 ? 'one agent' : `${agents} agents`,
          targets: { workflow: atMost(1.7) },
        };
        await run.withSides({ ...options, agents, baseline: request.release }, (sides) =>
          delayedOf({ ...sides, proxy }, layout, request),
        );
      }
    }),
  arrivals: (run, request) =>
    run.withProxy((proxy, options) =>
      run.withSides({ ...options, baseline: request.release }, (sides) =>
        arrivalsOf({ ...sides, proxy }, request),
      ),
    ),
  crossings: (run, request) =>
    run.withProxy((proxy, options) =>
      run.withSides({ ...options, agents: 1 }, (sides) =>
        hopsOf({ ...sides, proxy }, { name: 'one agent', hops: { request: 8, workflow: 18 } }, request),
      ),
    ),
  'near-leader': (run, request) =>
    run.withProxy((proxy, options) =>
      run.withSides({ ...options, nearLeaders: [run.server.url, run.server.url] }, (sides) =>
        nearLeaderOf({ ...sides, proxy }, nearOneServer, request),
      ),
    ),
  'near-leader-replicas': (run, request) =>
    run.withProxy((proxy) =>
      withCluster(async (nearLeaders, cluster) => {
        const servers = await delayedUrlOf(proxy, cluster.urlOf(ENTRY_SERVER));
        const options = {
          servers,
          nearLeaders,
          pids: [],
          replicas: 3,
          restate: { nodes: 3, proxy },
        } as const;
        await run.withSides(options, async (sides) => {
          await untilNear(sides.ours, cluster);
          return nearLeaderOf({ ...sides, proxy }, nearThreeServers, request);
        });
      }, proxy),
    ),
  conversation: (run, request) => run.withSides({}, ({ ours }) => conversationOf(ours, request)),
  chat: (run, request) => run.withSides({}, ({ ours }) => chatOf(ours, request)),
  room: async (run, request) => {
    run.results.findings.push(...(await roomOf(run.server.url, request)));
  },
  source: async (run, request) => {
    run.results.findings.push(...(await sourceOf({ servers: run.server.url, fleet: 'source' }, request)));
  },
  suspended: async (run, request) => {
    const { release, suspended } = request;
    await run.withSides({ baseline: release }, (sides) => suspendedOf(sides, suspended, request));
    await run.withSides({ baseline: release }, (sides) => openInstancesOf(sides, suspended / 2));
  },
};

export function isDurableRow(row: Row): boolean {
  return row in durableRows;
}

const [role, given = ''] = process.argv.slice(2);
if (role === ROLE) {
  // Exiting ends the servers and agents that this process started.
  for (const event of ['SIGINT', 'SIGTERM', 'disconnect'] as const)
    process.once(event, () => process.exit(1));
  const server = await startPrivateServer({ binary: process.env['CONCLAVE_NATS_SERVER'] });
  const results = await new DurableRun(JSON.parse(given) as DurableRequest, server).measure();
  await server.stop();
  process.send?.(results, () => process.exit(0));
}
