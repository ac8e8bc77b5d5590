/**
 * The scheduler. It asks three questions in turn, and holds no rule itself:
 *
 * - `order/`: which task is next, of those for which an agent is free?
 * - `eligibility/`: which agents may take it?
 * - `choice/`: which of them gets it?
 *
 * Tasks with the same requirement form a queue, and agents with the same ability form a class. So a pass scans queues and classes, never
 * all agents, groups or tasks. This is the leader's index over the state, rebuilt when a term starts. docs/guides/place-work.md has
 * the rules, and the tests have a slow reference implementation of them.
 */
import { keepsStatus, taskOf, type LedgerEvent } from '../base/events.ts';
import type { AgentId, TaskId } from '../base/ids.ts';
import type { FleetState, Task } from '../base/state.ts';
import { AgentChoice } from './choice/agent-choice.ts';
import type { DaemonActions, Daemons } from './choice/daemons/daemons.ts';
import type { Avoidance } from './choice/failing/avoidance.ts';
import type { WithheldSlot } from './choice/withheld-slot.ts';
import type { CleanupHolds } from './order/cleanup-holds.ts';
import type { Offers } from './order/offers.ts';
import { Pass } from './order/pass.ts';
import { needsOf, type Queue } from './order/queues.ts';
import { TaskOrder } from './order/task-order.ts';
import type { PlacementOptions } from './placement-options.ts';
import type { SeedSupport } from './seed-support.ts';
import { readySince } from '../tasks/ready-since.ts';

export interface Placed {
  readonly id: TaskId;
  readonly agent: AgentId;
  readonly attempt: number;
}

export class Placement {
  readonly offers: Offers;
  readonly cleanupHolds: CleanupHolds;
  readonly avoidance: Avoidance;
  readonly daemons: Daemons;
  /** Up to date while tasks are placed or offered. */
  readonly seedSupport: SeedSupport;
  readonly #state: FleetState;
  readonly #order: TaskOrder;
  readonly #choice: AgentChoice;

  constructor(state: FleetState, options: PlacementOptions) {
    this.#state = state;
    this.#order = new TaskOrder(state, {
      ...options,
      laneOf: (task) => this.avoidance.laneOf(task),
      freeAbilityOf: (id, type) => this.#choice.slots.freeAbilityOf(id, type),
    });
    this.#choice = new AgentChoice(state, options, this.#order);
    this.offers = this.#order.offers;
    this.cleanupHolds = this.#order.cleanupHolds;
    this.avoidance = this.#choice.avoidance;
    this.daemons = this.#choice.daemons;
    this.seedSupport = this.#choice.slots.seedSupport;
    for (const id of state.members.keys()) this.touch(id);
    for (const task of state.tasks.uncompressed()) {
      if (task.status === 'pending') this.#order.update(task, readySince(state, task));
      if (task.daemon !== undefined) this.daemons.update(task);
    }
  }

  /** Number of queued tasks including stale ones, at most about twice the number pending. */
  get size(): number {
    return this.#order.queues.size;
  }

  /** Ledger time at which to place again, because a rate limit then has capacity or an offer, probe or end of a wait is due; or null. Valid after `place`. */
  get roomAt(): number | null {
    const { limiter } = this.#order;
    const at = Math.min(
      limiter.roomAt ?? Infinity,
      limiter.overpriced.nextAt,
      this.offers.nextAt ?? Infinity,
      this.avoidance.nextAt,
      this.daemons.nextAt,
    );
    return at === Infinity ? null : at;
  }

  /** The next task of each queue, unless a limit holds it or it is kept from a failing agent. */
  queueHeads(): Iterable<Task> {
    return this.#order.heads((queue) => this.avoidance.barsOf(queue) === undefined);
  }

  /** What `explain` cannot read from the state. */
  *withheldSlots(): Iterable<WithheldSlot> {
    yield* this.daemons.keptSlots.all;
    yield* this.avoidance.withheldSlots();
  }

  /** Removes and returns a pending task that must fail, because it costs more than a rate limit allows. */
  takeOverpriced(now: number): Task | undefined {
    return this.#order.limiter.overpriced.takeDue(now);
  }

  /** Call after the event has been applied. */
  observe(event: LedgerEvent): void {
    // What comes of a vote reaches its task as an event of that task.
    if (event.type.startsWith('proposal.') || event.type.startsWith('ballot.')) return;
    const id = keepsStatus(event) ? null : taskOf(event);
    const changed = id === null ? undefined : this.#state.tasks.get(id);
    this.#choice.observe(event, changed);
    this.#order.observe(event, changed);
  }

  /** Call when the agent's load or eligibility may have changed. */
  touch(id: AgentId): void {
    this.#choice.slots.touch(id);
  }

  /** Call when `isAwaited` has changed for the task. */
  requeue(id: TaskId): void {
    this.#order.requeue(id);
  }

  /** Returns the tasks that are no longer unreadable to their queues, and tells whether there were any. */
  releaseUnreadable(): boolean {
    return this.#order.releaseUnreadable();
  }

  /** Call before `place`. */
  moveDaemons(now: number, actions: DaemonActions): void {
    this.daemons.keptSlots.release();
    this.#choice.slots.refresh();
    this.#order.limiter.begin(now);
    this.daemons.move(now, actions);
  }

  /** Places up to `limit` tasks in order. `assign` must emit the assignment or end the task, at ledger time `now` or later, before it returns. */
  place(limit: number, assign: (placed: Placed) => void, now = this.#state.at): number {
    const { keptSlots } = this.daemons;
    let total = 0;
    let placed: number;
    // The assignments may have made another agent the best one for a kept slot. The slot that this frees needs a further pass.
    do {
      placed = this.#pass(limit - total, assign, now);
      total += placed;
    } while (placed > 0 && total < limit && keptSlots.all.length > 0);
    // The offers of diverged tasks come behind all other work.
    if (this.#state.diverged.size > 0 && keptSlots.candidates.size > 0) keptSlots.keepForRest(now);
    return total;
  }

  #pass(limit: number, assign: (placed: Placed) => void, now: number): number {
    const choice = this.#choice;
    const { keptSlots } = this.daemons;
    choice.begin(now);
    const pass = new Pass(this.#order, choice, now);
    let placed = 0;
    while (placed < limit) {
      const next = pass.next();
      if (next === undefined) break;
      const { queue, best } = next;
      const { task } = next.entry;
      const daemon = keptSlots.candidates.size > 0 ? keptSlots.nextBefore(task, now) : undefined;
      if (daemon !== undefined) {
        if (this.#startOrKeepSlot(daemon, queue, assign, now)) placed += 1;
        pass.putBack(next);
        continue;
      }
      const agent = choice.choose(queue, task, best);
      if (agent === undefined) {
        this.avoidance.wait(task);
        pass.changeLane(next);
      } else if (pass.admits(next, agent)) {
        choice.assigning(queue, agent);
        pass.start(next, agent, () => assign({ id: task.spec.id, agent, attempt: task.attempt + 1 }));
        choice.assigned(task);
        placed += 1;
      }
    }
    return placed;
  }

  /** Returns whether the daemon has started. */
  #startOrKeepSlot(daemon: Task, rival: Queue, assign: (placed: Placed) => void, now: number): boolean {
    const needs = needsOf(daemon);
    const isReady = daemon.status === 'pending' && !this.#order.setAsideIfBlocked(daemon);
    const agent = isReady ? this.#choice.chooseForDaemon(needs, daemon) : undefined;
    if (agent === undefined) {
      this.daemons.keptSlots.keepFor(daemon, now, rival);
      return false;
    }
    this.#choice.assigning(needs, agent);
    assign({ id: daemon.spec.id, agent, attempt: daemon.attempt + 1 });
    this.#choice.assigned(daemon);
    return true;
  }

  /** A task that waits to run alone and should move to another agent, or null. Placing may leave an agent idle, so call this before and after. */
  misplaced(): Task | null {
    return this.#choice.misplaced();
  }
}
