/**
 * Simulates hundreds of electable agents that start together, lose their broker together, come and go, and lose their leader.
 * They share a few cores, so excess work in one delays the heartbeats of the others. No live agent may be declared dead, and no
 * task may lose an attempt unless its agent was killed.
 */
import { charts } from '../../../actors/table.ts';
import type { LedgerEvent } from '../../../src/domain/base/events.ts';
import { isEnded } from '../../../src/domain/base/state.ts';
import type { AttemptHandler } from '../../../src/runtime/agent/attempts/handler-context.ts';
import {
  Processor,
  SimulatedFleet,
  SimulatedWorld,
  type SeededRandom,
} from '../../../src/simulation/index.ts';
import { InvariantChecker } from './invariant-checker.ts';

export interface LargeFleetReport {
  /** The violations that were found. */
  readonly problems: readonly string[];
  readonly terms: number;
  /** Agents that the ledger says have died. */
  readonly deaths: number;
  /** Processes that were killed. */
  readonly killed: number;
  /** Virtual time until all had joined, and until all had reconnected after the broker outage. */
  readonly joinedMs: number;
  readonly backMs: number;
}

/** The CPU cost of one callback, as measured on an agent that receives heartbeats. */
const CALLBACK_MS = 0.1;
const CORES = 4;
const TASKS = 500;
const WORK_MS = { min: 1_000, max: 25_000 };
const BROKER_AWAY_MS = 15_000;
const CHURN_SECONDS = 20;
const POLL_MS = 50;

export async function runLargeFleet(seed: number, agents: number): Promise<LargeFleetReport> {
  const stage = new LargeFleet(seed);
  const joinedMs = await stage.start(agents);
  await stage.submit(TASKS);
  stage.world.broker.restart(BROKER_AWAY_MS);
  await stage.world.advance(BROKER_AWAY_MS);
  const backMs = await stage.until('all are back', () => stage.isWhole, 10_000);
  for (let second = 0; second < CHURN_SECONDS; second += 1) await stage.churn(second);
  await stage.loseLeader();
  await stage.until('all tasks have ended', () => stage.isDone, 60_000);
  // Long enough for a false death to show.
  await stage.world.advance(10_000);
  const { counts, term } = stage.checker.state;
  const { problems } = stage.checker;
  return { problems, terms: term, deaths: counts.deaths, killed: stage.killed, joinedMs, backMs };
}

export class LargeFleet {
  readonly world: SimulatedWorld;
  readonly checker: InvariantChecker;
  killed = 0;
  readonly #fleet: SimulatedFleet;
  readonly #random: SeededRandom;
  readonly #cores = Array.from({ length: CORES }, () => new Processor({ callbackMs: CALLBACK_MS }));
  #joined = 0;

  constructor(seed: number) {
    this.world = new SimulatedWorld({ seed });
    this.#random = this.world.random('crowd');
    this.#fleet = new SimulatedFleet(this.world);
    this.checker = new InvariantChecker(this.#fleet, charts, (_, { events }) => {
      for (const event of events) this.#judge(event);
    });
  }

  /** There is one leader, and every running agent is an active member. */
  get isWhole(): boolean {
    const { nodes } = this.#fleet;
    return this.#fleet.leaders().length === 1 && [...nodes.values()].every(({ worker }) => worker.isActive);
  }

  get isDone(): boolean {
    return [...this.checker.state.tasks.values()].every(isEnded);
  }

  /** Starts all at once, and returns the time until they were active. */
  start(agents: number): Promise<number> {
    for (let i = 0; i < agents; i += 1) this.join();
    return this.until('all have joined', () => this.isWhole, 20_000);
  }

  join(): void {
    const core = this.#cores[this.#joined % CORES];
    this.#joined += 1;
    const id = `n${this.#joined}`;
    if (core !== undefined) this.world.host(id).runOn(core);
    this.#fleet.join(id, { slots: 4, handlers: { work: this.#handlerOn(id) } });
  }

  async submit(tasks: number): Promise<void> {
    const client = this.#fleet.client('client', 60_000);
    const batch = Array.from({ length: tasks }, () => ({ type: 'work', payload: null }));
    await this.world.settle(client.submitMany(batch));
  }

  /** Each second, two agents leave and two join. Every fourth departure is a kill. */
  async churn(second: number): Promise<void> {
    for (let i = 0; i < 2; i += 1) {
      this.#fleet.leave(this.#anybody());
      this.join();
    }
    if (second % 4 === 0) this.#kill(this.#anybody());
    await this.world.advance(1_000);
  }

  async loseLeader(): Promise<void> {
    const leader = this.#fleet.leaderHost();
    if (leader === null) this.checker.note('nobody leads');
    else this.#kill(leader);
    await this.until('another leads', () => this.#fleet.leaders().length === 1, 3_000);
  }

  /** Returns the time taken, and records a problem if it was too long. */
  async until(what: string, holds: () => boolean, withinMs: number): Promise<number> {
    const begunAt = this.world.now;
    while (!holds() && this.world.now - begunAt <= withinMs) await this.world.advance(POLL_MS);
    if (!holds()) this.checker.note(`not within ${withinMs} ms: ${what}`);
    return this.world.now - begunAt;
  }

  #kill(host: string): void {
    this.#fleet.kill(host);
    this.killed += 1;
  }

  #anybody(): string {
    const hosts = [...this.#fleet.nodes.keys()];
    return hosts[this.#random.below(hosts.length)] ?? '';
  }

  #judge(event: LedgerEvent): void {
    if (event.type === 'task.failed') this.checker.note(`a task failed: ${event.error.message}`);
    if (event.type !== 'member.died') return;
    const isAlive =
      this.#fleet.nodes.get(event.id)?.incarnation === this.checker.state.members.get(event.id)?.incarnation;
    if (isAlive) this.checker.note(`${event.id} is alive but was declared dead: it ${event.reason}`);
  }

  #handlerOn(host: string): AttemptHandler {
    return () => {
      const { clock } = this.world.host(host).ports(this.#fleet.name);
      return new Promise((resolve) => {
        clock.setTimeout(() => {
          resolve(null);
        }, this.#random.within(WORK_MS));
      });
    };
  }
}
