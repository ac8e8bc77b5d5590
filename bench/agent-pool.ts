/**
 * The agent processes of a benchmark. Their handlers do nothing, the first has the highest priority, and all exit with this
 * process.
 */
import type { JoinOptions } from 'conclave';
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { totalOf, type Tally } from './contestants/values.ts';
import { ask, endProcess, startProcess } from './processes.ts';
import type { Share } from './report/profile.ts';

/** An agent's resource usage. */
export interface Usage {
  readonly id: string;
  readonly isLeader: boolean;
  readonly cpuMs: number;
  /** The longest stall of its event loop since it joined, or since the previous usage. */
  readonly stallMsMax: number;
  readonly residentBytes: number;
  /** Peak resident memory. */
  readonly peakBytes: number;
  /** Heap in use. */
  readonly heapBytes: number;
  /** Buffers outside the heap. */
  readonly bufferBytes: number;
}

/** `heap` is `usage` after a garbage collection; `profile` starts a CPU profile and `profiled` ends it. */
export type Question = 'usage' | 'heap' | 'tally' | 'profile' | 'profiled';

export interface AgentPool {
  usages(question?: 'usage' | 'heap'): Promise<readonly Usage[]>;
  tally(): Promise<Tally>;
  /** CPU profile of each agent during `run`, in the order of `usages`. */
  profiled(run: () => Promise<unknown>): Promise<readonly (readonly Share[])[]>;
  /** Sends SIGKILL. Returns a function that starts a replacement and resolves when that has joined. */
  kill(id: string): Promise<() => Promise<void>>;
  /** Sends SIGSTOP. Only `kill` ends it. */
  freeze(id: string): void;
  end(): Promise<void>;
}

export interface AgentOptions extends JoinOptions {
  /** The main module of the previous release to run. Default: the working tree. */
  readonly library?: string | undefined;
  /** Runs the workflows and statecharts of the benchmark, instead of plain tasks. Default false. */
  readonly isDurable?: boolean | undefined;
  /** Runs only the source of the benchmark and its actors. Default false. */
  readonly hasSource?: boolean | undefined;
  /** It votes for this seat, and runs only the tasks of the benchmark's decisions. Default: none. */
  readonly seat?: string | undefined;
  /** It has no handlers. Default false. */
  readonly isIdle?: boolean;
}

export interface AgentPoolOptions extends Pick<
  AgentOptions,
  'settings' | 'replicas' | 'library' | 'isDurable' | 'hasSource'
> {
  readonly servers: string | readonly string[];
  readonly fleet: string;
  readonly agents: number;
  /** The seat of each agent. Default: none. */
  readonly seats?: readonly string[] | undefined;
  /** The first agent has no handlers, and no other may lead. Default false. */
  readonly hasIdleLeader?: boolean | undefined;
  /** Starts one more agent without handlers on each of these addresses, with `leadNearLedger`. No other may lead. Default: none. */
  readonly nearLeaders?: readonly string[] | undefined;
}

const program = fileURLToPath(new URL('./agent.js', import.meta.url));

/** The id of the agent on this one of `nearLeaders`. */
export function nearLeaderId(index: number): string {
  return `leader_${index}`;
}

/** Resolves when it has joined. */
export function startAgent(options: AgentOptions, nodeFlags?: readonly string[]): Promise<ChildProcess> {
  return startProcess(program, [JSON.stringify(options)], nodeFlags);
}

/** Resolves when all have joined. */
export async function startAgentPool({
  agents,
  hasIdleLeader,
  nearLeaders = [],
  seats,
  ...options
}: AgentPoolOptions): Promise<AgentPool> {
  const children = new Map<string, ChildProcess>();
  const priorities = new Map<string, number>();
  const idOf = (i: number): string => `agent_${i}`;
  const roleOf = (id: string): Partial<AgentOptions> => {
    const servers = nearLeaders.find((_, i) => nearLeaderId(i) === id);
    // The short tenure spares the benchmark a minute of waiting for the near agent.
    const settings = { ...options.settings, leadNearLedger: true, preemptTenureMs: 1_000 };
    if (servers !== undefined) return { isIdle: true, servers, settings };
    if (hasIdleLeader === true && id === idOf(0)) return { isIdle: true };
    return hasIdleLeader === true || nearLeaders.length > 0 ? { electable: false } : {};
  };
  const start = async (id: string, priority: number): Promise<void> => {
    priorities.set(id, priority);
    const seat = seats?.find((_, i) => idOf(i) === id);
    children.set(id, await startAgent({ ...options, ...roleOf(id), id, priority, seat }));
  };
  const childOf = (id: string): ChildProcess => {
    const child = children.get(id);
    if (child === undefined) throw new Error(`there is no ${id}`);
    return child;
  };
  const askAll = <T>(question: Question): Promise<readonly T[]> =>
    Promise.all(Array.from(children.values(), (child) => ask<T>(child, question)));
  const end = async (): Promise<void> => {
    for (const child of children.values()) if (child.connected) await endProcess(child);
  };
  try {
    for (const i of nearLeaders.keys()) await start(nearLeaderId(i), 0);
    // Start the first agent alone, so that it becomes leader unopposed.
    await start(idOf(0), agents);
    await Promise.all(Array.from({ length: agents - 1 }, (_, i) => start(idOf(i + 1), agents - i - 1)));
  } catch (error) {
    await end();
    throw error;
  }
  return {
    usages: (question = 'usage') => askAll(question),
    tally: async () => totalOf(await askAll<Tally>('tally')),
    profiled: async (run) => {
      await askAll('profile');
      await run();
      return askAll('profiled');
    },
    kill: async (id) => {
      const child = childOf(id);
      const ended = once(child, 'exit');
      child.kill('SIGKILL');
      await ended;
      return () => start(id, priorities.get(id) ?? 0);
    },
    freeze: (id) => {
      const child = childOf(id);
      // A stopped process would not notice that this one has ended.
      const kill = (): void => void child.kill('SIGKILL');
      process.once('exit', kill);
      child.once('exit', () => process.off('exit', kill));
      child.kill('SIGSTOP');
    },
    end,
  };
}
