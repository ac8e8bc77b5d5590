/**
 * A cold task that wakes takes several times its memory until it has run. So that a million due timers cannot exhaust the memory of
 * every replica, those of one type are held back while the fleet is nearly full and many tasks of that type have woken already.
 *
 * The woken tasks may be unable to run for a long time, as when their group is paused or at its limit. They must not hold back work
 * that can run. So tasks are also sorted into lanes, which are the tasks of one group that ask the same of an agent. A lane that can run
 * may always have one woken task, up to a number of such lanes.
 *
 * Finding a task's lane means decompressing it, so the held tasks are sorted only when a lane may be free, and a few at a time.
 */
import { firstEntry } from '../../lib/first-entry.ts';
import { getOrMake } from '../../lib/get-or-make.ts';
import type { LedgerEvent } from '../base/events.ts';
import type { TaskId } from '../base/ids.ts';
import type { Task } from '../base/state.ts';
import { CompressedTask } from '../base/task-store.ts';
import { isNearlyFull, type LimitedState } from '../capacity/capacity.ts';
import { exceededLimitOf } from '../limits/limits.ts';
import { groupOf } from '../limits/scopes.ts';
import { pauseOfTask } from '../pauses/pauses.ts';
import { presentAbilities, type Ability } from '../placement/eligibility/ability.ts';
import { requirementOf, signatureOf } from '../placement/eligibility/requirement.ts';
import { typeOf } from './task-table.ts';
import { canTake } from '../placement/eligibility/rules.ts';

/** One woken task of a type may wait for each this many bytes of `keptBytesMax`. As many lanes may have one. */
const BYTES_PER_WOKEN = 20_000;
/** Held tasks that one call of `release` sorts into their lanes. */
const SORTED_MAX = 200;

export function wokenMaxOf({ settings }: LimitedState): number {
  return settings.keptBytesMax / BYTES_PER_WOKEN;
}

/** Tasks that cannot run share one lane for each reason: the pause, the limit that they exceed, or the requirement that no agent meets. */
interface Lane {
  readonly name: string;
  readonly canRun: boolean;
}

type Queue = Map<TaskId, CompressedTask>;

/** The woken and the held tasks of one type. */
class TypeTimers {
  /** The cold tasks that have woken and are pending, with their lanes if those can run. */
  readonly woken = new Map<TaskId, string | null>();
  /** How many woken tasks each lane has that can run. Null if they must be sorted again. */
  lanes: Map<string, number> | null = null;
  /** The held tasks, each with the queue below that it is in. */
  readonly held = new Map<TaskId, Queue>();
  readonly unsorted: Queue = new Map();
  /** By the lane that was taken or could not run. */
  readonly sorted = new Map<string, Queue>();
  /** The names in `sorted` whose first task may be able to wake now. */
  readonly changed = new Set<string>();

  /** Sorted tasks became due before the others. */
  first(): TaskId | undefined {
    for (const [name, queue] of this.sorted) {
      if (queue.size > 0) return firstEntry(queue)?.[0];
      this.sorted.delete(name);
    }
    return firstEntry(this.unsorted)?.[0];
  }

  moveTo(queue: Queue, task: CompressedTask): void {
    this.held.get(task.id)?.delete(task.id);
    this.held.set(task.id, queue.set(task.id, task));
  }

  remove(id: TaskId): void {
    this.held.get(id)?.delete(id);
    this.held.delete(id);
  }

  count(lane: string | null | undefined, change: 1 | -1): void {
    if (this.lanes === null || lane === null || lane === undefined) return;
    const count = (this.lanes.get(lane) ?? 0) + change;
    if (count > 0) this.lanes.set(lane, count);
    else if (this.lanes.delete(lane) && this.sorted.has(lane)) this.changed.add(lane);
  }
}

export class HeldTimers {
  readonly #fleet: LimitedState;
  /** Only types that have a woken or a held task. */
  readonly #types = new Map<string, TypeTimers>();
  /** Null after the members have changed. */
  #abilities: readonly Ability[] | null = null;

  constructor(fleet: LimitedState) {
    this.#fleet = fleet;
  }

  /** Whether `release` has more to do. */
  get canRelease(): boolean {
    for (const timers of this.#types.values())
      if (timers.held.size > 0 && (this.#hasCapacity(timers) || this.#mayHaveFreeLane(timers))) return true;
    return false;
  }

  /** Call when a task has changed. `hasWoken` if it may have become pending. */
  observe(id: TaskId, hasWoken: boolean): void {
    const task = hasWoken || this.#types.size > 0 ? this.#fleet.state.tasks.head(id) : undefined;
    if (task === undefined || task instanceof CompressedTask) return;
    const { type } = task.spec;
    const isWoken = task.status === 'pending' && task.cold !== undefined && task.attempt > 0;
    const timers = isWoken ? getOrMake(this.#types, type, () => new TypeTimers()) : this.#types.get(type);
    if (timers === undefined) return;
    timers.count(timers.woken.get(id), -1);
    if (isWoken) this.#addWoken(timers, task);
    else timers.woken.delete(id);
    this.#forgetIfEmpty(type, timers);
  }

  /** Call with every event. Pauses, limits and members decide which lanes can run. */
  observeFleet({ type }: LedgerEvent): void {
    if (!type.startsWith('work.') && !type.startsWith('limit.') && !type.startsWith('member.')) return;
    this.#abilities = null;
    for (const timers of this.#types.values()) {
      timers.lanes = null;
      for (const name of timers.sorted.keys()) timers.changed.add(name);
    }
  }

  has(task: CompressedTask): boolean {
    return this.#types.get(typeOf(task))?.held.has(task.id) === true;
  }

  /** Call when the task is due. Returns whether it must wait for `release`. */
  hold(id: TaskId): boolean {
    const task = this.#types.size > 0 ? this.#fleet.state.tasks.head(id) : undefined;
    const timers = task instanceof CompressedTask ? this.#types.get(typeOf(task)) : undefined;
    if (!(task instanceof CompressedTask) || timers === undefined || this.#hasCapacity(timers)) return false;
    timers.moveTo(timers.unsorted, task);
    return true;
  }

  /** A task that may wake now. It may have changed since it was held. */
  release(): TaskId | null {
    for (const [type, timers] of this.#types) {
      if (timers.held.size === 0) continue;
      const id = this.#hasCapacity(timers) ? timers.first() : this.#firstInFreeLane(timers);
      if (id === undefined) continue;
      timers.remove(id);
      this.#forgetIfEmpty(type, timers);
      return id;
    }
    return null;
  }

  get #wokenMax(): number {
    return wokenMaxOf(this.#fleet);
  }

  #hasCapacity({ woken }: TypeTimers): boolean {
    return !isNearlyFull(this.#fleet) || woken.size < this.#wokenMax;
  }

  #mayHaveFreeLane(timers: TypeTimers): boolean {
    return timers.changed.size + timers.unsorted.size > 0 && this.#lanesOf(timers).size < this.#wokenMax;
  }

  /** Sorts held tasks until it finds one whose lane can run and has no woken task. */
  #firstInFreeLane(timers: TypeTimers): TaskId | undefined {
    for (let i = 0; i < SORTED_MAX && this.#mayHaveFreeLane(timers); i += 1) {
      const [name] = timers.changed;
      const queue = name === undefined ? timers.unsorted : timers.sorted.get(name);
      const [, held] = (queue && firstEntry(queue)) ?? [];
      if (held === undefined) {
        timers.sorted.delete(name ?? '');
        timers.changed.delete(name ?? '');
        continue;
      }
      const task = this.#fleet.state.tasks.peek(held.id);
      if (task?.status !== 'suspended') return held.id;
      const lane = this.#laneOf(task);
      if (lane.canRun && !this.#lanesOf(timers).has(lane.name)) return held.id;
      if (lane.name === name) timers.changed.delete(name);
      else
        timers.moveTo(
          getOrMake(timers.sorted, lane.name, () => new Map()),
          held,
        );
    }
    return undefined;
  }

  #lanesOf(timers: TypeTimers): ReadonlyMap<string, number> {
    if (timers.lanes !== null) return timers.lanes;
    const lanes = (timers.lanes = new Map<string, number>());
    for (const id of timers.woken.keys()) {
      const task = this.#fleet.state.tasks.get(id);
      if (task !== undefined) this.#addWoken(timers, task);
    }
    return lanes;
  }

  #addWoken(timers: TypeTimers, task: Task): void {
    const lane = timers.lanes === null ? null : this.#laneOf(task);
    const name = lane?.canRun === true ? lane.name : null;
    timers.woken.set(task.spec.id, name);
    timers.count(name, 1);
  }

  #laneOf(task: Task): Lane {
    const { state } = this.#fleet;
    const pause = pauseOfTask(state, task.spec);
    if (pause !== undefined) return { name: `paused ${pause.name}`, canRun: false };
    const limit = exceededLimitOf(state, task.spec);
    if (limit !== undefined) return { name: `exceeds ${limit.name}`, canRun: false };
    const requirement = requirementOf(task);
    this.#abilities ??= presentAbilities(state, {});
    return this.#abilities.some((each) => canTake(each, requirement))
      ? { name: `group ${groupOf(task.spec) ?? ''} ${signatureOf(requirement)}`, canRun: true }
      : { name: `unmet ${signatureOf(requirement)}`, canRun: false };
  }

  #forgetIfEmpty(type: string, { woken, held }: TypeTimers): void {
    if (woken.size + held.size === 0) this.#types.delete(type);
  }
}
