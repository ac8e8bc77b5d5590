/**
 * A slow reference for placement with groups and limits. For every choice it sorts all pending tasks and recounts every limit.
 * It has no queues, parks nothing and needs no wake-up. All agents are assumed alive, and no task runs alone.
 */
import { capacityAtIn } from '../../../src/domain/limits/limits.ts';
import type { LedgerEvent } from '../../../src/domain/base/events.ts';
import { partsOfKey, type FleetState, type Member, type Task } from '../../../src/domain/base/state.ts';

const groupOf = ({ spec }: Task) => spec.options?.group;
const costOf = ({ spec }: Task) => spec.options?.cost ?? 1;
const queueOf = ({ spec }: Task) => [spec.type, ...spec.requiredCapabilities].join(' ');
const bucketOf = (task: Task) => `${queueOf(task)}|${task.spec.priority}|${groupOf(task)}`;
const kindOf = (group: string) => group.replace(/:.*/, ':*');

function sharedOf({ spec }: Task): string[] {
  return ['*', `type:${spec.type}`, ...spec.requiredCapabilities.map((each) => `capability:${each}`)];
}

function scopesOf(task: Task): string[] {
  const group = groupOf(task);
  return group === undefined ? sharedOf(task) : [...sharedOf(task), group, kindOf(group)];
}

export function isCapable({ profile }: Member, { spec }: Task): boolean {
  return (
    (profile.handles.includes(spec.type) || profile.handles.includes('*')) &&
    spec.requiredCapabilities.every((each) => profile.capabilities.includes(each))
  );
}

export class LimitedPlacementReference {
  readonly #state: FleetState;
  /** The place in line of each queue, priority and group that has pending tasks. */
  readonly #turns = new Map<string, number>();
  readonly #reservations = new Map<string, { task: Task; until: number }>();
  /** Queues and buckets that a window has turned away. They are not asked again in the same pass. */
  readonly #blocked = new Set<string>();
  #turn = 0;
  #now = 0;
  #hasTurns = false;

  constructor(state: FleetState) {
    this.#state = state;
    this.#updateTurns();
  }

  copy(): LimitedPlacementReference {
    const copy = new LimitedPlacementReference(this.#state);
    for (const [bucket, turn] of this.#turns) copy.#turns.set(bucket, turn);
    for (const [scope, reservation] of this.#reservations) copy.#reservations.set(scope, reservation);
    return copy;
  }

  observe(event: LedgerEvent): void {
    this.#updateTurns();
    for (const [scope, { task }] of this.#reservations) {
      const isPaused = event.type === 'work.paused' && scopesOf(task).includes(event.id);
      const isLimit = event.type === 'limit.set' || event.type === 'limit.removed';
      const isChanged = isLimit && (event.id === scope || event.id === kindOf(scope));
      if (isPaused || isChanged || task.status !== 'pending') this.#reservations.delete(scope);
    }
  }

  begin(now: number): void {
    this.#now = now;
    this.#blocked.clear();
    this.#hasTurns = this.#pending().some((task) => groupOf(task) !== undefined);
  }

  /** The task to assign next. */
  choose(): Task | undefined {
    const turn = (task: Task) => (this.#hasTurns ? (this.#turns.get(bucketOf(task)) ?? 0) : 0);
    const ordered = this.#pending().sort(
      (a, b) => b.spec.priority - a.spec.priority || turn(a) - turn(b) || a.ordinal - b.ordinal,
    );
    const blocked = this.#blocked;
    for (const task of ordered) {
      if (blocked.has(queueOf(task)) || blocked.has(bucketOf(task)) || !this.#hasAgent(task)) continue;
      if (scopesOf(task).some((scope) => this.#state.pauses.has(scope) || this.#isFull(scope, task)))
        continue;
      const group = groupOf(task);
      if (group !== undefined && !this.#admits(group, [group, kindOf(group)], task))
        blocked.add(bucketOf(task));
      else if (sharedOf(task).filter((scope) => !this.#admits(scope, [scope], task)).length > 0)
        blocked.add(queueOf(task));
      else return task;
    }
    return undefined;
  }

  /** Call before the assignment is applied. */
  endTurn(task: Task, agent: Member): void {
    if (!this.#hasTurns) return;
    this.#turn += 1;
    const isOpen = (other: Task, scope: string) =>
      !this.#state.pauses.has(scope) &&
      !this.#isFull(scope, other) &&
      this.#reservation(scope) === undefined &&
      this.#fitsAt(scope, scope, 1) <= this.#now;
    for (const other of this.#pending()) {
      if (groupOf(other) !== groupOf(task) || other.spec.priority !== task.spec.priority) continue;
      if (
        other === task ||
        (isCapable(agent, other) && sharedOf(other).every((scope) => isOpen(other, scope)))
      )
        this.#turns.set(bucketOf(other), this.#turn);
    }
  }

  #pending(): Task[] {
    return [...this.#state.tasks.values()].filter(({ status }) => status === 'pending');
  }

  #updateTurns(): void {
    const buckets = new Set(this.#pending().map(bucketOf));
    for (const bucket of this.#turns.keys()) if (!buckets.has(bucket)) this.#turns.delete(bucket);
    for (const bucket of buckets) if (!this.#turns.has(bucket)) this.#turns.set(bucket, (this.#turn += 1));
  }

  #hasAgent(task: Task): boolean {
    return [...this.#state.members.values()].some(
      (member) =>
        member.status === 'alive' &&
        isCapable(member, task) &&
        member.held.size + member.lingering.size < member.profile.slots,
    );
  }

  #isFull(scope: string, task: Task): boolean {
    const { members, tasks, limits } = this.#state;
    const counted = scope.endsWith(':*') ? (groupOf(task) ?? '') : scope;
    const running = [...members.values()]
      .flatMap(({ held, lingering }) => [...held, ...[...lingering].map((key) => partsOfKey(key).id)])
      .filter((id) => scopesOf(tasks.get(id)!).includes(counted));
    return running.length >= (limits.get(scope)?.running ?? Infinity);
  }

  #fitsAt(scope: string, counted: string, cost: number): number {
    const limit = this.#state.limits.get(scope);
    return limit === undefined ? this.#now : capacityAtIn(limit, counted, this.#now, cost);
  }

  #reservation(scope: string) {
    const reservation = this.#reservations.get(scope);
    return reservation !== undefined && reservation.until > this.#now ? reservation : undefined;
  }

  #admits(counted: string, scopes: readonly string[], task: Task): boolean {
    if ((this.#reservation(counted)?.task.spec.priority ?? 0) >= task.spec.priority) return false;
    const until = Math.max(...scopes.map((scope) => this.#fitsAt(scope, counted, costOf(task))));
    if (until > this.#now && costOf(task) > 1) this.#reservations.set(counted, { task, until });
    return until <= this.#now;
  }
}
