/**
 * How many handlers run in each scope. The counts are an index over the members' attempts and are never stored: each update reads
 * the state, and a new leader recounts. So a place cannot leak or be freed twice.
 */
import { memberOf, taskOf, type LedgerEvent } from '../base/events.ts';
import type { AgentId } from '../base/ids.ts';
import { currentAttempt, type FleetState, type Member, type Task } from '../base/state.ts';
import { lingeringTasksOf } from './lingering.ts';
import { groupOf, sharedScopesOf, type Scoped } from './scopes.ts';
import { isListening } from '../base/source.ts';

export class RunningCounts {
  readonly #state: FleetState;
  readonly #onFreed: (group: string) => void;
  readonly #counts = new Map<string, number>();
  readonly #held = new Set<Task>();
  readonly #lingering = new Map<AgentId, readonly Scoped[]>();
  /** The scopes of a type's tasks that require no capability. Building their names for each task is slow. */
  readonly #plainScopes = new Map<string, readonly string[]>();

  /** `onFreed` is called when the count of a group drops. */
  constructor(state: FleetState, onFreed: (group: string) => void = () => undefined) {
    this.#state = state;
    this.#onFreed = onFreed;
    for (const member of state.members.values()) {
      for (const id of member.held) this.#recountTask(state.tasks.get(id));
      this.#recountLingering(member.id);
    }
  }

  /** `scope` is not a kind: its groups are counted separately. */
  in(scope: string): number {
    return this.#counts.get(scope) ?? 0;
  }

  /** The scopes in which something runs. */
  get all(): ReadonlyMap<string, number> {
    return this.#counts;
  }

  /** Call after the event has been applied. */
  observe(event: LedgerEvent): void {
    if (event.type === 'task.submitted') return;
    const id = taskOf(event);
    const task = id === null ? undefined : this.#state.tasks.get(id);
    this.#recountTask(task);
    const agent = task === undefined ? memberOf(event) : (currentAttempt(task)?.agent ?? null);
    if (agent !== null) this.#recountLingering(agent);
  }

  #recountTask(task: Task | undefined): void {
    if (task === undefined || isListening(task.spec)) return;
    const isHeld = currentAttempt(task)?.end === null;
    if (isHeld === this.#held.has(task)) return;
    if (isHeld) this.#held.add(task);
    else this.#held.delete(task);
    this.#add(task.spec, isHeld ? 1 : -1);
  }

  #recountLingering(id: AgentId): void {
    const member: Member | undefined = this.#state.members.get(id);
    const before = this.#lingering.get(id);
    if (before === undefined && (member?.lingering.size ?? 0) === 0) return;
    const now = member === undefined ? [] : lingeringTasksOf(this.#state, member);
    if (before?.length === now.length && now.every((task, i) => task === before[i])) return;
    for (const task of now) this.#add(task, 1);
    for (const task of before ?? []) this.#add(task, -1);
    if (now.length === 0) this.#lingering.delete(id);
    else this.#lingering.set(id, now);
  }

  #add(task: Scoped, change: 1 | -1): void {
    for (const scope of this.#sharedScopesOf(task)) this.#change(scope, change);
    const group = groupOf(task);
    if (group === undefined) return;
    this.#change(group, change);
    if (change < 0) this.#onFreed(group);
  }

  #change(scope: string, change: number): void {
    const count = this.in(scope) + change;
    if (count === 0) this.#counts.delete(scope);
    else this.#counts.set(scope, count);
  }

  #sharedScopesOf({ type, requiredCapabilities }: Scoped): readonly string[] {
    if (requiredCapabilities.length > 0) return sharedScopesOf(type, requiredCapabilities);
    let scopes = this.#plainScopes.get(type);
    if (scopes === undefined) {
      if (this.#plainScopes.size >= CACHED_TYPES_MAX) this.#plainScopes.clear();
      scopes = sharedScopesOf(type, requiredCapabilities);
      this.#plainScopes.set(type, scopes);
    }
    return scopes;
  }
}

const CACHED_TYPES_MAX = 1_000;
