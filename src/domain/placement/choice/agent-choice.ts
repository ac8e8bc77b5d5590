/**
 * Which eligible agent gets the task? Each of these overrides those before it:
 *
 * 1. The least loaded agent (`free-slots.ts`), or the quietest for a task that must run alone (`isolation.ts`).
 * 2. The agent of its siblings or its state (`affinity.ts`). For a daemon, the one on which its type has the smallest share (`daemons/`).
 * 3. An agent that has not been failing such tasks (`failing/`).
 */
import { memberOf, type LedgerEvent } from '../../base/events.ts';
import type { AgentId } from '../../base/ids.ts';
import { currentAttempt, type FleetState, type Member, type Task } from '../../base/state.ts';
import { patienceOf, waitingAloneOn } from '../../tasks/running-alone.ts';
import { canTake } from '../eligibility/rules.ts';
import { needsOf, type Queue, type QueueNeeds } from '../order/queues.ts';
import type { TaskOrder } from '../order/task-order.ts';
import type { PlacementOptions } from '../placement-options.ts';
import { cachingAgent, Siblings } from './affinity.ts';
import { Daemons } from './daemons/daemons.ts';
import { Avoidance } from './failing/avoidance.ts';
import { busySince, type FreeAgent } from './free-agent.ts';
import { FreeSlots } from './free-slots.ts';
import { Isolation } from './isolation.ts';
import { withAskers } from '../eligibility/declarations.ts';
import { slotsWithoutDaemons } from '../../base/pool-counts.ts';
import { shareSlots } from '../../base/slots.ts';

export class AgentChoice {
  readonly slots: FreeSlots;
  readonly avoidance: Avoidance;
  readonly daemons: Daemons;
  readonly #state: FleetState;
  readonly #order: TaskOrder;
  readonly #isolation: Isolation;
  readonly #siblings = new Siblings();
  /** While it is false, `daemons` has nothing to follow, and is not called. */
  #mayHaveDaemons = true;

  constructor(state: FleetState, options: PlacementOptions, order: TaskOrder) {
    this.#state = state;
    this.#order = order;
    this.#isolation = new Isolation(() => (order.isOthersTurn = true));
    this.slots = new FreeSlots(state, options, this.#isolation);
    this.avoidance = new Avoidance(state, { ...options, order, slots: this.slots });
    this.daemons = new Daemons(state, {
      ...options,
      avoidance: this.avoidance,
      slots: this.slots,
      couldStart: (task) => order.admits(task.spec) && order.isReadable(task),
    });
  }

  /** Call after the event has been applied. `changed` is the task whose status the event has changed. */
  observe(event: LedgerEvent, changed: Task | undefined): void {
    const { type } = event;
    // A submit or a start tells nothing of failures.
    if (type !== 'task.submitted' && type !== 'task.started') this.avoidance.memory.observe(event);
    if (this.#mayHaveDaemons || changed?.daemon !== undefined) {
      this.daemons.observe(event);
      this.#mayHaveDaemons = !this.daemons.isEmpty;
    }
    if (type === 'task.assigned') this.slots.tookSlot(event.agent);
    else if (changed !== undefined) {
      if (changed.spec.parent !== undefined) this.#siblings.forget(changed.spec.parent.id, changed);
      // Neither status changes free capacity: the slot was taken at assignment.
      if (changed.attempt > 0 && changed.status !== 'running' && changed.status !== 'cancelling')
        this.#touchAgentOf(changed);
    } else if (type === 'task.cleanupStarted') this.#siblings.note(this.#state.tasks.get(event.id) as Task);
    else if (type === 'task.saved') {
      if (event.freesSlot === true) this.#touchAgentOf(this.#state.tasks.get(event.id) as Task);
    } else if (type === 'format.raised' || type === 'hang.suspected' || type === 'hang.ended')
      for (const id of this.#state.members.keys()) this.slots.touch(id);
    else {
      const member = memberOf(event);
      if (member !== null) this.slots.memberChanged(member);
    }
  }

  /** Starts a pass of placement at this ledger time. */
  begin(now: number): void {
    this.avoidance.begin(now);
    if (this.#mayHaveDaemons) this.daemons.keptSlots.release();
    this.slots.refresh();
  }

  best(queue: QueueNeeds): FreeAgent | undefined {
    const mayHaveBars = this.avoidance.memory.streaks.long.size > 0 || queue.lastRetry !== undefined;
    return this.slots.best(queue, mayHaveBars ? this.avoidance.barsOf(queue) : undefined);
  }

  /** Changes nothing. Undefined means that the task is a retry which must wait for another agent. */
  choose(queue: Queue, task: Task, best: FreeAgent): AgentId | undefined {
    let preferred: AgentId | undefined;
    if (task.daemon !== undefined) preferred = this.daemons.agentFor(queue, task);
    else if (queue.requirement.role !== undefined) preferred = this.#siblingsAgent(queue, task);
    if (task.daemon === undefined && task.durable !== undefined)
      preferred ??= cachingAgent(this.#state, this.slots, queue, task, best);
    return this.avoidance.choose(queue, task, preferred ?? best.key);
  }

  /** Like `choose`, for a daemon that starts out of turn. Undefined if no agent is free for it. */
  chooseForDaemon(needs: QueueNeeds, daemon: Task): AgentId | undefined {
    const best = this.best(needs);
    return best && this.avoidance.choose(needs, daemon, this.daemons.agentFor(needs, daemon) ?? best.key);
  }

  /** Call before the queue's next task is assigned. */
  assigning(queue: QueueNeeds, agent: AgentId): void {
    this.avoidance.assigning(queue, agent);
    this.slots.endTurn(agent);
  }

  assigned(task: Task): void {
    if (task.spec.parent !== undefined) this.#siblings.note(task);
    this.slots.refresh();
  }

  couldRunOn(agent: AgentId, queue: Queue, insteadOf: Queue): boolean {
    const { classes } = this.slots;
    const agentClass = classes.of(agent);
    return (
      (queue.requirement.agent ?? agent) === agent &&
      agentClass !== undefined &&
      shareSlots(agentClass.ability, queue.requirement.type, insteadOf.requirement.type) &&
      classes.matching(queue).includes(agentClass) &&
      this.avoidance.barsOf(queue)?.(agent) !== Infinity
    );
  }

  hasSlots(queue: Queue, count: number): boolean {
    let slots = 0;
    for (const member of this.#state.members.values()) {
      if (member.status === 'alive' && this.couldRunOn(member.id, queue, queue))
        slots += slotsWithoutDaemons(this.#state, member, queue.requirement.type);
      if (slots >= count) return true;
    }
    return false;
  }

  misplaced(): Task | null {
    this.slots.refresh();
    for (const id of this.#isolation.emptied) {
      const member = this.#state.members.get(id);
      const task = member === undefined ? null : waitingAloneOn(this.#state, member);
      if (member !== undefined && task !== null && this.#isBetterElsewhere(task, member)) return task;
    }
    return null;
  }

  #isBetterElsewhere(task: Task, member: Member): boolean {
    const wanted = { ...needsOf(task), isAlone: true, lastRetry: this.avoidance.lastRetryOf(task) };
    const ability = this.slots.classes.of(member.id)?.ability;
    if (
      !this.slots.isOpen(member) ||
      ability === undefined ||
      !canTake(ability, withAskers(this.#state, wanted.requirement))
    )
      return true;
    const other = this.slots.quietest(wanted, this.avoidance.barsOf(wanted));
    if (other === undefined || other.used === 0) return other !== undefined;
    const waitedMs = this.#state.at - (currentAttempt(task)?.assignedAt ?? 0);
    return waitedMs > patienceOf(task) && other.busySince > busySince(this.#state, member);
  }

  #siblingsAgent(queue: Queue, task: Task): AgentId | undefined {
    const agent = this.#siblings.agentFor(task);
    if (agent === undefined || queue.isAlone || this.slots.freeFor(agent, queue) === undefined)
      return undefined;
    return this.couldRunOn(agent, queue, queue) && this.#order.isOpen(queue) ? agent : undefined;
  }

  #touchAgentOf(task: Task): void {
    const agent = currentAttempt(task)?.agent;
    if (agent !== undefined) this.slots.touch(agent);
  }
}
