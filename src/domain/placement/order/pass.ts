/**
 * One pass of placement through the queues: by priority, then by the turn of the group, then by call and age (`ages.ts`). A queue without a free agent, or at
 * a limit, drops out of the pass, and blocks no other.
 *
 * A group's turn ends in every queue that could have used the slot. So a group gains nothing from having many types, and does not lose
 * its place for one kind of agent by being served on another. A group's start may go to a task that is promoted (`stalls.ts`).
 */
import { Heap } from '../../../lib/heap.ts';
import type { AgentId } from '../../base/ids.ts';
import type { TaskOrder } from './task-order.ts';
import { isEarlier } from './ages.ts';
import { firstEntry, MAIN_LANE, nextBucket, type QueueEntry, type Queue } from './queues.ts';
import { SLOTS_PER_PROMOTION, type QueueStart } from './stalls.ts';

/** What a pass asks of `choice/`. */
interface FreeAgents<Agent> {
  /** The least loaded agent that may take the queue's next task now. */
  best(queue: Queue): Agent | undefined;
  /** Whether the agent, which has a free slot for a task of `insteadOf`, could use it for one of the queue. */
  couldRunOn(agent: AgentId, queue: Queue, insteadOf: Queue): boolean;
  /** Whether the live agents have this many slots for the queue's tasks, free or not, apart from those of daemons. */
  hasSlots(queue: Queue, count: number): boolean;
}

export interface Next<Agent> {
  readonly entry: QueueEntry;
  readonly queue: Queue;
  readonly best: Agent;
  /** Only for a promoted task: the queue whose task would have been next. */
  readonly insteadOf: Queue | null;
}

/** A queue's next task, with the values by which it was sorted among the other queues. */
interface Head {
  readonly entry: QueueEntry;
  readonly priority: number;
  readonly givesWay: boolean;
  readonly turn: number;
}

export class Pass<Agent extends { readonly key: AgentId }> {
  readonly #order: TaskOrder;
  readonly #agents: FreeAgents<Agent>;
  readonly #heads = new Heap(isAhead);
  /** Without groups, age alone decides between queues. */
  readonly #hasTurns: boolean;
  /** The first round leaves out the tasks that must run alone. */
  #isOthersTurn: boolean;
  /** The queues whose next task would exceed its share (`replay-shares.ts`). Null in the rounds in which they get the slots that are left. */
  #postponed: Queue[] | null = [];
  #hasNewWaits = false;
  /** The queues that `admits` has turned away in this round. */
  #refused: Queue[] = [];
  readonly #now: number;

  constructor(order: TaskOrder, agents: FreeAgents<Agent>, now: number) {
    this.#order = order;
    this.#agents = agents;
    this.#now = now;
    this.#hasTurns = order.queues.hasGroups;
    this.#isOthersTurn = order.isOthersTurn;
    order.limiter.begin(now);
    for (const queue of order.queues.all()) if (!(this.#isOthersTurn && queue.isAlone)) this.#admit(queue);
  }

  /** The caller must answer with `putBack` or `changeLane`, or with `admits` and then `start`. Otherwise the queue drops out. */
  next(): Next<Agent> | undefined {
    const { limiter } = this.#order;
    for (;;) {
      const head = this.#heads.pop();
      if (head === undefined) {
        if (this.#beginRound()) continue;
        limiter.endPass();
        return undefined;
      }
      const { entry } = head;
      const { queue } = entry.bucket.level;
      const best = this.#agents.best(queue);
      if (best === undefined || !limiter.hasPlace(queue)) continue;
      if (this.#isCurrent(head)) {
        const next = (entry.bucket.group.stalls > 0 ? this.#promoted(entry, best) : undefined) ?? {
          entry,
          queue,
          best,
          insteadOf: null,
        };
        if (!this.#order.setAsideIfBlocked(next.entry.task) && limiter.admitGroup(next.entry)) return next;
      }
      this.#enter(queue);
    }
  }

  /** Call when the free agents have changed since the task was returned. */
  putBack({ queue, insteadOf }: Next<Agent>): void {
    this.#enter(insteadOf ?? queue);
  }

  /** Call when the task has got another lane instead of an agent. */
  changeLane(next: Next<Agent>): void {
    this.#order.update(next.entry.task);
    this.#hasNewWaits = true;
    this.putBack(next);
  }

  /** Whether the task may start on this agent now, by the shares of replays and the rate limits. */
  admits({ entry: { task }, queue, insteadOf }: Next<Agent>, agent: AgentId): boolean {
    if (this.#postponed !== null && this.#order.replayShares?.wouldExceed(agent, task) === true)
      this.#postponed.push(queue);
    else if (this.#order.limiter.admitStart(queue, task)) return true;
    this.#refused.push(queue);
    if (insteadOf !== null && insteadOf !== queue) this.#enter(insteadOf);
    return false;
  }

  /** `assign` must take the task out of `pending`. */
  start({ entry, queue, insteadOf }: Next<Agent>, agent: AgentId, assign: () => void): void {
    const { queues, stalls } = this.#order;
    const start = { entry, agent, isPromoted: insteadOf !== null };
    if (entry.task.attempt > 0 || entry.isCalled || entry.bucket.group.stalls > 0)
      stalls.noteStart(start, this.#now, (other) => this.#competes(start, other));
    if (this.#hasTurns) this.#endTurn(entry, agent);
    queues.take(entry, assign);
    if (start.isPromoted) stalls.noteRunning(start);
    this.#enter(insteadOf ?? queue);
  }

  /** Since the head was sorted, its task may have left, and its group may have ended its turn in another queue. */
  #isCurrent({ entry, turn, givesWay }: Head): boolean {
    if (!this.#hasTurns) return firstEntry(entry.bucket) === entry;
    const current = this.#headOf(entry.bucket.level.queue);
    return current?.entry === entry && current.turn === turn && current.givesWay === givesWay;
  }

  /** The task that gets this start instead of the ordinary one, if any. `best` is the agent for the ordinary one. */
  #promoted(ordinary: QueueEntry, best: Agent): Next<Agent> | undefined {
    const { limiter, stalls } = this.#order;
    const insteadOf = ordinary.bucket.level.queue;
    for (const bucket of stalls.due(ordinary.bucket, this.#now)) {
      const [entry, { queue }] = [bucket.tasks.longestReady, bucket.level];
      if (entry === ordinary) return undefined;
      const isLeftOut =
        bucket.isParked || this.#refused.includes(queue) || (this.#isOthersTurn && queue.isAlone);
      const own =
        isLeftOut || !this.#order.mayStart(queue) || !limiter.hasPlace(queue)
          ? undefined
          : this.#agents.best(queue);
      if (own === undefined || !this.#contends({ entry: ordinary, agent: best.key }, queue)) continue;
      const running = stalls.runningBeside(bucket).filter((start) => this.#contends(start, queue)).length;
      const needed = (running + 1) * SLOTS_PER_PROMOTION;
      const isInShare =
        running === 0 ||
        (this.#order.placesFor(entry.task) >= needed && this.#agents.hasSlots(queue, needed));
      if (isInShare || limiter.isRateBound(queue, bucket.group.name))
        return { entry, queue, best: own, insteadOf };
    }
    return undefined;
  }

  /** Whether the tasks of the other queue need the slot or the limit that this start uses. */
  #contends({ entry, agent }: Omit<QueueStart, 'isPromoted'>, other: Queue): boolean {
    const { queue } = entry.bucket.level;
    return (
      queue === other ||
      this.#agents.couldRunOn(agent, other, queue) ||
      this.#order.limiter.sharesLimit(entry, other)
    );
  }

  /** Whether a task of the other queue could have had this start. */
  #competes({ entry, agent }: QueueStart, other: Queue): boolean {
    if (!this.#order.isOpen(other)) return false;
    return (
      this.#agents.couldRunOn(agent, other, entry.bucket.level.queue) ||
      (this.#order.limiter.sharesLimit(entry, other) && this.#agents.best(other) !== undefined)
    );
  }

  #endTurn({ bucket }: QueueEntry, agent: AgentId): void {
    const order = this.#order;
    const couldHaveRun = (other: Queue): boolean =>
      !other.isAlone && this.#agents.couldRunOn(agent, other, bucket.level.queue) && order.isOpen(other);
    if (order.latestTasks !== null) {
      for (const queue of order.queues.all()) {
        const level = queue.levels.find(({ priority }) => priority === bucket.level.priority);
        if (level === bucket.level || (level !== undefined && couldHaveRun(queue)))
          level.line.noteStart(bucket.turn, this.#now);
      }
    }
    order.queues.endTurn(bucket, couldHaveRun);
  }

  /** Gives the slots that are left to the queues that have stood back. Returns false if there are none. */
  #beginRound(): boolean {
    const postponed = this.#postponed;
    if (this.#refused.length > 0) this.#refused = [];
    if (this.#hasNewWaits) {
      // One of the retries that have begun to wait may be due as a probe, or may reserve another agent to run alone.
      this.#hasNewWaits = false;
      for (const queue of this.#order.queues.all()) {
        const isWaiting = queue.lane > MAIN_LANE || queue.lastRetry !== undefined;
        if (isWaiting && !(this.#isOthersTurn && queue.isAlone)) this.#admit(queue);
      }
    } else if (postponed !== null && postponed.length > 0) {
      this.#postponed = null;
      for (const queue of new Set(postponed)) this.#admit(queue);
    } else if (this.#isOthersTurn) {
      this.#isOthersTurn = this.#order.isOthersTurn = false;
      this.#postponed = [];
      for (const queue of this.#order.queues.all()) this.#admit(queue);
    } else return false;
    return true;
  }

  #admit(queue: Queue): void {
    if (this.#order.mayStart(queue) && this.#agents.best(queue) !== undefined) this.#enter(queue);
  }

  #enter(queue: Queue): void {
    const head = this.#headOf(queue);
    if (head !== undefined) this.#heads.push(head);
  }

  /** Where tenants share a rate limit, starts are scarce and slots are not. A group that gave way would lose its share of them. */
  #headOf(queue: Queue): Head | undefined {
    const sharesSlots =
      this.#hasTurns && this.#order.latestTasks !== null && !this.#order.limiter.isRateBound(queue);
    const bucket = nextBucket(queue, sharesSlots ? this.#now : null);
    if (bucket === undefined) return undefined;
    const { priority, line } = bucket.level;
    const givesWay = sharesSlots && line.givesWay(bucket, this.#now);
    return { entry: firstEntry(bucket), priority, givesWay, turn: this.#hasTurns ? bucket.turn : 0 };
  }
}

function isAhead(a: Head, b: Head): boolean {
  if (a.priority !== b.priority) return a.priority > b.priority;
  if (a.givesWay !== b.givesWay) return b.givesWay;
  return a.turn === b.turn ? isEarlier(a.entry, b.entry) : a.turn < b.turn;
}
