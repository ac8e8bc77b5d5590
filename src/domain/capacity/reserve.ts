/**
 * The last bytes of a full fleet. Tasks that all need more before they end would wait for each other, so they get turns, one at a time.
 * A task keeps its turn until it ends. The next turn begins then, or when the task has taken too long: it may be waiting for ever.
 *
 * Each turn that is passed on in this way leaves less of the reserve, so the patience grows with its use. However long tasks
 * usually wait, the reserve then lasts, and only a task that waits unusually long is passed over. Turns are not stored.
 *
 * A run with the latest turn goes on even when the reserve is used up, since its end frees memory. What one run saves is bounded, but
 * the tasks that it starts are not. So once the reserve is low, tasks are started only as fast as others end.
 */
import type { TaskId } from '../base/ids.ts';
import { isEnded, type FleetState, type Task } from '../base/state.ts';
import { kindOf } from '../base/task-kind.ts';
import { YEAR_MS } from '../../lib/duration.ts';
import { hasBegun, isReserveLow, reserveUseOf, type LimitedState } from './capacity.ts';
import { taskInMemory } from '../base/cold-tasks.ts';

/** The patience with an unused reserve. */
const PATIENCE_MS_MIN = 1_000;
/** The patience reaches a year when this share of the reserve is used, which leaves the rest to the latest turn. */
const PASSED_SHARE = 0.85;
/** Beyond this share of the reserve the patience grows, and no task that has not begun overtakes a turn: it loses nothing by waiting. */
const FIRST_TURNS_SHARE = 0.125;
/** The least patience with a task that is running, has child tasks, or sleeps no longer than this. */
const ACTIVE_PATIENCE_MS = 120_000;
/** With a low reserve, no task is started while this many more have been started than have ended. Children end with their parents, and do not count. */
const STARTS_AHEAD_MAX = 16;

/** It names its task by id, since the object of a task that goes cold is replaced. */
interface Turn {
  readonly id: TaskId;
  readonly at: number;
}

export class Reserve {
  readonly #fleet: LimitedState;
  readonly #holders = new Set<TaskId>();
  #latest: Turn | null = null;
  #startsAhead = 0;

  constructor(fleet: LimitedState) {
    this.#fleet = fleet;
  }

  get isUnused(): boolean {
    return this.#holders.size === 0;
  }

  /** Whether a task may start others that outlive it. */
  get allowsStarts(): boolean {
    return this.#startsAhead < STARTS_AHEAD_MAX || !isReserveLow(this.#fleet);
  }

  /** Whether the task's turn lets it grow now. */
  allows(task: Task): boolean {
    const { id } = task.spec;
    if (!this.#holders.has(id)) return false;
    return this.#latest?.id === id ? !this.#isUsedUpFor(task) : !isReserveLow(this.#fleet);
  }

  /** The ledger time from which this task may have the next turn. */
  nextTurnAt(task: Task): number {
    const { state } = this.#fleet;
    const use = reserveUseOf(this.#fleet);
    if (this.#isUsedUpFor(task)) return Infinity;
    const holder = this.#latest === null ? undefined : taskInMemory(state, this.#latest.id);
    if (this.#latest === null || holder === undefined) return 0;
    const isParent = hasChildTasks(holder);
    // An actor or machine that waits for its next message may never end.
    if (!isInstance(task) && isInstance(holder) && !isParent && holder.status === 'suspended') return 0;
    if (use >= FIRST_TURNS_SHARE && !hasBegun(task)) return Infinity;
    const [own, others] = [rootOf(state, task).ordinal, rootOf(state, holder).ordinal];
    // A parent needs its children to end, and the oldest run can always go on.
    if (isParent ? own <= others : own < others && hasBegun(task) && !isInstance(task)) return 0;
    return use >= 1 ? Infinity : this.#overdueAt(holder, this.#latest.at, isParent);
  }

  /** Whether the task descends from the one with the latest turn. */
  isInherited(task: Task): boolean {
    const parent = parentOf(this.#fleet.state, task);
    return parent !== undefined && (parent.spec.id === this.#latest?.id || this.isInherited(parent));
  }

  give(task: Task, at: number): void {
    this.#holders.add(task.spec.id);
    this.#latest = { id: task.spec.id, at };
  }

  /** Call when a task has been submitted. */
  submitted({ spec }: Task): void {
    if (!isReserveLow(this.#fleet)) this.#startsAhead = 0;
    else if (spec.parent === undefined) this.#startsAhead += 1;
  }

  /** Ends the turn of a task that cannot go on, because it may not start others. */
  takeBack({ spec }: Task): void {
    this.#holders.delete(spec.id);
    if (this.#latest?.id === spec.id) this.#latest = null;
  }

  /** Call when a task has ended. A child's turn goes back to its parent. */
  ended(task: Task): void {
    if (task.spec.parent === undefined && this.#startsAhead > 0) this.#startsAhead -= 1;
    if (!this.#holders.delete(task.spec.id) || this.#latest?.id !== task.spec.id) return;
    const { state } = this.#fleet;
    const parent = parentOf(state, task);
    this.#latest =
      parent !== undefined && this.#holders.has(parent.spec.id) ? { id: parent.spec.id, at: state.at } : null;
  }

  /** Call when the shortage is over. */
  clear(): void {
    this.#holders.clear();
    this.#latest = null;
  }

  #isUsedUpFor(task: Task): boolean {
    return isInstance(task) && reserveUseOf(this.#fleet) >= 1;
  }

  #overdueAt(task: Task, at: number, isParent: boolean): number {
    const patientUntil = at + this.#patienceMs();
    const activeUntil = Math.max(patientUntil, at + ACTIVE_PATIENCE_MS);
    const wake = task.durable?.wake ?? null;
    if (wake === null || isParent || (wake.at ?? Infinity) <= activeUntil) return activeUntil;
    const sleeps = wake.messages?.length === 0 && task.durable?.open === 0;
    return sleeps ? 0 : patientUntil;
  }

  #patienceMs(): number {
    const used = (reserveUseOf(this.#fleet) - FIRST_TURNS_SHARE) / (PASSED_SHARE - FIRST_TURNS_SHARE);
    return PATIENCE_MS_MIN * (YEAR_MS / PATIENCE_MS_MIN) ** (Math.min(1, Math.max(0, used)) ** 2);
  }
}

/** An actor or a machine, whose end nobody can count on. */
export function isInstance(task: Task): boolean {
  const kind = kindOf(task);
  return kind === 'actor' || kind === 'machine';
}

export function hasChildTasks({ durable }: Task): boolean {
  if (durable === undefined || durable.open === 0) return false;
  for (const { kind, status } of durable.children.values())
    if (kind === 'child' && status === 'open') return true;
  return false;
}

/** The topmost open ancestor, or the task itself. */
export function rootOf(state: FleetState, task: Task): Task {
  const parent = parentOf(state, task);
  return parent === undefined ? task : rootOf(state, parent);
}

function parentOf(state: FleetState, { spec }: Task): Task | undefined {
  const parent = spec.parent === undefined ? undefined : taskInMemory(state, spec.parent.id);
  return parent === undefined || isEnded(parent) ? undefined : parent;
}
