/** Conclave as users run it: four agents, one of which leads, and a client. Also reports each process's cost per task. */
import type { Fleet, GivenSettings } from 'conclave';
import { readFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { startAgentPool, type AgentPool, type Usage } from '../agent-pool.ts';
import { moduleOf } from '../library.ts';
import { startProfile, type Share } from '../report/profile.ts';
import { PATIENCE_MS, PROCESSES, type Contestant } from './contestant.ts';
import type { Release } from './release.ts';
import { trafficOf, type Traffic } from './traffic.ts';
import { resultLengthFor, textLengthIn } from './values.ts';

const TYPE = 'work';
const CLOCK_TICKS_PER_SECOND = 100;

/** CPU time in milliseconds since each process started. */
export interface Costs {
  readonly leader: number;
  readonly agents: number;
  readonly client: number;
  /** Null if unknown. */
  readonly server: number | null;
}

export interface Conclave extends Contestant {
  readonly fleet: Fleet;
  /** All clients, of which `fleet` is the first. Each has a connection of its own. */
  readonly clients: readonly Fleet[];
  readonly pool: AgentPool;
  /** Submits background tasks without awaiting them. They run only when there is no other work. */
  leave(tasks: number): Promise<void>;
  /** Starts no task until `resume`. */
  pause(): Promise<void>;
  resume(): Promise<void>;
  /** The leader's usage after a garbage collection. */
  leader(): Promise<Usage>;
  costs(): Promise<Costs>;
  /** Bytes per task during `run`, which returns its number of tasks. */
  traffic(run: () => Promise<number>): Promise<Traffic>;
  /** CPU profiles of the leader, one other agent and the client during `run`. */
  profiled(run: () => Promise<unknown>): Promise<Readonly<Record<string, readonly Share[]>>>;
}

export interface ConclaveOptions {
  readonly fleet: string;
  readonly servers: string | readonly string[];
  /** Process ids of the nats-servers, where they are known. */
  readonly pids?: readonly number[];
  /** Default: `PROCESSES`. */
  readonly agents?: number;
  /** The first of them leads and has no handlers. Default false. */
  readonly hasIdleLeader?: boolean;
  /** The addresses of further agents that have no handlers, and alone may lead. Default: none. */
  readonly nearLeaders?: readonly string[];
  /** Default 1. Only calls to actors use more than the first. */
  readonly clients?: number;
  readonly replicas?: 1 | 3;
  readonly settings?: GivenSettings;
  /** Its agents run workflows and statecharts. Default false. */
  readonly isDurable?: boolean;
  /** Its agents run only a source and its actors. Default false. */
  readonly hasSource?: boolean;
  /** The seat of each agent, which then only takes part in decisions. Default: none. */
  readonly seats?: readonly string[];
  /** Spreads the tasks over this many groups, each limited to two at once. Default: plain tasks. */
  readonly groups?: number;
  /** The previous release, for agents and client alike. Default: the working tree. */
  readonly release?: Release;
}

export async function startConclave(options: ConclaveOptions): Promise<Conclave> {
  const { servers, pids = [], replicas = 1, settings = {}, groups, release } = options;
  const address = { servers, fleet: options.fleet };
  const pool = await startAgentPool({
    ...address,
    agents: options.agents ?? PROCESSES,
    replicas,
    // A fleet must not change its ledger format in the middle of a turn.
    settings: { formatDelayMs: 1, ...settings },
    library: release?.library,
    isDurable: options.isDurable,
    hasSource: options.hasSource,
    seats: options.seats,
    hasIdleLeader: options.hasIdleLeader,
    nearLeaders: options.nearLeaders,
  });
  const { connectFleet } = moduleOf('conclave', release?.library);
  const connect = (): Promise<Fleet> => connectFleet({ ...address, timeoutMs: PATIENCE_MS });
  const fleet = await connect();
  const clients = [fleet];
  while (clients.length < (options.clients ?? 1)) clients.push(await connect());
  await untilLatestFormat(fleet);
  if (groups !== undefined) await fleet.limit('tenant:*', { running: 2 });
  let made = 0;
  const taskOf =
    groups === undefined
      ? (payload: unknown) => ({ type: TYPE, payload })
      : (payload: unknown) => ({ type: TYPE, payload, group: `tenant:${made++ % groups}` });
  return {
    name: release?.name ?? 'Conclave',
    fleet,
    clients,
    pool,
    work: async (payloads) => {
      const tasks = payloads.map(taskOf);
      const [only] = tasks;
      const handles = tasks.length === 1 && only ? [await fleet.submit(only)] : await fleet.submitMany(tasks);
      const outcomes = await Promise.all(handles.map((handle) => handle.outcome()));
      const missed = outcomes.find(({ status }) => status !== 'completed');
      if (missed !== undefined) throw new Error(`a task is ${missed.status}`);
      if (outcomes.some(({ result }, i) => textLengthIn(result) !== resultLengthFor(payloads[i])))
        throw new Error('a result has not arrived whole');
    },
    tally: () => pool.tally(),
    leave: async (tasks) => {
      await fleet.submitMany(Array.from({ length: tasks }, () => ({ type: TYPE, priority: 1 })));
    },
    pause: () => fleet.pause(`type:${TYPE}`),
    resume: () => fleet.resume(`type:${TYPE}`),
    leader: async () => {
      const leader = (await pool.usages('heap')).find(({ isLeader }) => isLeader);
      if (leader === undefined) throw new Error('nobody leads');
      return leader;
    },
    costs: () => costsOf(pool, pids),
    traffic: (run) => trafficOf(address, run),
    profiled: async (run) => {
      const leads = (await pool.usages()).findIndex(({ isLeader }) => isLeader);
      const own = await startProfile();
      const found = await pool.profiled(run);
      const client = await own.end();
      const other = options.nearLeaders?.length ?? (leads === 0 ? 1 : 0);
      return { leader: found[leads] ?? [], 'another agent': found[other] ?? [], client };
    },
    close: async () => {
      for (const client of clients) await client.close();
      await pool.end();
    },
  };
}

async function untilLatestFormat(fleet: Fleet): Promise<void> {
  const deadline = performance.now() + PATIENCE_MS;
  for (;;) {
    const { format } = await fleet.status();
    if (format.current === format.latest) return;
    if (performance.now() > deadline) throw new Error(`fleet ${fleet.name} is not in its latest format`);
    await delay(50);
  }
}

async function costsOf(pool: AgentPool, pids: readonly number[]): Promise<Costs> {
  const usages = await pool.usages();
  const sum = (isLeader: boolean): number =>
    usages.filter((each) => each.isLeader === isLeader).reduce((total, { cpuMs }) => total + cpuMs, 0);
  const { user, system } = process.cpuUsage();
  const servers = pids.map(cpuMsOf);
  return {
    leader: sum(true),
    agents: sum(false),
    client: (user + system) / 1_000,
    server:
      servers.length === 0 || servers.includes(null)
        ? null
        : servers.reduce<number>((total, ms) => total + (ms ?? 0), 0),
  };
}

/** Reads `/proc`, so it works only on Linux. */
function cpuMsOf(pid: number): number | null {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    return ((Number(fields[11]) + Number(fields[12])) * 1_000) / CLOCK_TICKS_PER_SECOND;
  } catch {
    return null;
  }
}
