/** A client of a fleet: submit tasks, open proposals, vote, trigger elections, look. Runs on ports, so also simulated. */
import { warnOfApprovalVoters } from '../compat/approval-voters.ts';
import type { CheckedPattern } from '../compat/types.ts';
import type { BulkChange } from '../domain/tasks/decide-bulk.ts';
import { ConclaveError, errorOf, invalidField, problem, type Problem } from '../domain/model/errors.ts';
import type { OrderVerb } from '../wire/orders.ts';
import { isRecord } from '../domain/model/fields.ts';
import type { Ports, Subscription } from '../ports.ts';
import { silentLog, type Log } from '../runtime/messaging/log.ts';
import { Rejections } from '../runtime/messaging/rejections.ts';
import { eventPatternOf, type EventKind } from '../wire/event-kinds.ts';
import type { ExplanationView } from '../wire/explanation.ts';
import { subjectsOf, type Subjects } from '../wire/subjects.ts';
import {
  PAGE_ITEMS_MAX,
  type AgentView,
  type ProposalView,
  type StatusView,
  type TaskView,
} from '../wire/views.ts';
import { checkNames, checkObject } from '../wire/unknown-name.ts';
import { awaitingOn, type Awaiting } from './awaiting.ts';
import { inSteps, type BulkOptions, type BulkResult, type TaskSelection } from './bulk.ts';
import { Caller } from './caller.ts';
import type { AgentFilter, CallOptions, ElectionReport, OrderOptions } from './calls.ts';
import { hearEvents, type EventPlace, type Item } from './events.ts';
import { metricsFrom, summaryOf, type FleetMetrics } from './metrics.ts';
import {
  resultFrom,
  type BallotInput,
  type ProposalFilter,
  type ProposalInput,
  type ProposalPage,
  type ProposalResult,
} from './proposal.ts';
import { duration } from './option-values.ts';
import { proposalWith, taskWith, type RequestDefaults } from './request-defaults.ts';
import { atCall } from './stack.ts';
import {
  asOfOne,
  resultOf,
  type TaskFilter,
  type TaskHandle,
  type TaskInput,
  type TaskOptions,
  type TaskOutcome,
  type TaskPage,
} from './task.ts';
import {
  checkedCopies,
  hasSchema,
  isTaskType,
  checkedOutcomeOf,
  outcomeOf,
  typeOf,
  untyped,
  type PayloadOf,
  type TaskType,
  type TypedTask,
} from './task-type.ts';
import { Submits } from './submits.ts';
import { activeTrace, type OpenTelemetryApi } from './tracing.ts';
import { simplyWait, type Wait } from './wait.ts';

export interface FleetOptions {
  /** How long a call goes on trying without an answer. Default 15 s, and 45 s more while an agent is there that could lead. */
  readonly timeoutMs?: number;
  /** What requests carry that do not say; the rest is the leader's to fill in. */
  readonly defaults?: RequestDefaults;
  readonly wait?: Wait;
  /** Why the ledger cannot be used, as far as this process can tell by itself. */
  readonly trouble?: () => string | null;
  readonly openTelemetry?: OpenTelemetryApi;
  readonly log?: Log;
  readonly onClose?: () => Promise<void>;
  /** Why its owner closes it; null: because it was told to. */
  readonly whyClosed?: () => Problem | null;
}

const DEFAULT_TIMEOUT_MS = 15_000;
const ELECTION_PATIENCE_MS = 45_000;

/**
 * A client of a fleet. Each call asks the leader. While there is no leader or no answer, the call repeats itself until
 * `timeoutMs` is over, and then throws `NO_LEADER`, `NO_NATS`, `TIMEOUT` or `LIMIT_REACHED`. A wrong argument throws
 * `INVALID`, which lists every wrong field. Errors are `ConclaveError`s. A repeat by the call itself is never carried
 * out twice, but if you call a method twice, it is carried out twice. After the connection has ended, every call throws
 * `CLOSED`, or the reason why the agent has ended, like `REMOVED`.
 */
export class Fleet {
  /** The fleet's name. */
  readonly name: string;
  readonly #ports: Pick<Ports, 'bus' | 'clock' | 'random'>;
  readonly #subjects: Subjects;
  readonly #caller: Caller;
  /** Answers and events that were none. */
  readonly #rejections: Rejections;
  readonly #awaiting: Awaiting;
  readonly #submits: Submits;
  readonly #options: FleetOptions;
  /** Why every call throws; null: it does not. */
  #end: Problem | null = null;
  readonly #defaults: RequestDefaults;
  readonly #wait: Wait;
  readonly #timeoutMs: number;
  #seen: StatusView | null = null;

  /** @internal */
  constructor(ports: Pick<Ports, 'bus' | 'clock' | 'random'>, fleet: string, options: FleetOptions = {}) {
    this.name = fleet;
    this.#ports = ports;
    this.#options = options;
    this.#subjects = subjectsOf(fleet);
    this.#wait = options.wait ?? simplyWait;
    this.#timeoutMs = options.timeoutMs ?? DEFAULT_TIMEOUT_MS;
    this.#rejections = new Rejections(ports.clock, options.log ?? silentLog);
    this.#caller = new Caller({
      ports,
      subjects: this.#subjects,
      rejections: this.#rejections,
      timeoutMs: this.#timeoutMs,
      requestWindowMs: options.defaults?.requestWindowMs,
      electionPatienceMs: options.timeoutMs === undefined ? ELECTION_PATIENCE_MS : 0,
      wait: this.#wait,
      ...(options.trouble === undefined ? {} : { trouble: options.trouble }),
    });
    // For good: whoever owns the connection has closed it.
    ports.bus.onStatus((status) => {
      if (status === 'closed') this.#endWith(problem('CLOSED', 'the connection to NATS was closed'));
    });
    this.#defaults = options.defaults ?? {};
    this.#submits = new Submits({ ...ports, caller: this.#caller });
    this.#awaiting = awaitingOn({
      clock: ports.clock,
      wait: this.#wait,
      caller: this.#caller,
      onItems: (kind, listen) => this.#onItems(kind, listen),
    });
  }

  /**
   * Submits a task. Resolves when the task is stored. Throws `INVALID` when the payload does not fit the schema,
   * `TOO_LARGE` when it is larger than `payloadBytesMax` (256 KiB), `CONFLICT` when the `idempotencyKey` belongs to
   * another task, and `LIMIT_REACHED` when the fleet has too many tasks. `type`: a task type of `defineTask`.
   * Calls that are under way together may be stored in any order. Where the order matters, await each, or use `submitMany`.
   */
  submit<Input, Result>(
    type: TaskType<Input, unknown, unknown, Result>,
    ...given: PayloadOf<Input>
  ): Promise<TaskHandle<Result>>;
  submit<Result>(task: TypedTask<Result>): Promise<TaskHandle<Result>>;
  submit(task: TaskInput): Promise<TaskHandle>;
  async submit(task: TaskInput | TaskType, payload?: unknown, options?: TaskOptions): Promise<TaskHandle> {
    const one = isTaskType(task) ? task.task(payload, options) : task;
    if (!isRecord(one))
      throw invalidField('task', "must be a type of `defineTask`, or like { type: 'scan', payload }");
    try {
      let sent = this.#asSent(one);
      if (hasSchema(one)) [sent = one] = await this.#wait(checkedCopies([sent], [typeOf(one)]));
      const id = await this.#wait(this.#submits.one(sent));
      return this.handle(id, typeOf(one));
    } catch (error) {
      throw atCall(asOfOne(error));
    }
  }

  /**
   * Submits several tasks: all of them, or none if it throws. Throws `TOO_LARGE` above 1,000 tasks, above 450,000 bytes
   * (`entryBytesMax`), or when they may not fit into one message of NATS together with their approvals, and otherwise the
   * same as `submit`. For tasks of one type, give their payloads; for tasks of several types, give
   * `type.task(payload)` for each.
   */
  submitMany<Input, Result>(
    type: TaskType<Input, unknown, unknown, Result>,
    payloads: readonly Input[],
    options?: TaskOptions,
  ): Promise<TaskHandle<Result>[]>;
  submitMany<const Results extends readonly unknown[]>(tasks: {
    readonly [I in keyof Results]: TypedTask<Results[I]>;
  }): Promise<{ -readonly [I in keyof Results]: TaskHandle<Results[I]> }>;
  submitMany(tasks: readonly TaskInput[]): Promise<TaskHandle[]>;
  async submitMany(
    tasks: readonly TaskInput[] | TaskType,
    payloads: readonly unknown[] = [],
    options?: TaskOptions,
  ): Promise<TaskHandle[]> {
    if (!isTaskType(tasks)) return this.#submit(tasks);
    if (!Array.isArray(payloads)) throw invalidField('payloads', 'must be a list');
    return this.#submit(payloads.map((payload: unknown) => tasks.task(payload, options)));
  }

  /**
   * Returns a handle for a task whose id you know. With the `type`, its result is typed. The method does not check that
   * the task exists: the first call on the handle does.
   */
  handle<Result = unknown>(
    id: string,
    type?: TaskType<unknown, unknown, unknown, Result> | null,
  ): TaskHandle<Result> {
    const { outcomes, assignments } = this.#awaiting;
    const outcome = async (): Promise<TaskOutcome<Result>> => {
      try {
        const ended = await outcomes.wait(id);
        const schema = type?.result ?? null;
        return schema === null
          ? (outcomeOf(ended) as TaskOutcome<Result>)
          : await this.#wait(checkedOutcomeOf(ended, schema));
      } catch (error) {
        throw atCall(error);
      }
    };
    return {
      id,
      status: async () => (await this.task(id)).status,
      assigned: () => assignments.wait(id),
      outcome,
      result: async () => resultOf(await outcome()),
      cancel: () => this.cancel(id),
    };
  }

  /**
   * The task with its latest attempts. Throws `NOT_FOUND` when there is no such task, or it has been dropped since it
   * ended.
   */
  async task(id: string): Promise<TaskView> {
    return await this.#caller.call('task', { id });
  }

  /** Why the task waits, and for each agent why it does not take the task. Throws `NOT_FOUND`. */
  async explain(id: string): Promise<ExplanationView> {
    return await this.#caller.call('explain', { id });
  }

  /** A page, oldest first if not asked otherwise; `next` is the `cursor` of the page behind it. */
  async tasks(filter: TaskFilter = {}): Promise<TaskPage> {
    checkObject(filter, 'filter');
    return await this.#caller.call('tasks', filter);
  }

  /**
   * Cancels a task. Returns `cancelled` when no agent had it. Returns `cancelling` when a handler is running: the
   * handler is told to stop, and may still complete the task. Throws `NOT_FOUND` or `ALREADY_ENDED`.
   */
  async cancel(id: string): Promise<'cancelled' | 'cancelling'> {
    const answer = await this.#caller.call('cancel', { id, key: this.#ports.random.id() });
    return 'status' in answer ? answer.status : 'cancelling';
  }

  /** Cancels many tasks, in steps of 1,000. If it throws, call it again to continue. */
  async cancelMany(tasks: TaskSelection, options: BulkOptions = {}): Promise<BulkResult> {
    return this.#changeMany('cancel', tasks, options);
  }

  /**
   * Runs a failed task again, with all its retries. Throws `NOT_FOUND`, or `CONFLICT` when the task has not failed or
   * was not approved.
   */
  async retry(id: string): Promise<void> {
    await this.#caller.call('retry', { id, key: this.#ports.random.id() });
  }

  /** Runs many failed tasks again, in steps like `cancelMany`. Leaves out tasks that were not approved. */
  async retryMany(tasks: TaskSelection, options: BulkOptions = {}): Promise<BulkResult> {
    return this.#changeMany('retry', tasks, options);
  }

  /** Opens a proposal and waits for the decision. Throws what `openProposal` and `decision` throw. */
  async propose(proposal: ProposalInput): Promise<ProposalResult> {
    return this.decision(await this.openProposal(proposal));
  }

  /**
   * Opens a proposal and returns its id without waiting. Who may vote is fixed at this moment: all living agents that
   * do not drain, and the `voters` of the proposal. Throws `TOO_LARGE` above 256 KiB (`payloadBytesMax`) or
   * 10,000 voters, `LIMIT_REACHED` when too many proposals are open, and `CONFLICT` when no voter has any weight.
   */
  async openProposal(proposal: ProposalInput): Promise<string> {
    const body = { key: this.#ports.random.id(), ...proposalWith(this.#defaults, proposal) };
    return (await this.#caller.call('propose', body)).id;
  }

  /**
   * Waits until the proposal is decided. The `timeoutMs` of the proposal limits how long that takes. Throws `NOT_FOUND`
   * or `CLOSED`.
   */
  async decision(id: string): Promise<ProposalResult> {
    try {
      return resultFrom(await this.#awaiting.decisions.wait(id));
    } catch (error) {
      throw atCall(error);
    }
  }

  /**
   * The proposal with its ballots. Throws `NOT_FOUND` when there is no such proposal, or it has been dropped since its
   * decision. One that is too long for a message of NATS comes with `isShortened`; HTTP gives all of it.
   */
  async proposal(id: string): Promise<ProposalView> {
    return await this.#caller.call('proposal', { id });
  }

  /** A page, oldest first if not asked otherwise; `next` is the `cursor` of the page behind it. */
  async proposals(filter: ProposalFilter = {}): Promise<ProposalPage> {
    checkObject(filter, 'filter');
    return await this.#caller.call('proposals', filter);
  }

  /**
   * Votes as a `person` whom the proposal asks, or as one of its `voters`. Agents vote with their `vote` function
   * instead. The same ballot again changes nothing. Throws `NOT_FOUND`, `NOT_A_VOTER`, `ALREADY_VOTED` when the
   * decision differs from the first one, `PROPOSAL_CLOSED`, or `FORBIDDEN` when a person votes as `voter`.
   */
  async vote(ballot: BallotInput): Promise<void> {
    checkObject(ballot, 'ballot');
    if ('voter' in ballot) {
      await this.#caller.call('vote', ballot);
      return;
    }
    const { person, ...body } = ballot;
    await this.#caller.call('vote', body, { person });
  }

  /** An agent, as the leader sees it. Throws `NOT_FOUND` when it was never there, or was forgotten since it left or died. */
  async agent(id: string): Promise<AgentView> {
    return await this.#caller.call('agent', { id });
  }

  /** Agents that fit the filter, sorted by id. Dead agents and those that left are included until they are forgotten. */
  async agents(filter: AgentFilter = {}): Promise<readonly AgentView[]> {
    checkObject(filter, 'filter');
    const found: AgentView[] = [];
    const first = { ...filter, limit: PAGE_ITEMS_MAX };
    let cursor: string | null = null;
    do {
      const page: object = cursor === null ? first : { ...first, cursor };
      const { agents, next } = await this.#caller.call('agents', page);
      found.push(...agents);
      cursor = next;
    } while (cursor !== null);
    return found;
  }

  /** Gives the agent no new tasks. It finishes those that it runs, and others lead before it. Throws `NOT_FOUND`. */
  async drain(id: string, options: OrderOptions = {}): Promise<void> {
    await this.#order('drain', id, options);
  }

  /**
   * Starts nothing new of `type:NAME`, of what needs `capability:NAME`, or of anything (`*`). What runs goes on, and tasks can
   * be submitted. Paused already: nothing happens.
   */
  async pause(name: string, options: OrderOptions = {}): Promise<void> {
    await this.#order('pause', name, options);
  }

  /** Ends `pause`, or `drain`: the agent gets tasks again. Throws `NOT_FOUND`. */
  async resume(name: string, options: OrderOptions = {}): Promise<void> {
    await this.#order('resume', name, options);
  }

  /**
   * Removes the agent. Its tasks go to others, and its process ends with `REMOVED`. A new process with the same id can
   * join. Throws `NOT_FOUND`.
   */
  async remove(id: string, options: OrderOptions = {}): Promise<void> {
    await this.#order('remove', id, options);
  }

  /** Health with its reasons, leader, agents, tasks, proposals and ledger. `timeoutMs`: default the fleet's. */
  async status(options: CallOptions = {}): Promise<StatusView> {
    checkNames(options, { timeoutMs: duration });
    this.#seen = await this.#caller.call('status', {}, options);
    return this.#seen;
  }

  /** Who leads since when, how the last election went, and who led in the last 100 terms, oldest first. */
  async election(): Promise<ElectionReport> {
    const { terms = [], ...status } = await this.#caller.call('status', { terms: true });
    this.#seen = status;
    const { election, hasLeader, leader, term, sinceMs } = status;
    return { ...election, hasLeader, leader, term, sinceMs, terms };
  }

  /**
   * Starts an election and returns its outcome: a new term, perhaps with the same leader. Throws `NOBODY_ELECTABLE`
   * when no agent can lead, and `TIMEOUT` when nobody leads within `timeoutMs`.
   */
  async elect(options: CallOptions = {}): Promise<{ leader: string | null; term: number }> {
    checkNames(options, { timeoutMs: duration });
    const { clock } = this.#ports;
    const deadline = clock.now() + (options.timeoutMs ?? this.#timeoutMs);
    const { term } = await this.#caller.call('trigger', {}, options);
    for (;;) {
      const status = await this.status({ timeoutMs: Math.max(1, deadline - clock.now()) });
      if (status.hasLeader && status.term > term) return { leader: status.leader, term: status.term };
      if (clock.now() >= deadline) throw new ConclaveError('TIMEOUT', `no leader after term ${term} in time`);
      await this.#wait(new Promise<void>((resolve) => clock.setTimeout(resolve, 20)));
    }
  }

  /** Figures of the fleet, by subject. Cheap to ask. */
  async metrics(): Promise<FleetMetrics> {
    return metricsFrom(await this.status());
  }

  /**
   * Calls back for every event of a kind (`task.completed`), of a family (`task.*`) or of all (`>`). You miss events
   * while this connection is down, and events that are too large for one message. If you must not miss any, read the
   * event stream of an HTTP server. Throws `INVALID` for an unknown kind. Ends with `close()`, or with the connection.
   */
  onEvent<Kind extends string>(
    kind: CheckedPattern<Kind>,
    listen: (item: Item, kind: EventKind, where: EventPlace) => void,
  ): Subscription {
    if (this.#end !== null) throw errorOf(this.#end);
    if (typeof listen !== 'function') throw invalidField('listen', 'must be a function');
    return this.#onItems(eventPatternOf(kind), listen);
  }

  /**
   * One line: `Fleet(default: 5 agents, 4 alive, leader agent_001, term 3, 12 tasks)`. It shows what this object saw
   * last with `status`, `metrics`, `election` or `elect`.
   */
  toString(): string {
    return summaryOf(this.name, this.#seen);
  }

  /** Ends the connection, if `connectFleet` opened it. Calls that are under way throw `CLOSED`. Submitted tasks go on. */
  async close(): Promise<void> {
    this.#endWith(this.#options.whyClosed?.() ?? problem('CLOSED', 'the connection to the fleet was closed'));
    await this.#options.onClose?.();
  }

  #endWith(why: Problem): void {
    if (this.#end !== null) return;
    this.#end = why;
    this.#caller.close(why);
    this.#submits.close(why);
    this.#awaiting.close(why);
  }

  async #submit(tasks: readonly TaskInput[]): Promise<TaskHandle[]> {
    const list: unknown = tasks;
    if (!Array.isArray(list)) throw invalidField('tasks', 'must be a list');
    const types = tasks.map(typeOf);
    let sent = tasks.map((task) => this.#asSent(task));
    if (tasks.some(hasSchema)) sent = await this.#wait(checkedCopies(sent, types));
    return (await this.#submits.many(sent)).map((id, i) => this.handle(id, types[i]));
  }

  /** With this client's defaults, and in the trace that is active. */
  #asSent(given: TaskInput): TaskInput {
    const task = taskWith(this.#defaults, untyped(given));
    warnOfApprovalVoters(this.#options.log ?? silentLog, task);
    const openTelemetry = this.#options.openTelemetry ?? null;
    if (openTelemetry === null || !isRecord(task) || task.traceparent !== undefined) return task;
    const traceparent = activeTrace(openTelemetry);
    return traceparent === undefined ? task : { ...task, traceparent };
  }

  #changeMany(verb: BulkChange, tasks: TaskSelection, options: BulkOptions): Promise<BulkResult> {
    const ask = (body: object): Promise<object> =>
      this.#caller.call(verb, { ...body, key: this.#ports.random.id() });
    return inSteps(ask, tasks, options);
  }

  async #order(verb: OrderVerb, id: string, options: OrderOptions): Promise<void> {
    checkNames(options, { reason: true });
    await this.#caller.call(verb, { id, key: this.#ports.random.id(), ...options });
  }

  #onItems(kind: string, listen: (item: Item, kind: EventKind, where: EventPlace) => void): Subscription {
    const ear = { bus: this.#ports.bus, subjects: this.#subjects, rejections: this.#rejections };
    return hearEvents(ear, kind, ({ kind: told, sequence, term, at, items }) => {
      for (const item of items) listen(item, told as EventKind, { sequence, term, at });
    });
  }
}
