/**
 * A reference implementation of placement, slow and obvious: for every single choice look at all waiting tasks and all agents.
 * Knows nothing of classes, queues or heaps.
 */
import type { Placed } from '../../../src/domain/placement/placement.ts';
import type { PlacementOptions } from '../../../src/domain/placement/placement-options.ts';
import type { AgentId, TaskId } from '../../../src/domain/base/ids.ts';
import { mustRunAlone, patienceOf } from '../../../src/domain/tasks/running-alone.ts';
import type { FleetState, Member, Task } from '../../../src/domain/base/state.ts';

export class PlacementTwin {
  readonly #state: FleetState;
  readonly #options: PlacementOptions;
  /** When each agent last got a task. Among equals, the one that has waited longest is next. */
  readonly #turns = new Map<AgentId, number>();
  #turn = 0;
  /** The multi-slot agents that had a task to run alone at the last check. */
  #apart: readonly Member[] = [];
  #isOthersTurn = false;

  constructor(state: FleetState, options: PlacementOptions) {
    this.#state = state;
    this.#options = options;
  }

  /** An agent that has left counts as new when it returns. */
  observe(): void {
    for (const id of this.#turns.keys()) if (!this.#state.members.has(id)) this.#turns.delete(id);
  }

  place(limit: number, assign: (placed: Placed) => void): number {
    for (let placed = 0; placed < limit; placed++) {
      const choice = this.choose();
      if (choice === null) return placed;
      this.#turn += 1;
      this.#turns.set(choice.agent, this.#turn);
      assign(choice);
      this.#look();
    }
    return limit;
  }

  /** The best task that can be placed now, and its agent. */
  choose(): Placed | null {
    this.#look();
    const waiting = this.waiting();
    const others = this.#isOthersTurn ? waiting.filter((task) => !mustRunAlone(task)) : [];
    const first = this.#firstOf(others);
    if (first === null) this.#isOthersTurn = false;
    return first ?? this.#firstOf(waiting);
  }

  /** A task that waits for its agent to empty, and should move to another. */
  misplaced(): Task | null {
    this.#look();
    const [member] = this.#emptied();
    const task = this.#state.tasks.get(member?.apart ?? ('' as TaskId));
    if (member === undefined || task?.status !== 'assigned') return null;
    if (!this.#isOpen(member) || !isCapable(member, task)) return task;
    const [other] = this.#withCapacityFor(task).sort((a, b) => this.#compareQuiet(a, b));
    if (other === undefined) return null;
    if (used(other) === 0) return task;
    const waitedMs = this.#state.at - this.#startOf(task.spec.id);
    return waitedMs > patienceOf(task) && this.#busySince(other) > this.#busySince(member) ? task : null;
  }

  /** By priority, then age. */
  waiting(): Task[] {
    return [...this.#state.tasks.values()]
      .filter((task) => task.status === 'pending')
      .sort((a, b) => b.spec.priority - a.spec.priority || a.ordinal - b.ordinal);
  }

  loadOf(member: Member): number {
    const assigned = (member.held.size + member.lingering.size) / member.profile.slots;
    return Math.max(this.#options.loadOf(member.id), assigned);
  }

  #firstOf(waiting: readonly Task[]): Placed | null {
    for (const task of waiting) {
      const agent = this.#takersOf(task)[0];
      if (agent !== undefined) return { id: task.spec.id, agent: agent.id, attempt: task.attempt + 1 };
    }
    return null;
  }

  /** If a task that ran alone has ended since the last check, other tasks go first. */
  #look(): void {
    const apart = this.#wide().filter((member) => member.apart !== null);
    const ids = new Set(apart.map(({ id }) => id));
    if (this.#apart.some(({ id }) => !ids.has(id))) this.#isOthersTurn = true;
    this.#apart = apart;
  }

  /** The best first. */
  #takersOf(task: Task): Member[] {
    const able = this.#withCapacityFor(task);
    const byFailures = (a: Member, b: Member): number => failuresOn(a, task) - failuresOn(b, task);
    if (!mustRunAlone(task)) return able.sort((a, b) => byFailures(a, b) || this.#compare(a, b));
    const open = this.#wide().filter((member) => this.#isOpen(member));
    const apart = this.#wide().filter((member) => member.apart !== null);
    const mayBeIsolated = apart.length < Math.max(1, Math.floor(open.length / 2));
    const takers = able
      .filter((member) => {
        if (member.profile.slots === 1) return true;
        return mayBeIsolated && (used(member) === 0 || this.#emptied().length === 0);
      })
      .sort((a, b) => this.#compareQuiet(a, b));
    const [leastFailed] = able.sort((a, b) => byFailures(a, b) || this.#compareQuiet(a, b));
    return takers.includes(leastFailed) && used(leastFailed) === 0 ? [leastFailed] : takers;
  }

  #withCapacityFor(task: Task): Member[] {
    return [...this.#state.members.values()].filter(
      (member) =>
        isCapable(member, task) &&
        used(member) < member.profile.slots &&
        member.apart === null &&
        this.#isOpen(member),
    );
  }

  #isOpen({ id, status }: Member): boolean {
    return status === 'alive' && this.#options.isEligible(id);
  }

  #wide(): Member[] {
    return [...this.#state.members.values()].filter(({ profile }) => profile.slots > 1);
  }

  #emptied(): Member[] {
    return [...this.#state.members.values()].filter((member) => used(member) > 1 && member.apart !== null);
  }

  #compare(a: Member, b: Member): number {
    const turn = (member: Member): number => this.#turns.get(member.id) ?? 0;
    return this.loadOf(a) - this.loadOf(b) || turn(a) - turn(b) || (a.id < b.id ? -1 : 1);
  }

  /** Prefers empty agents, and among those single-slot ones; then the agent whose oldest work is youngest; then the less busy. */
  #compareQuiet(a: Member, b: Member): number {
    const busy = (member: Member): number => (used(member) === 0 ? 0 : 1);
    const wide = (member: Member): number => (used(member) === 0 && member.profile.slots > 1 ? 1 : 0);
    return (
      busy(a) - busy(b) ||
      wide(a) - wide(b) ||
      this.#busySince(b) - this.#busySince(a) ||
      used(a) - used(b) ||
      this.#compare(a, b)
    );
  }

  #busySince(member: Member): number {
    if (used(member) === 0 || member.lingering.size > 0) return 0;
    return Math.min(...Array.from(member.held, (id) => this.#startOf(id)));
  }

  #startOf(id: TaskId): number {
    return this.#state.tasks.get(id)?.attempts.at(-1)?.assignedAt ?? 0;
  }
}

function used({ held, lingering }: Member): number {
  return held.size + lingering.size;
}

function failuresOn({ id, incarnation }: Member, { attempts }: Task): number {
  const own = attempts.filter((each) => each.agent === id && each.incarnation === incarnation);
  return own.filter(({ end }) => end === 'failed' || end === 'timedOut').length;
}

function isCapable({ profile }: Member, { spec }: Task): boolean {
  const { handles, capabilities } = profile;
  return (
    (handles.includes(spec.type) || handles.includes('*')) &&
    spec.requiredCapabilities.every((capability) => capabilities.includes(capability))
  );
}
