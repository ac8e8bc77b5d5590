/** The running `agent` chart. Its getters read the state value directly, because they are called for every task. */
import { createActor, type ActorOptions, type ActorRefFrom } from 'xstate';
import type { AgentEvent, agentMachine } from '../../../../actors/agent.ts';
import { present } from '../../../lib/assert.ts';
import { nameOf } from '../../messaging/chart-record.ts';
import type { Level } from './occupancy.ts';

type AgentActor = ActorRefFrom<typeof agentMachine>;

/** A region's value is a string in a top-level leaf state. Such a string has none of these properties. */
interface Value {
  readonly lifecycle: {
    readonly online?: { readonly active?: Level; readonly joining?: string };
    readonly leaving?: 'draining' | 'goodbye';
  };
  readonly heartbeat: { readonly beating?: 'steady' | 'early' };
}

export class AgentChart {
  #actor: AgentActor | null = null;

  /** Separate from the constructor, because the parts that implement `logic` need this chart first. */
  create(logic: typeof agentMachine, options: ActorOptions<typeof agentMachine>): AgentActor {
    this.#actor = createActor(logic, options);
    return this.#actor;
  }

  start(): void {
    this.#actor?.start();
  }

  stop(): void {
    this.#actor?.stop();
  }

  /** Drops events once the chart has stopped: replies and connection events can still arrive. */
  send(event: AgentEvent): void {
    if (this.#isRunning) this.#actor?.send(event);
  }

  /** The state of the `lifecycle` region, such as `online.active.idle`. */
  get state(): string {
    return nameOf(this.#value.lifecycle);
  }

  get isJoining(): boolean {
    return this.#value.lifecycle.online?.joining !== undefined;
  }

  /** Null unless the agent is a connected member. */
  get level(): Level | null {
    return this.#value.lifecycle.online?.active ?? null;
  }

  get leaving(): 'draining' | 'goodbye' | null {
    return this.#value.lifecycle.leaving ?? null;
  }

  /** Null unless heartbeats are being sent. */
  get beating(): 'steady' | 'early' | null {
    return this.#isRunning ? (this.#value.heartbeat.beating ?? null) : null;
  }

  get #isRunning(): boolean {
    return this.#actor?.getSnapshot().status === 'active';
  }

  get #value(): Value {
    return present(this.#actor, 'the agent chart').getSnapshot().value as Value;
  }
}
