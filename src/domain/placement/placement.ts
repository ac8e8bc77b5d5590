/**
 * Assigns tasks to agents. Tasks go by priority, then by the turn of their group, then by age; the least loaded agent is chosen,
 * and ties rotate. Agents with the same handlers and capabilities form a class with one heap (`class-index.ts`), and tasks with the same
 * requirement form a queue (`queues.ts`), so a choice scans classes and queues, never all agents, groups or tasks.
 * `limiter.ts` applies limits.
 *
 * A resident instance, or a woken task with large saved values, goes back to the agent that has its state (`cached-values.ts`), unless that is much busier.
 * Failures come before that preference: `failing/avoidance.ts` keeps tasks from the agents that fail them.
 *
 * A group's turn ends in every queue that could have used the slot. So a group gains nothing from having many types, and does not
 * lose its place for one kind of agent by being served on another.
 *
 * A task that must run alone (`running-alone.ts`) gets an idle agent. If there is none, it reserves a busy agent, which gets no
 * other work until it has emptied and run the task. Only one agent is emptied at a time, at most half of the multi-slot agents are
 * reserved, and ordinary tasks go first each time such a task ends.
 *
 * A daemon goes where its type has the smallest share of the slots, and may move later: see `daemons/daemons.ts`.
 *
 * This is the leader's index over the state, rebuilt when a term starts. `placement-reference.ts` in the tests is the slow reference
 * implementation.
 */
import { canTake } from './eligibility/ability.ts';
import { ClassIndex } from './eligibility/class-index.ts';
import { HookWaits } from './order/hook-waits.ts';
import { versionIn } from '../versions/versions.ts';
import { Heap } from '../../lib/heap.ts';
import { keepsStatus, memberOf, taskOf, type LedgerEvent } from '../base/events.ts';
import { pauseOf, requirementOf, signatureOf } from './eligibility/requirement.ts';
import type { AgentId, TaskId } from '../base/ids.ts';
import {
  busySince,
  isQuieter,
  isLessLoaded,
  asQuietAgent,
  type QuietAgent,
  type FreeAgent,
} from './choice/free-agent.ts';
import { patienceOf, waitingAloneOn } from '../tasks/running-alone.ts';
import {
  currentAttempt,
  partsOfKey,
  slotsBesideDaemons,
  usedSlots,
  type FleetState,
  type Member,
  type Task,
} from '../base/state.ts';
import { Limiter } from './order/limiter.ts';
import { Offers } from './order/offers.ts';
import { pauseOfTask } from '../pauses/pauses.ts';
import {
  firstTask,
  MAIN_LANE,
  nextBucket,
  Queues,
  type Bucket,
  type Queue,
  type QueueNeeds,
} from './order/queues.ts';
import { isCachedAfter, isResidentAfter } from '../workflows/cached-values.ts';
import type { PlacementOptions } from './placement-options.ts';
import { changesRequirement, endsWait } from './order/queue-changes.ts';
import { fullRolesOf, runningRoleOf } from '../base/actor-tasks.ts';
import { close, leastPenalised, nextOf, type AgentClass, type Penalty } from './eligibility/agent-class.ts';
import { Avoidance } from './choice/failing/avoidance.ts';
import { SeedSupport } from './seed-support.ts';
import { ReplayShares } from './order/replay-shares.ts';
import { Daemons, type DaemonActions } from './choice/daemons/daemons.ts';
import type { Scoped } from '../limits/scopes.ts';
import { waitsForHook } from '../failure-hooks/announced-hooks.ts';

export interface Placed {
  readonly id: TaskId;
  readonly agent: AgentId;
  readonly attempt: number;
}

/** A queue's next bucket, with the values by which it was sorted among the other queues. */
interface Head {
  readonly bucket: Bucket;
  readonly priority: number;
  readonly turn: number;
  readonly ordinal: number;
}

/** How much busier than the least loaded agent the one that has a task's saved values may be. Above this, work moves to new agents. */
const EXTRA_LOAD_MAX = 0.5;
/** After this many attempts a small resident is placed like any task. Otherwise busy instances would never reach an agent that has joined. */
const RESIDENT_ATTEMPTS = 64;

export class Placement {
  readonly offers: Offers;
  readonly avoidance: Avoidance;
  readonly daemons: Daemons;
  /** Up to date while tasks are placed or offered. */
  readonly seedSupport = new SeedSupport();
  readonly #state: FleetState;
  readonly #options: PlacementOptions;
  readonly #waiting: Queues = new Queues(({ spec }) => this.avoidance.memory.lanes.of(spec.id));
  /** Tasks that have left their queues because of `isUnreadable`, so that those behind them go on. */
  readonly #unreadable = new Set<TaskId>();
  /** Null until a task has had to wait for its hook. */
  #hookWaits: HookWaits | null = null;
  readonly #limiter: Limiter;
  readonly #replayShares: ReplayShares;
  readonly #classes: ClassIndex;
  readonly #turns = new Map<AgentId, number>();
  readonly #touched = new Set<AgentId>();
  #turn = 0;
  /** By instance: its actor that was assigned or stopped last, until that has started or ended. */
  readonly #latestActors = new Map<TaskId, Task>();
  /** Multi-slot agents that accept new tasks. */
  readonly #wide = new Set<AgentId>();
  /** Multi-slot agents reserved for a task that must run alone. */
  readonly #apart = new Set<AgentId>();
  /** Reserved agents that are still running other tasks. */
  readonly #emptied = new Set<AgentId>();
  /** The free slots of reserved agents, which only daemons may use. */
  readonly #daemonCapacities = new Map<AgentId, FreeAgent>();
  /** Set when a task that ran alone has ended, so that ordinary tasks go first. */
  #isOthersTurn = false;
  /** Whether groups take turns in this pass. Without groups, age alone decides between queues. */
  #hasTurns = false;
  /** While one of these is false, the observers of its feature have nothing to follow, and are not called. */
  #hasMetDivergence: boolean;
  #mayHaveDaemons: boolean;

  constructor(state: FleetState, options: PlacementOptions) {
    this.#state = state;
    this.#options = options;
    this.#classes = new ClassIndex(state, options);
    this.#limiter = new Limiter(state, this.#waiting);
    this.#replayShares = new ReplayShares(state);
    this.avoidance = new Avoidance(state, {
      ...options,
      queues: this.#waiting,
      isAble: (id, wanted) => this.#classes.isAble(id, wanted),
      isFree: (id, queue) =>
        this.#classes.matching(queue).some(({ capacities }) => capacities.get(id) !== undefined),
      best: (queue, penalty) => {
        const capacity = this.#best(queue, penalty);
        // A task that must run alone would be moved from a busy agent to any idle one.
        return queue.isAlone && (capacity as QuietAgent | undefined)?.used !== 0 ? undefined : capacity?.key;
      },
      requeue: (task) => this.#look(task, true),
    });
    const admits = (task: Scoped): boolean =>
      pauseOfTask(state, task) === undefined && this.#limiter.admits(task);
    const isReadable = (task: Task): boolean =>
      (requirementOf(task).isCold !== true || options.canRecall?.() !== false) &&
      options.isUnreadable?.(task) !== true;
    this.offers = new Offers(state, {
      classWithCapacity: (id) => {
        this.#refresh();
        const agentClass = this.#classes.of(id);
        return agentClass?.capacities.get(id) === undefined ? undefined : agentClass;
      },
      admits,
      isReadable,
    });
    this.daemons = new Daemons(state, {
      avoidance: this.avoidance,
      isOpen: (member) => this.#isOpen(member),
      isAble: (id, needs) => this.#classes.isAble(id, needs),
      capacityFor: (id, needs) => this.#capacityFor(id, needs),
      couldStart: (task) => admits(task.spec) && isReadable(task),
      onReserved: (id) => this.touch(id),
    });
    for (const id of state.members.keys()) this.touch(id);
    for (const task of state.tasks.uncompressed()) {
      if (task.status === 'pending') this.#add(task);
      if (task.daemon !== undefined) this.daemons.update(task);
    }
    this.#hasMetDivergence = state.diverged.size > 0;
    this.#mayHaveDaemons = !this.daemons.isEmpty;
  }

  /** Number of queued tasks including stale ones, at most about twice the number pending. */
  get size(): number {
    return this.#waiting.size;
  }

  /** Ledger time at which to place again, because a rate limit then has capacity or an offer, probe or end of a wait is due; or null. Valid after `place`. */
  get roomAt(): number | null {
    const at = Math.min(
      this.#limiter.roomAt ?? Infinity,
      this.offers.nextAt ?? Infinity,
      this.avoidance.nextAt,
      this.daemons.nextAt,
    );
    return at === Infinity ? null : at;
  }

  /** The next task of each queue, unless a limit holds it or it is kept from a failing agent. */
  *queueHeads(): Iterable<Task> {
    for (const queue of this.#waiting.all()) {
      if (this.avoidance.barsOf(queue) !== undefined) continue;
      const bucket = nextBucket(queue);
      if (bucket !== undefined && !this.#limiter.holds(bucket)) yield firstTask(bucket) as Task;
    }
  }

  /** Removes and returns a pending task that may cost more than a rate limit allows. */
  takeOverpriced(): Task | undefined {
    return this.#limiter.takeOverpriced();
  }

  /** Call after the event has been applied. */
  observe(event: LedgerEvent): void {
    const { type } = event;
    this.#limiter.observe(event);
    this.avoidance.memory.observe(event);
    this.#hasMetDivergence ||= this.#state.diverged.size > 0;
    if (this.#hasMetDivergence) {
      this.offers.observe(event);
      this.#replayShares.observe(event);
    }
    this.#hookWaits?.observe(event);
    // A daemon that had ended, or that awaited its approval, when the term began can come back without a submit.
    this.#mayHaveDaemons ||=
      type === 'task.submitted'
        ? event.task.options?.daemon !== undefined
        : type === 'task.retried' || type === 'task.approved';
    if (this.#mayHaveDaemons) {
      this.daemons.observe(event);
      this.#mayHaveDaemons = !this.daemons.isEmpty;
    }
    // The next event assigns it, so it enters no queue.
    if (type === 'task.woken' && event.cause === 'offer') return;
    if (type === 'task.cleanupStarted') this.#noteActor(this.#state.tasks.get(event.id));
    if (type === 'task.saved' && event.freesSlot === true)
      this.#touchAgentOf(this.#state.tasks.get(event.id));
    if (type === 'format.raised') for (const id of this.#state.members.keys()) this.touch(id);
    if (type === 'task.assigned' && this.#tookSlot(event.agent)) return;
    if (
      type === 'task.saved' ||
      type === 'task.messaged' ||
      type === 'task.lowered' ||
      type === 'task.callDropped'
    ) {
      const task = this.#state.tasks.get(event.id);
      if (task?.status === 'pending' && (type !== 'task.messaged' || changesRequirement(task, event)))
        this.#look(task, true);
      return;
    }
    if (type === 'segments.written')
      for (const { id, add } of event.tasks) {
        const task = this.#state.tasks.get(id);
        if (task?.status === 'pending' && add.some(({ kind }) => kind === 'core')) this.#look(task, true);
      }
    if (keepsStatus(event)) return;
    const task = taskOf(event);
    if (task !== null) this.#look(this.#state.tasks.get(task), endsWait(event));
    if (task !== null && this.#state.values.size > 0) this.#checkParent(task);
    const member = memberOf(event);
    if (member === null) return;
    if (!this.#state.members.has(member)) this.#turns.delete(member);
    this.touch(member);
    if (type === 'member.joined') this.#checkSurvivors(member);
  }

  /** Call when the agent's load or eligibility may have changed. */
  touch(id: AgentId): void {
    this.#touched.add(id);
  }

  /** Returns the tasks that are no longer unreadable to their queues, and tells whether there were any. */
  releaseUnreadable(): boolean {
    const before = this.#unreadable.size;
    for (const id of this.#unreadable) {
      const task = this.#state.tasks.peek(id);
      if (task?.status === 'pending' && this.#options.isUnreadable?.(task) === true) continue;
      this.#unreadable.delete(id);
      if (task?.status === 'pending') this.#add(task);
    }
    return this.#unreadable.size < before;
  }

  /** Call before `place`. */
  moveDaemons(now: number, actions: DaemonActions): void {
    this.#refresh();
    this.#limiter.begin(now);
    const assign: DaemonActions['assign'] = (task, agent) => {
      actions.assign(task, agent);
      this.#waiting.remove(task);
    };
    this.daemons.move(now, { ...actions, assign });
  }

  /** Places up to `limit` tasks in order. `assign` must emit the assignment or end the task, at ledger time `now` or later, before it returns. */
  place(limit: number, assign: (placed: Placed) => void, now = this.#state.at): number {
    this.avoidance.begin(now);
    this.#refresh();
    this.#limiter.begin(now);
    this.#hasTurns = this.#waiting.hasGroups;
    let placed = 0;
    if (this.#isOthersTurn) {
      placed = this.#placeFrom((queue) => !queue.isAlone, limit, assign);
      this.#isOthersTurn = placed === limit;
    }
    return placed + this.#placeFrom(() => true, limit - placed, assign);
  }

  /**
   * A task that must run alone waits until its reserved agent is idle. Returns one that should move to another agent, or null.
   * Call before placing, and again afterwards, since placing may leave an agent idle.
   */
  misplaced(): Task | null {
    this.#refresh();
    for (const id of this.#emptied) {
      const member = this.#state.members.get(id);
      const task = member === undefined ? null : waitingAloneOn(this.#state, member);
      if (member !== undefined && task !== null && this.#isBetterElsewhere(task, member)) return task;
    }
    return null;
  }

  /** Replays beyond their share (`replay-shares.ts`) get only the slots that no other queue has used. */
  #placeFrom(isMeant: (queue: Queue) => boolean, limit: number, assign: (placed: Placed) => void): number {
    const postponed = new Set<Queue>();
    const placed = this.#placeInOrder(isMeant, limit, assign, postponed);
    if (postponed.size === 0) return placed;
    return placed + this.#placeInOrder((queue) => postponed.has(queue), limit - placed, assign, null);
  }

  /** Adds to `postponed` each queue whose next task would exceed its share. With null, shares do not apply. */
  #placeInOrder(
    isMeant: (queue: Queue) => boolean,
    limit: number,
    assign: (placed: Placed) => void,
    postponed: Set<Queue> | null,
  ): number {
    const heads = new Heap(isAhead);
    const enter = (queue: Queue): void => {
      const bucket = nextBucket(queue);
      if (bucket !== undefined) heads.push(this.#headOf(bucket));
    };
    for (const queue of this.#waiting.all())
      if (
        isMeant(queue) &&
        (queue.requirement.isCold !== true || this.#options.canRecall?.() !== false) &&
        pauseOf(this.#state, queue.requirement) === undefined &&
        this.#best(queue) !== undefined
      )
        enter(queue);
    let placed = 0;
    let hasNewWaits = false;
    while (placed < limit) {
      const head = heads.pop();
      if (head === undefined) break;
      const { bucket } = head;
      const { queue } = bucket.level;
      const capacity = this.#best(queue);
      if (capacity === undefined || !this.#limiter.hasPlace(queue)) continue;
      // Its group may have ended its turn in another queue since it was sorted.
      const isCurrent = !this.#hasTurns || (nextBucket(queue) === bucket && bucket.turn === head.turn);
      if (isCurrent && !this.#setAsideIfBlocked(bucket) && this.#limiter.admitGroup(bucket)) {
        const task = firstTask(bucket) as Task;
        const preferred =
          task.daemon !== undefined
            ? this.daemons.agentFor(queue)
            : (this.#siblingsAgent(queue, task) ?? this.#cachingAgent(queue, task, capacity));
        const agent = this.avoidance.choose(queue, task, preferred ?? capacity.key);
        if (agent === undefined) {
          this.#moveToWait(bucket, task);
          hasNewWaits = true;
          enter(queue);
          continue;
        }
        if (this.#hasMetDivergence && postponed !== null && this.#replayShares.wouldExceed(agent, task)) {
          postponed.add(queue);
          continue;
        }
        if (!this.#limiter.admitStart(queue, task)) continue;
        this.#assign(bucket, task, agent, assign);
        placed += 1;
      }
      enter(queue);
    }
    // One of the retries that have begun to wait may be due as a probe.
    if (!hasNewWaits) return placed;
    return placed + this.#placeInOrder(({ lane }) => lane > MAIN_LANE, limit - placed, assign, postponed);
  }

  #moveToWait(bucket: Bucket, task: Task): void {
    this.avoidance.wait(task);
    this.#limiter.release(task);
    this.#waiting.take(bucket, () => this.#waiting.add(task));
  }

  #setAsideIfBlocked(bucket: Bucket): boolean {
    const task = firstTask(bucket) as Task;
    if (this.#options.isUnreadable?.(task) === true) this.#unreadable.add(task.spec.id);
    else if (!waitsForHook(this.#state, task.spec)) return false;
    else (this.#hookWaits ??= new HookWaits(this.#state, (each) => this.#add(each))).add(task);
    this.#limiter.release(task);
    this.#waiting.take(bucket, () => undefined);
    return true;
  }

  #noteActor(task: Task | undefined): void {
    if (task?.spec.parent === undefined || runningRoleOf(task.spec) === undefined) return;
    if (currentAttempt(task)?.end === null) this.#latestActors.set(task.spec.parent.id, task);
  }

  /** Actors of an instance that start and stop together go to one agent if they can. There they keep their order without waiting. */
  #siblingsAgent(queue: Queue, { spec }: Task): AgentId | undefined {
    if (queue.requirement.role === undefined || spec.parent === undefined) return undefined;
    const sibling = this.#latestActors.get(spec.parent.id);
    const agent = sibling && currentAttempt(sibling)?.agent;
    const hasCapacity = agent !== undefined && this.#classes.of(agent)?.capacities.get(agent) !== undefined;
    return hasCapacity && this.#couldRunOn(agent, queue) ? agent : undefined;
  }

  /** The agent that has kept the task's saved values, if it can take the task, and the best one is neither much less busy nor of a newer version. */
  #cachingAgent(queue: Queue, task: Task, best: FreeAgent): AgentId | undefined {
    const last = task.durable === undefined ? undefined : currentAttempt(task);
    if (last?.end !== 'suspended' || queue.isAlone || queue.requirement.agent !== undefined) return undefined;
    const agentClass = this.#classes.of(last.agent);
    const capacity = agentClass?.capacities.get(last.agent);
    if (agentClass === undefined || capacity === undefined || capacity.load > best.load + EXTRA_LOAD_MAX)
      return undefined;
    const { features = [], versions } = agentClass.ability;
    const isResident =
      task.attempt % RESIDENT_ATTEMPTS !== 0 &&
      features.includes('residents') &&
      isResidentAfter(task, last, this.#state.at);
    const isKept =
      this.#state.members.get(last.agent)?.incarnation === last.incarnation &&
      (isResident || (features.includes('cache') && isCachedAfter(task, last)));
    if (!isKept || !this.#classes.matching(queue).includes(agentClass)) return undefined;
    const { type } = task.spec;
    const hasNewer =
      versionIn(this.#classes.of(best.key)?.ability.versions, type) > versionIn(versions, type);
    return hasNewer ? undefined : last.agent;
  }

  #headOf(bucket: Bucket): Head {
    const turn = this.#hasTurns ? bucket.turn : 0;
    return { bucket, priority: bucket.level.priority, turn, ordinal: firstTask(bucket).ordinal };
  }

  #assign(bucket: Bucket, task: Task, agent: AgentId, assign: (placed: Placed) => void): void {
    this.avoidance.assigning(bucket.level.queue, agent);
    this.#turn += 1;
    this.#turns.set(agent, this.#turn);
    if (this.#hasTurns) this.#waiting.endTurn(bucket, (queue) => this.#couldRunOn(agent, queue));
    this.#waiting.take(bucket, () => {
      assign({ id: task.spec.id, agent, attempt: task.attempt + 1 });
    });
    this.#noteActor(task);
    this.#refresh();
  }

  #couldRunOn(agent: AgentId, queue: Queue): boolean {
    const agentClass = this.#classes.of(agent);
    return (
      !queue.isAlone &&
      (queue.requirement.agent ?? agent) === agent &&
      agentClass !== undefined &&
      this.#classes.matching(queue).includes(agentClass) &&
      pauseOf(this.#state, queue.requirement) === undefined &&
      this.avoidance.barsOf(queue)?.(agent) !== Infinity &&
      this.#limiter.isOpen(queue)
    );
  }

  /** Only for a daemon. */
  #capacityFor(id: AgentId, needs: QueueNeeds): FreeAgent | undefined {
    this.#refresh();
    const agentClass = this.#classes.of(id);
    return agentClass && this.#classes.matching(needs).includes(agentClass)
      ? (agentClass.capacities.get(id) ?? this.#daemonCapacities.get(id))
      : undefined;
  }

  #add(task: Task): void {
    this.avoidance.adding(task);
    this.#waiting.add(task);
    this.#limiter.checkCost(task);
  }

  /** `mayHaveLeft`: the task may be in a queue where it no longer belongs. */
  #look(task: Task | undefined, mayHaveLeft: boolean): void {
    if (task === undefined) return;
    const { parent } = task.spec;
    if (parent !== undefined && this.#latestActors.get(parent.id) === task)
      this.#latestActors.delete(parent.id);
    if (mayHaveLeft) {
      this.#waiting.remove(task);
      this.#limiter.release(task);
    }
    // Neither status changes free capacity: the slot was taken at assignment.
    if (task.status === 'running' || task.status === 'cancelling') return;
    if (task.status === 'pending') this.#add(task);
    this.#touchAgentOf(task);
  }

  #touchAgentOf(task: Task | undefined): void {
    const agent = task && currentAttempt(task)?.agent;
    if (agent !== undefined) this.touch(agent);
  }

  /** A child's large result changes what its parent requires, without an event of the parent. */
  #checkParent(id: TaskId): void {
    const child = this.#state.tasks.get(id);
    const parent = child?.spec.parent && this.#state.tasks.get(child.spec.parent.id);
    if (parent?.status === 'pending' && parent.durable?.large !== undefined) this.#look(parent, true);
  }

  /** A rejoining agent's losses may have been excused, in which case their tasks no longer need to run alone. */
  #checkSurvivors(id: AgentId): void {
    for (const key of this.#state.members.get(id)?.lingering ?? [])
      this.#look(this.#state.tasks.get(partsOfKey(key).id), true);
  }

  #isBetterElsewhere(task: Task, member: Member): boolean {
    const wanted = {
      signature: signatureOf(task),
      requirement: requirementOf(task),
      isAlone: true,
      lane: MAIN_LANE,
    };
    const ability = this.#classes.of(member.id)?.ability;
    if (!this.#isOpen(member) || ability === undefined || !canTake(ability, wanted.requirement)) return true;
    const other = this.#quietest(wanted);
    if (other === undefined || other.used === 0) return other !== undefined;
    const waitedMs = this.#state.at - (currentAttempt(task)?.assignedAt ?? 0);
    return waitedMs > patienceOf(task) && other.busySince > busySince(this.#state, member);
  }

  #best(queue: Queue, penalty = this.avoidance.barsOf(queue)): FreeAgent | undefined {
    if (queue.isAlone) return this.#bestAlone(queue, penalty);
    const best = this.#bestUnreserved(queue, penalty);
    const { features, agent } = queue.requirement;
    if (best !== undefined || this.#daemonCapacities.size === 0 || features?.includes('daemons') !== true)
      return best;
    return [...this.#daemonCapacities.values()].find(
      ({ key }) =>
        (agent ?? key) === key && penalty?.(key) !== Infinity && this.#capacityFor(key, queue) !== undefined,
    );
  }

  #bestUnreserved(queue: Queue, penalty: Penalty | undefined): FreeAgent | undefined {
    if (penalty !== undefined)
      return leastPenalised(
        this.#classes.matching(queue).map(({ capacities }) => capacities),
        penalty,
        isLessLoaded,
      );
    let best: FreeAgent | undefined;
    for (const each of this.#classes.matching(queue)) {
      const capacity = nextOf(each.capacities, queue.requirement);
      if (capacity !== undefined && (best === undefined || isLessLoaded(capacity, best))) best = capacity;
    }
    return best;
  }

  #bestAlone(queue: Queue, penalty: Penalty | undefined): FreeAgent | undefined {
    const capacity = this.#quietest(queue, penalty);
    if (capacity === undefined || capacity.hasOneSlot) return capacity;
    const mayBeIsolated = this.#apart.size < Math.max(1, this.#wide.size >> 1);
    return mayBeIsolated && (capacity.used === 0 || this.#emptied.size === 0) ? capacity : undefined;
  }

  #quietest(wanted: QueueNeeds, penalty = this.avoidance.barsOf(wanted)): QuietAgent | undefined {
    const classes = this.#classes.matching(wanted);
    for (const each of classes) this.#sortQuiet(each);
    if (penalty !== undefined)
      return leastPenalised(
        classes.map(({ quiet }) => quiet),
        penalty,
        isQuieter,
      );
    let best: QuietAgent | undefined;
    for (const each of classes) {
      const capacity = nextOf(each.quiet, wanted.requirement);
      if (capacity !== undefined && (best === undefined || isQuieter(capacity, best))) best = capacity;
    }
    return best;
  }

  #sortQuiet({ quiet, unsorted }: AgentClass): void {
    for (const [id, capacity] of unsorted) {
      const member = this.#state.members.get(id);
      if (member !== undefined) quiet.set(asQuietAgent(this.#state, member, capacity));
    }
    unsorted.clear();
  }

  /** Fast path for an assignment that changes only the agent's free capacity. Returns false if a full refresh is needed. */
  #tookSlot(id: AgentId): boolean {
    const member = this.#state.members.get(id);
    const agentClass = this.#classes.of(id);
    if (member?.apart !== null || agentClass === undefined || fullRolesOf(member).length > 0) return false;
    this.#refreshCapacity(member, agentClass);
    return true;
  }

  #refresh(): void {
    if (this.#touched.size === 0) return;
    for (const id of this.#touched) this.#refreshOne(id);
    this.#touched.clear();
  }

  #refreshOne(id: AgentId): void {
    const member = this.#state.members.get(id);
    const now = this.#classes.update(id, member);
    this.#refreshIsolation(id, member);
    this.#daemonCapacities.delete(id);
    this.seedSupport.update(id, member, this.#options.featuresOf);
    if (member !== undefined && now !== undefined) this.#refreshCapacity(member, now);
  }

  #refreshCapacity(member: Member, now: AgentClass): void {
    const { id } = member;
    const used = usedSlots(member) + Number(this.daemons.reserved === id);
    if (used >= member.profile.slots || !this.#isOpen(member)) {
      close(now, id);
      return;
    }
    const load = Math.max(this.#options.loadOf(id), used / member.profile.slots);
    const capacity = { key: id, load, turn: this.#turns.get(id) ?? 0 };
    if (member.apart !== null) {
      close(now, id);
      this.#daemonCapacities.set(id, capacity);
      return;
    }
    now.capacities.set(capacity);
    now.unsorted.set(id, capacity);
  }

  #refreshIsolation(id: AgentId, member: Member | undefined): void {
    const isWide = member !== undefined && member.profile.slots > 1;
    if (isWide && this.#isOpen(member)) this.#wide.add(id);
    else this.#wide.delete(id);
    if (isWide && member.apart !== null) this.#apart.add(id);
    else if (this.#apart.delete(id)) this.#isOthersTurn = true;
    if (member !== undefined && member.apart !== null && slotsBesideDaemons(member) > 1)
      this.#emptied.add(id);
    else this.#emptied.delete(id);
  }

  #isOpen({ id, status }: Member): boolean {
    return status === 'alive' && this.#options.isEligible(id);
  }
}

function isAhead(a: Head, b: Head): boolean {
  if (a.priority !== b.priority) return a.priority > b.priority;
  return a.turn === b.turn ? a.ordinal < b.ordinal : a.turn < b.turn;
}
