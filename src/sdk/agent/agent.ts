/**
 * The public handle of a fleet member. It depends only on ports, so it also runs in the simulation; `joinFleet` connects it to
 * NATS.
 */
import { versionsOfHandlers } from '../tasks/handler-version.ts';
import { DEFAULT_FLEET } from '../options/defaults.ts';
import { errorOf, problem as problemWith, type Problem } from '../../domain/base/errors.ts';
import type { Profile } from '../../domain/base/events.ts';
import type { AgentId } from '../../domain/base/ids.ts';
import type { Settings } from '../../domain/settings/settings.ts';
import { shareOf } from '../../domain/base/share.ts';
import type { Clock, Ports } from '../../ports.ts';
import type { Log } from '../../runtime/messaging/log.ts';
import { FleetNode } from '../../runtime/node.ts';
import { plain } from '../../wire/encoding/plain.ts';
import { subjectsOf } from '../../wire/subjects.ts';
import { checkNames } from '../../wire/validation/unknown-name.ts';
import { Fleet } from '../fleet.ts';
import { fleetOptionsOf, handlersOf, profileFrom, type JoinOptions } from '../options/options.ts';
import { withSteps } from '../steps/with-steps.ts';
import { traced, untraced } from '../tasks/tracing.ts';
import { VERSION } from '../version.ts';
import { plainAwait, type Awaiter } from '../requests/awaiter.ts';
import { loweredLimitText } from '../../domain/capacity/ledger-size.ts';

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

  /**
   * Changes the capabilities, priority, slots or labels of a running agent. Throws `INVALID`, listing every invalid field. If the
   * agent has ended, throws the reason.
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
   * Leaves the fleet gracefully, within `leaveGraceMs`. The agent accepts no new tasks, finishes those it can and hands back the
   * rest. A handler that ignores its abort signal keeps running, but its result is discarded.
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
  /** Already validated. */
  readonly profile: Profile;
  readonly settings: Settings;
  readonly log: Log;
  readonly wait?: Awaiter;
  /** Called after the agent is constructed and before it joins. */
  readonly onMade?: (agent: Agent, node: FleetNode) => void;
  /** Releases the agent's resources. Called once, when the agent has ended. */
  readonly release: () => Promise<void>;
}

/** Starts an agent and resolves when its membership is committed. Throws the join errors listed at `joinFleet`. */
export async function startAgent(options: JoinOptions, parts: AgentParts): Promise<Agent> {
  const { ports, profile, settings, log, wait = plainAwait } = parts;
  const { arePrefixesPinned = false, openTelemetry, vote = null, whileLeading, joinTimeoutMs } = options;
  const subjects = subjectsOf(options.fleet ?? DEFAULT_FLEET, { arePrefixesPinned });
  const joined = deferred();
  const ended = deferred();
  let why: Problem | null = null;
  const whyEnded = (): Problem | null => why;
  const end = async (problem: Problem | null): Promise<void> => {
    why = problem ?? problemWith('CLOSED', `agent ${node.id} has left fleet ${subjects.fleet}`);
    joined.reject(errorOf(why));
    // Log the reason: a program that does not await `ended` would otherwise get no sign that its agent stopped.
    if (problem !== null && node.hasJoined) log.warn({ code: problem.code }, `ended: ${problem.message}`);
    await fleet.close();
    await inTime(ports.clock, node.leavesBy, parts.release());
    const tasks = node.worker.attempts.list().map(({ id }) => id);
    if (tasks.length > 0)
      log.warn(
        { tasks },
        'handlers are still running after their agent ended; other agents will run these tasks again',
      );
    if (problem === null) ended.resolve();
    else ended.reject(errorOf(problem));
  };
  const plainHandlers = handlersOf(options.tasks);
  const handlers = withSteps(plainHandlers);
  const node = new FleetNode({
    ports,
    subjects,
    settings,
    id: options.id as AgentId,
    profile,
    handlers: openTelemetry === undefined ? handlers : traced(handlers, openTelemetry),
    versions: versionsOfHandlers(plainHandlers),
    vote: vote && ((proposal) => untraced(openTelemetry, () => vote(proposal))),
    whileLeading:
      whileLeading && ((term): unknown => untraced(openTelemetry, () => whileLeading({ ...term, fleet }))),
    inspect: options.inspect,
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
  const lowered = profile.electable ? loweredLimitText(settings, node.ports.ledger.broker?.bytesMax) : null;
  if (lowered !== null) log.warn({ setting: 'keptBytesMax' }, lowered);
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
  // Avoid an unhandled rejection if nobody awaits the promise.
  promise.catch(() => undefined);
  return { promise, resolve, reject };
}

/** Waits for `work`, at most until the monotonic time `by`. */
async function inTime(clock: Clock, by: number | null, work: Promise<void>): Promise<void> {
  if (by === null) return work;
  const late = deferred();
  const timer = clock.setTimeout(late.resolve, by - clock.now());
  await Promise.race([work, late.promise]);
  clock.clearTimeout(timer);
}
