/**
 * Statistics that the state does not keep: completion rate, waiting times, and pending work that no agent can take. Built from a
 * state, then updated with `touch`, so the cost of a read does not depend on the number of tasks. Tasks dropped before it was
 * built are not counted, so the rate can be too low for the first minute.
 */
import { Bitmap } from '../../../lib/bitmap.ts';
import { taskOf, type EventOf, type LedgerEvent } from '../../../domain/base/events.ts';
import type { Unmet } from '../../../domain/health/unmet.ts';
import type { TaskId } from '../../../domain/base/ids.ts';
import {
  waitingSince,
  currentAttempt,
  type Attempt,
  type FleetState,
  type Task,
} from '../../../domain/base/state.ts';
import {
  signedRequirementOf,
  type SignedRequirement,
} from '../../../domain/placement/eligibility/requirement.ts';
import type { StatusView } from '../../../wire/views/views.ts';
import { KeyedHeap } from '../../../lib/heap.ts';
import { sumOf } from '../../../lib/sum.ts';
import { lastMinute, WindowedCounter } from '../../../lib/windowed-counter.ts';
import { firstAttemptOf, waitedMsOf } from '../../../domain/tasks/durations.ts';
import { presentAbilities, type Announcements } from '../../../domain/placement/eligibility/ability.ts';
import { lackOf, type Lack } from '../../../domain/placement/eligibility/rules.ts';
import { withAskers } from '../../../domain/placement/eligibility/declarations.ts';

export type TaskPace = Pick<
  StatusView['tasks'],
  'completedPerMinute' | 'failedPerMinute' | 'waitingMs' | 'oldestWaitingMs'
>;

/** Maximum unmet requirements in one reply. */
const UNMET_MAX = 100;

interface Wanted extends SignedRequirement {
  /** Pending tasks with this requirement. */
  tasks: number;
  /** Result of the last evaluation; null if some agent could take them. */
  lack: Lack | null;
}

export class Statistics {
  readonly #state: FleetState;
  /** The requirement under which each pending task is counted. These maps hold no tasks, for the reason that `id-map.ts` gives. */
  readonly #pending = new Map<TaskId, { readonly ordinal: number; readonly wanted: Wanted }>();
  /** The pending tasks that have waited since their submission, by ordinal, with a bitmap to find the oldest. */
  readonly #byOrdinal = new Map<number, TaskId>();
  readonly #ordinals = new Bitmap();
  /** The other pending tasks, whose ordinals say nothing of when they woke. */
  readonly #woken = new KeyedHeap<{ readonly key: TaskId; readonly since: number }>(
    (a, b) => a.since < b.since,
  );
  readonly #wanted = new Map<string, Wanted>();
  readonly #unjudged = new Set<Wanted>();
  readonly #unmet = new Set<Wanted>();
  /** `waitedMs`: how long the tasks had waited for those first attempts. */
  readonly #minute = new WindowedCounter({
    ...lastMinute,
    empty: () => ({ completed: 0, failed: 0, firstAttempts: 0, waitedMs: 0 }),
  });
  /** When each retained failed task failed, so that a retry can withdraw it. */
  readonly #failedAt = new Map<TaskId, number>();
  /** The agents and abilities by which the requirements were evaluated. */
  #judgedBy = '';

  readonly #announcements: Announcements;

  constructor(state: FleetState, announcements: Announcements = {}) {
    this.#announcements = announcements;
    this.#state = state;
    for (const task of state.tasks.recent(state.at - lastMinute.windowMs)) {
      this.#weigh(task);
      const { endedAt, status } = task;
      if (status === 'completed' && endedAt !== null) this.#minute.at(endedAt).completed += 1;
      if (status === 'failed' && endedAt !== null) this.#countFailed(task.spec.id, endedAt);
      const first = firstAttemptOf(task);
      if (first !== undefined) this.#countAssigned(task, first);
    }
  }

  /** Call after the event has been applied. */
  touch(event: LedgerEvent): void {
    const id = taskOf(event);
    if (event.type === 'task.failed') this.#countFailed(event.id, this.#state.at);
    else if (event.type === 'task.retried') this.#withdrawFailed(event.id);
    else if (event.type === 'tasks.dropped' && this.#failedAt.size > 0)
      for (const each of event.ids) this.#failedAt.delete(each);
    if (event.type === 'task.assigned') this.#assigned(event);
    else if (event.type === 'task.completed') this.#minute.at(this.#state.at).completed += 1;
    else if (id !== null) this.#weighById(id);
    else if (event.type === 'tasks.dropped') for (const dropped of event.ids) this.#unpend(dropped);
  }

  /** `now`: ledger time. */
  pace(now: number): TaskPace {
    const seconds = this.#minute.buckets(now - lastMinute.windowMs);
    const assigned = sumOf(seconds, (each) => each.firstAttempts);
    const waitingMs = assigned === 0 ? null : Math.round(sumOf(seconds, (each) => each.waitedMs) / assigned);
    return {
      completedPerMinute: sumOf(seconds, (each) => each.completed),
      failedPerMinute: sumOf(seconds, (each) => each.failed),
      waitingMs,
      oldestWaitingMs: this.#oldestWaitingMs(now),
    };
  }

  /** Number of distinct pending requirements that no present member could ever meet. */
  get unmetKinds(): number {
    return this.#distinctUnmet().size;
  }

  /** The first `UNMET_MAX` of those requirements. Those that lack the same version count as one. */
  unmet(): Unmet[] {
    return [...this.#distinctUnmet().values()].slice(0, UNMET_MAX);
  }

  #distinctUnmet(): Map<unknown, Unmet> {
    this.#judge();
    const found = new Map<unknown, Unmet>();
    for (const { requirement, tasks, lack } of this.#unmet) {
      if (lack === null) continue;
      const key =
        lack.kind === 'version' ? `${requirement.type} ${lack.needed} ${lack.highest}` : requirement;
      found.set(key, { requirement, tasks: tasks + (found.get(key)?.tasks ?? 0), lack });
    }
    return found;
  }

  #oldestWaitingMs(now: number): number | null {
    const id = this.#byOrdinal.get(this.#ordinals.first() ?? -1);
    const oldest = id === undefined ? undefined : this.#state.tasks.get(id);
    const since = Math.min(oldest?.submittedAt ?? Infinity, this.#woken.peek()?.since ?? Infinity);
    return since === Infinity ? null : Math.max(0, Math.round(now - since));
  }

  #assigned({ id, attempt }: EventOf<'task.assigned'>): void {
    const task = this.#state.tasks.get(id);
    if (task === undefined) return;
    this.#weigh(task);
    const current = currentAttempt(task);
    if (attempt === 1 && current !== undefined) this.#countAssigned(task, current);
  }

  #weighById(id: TaskId): void {
    const task = this.#state.tasks.get(id);
    if (task !== undefined) this.#weigh(task);
  }

  /** Updates the pending indexes for one task. */
  #weigh(task: Task): void {
    if (task.status !== 'pending') {
      this.#unpend(task.spec.id);
      return;
    }
    const signed = signedRequirementOf(task);
    const { id } = task.spec;
    const since = waitingSince(task);
    const isCurrent = (this.#woken.get(id)?.since ?? task.submittedAt) === since;
    if (isCurrent && this.#pending.get(id)?.wanted.signature === signed.signature) return;
    this.#unpend(id);
    this.#pending.set(id, { ordinal: task.ordinal, wanted: this.#want(signed) });
    if (since > task.submittedAt) this.#woken.set({ key: id, since });
    else {
      this.#byOrdinal.set(task.ordinal, id);
      this.#ordinals.set(task.ordinal);
    }
  }

  /** The task may already be gone from the state, because a whole entry is applied before its events are observed. */
  #unpend(id: TaskId): void {
    const pending = this.#pending.get(id);
    if (pending === undefined) return;
    const { ordinal, wanted } = pending;
    this.#pending.delete(id);
    if (this.#byOrdinal.delete(ordinal)) this.#ordinals.clear(ordinal);
    else this.#woken.remove(id);
    this.#unwant(wanted);
  }

  #want({ signature, requirement }: SignedRequirement): Wanted {
    let wanted = this.#wanted.get(signature);
    if (wanted === undefined) {
      wanted = { signature, requirement, tasks: 0, lack: null };
      this.#wanted.set(signature, wanted);
      this.#unjudged.add(wanted);
    }
    wanted.tasks += 1;
    return wanted;
  }

  #unwant(wanted: Wanted): void {
    wanted.tasks -= 1;
    if (wanted.tasks > 0) return;
    this.#wanted.delete(wanted.signature);
    this.#unjudged.delete(wanted);
    this.#unmet.delete(wanted);
  }

  /** Evaluates new requirements, or all of them if the agents have changed. Heartbeats change abilities without an event. */
  #judge(): void {
    if (this.#wanted.size === 0) return;
    const abilities = presentAbilities(this.#state, this.#announcements);
    const fleet = abilities.map(({ key, agents }) => key + [...agents].join()).join();
    for (const wanted of fleet === this.#judgedBy ? this.#unjudged : this.#wanted.values()) {
      wanted.lack = lackOf(withAskers(this.#state, wanted.requirement), abilities);
      if (wanted.lack === null) this.#unmet.delete(wanted);
      else this.#unmet.add(wanted);
    }
    this.#judgedBy = fleet;
    this.#unjudged.clear();
  }

  #countFailed(id: TaskId, at: number): void {
    this.#minute.at(at).failed += 1;
    this.#failedAt.set(id, at);
  }

  #withdrawFailed(id: TaskId): void {
    const at = this.#failedAt.get(id);
    if (at !== undefined) this.#minute.at(at).failed -= 1;
    this.#failedAt.delete(id);
  }

  #countAssigned(task: Task, attempt: Attempt): void {
    const second = this.#minute.at(attempt.assignedAt);
    second.firstAttempts += 1;
    second.waitedMs += waitedMsOf(task, attempt);
  }
}
