/**
 * One pass of placement through the queues: by priority, then by the turn of the group, then by age. A queue without a free agent, or at
 * a limit, drops out of the pass, and blocks no other.
 *
 * A group's turn ends in every queue that could have used the slot. So a group gains nothing from having many types, and does not lose
 * its place for one kind of agent by being served on another.
 */
import { Heap } from '../../../lib/heap.ts';
import type { AgentId } from '../../base/ids.ts';
import type { Task } from '../../base/state.ts';
import { firstTask, MAIN_LANE, nextBucket, type Bucket, type Queue } from './queues.ts';
import type { TaskOrder } from './task-order.ts';

/** What a pass asks of `choice/`. */
interface FreeAgents<Agent> {
  /** The least loaded agent that may take the queue's next task now. */
  best(queue: Queue): Agent | undefined;
  /** Whether the agent, which has a free slot, could use it for a task of the queue. */
  couldRunOn(agent: AgentId, queue: Queue): boolean;
}

export interface Next<Agent> {
  readonly task: Task;
  readonly queue: Queue;
  readonly bucket: Bucket;
  readonly best: Agent;
}

/** A queue's next bucket, with the values by which it was sorted among the other queues. */
interface Head {
  readonly bucket: Bucket;
  readonly priority: number;
  readonly turn: number;
  readonly ordinal: number;
}

export class Pass<Agent> {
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

  constructor(order: TaskOrder, agents: FreeAgents<Agent>, now: number) {
    this.#order = order;
    this.#agents = agents;
    this.#hasTurns = order.queues.hasGroups;
    this.#isOthersTurn = order.isOthersTurn;
    order.limiter.begin(now);
    for (const queue of order.queues.all()) if (!(this.#isOthersTurn && queue.isAlone)) this.#admit(queue);
  }

  /** The caller must answer with `changeLane`, or with `admits` and then `start`. Otherwise the queue drops out. */
  next(): Next<Agent> | undefined {
    const { limiter } = this.#order;
    for (;;) {
      const head = this.#heads.pop();
      if (head === undefined) {
        if (this.#beginRound()) continue;
        return undefined;
      }
      const { bucket } = head;
      const { queue } = bucket.level;
      const best = this.#agents.best(queue);
      if (best === undefined || !limiter.hasPlace(queue)) continue;
      // Its group may have ended its turn in another queue since it was sorted.
      const isCurrent = !this.#hasTurns || (nextBucket(queue) === bucket && bucket.turn === head.turn);
      if (
        isCurrent &&
        !bucket.isDropped &&
        !this.#order.setAsideIfBlocked(bucket) &&
        limiter.admitGroup(bucket)
      )
        return { task: firstTask(bucket), queue, bucket, best };
      this.#enter(queue);
    }
  }

  /** Call when the task has got another lane instead of an agent. */
  changeLane({ task, queue }: Next<Agent>): void {
    this.#order.update(task);
    this.#hasNewWaits = true;
    this.#enter(queue);
  }

  /** Whether the task may start on this agent now, by the shares of replays and the rate limits. */
  admits({ task, queue }: Next<Agent>, agent: AgentId): boolean {
    if (this.#postponed !== null && this.#order.replayShares?.wouldExceed(agent, task) === true) {
      this.#postponed.push(queue);
      return false;
    }
    return this.#order.limiter.admitStart(queue, task);
  }

  /** `assign` must take the task out of `pending`. */
  start({ queue, bucket }: Next<Agent>, agent: AgentId, assign: () => void): void {
    const order = this.#order;
    if (this.#hasTurns)
      order.queues.endTurn(bucket, (other) => this.#agents.couldRunOn(agent, other) && order.isOpen(other));
    order.queues.take(bucket, assign);
    this.#enter(queue);
  }

  /** Gives the slots that are left to the queues that have stood back. Returns false if there are none. */
  #beginRound(): boolean {
    const postponed = this.#postponed;
    if (this.#hasNewWaits) {
      // One of the retries that have begun to wait may be due as a probe.
      this.#hasNewWaits = false;
      for (const queue of this.#order.queues.all()) if (queue.lane > MAIN_LANE) this.#admit(queue);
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
    const bucket = nextBucket(queue);
    if (bucket === undefined) return;
    const turn = this.#hasTurns ? bucket.turn : 0;
    this.#heads.push({ bucket, priority: bucket.level.priority, turn, ordinal: firstTask(bucket).ordinal });
  }
}

function isAhead(a: Head, b: Head): boolean {
  if (a.priority !== b.priority) return a.priority > b.priority;
  return a.turn === b.turn ? a.ordinal < b.ordinal : a.turn < b.turn;
}
