/**
 * An agent as its author holds it: a member of a fleet, with everything a client can do. Runs on ports, so also
 * simulated; `joinFleet` puts it on NATS.
 */
import { DEFAULT_FLEET } from './defaults.ts';
import { errorOf, problem as problemWith, type Problem } from '../domain/model/errors.ts';
import type { Profile } from '../domain/model/events.ts';
import type { AgentId } from '../domain/model/ids.ts';
import type { Settings } from '../domain/settings/settings.ts';
import { shareOf } from '../domain/model/share.ts';
import type { Clock, Ports } from '../ports.ts';
import type { Log } from '../runtime/messaging/log.ts';
import { FleetNode } from '../runtime/node.ts';
import { plain } from '../wire/plain.ts';
import { subjectsOf } from '../wire/subjects.ts';
import { checkNames } from '../wire/unknown-name.ts';
import { Fleet } from './fleet.ts';
import { fleetOptionsOf, handlersOf, profileFrom, type JoinOptions } from './options.ts';
import { traced } from './tracing.ts';
import { VERSION } from './version.ts';
import { simplyWait, type Wait } from './wait.ts';

/** What an agent says of itself anew; what is not given stays as it is. */
export type AgentChanges = Pick<JoinOptions, 'capabilities' | 'priority' | 'slots' | 'labels'>;

export class Agent {
  /** Its name in the fleet. */
  readonly id: string;
  /** Everything a client can do, on this agent's connection. */
  readonly fleet: Fleet;
  /** Resolves when the agent has left. Rejects with `REPLACED`, `REMOVED` or another reason when it ended otherwise. */
  readonly ended: Promise<void>;
  readonly #node: FleetNode;
  readonly #log: Log;
  readonly #wait: Wait;
  readonly #whyEnded: () => Problem | null;

  /** @internal */
  constructor(parts: {
    node: FleetNode;
    fleet: Fleet;
    ended: Promise<void>;
    whyEnded: () => Problem | null;
    log: Log;
    wait: Wait;
  }) {
    this.id = parts.node.id;
    this.fleet = parts.fleet;
    this.ended = parts.ended;
    this.#node = parts.node;
    this.#log = parts.log;
    this.#wait = parts.wait;
    this.#whyEnded = parts.whyEnded;
  }

  /**
   * Whether this agent leads, as far as it knows. Another one may lead already; then the ledger refuses what this one
   * writes.
   */
  get isLeader(): boolean {
    return this.#node.isLeader;
  }

  /** The latest term that this agent knows; 0: none yet. */
  get term(): number {
    return this.#node.term;
  }

  /** State of the agent's statechart. */
  get state(): string {
    return this.#node.worker.state;
  }

  /**
   * How healthy the agent is, 0–1. Set it yourself: it counts in elections, in votes by health, and in the fleet's
   * health.
   */
  set health(value: number) {
    this.#node.condition.health = this.#shareFor('health', value);
    this.#node.worker.heartbeatTimer.soon();
  }

  get health(): number {
    return this.#node.condition.health;
  }

  /** How loaded the agent is, 0–1. Null: the share of its slots that are in use. */
  set load(value: number | null) {
    this.#node.condition.load = value === null ? null : this.#shareFor('load', value);
    this.#node.worker.heartbeatTimer.soon();
  }

  get load(): number {
    return this.#node.worker.load;
  }

  /**
   * Changes capabilities, slots and other properties while the agent runs. Throws `INVALID`, which lists every wrong
   * field, or the reason why the agent has ended.
   */
  update(changes: AgentChanges): void {
    const why = this.#whyEnded();
    if (why !== null) throw errorOf(why);
    checkNames(changes, { capabilities: true, priority: true, slots: true, labels: true });
    const wanted = { id: this.id, ...this.#node.profile, ...(plain(changes) as typeof changes) };
    const { capabilities, priority, slots, labels } = profileFrom(wanted);
    this.#node.update({ capabilities, priority, slots, labels });
  }

  /**
   * Leaves the fleet. The agent takes no new task, finishes those that it can, and hands back the others. This takes at
   * most `leaveGraceMs`. A handler that ignores its signal runs on, but its result is ignored.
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

export interface AgentParts {
  readonly ports: Ports;
  /** Checked before. */
  readonly profile: Profile;
  readonly settings: Settings;
  readonly log: Log;
  readonly wait?: Wait;
  /** It is there, and about to join. */
  readonly onMade?: (agent: Agent, node: FleetNode) => void;
  /** Gives back what the agent ran on; called once, when it has ended. */
  readonly release: () => Promise<void>;
}

/** Starts an agent; resolves when the fleet has committed the membership. Throws what `joinFleet` throws for that. */
export async function startAgent(options: JoinOptions, parts: AgentParts): Promise<Agent> {
  const { ports, profile, settings, log, wait = simplyWait } = parts;
  const { arePrefixesPinned = false, openTelemetry, vote = null, joinTimeoutMs } = options;
  const subjects = subjectsOf(options.fleet ?? DEFAULT_FLEET, { arePrefixesPinned });
  const joined = deferred();
  const ended = deferred();
  let why: Problem | null = null;
  const whyEnded = (): Problem | null => why;
  const end = async (problem: Problem | null): Promise<void> => {
    why = problem ?? problemWith('CLOSED', `agent ${node.id} has left fleet ${subjects.fleet}`);
    joined.reject(errorOf(why));
    // Whoever does not wait for `ended` would wonder why nothing happens any more.
    if (problem !== null && node.hasJoined) log.warn({ code: problem.code }, `ended: ${problem.message}`);
    await fleet.close();
    await inTime(ports.clock, node.leavesBy, parts.release());
    const tasks = node.worker.attempts.list().map(({ id }) => id);
    if (tasks.length > 0)
      log.warn({ tasks }, 'handlers run on after their agent has ended: others do these tasks again');
    if (problem === null) ended.resolve();
    else ended.reject(errorOf(problem));
  };
  const handlers = handlersOf(options.tasks);
  const node = new FleetNode({
    ports,
    subjects,
    settings,
    id: options.id as AgentId,
    profile,
    handlers: openTelemetry === undefined ? handlers : traced(handlers, openTelemetry),
    vote,
    version: VERSION,
    ...(joinTimeoutMs === undefined ? {} : { joinTimeoutMs }),
    log,
    onJoined: joined.resolve,
    onEnded: (problem) => void end(problem),
  });
  const fleet = new Fleet(node.ports, subjects.fleet, {
    ...fleetOptionsOf(options),
    log,
    wait,
    whyClosed: whyEnded,
  });
  const agent = new Agent({ node, fleet, ended: ended.promise, whyEnded, log, wait });
  parts.onMade?.(agent, node);
  node.start();
  await wait(joined.promise);
  return agent;
}

interface Deferred {
  readonly promise: Promise<void>;
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

function deferred(): Deferred {
  let resolve!: () => void;
  let reject!: (error: Error) => void;
  const promise = new Promise<void>((yes, no) => {
    resolve = yes;
    reject = no;
  });
  // Whoever does not wait for it must not be killed by it.
  promise.catch(() => undefined);
  return { promise, resolve, reject };
}

/** Waits for the work, but not beyond `by`. */
async function inTime(clock: Clock, by: number | null, work: Promise<void>): Promise<void> {
  if (by === null) return work;
  const late = deferred();
  const timer = clock.setTimeout(late.resolve, by - clock.now());
  await Promise.race([work, late.promise]);
  clock.clearTimeout(timer);
}
