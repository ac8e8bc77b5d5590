/**
 * Supervises the agents of a chaos run, each behind its own proxies. Like a service manager, it restarts an agent that exits on
 * its own. A killed agent stays down until it is revived.
 */
import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { openSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import type { Settings } from '../../src/index.ts';
import { launchAgent, type AgentProcess, type Copy, type Start } from '../support/agent-process.ts';
import type { Place } from './network.ts';
import { noLinkFaults, type ProxyAddresses, type ProxyTargets, type LinkFaults } from './link-faults.ts';
import { orderHandlers } from '../archive/support/repeated-orders.ts';

export interface SupervisorOptions {
  readonly fleet: string;
  readonly seed: string;
  /** By agent id. The first has the highest priority. */
  readonly places: ReadonlyMap<string, Place>;
  readonly servers: ProxyTargets['servers'];
  readonly settings: Partial<Settings>;
  /** The folder for their logs. */
  readonly folder: string;
  /** Called whenever a handler starts. */
  readonly onStart: (start: Start) => void;
  /** Called with the agent's id whenever a process ends. */
  readonly onEnd: (id: string) => void;
}

const SLOTS = 50;
const handles = ['echo', 'flaky', 'slow', 'workflow', 'tally', 'account', ...Object.keys(orderHandlers)];
const RESTART_MS = 500;
const proxyProgram = fileURLToPath(new URL('../../dist/test/chaos/proxy-process.js', import.meta.url));

interface Member {
  readonly id: string;
  readonly place: Place;
  readonly proxies: ChildProcess;
  readonly urls: readonly string[];
  readonly priority: number;
  readonly output: number;
  process: AgentProcess | null;
  /** Killed, and not to be started again. */
  isDown: boolean;
  wallSkewMs: number;
}

export class AgentSupervisor {
  readonly #options: SupervisorOptions;
  readonly #members = new Map<string, Member>();
  /** Counts of the reasons for which agents exited on their own. */
  readonly ends = new Map<string, number>();
  #isOver = false;

  private constructor(options: SupervisorOptions) {
    this.#options = options;
  }

  /** Resolves when all have joined. */
  static async start(options: SupervisorOptions): Promise<AgentSupervisor> {
    const supervisor = new AgentSupervisor(options);
    const best = options.places.size;
    await Promise.all(
      [...options.places].map(([id, place], rank) => supervisor.#add(id, place, best - rank)),
    );
    const [first = '', ...others] = options.places.keys();
    // The first agent creates the ledger and leads.
    await supervisor.#join(first);
    await Promise.all(others.map((id) => supervisor.#join(id)));
    return supervisor;
  }

  get ids(): readonly string[] {
    return [...this.#options.places.keys()];
  }

  placeOf(id: string): Place {
    return this.#member(id).place;
  }

  async kill(id: string): Promise<void> {
    const member = this.#member(id);
    member.isDown = true;
    member.process?.signal('SIGKILL');
    await member.process?.ended;
  }

  /** May return before the agent has joined. */
  revive(id: string): void {
    this.#member(id).isDown = false;
    this.#launch(id);
  }

  signal(id: string, signal: 'SIGSTOP' | 'SIGCONT'): void {
    this.#member(id).process?.signal(signal);
  }

  setWallSkew(id: string, ms: number): void {
    const member = this.#member(id);
    member.wallSkewMs = ms;
    member.process?.setWallSkew(ms);
  }

  /** Applies to the agent's link to one server, or to all. */
  setLinkFaults(id: string, linkFaults: LinkFaults, server?: string): void {
    this.#member(id).proxies.send({ linkFaults, ...(server === undefined ? {} : { server }) });
  }

  /** Removes all faults. */
  heal(): void {
    for (const id of this.ids) {
      this.setLinkFaults(id, noLinkFaults);
      this.setWallSkew(id, 0);
      this.signal(id, 'SIGCONT');
      if (this.#member(id).isDown) this.revive(id);
    }
  }

  /** Each agent's copy of the state; null if it is ahead of the ledger or not running. */
  copies(): Promise<readonly (Copy | null)[]> {
    return Promise.all(
      [...this.#members.values()].map(async ({ process }) => (await process?.copy()) ?? null),
    );
  }

  async end(): Promise<void> {
    this.#isOver = true;
    for (const { process, proxies } of this.#members.values()) {
      process?.signal('SIGKILL');
      await process?.ended;
      proxies.disconnect();
    }
  }

  async #add(id: string, place: Place, priority: number): Promise<void> {
    const { seed, servers, folder } = this.#options;
    const { proxies, urls } = await startProxies(place, { seed: `${seed}/${id}`, servers });
    const output = openSync(join(folder, `${id}.log`), 'a');
    const rest = { process: null, isDown: false, wallSkewMs: 0 };
    this.#members.set(id, { id, place, proxies, urls, priority, output, ...rest });
  }

  /** On a busy machine an agent's first connection can time out. It is then restarted, like any agent that exits. */
  async #join(id: string): Promise<void> {
    this.#launch(id);
    for (;;) {
      const agent = this.#member(id).process;
      try {
        return await agent?.joined;
      } catch (error) {
        if (agent?.problem()?.code !== 'NO_NATS') throw error;
        await delay(RESTART_MS);
      }
    }
  }

  #member(id: string): Member {
    const member = this.#members.get(id);
    if (member === undefined) throw new Error(`there is no agent ${id}`);
    return member;
  }

  #launch(id: string): void {
    const member = this.#member(id);
    if (member.isDown || this.#isOver) return;
    const { fleet, settings, onStart } = this.#options;
    const { urls: servers, priority, wallSkewMs, output, place } = member;
    const about = { servers, fleet, id, priority, slots: SLOTS, replicas: 3, settings, wallSkewMs } as const;
    const agent = launchAgent({ ...about, handles }, { within: place.within, output, onStart });
    member.process = agent;
    // A failure to join shows up in the fleet's state.
    let hasJoined = false;
    agent.joined.then(
      () => (hasJoined = true),
      () => undefined,
    );
    void agent.ended.then(() => {
      this.#options.onEnd(id);
      if (member.isDown || this.#isOver) return;
      const code = agent.problem()?.code ?? 'no reason given';
      const why = hasJoined ? code : `${code} before it joined`;
      this.ends.set(why, (this.ends.get(why) ?? 0) + 1);
      setTimeout(() => {
        if (member.process === agent) this.#launch(id);
      }, RESTART_MS);
    });
  }
}

async function startProxies(
  { within }: Place,
  targets: ProxyTargets,
): Promise<{ readonly proxies: ChildProcess; readonly urls: readonly string[] }> {
  const [execPath, ...execArgv] = [...within, process.execPath];
  const proxies = fork(proxyProgram, [JSON.stringify(targets)], { execPath, execArgv });
  const [{ urls }] = (await once(proxies, 'message')) as [ProxyAddresses];
  return { proxies, urls };
}
