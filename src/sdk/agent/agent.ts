/**
 * The public handle of a fleet member. It depends only on ports, so it also runs in the simulation; `joinFleet` connects it to
 * NATS.
 */
import { errorOf, type Problem } from '../../domain/base/errors.ts';
import { shareOf } from '../../domain/base/share.ts';
import type { Log } from '../../runtime/messaging/log.ts';
import type { FleetNode } from '../../runtime/node.ts';
import { plain } from '../../wire/encoding/plain.ts';
import { checkNames } from '../../wire/validation/unknown-name.ts';
import type { Fleet } from '../fleet.ts';
import { profileFrom, type JoinOptions } from '../fleet/options.ts';
import type { Awaiter } from '../requests/awaiter.ts';

/** Properties that a running agent can change. Omitted ones keep their value. */
export type AgentChanges = Pick<JoinOptions, 'capabilities' | 'priority' | 'slots' | 'labels'>;

export class Agent {
  /** The agent's id in the fleet. */
  readonly id: string;
  /** A fleet client that shares this agent's connection. */
  readonly fleet: Fleet;
  /** Resolves when the agent has left. Rejects if it ended for another reason, such as `REPLACED` or `REMOVED`. */
  readonly ended: Promise<void>;
  readonly #node: FleetNode;
  readonly #log: Log;
  readonly #wait: Awaiter;
  readonly #whyEnded: () => Problem | null;

  /** @internal */
  constructor(parts: {
    node: FleetNode;
    fleet: Fleet;
    ended: Promise<void>;
    whyEnded: () => Problem | null;
    log: Log;
    wait: Awaiter;
  }) {
    this.id = parts.node.id;
    this.fleet = parts.fleet;
    this.ended = parts.ended;
    this.#node = parts.node;
    this.#log = parts.log;
    this.#wait = parts.wait;
    this.#whyEnded = parts.whyEnded;
  }

  /** Whether this agent believes that it leads. The value can be stale; the ledger then rejects this agent's writes. */
  get isLeader(): boolean {
    return this.#node.isLeader;
  }

  /** The latest term known to this agent, or 0 if none. */
  get term(): number {
    return this.#node.term;
  }

  /** State of the agent's statechart. */
  get state(): string {
    return this.#node.worker.state;
  }

  /** The agent's health, 0–1, set by your program. It affects elections, votes weighted by health, and the fleet's health. */
  set health(value: number) {
    this.#node.condition.health = this.#shareFor('health', value);
    this.#node.worker.heartbeatTimer.soon();
  }

  get health(): number {
    return this.#node.condition.health;
  }

  /** The agent's load, 0–1. Set it to null to report the fraction of slots in use, which is the default. */
  set load(value: number | null) {
    this.#node.condition.load = value === null ? null : this.#shareFor('load', value);
    this.#node.worker.heartbeatTimer.soon();
  }

  get load(): number {
    return this.#node.worker.load;
  }

  /** Changes the agent's capabilities, priority, slots or labels. Throws `INVALID`, or the reason why the agent has ended. */
  update(changes: AgentChanges): void {
    const why = this.#whyEnded();
    if (why !== null) throw errorOf(why);
    checkNames(changes, { capabilities: true, priority: true, slots: true, labels: true });
    const wanted = { id: this.id, ...this.#node.profile, ...(plain(changes) as typeof changes) };
    const { capabilities, priority, slots, labels } = profileFrom(wanted);
    this.#node.update({ capabilities, priority, labels, ...(changes.slots !== undefined && { slots }) });
  }

  /**
   * Leaves the fleet gracefully, within `leaveGraceMs`. The agent accepts no new tasks, finishes those that it can, and requeues the rest.
   * A handler that ignores its abort signal keeps running, but its result is discarded.
   */
  async leave(): Promise<void> {
    this.#node.leave();
    await this.#wait(this.ended);
  }

  #shareFor(what: string, value: number): number {
    const used = shareOf(value);
    if (used !== value) this.#log.warn({ [what]: value, used }, `${what} must be between 0 and 1`);
    return used;
  }
}
