/**
 * The fixture for fleet behaviours: a simulated world, a fleet, a client and the invariant checker. A behaviour is a function of
 * the charts that the nodes run, so that it can also run with one transition removed.
 */
import { charts as wholeCharts } from '../../../actors/table.ts';
import type { Settings } from '../../../src/domain/settings/settings.ts';
import type { AgentId, TaskId } from '../../../src/domain/base/ids.ts';
import type { FleetState, Task } from '../../../src/domain/base/state.ts';
import { InvariantBroken } from '../../../src/lib/assert.ts';
import { silentLog, type Log } from '../../../src/runtime/messaging/log.ts';
import type { AttemptHandler } from '../../../src/runtime/agent/attempts/handler-context.ts';
import type { FleetNode, NodeCharts } from '../../../src/runtime/node.ts';
import type { Fleet } from '../../../src/sdk/fleet.ts';
import {
  SimulatedFleet,
  SimulatedWorld,
  type SimulatedAgentOptions,
  type SimulatedFleetOptions,
} from '../../../src/simulation/index.ts';
import { InvariantChecker, type EntrySink } from '../support/invariant-checker.ts';

export type Behaviour = (charts: NodeCharts, seed: number) => Promise<void>;
/** Behaviours by test title. */
export type Behaviours = Readonly<Record<string, Behaviour>>;

/** What the handler of `work` does with a task. */
export interface Script {
  /** How long it takes. */
  readonly ms?: number;
  /** The number of attempts that fail first. */
  readonly failures?: number;
  /** Ignores its abort signal. */
  readonly isUnresponsive?: boolean;
  /** Crashes its process after its duration. A new process starts at once. */
  readonly isFatal?: boolean;
}

export interface StageOptions {
  readonly settings?: Partial<Settings>;
  readonly rank?: SimulatedFleetOptions['rank'];
  /** Constants of the world, like the size of its ledgers. */
  readonly world?: Omit<ConstructorParameters<typeof SimulatedWorld>[0], 'seed'>;
  readonly log?: SimulatedFleetOptions['log'];
  readonly onEntry?: EntrySink;
}

const TICK_MS = 5;

export class Stage {
  readonly world: SimulatedWorld;
  readonly fleet: SimulatedFleet;
  readonly checker: InvariantChecker;
  readonly client: Fleet;
  /** Started and aborted attempts, as `host task/attempt`. */
  readonly started: string[] = [];
  readonly aborted: string[] = [];

  constructor(charts: NodeCharts, seed: number, options: StageOptions = {}) {
    const { settings = {}, rank, world = {}, log, onEntry } = options;
    this.world = new SimulatedWorld({ ...world, seed });
    this.fleet = new SimulatedFleet(this.world, {
      charts,
      settings,
      ...(rank === undefined ? {} : { rank }),
      ...(log === undefined ? {} : { log }),
    });
    this.checker = new InvariantChecker(this.fleet, wholeCharts, onEntry);
    this.client = this.fleet.client();
  }

  /** The fleet as the ledger has it. */
  get ledger(): FleetState {
    return this.checker.state;
  }

  /** Joins agents that have a handler for `work`, unless they bring their own. */
  join(agents: Readonly<Record<string, SimulatedAgentOptions>>): void {
    for (const [id, options] of Object.entries(agents)) {
      const handlers = { work: this.#worker(options.host ?? id) };
      this.fleet.join(id, { handlers, ...options });
    }
  }

  node(host: string): FleetNode {
    const node = this.fleet.nodes.get(host);
    if (node === undefined) throw new Error(`nothing runs on ${host}`);
    return node;
  }

  async run(ms: number): Promise<void> {
    await this.world.advance(ms);
    this.checker.inspect();
  }

  /** Advances time until the condition holds. */
  async until(what: string, holds: () => boolean, withinMs = 10_000): Promise<void> {
    const untilMs = this.world.now + withinMs;
    while (!holds()) {
      if (this.world.now >= untilMs) throw new Error(`not within ${withinMs} ms: ${what}`);
      await this.world.advance(TICK_MS);
    }
    this.checker.inspect();
  }

  ask<T>(promise: Promise<T>, withinMs = 20_000): Promise<T> {
    return this.world.settle(promise, { withinMs });
  }

  /** The refusal's code. */
  async refusalOf(promise: Promise<unknown>): Promise<string> {
    const outcome = this.ask(
      promise.then(
        () => 'no refusal',
        (error: unknown) => (error as { code?: string }).code ?? String(error),
      ),
    );
    return outcome;
  }

  /** Waits until this agent is the only leader, and every follower of the ledger knows it. */
  led(by: string, withinMs?: number): Promise<void> {
    const holds = (): boolean => {
      const leaders = this.fleet.leaders();
      return leaders.length === 1 && leaders[0]?.id === by && this.ledger.leader?.id === by;
    };
    return this.until(`${by} leads`, holds, withinMs);
  }

  /** Waits until the ledger's members have these states. */
  stand(states: Readonly<Record<string, string>>, withinMs?: number): Promise<void> {
    const holds = (): boolean => Object.entries(states).every(([id, state]) => this.member(id) === state);
    return this.until(`members are ${JSON.stringify(states)}`, holds, withinMs);
  }

  member(id: string): string {
    return this.ledger.members.get(id as AgentId)?.status ?? 'unknown';
  }

  task(id: string): Task {
    const task = this.ledger.tasks.get(id as TaskId);
    if (task === undefined) throw new Error(`the ledger has no task ${id}`);
    return task;
  }

  /** The leader's view of an agent, including suspicion. */
  async seen(id: string): Promise<{ state: string; activity: string | null }> {
    const agents = await this.ask(this.client.agents());
    const { state = 'unknown', activity = null } = agents.find((agent) => agent.id === id) ?? {};
    return { state, activity };
  }

  async submit(script: Script, more: object = {}): Promise<string> {
    return (await this.ask(this.client.submit({ type: 'work', payload: script, ...more }))).id;
  }

  becomes(id: string, status: string, withinMs?: number): Promise<void> {
    return this.until(`task ${id} is ${status}`, () => this.task(id).status === status, withinMs);
  }

  /** Waits until the host's process has ended with this code; null means a requested exit. */
  async ends(host: string, code: string | null, withinMs?: number): Promise<void> {
    await this.until(`${host} ends`, () => this.fleet.ended.has(host), withinMs);
    const why = this.fleet.ended.get(host);
    if (why !== code) throw new Error(`${host} ended with ${String(why)} and not ${String(code)}`);
    this.fleet.ended.delete(host);
  }

  /** Throws if an invariant was violated or a process ended unexpectedly. */
  over(): void {
    for (const [host, code] of this.fleet.ended) this.checker.note(`${host} ended: ${String(code)}`);
    if (this.checker.problems.length > 0) throw new Error(this.checker.problems.join('\n'));
  }

  #worker(host: string): AttemptHandler {
    return (task, { signal }) => {
      const { ms = 0, failures = 0, isUnresponsive = false, isFatal = false } = task.payload as Script;
      const { clock } = this.world.host(host).ports(this.fleet.name);
      this.started.push(`${host} ${task.id}/${task.attempt}`);
      return new Promise((resolve, reject) => {
        signal.addEventListener('abort', () => {
          this.aborted.push(`${host} ${task.id}/${task.attempt}`);
          if (!isUnresponsive) reject(new Error('told to stop'));
        });
        clock.setTimeout(() => {
          if (isFatal) this.fleet.revive(host);
          else if (task.attempt <= failures) reject(new Error(`attempt ${task.attempt} fails`));
          else resolve(`done by ${host}`);
        }, ms);
      });
    };
  }
}

/**
 * Defines a behaviour that runs on a fresh stage. It fails as soon as a process logs a broken invariant. Otherwise each next leader
 * would break it again, until the behaviour's wait ran out.
 */
export function play(options: StageOptions, run: (stage: Stage) => Promise<void>): Behaviour {
  return async (charts, seed) => {
    const error: Log['error'] = (fields) => {
      if (!('err' in fields) || !(fields.err instanceof InvariantBroken)) return;
      const broken = fields.err;
      // Thrown outside the process, which would catch it.
      stage.world.after(0, () => {
        throw broken;
      });
    };
    const stage = new Stage(charts, seed, { log: () => ({ ...silentLog, error }), ...options });
    await run(stage);
    stage.over();
  };
}

export function expectThat(holds: boolean, what: string): void {
  if (!holds) throw new Error(what);
}
