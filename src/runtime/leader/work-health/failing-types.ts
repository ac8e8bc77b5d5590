/** Finds task types of which most tasks have failed lately. A task counts once, by its latest end; attempts that are retried do not. */
import type { LedgerEvent } from '../../../domain/base/events.ts';
import type { TaskId } from '../../../domain/base/ids.ts';
import type { FleetState } from '../../../domain/base/state.ts';
import { wasVotedDown } from '../../../domain/base/not-approved.ts';
import { blamesChildren } from '../../../domain/tasks/retry-advice.ts';
import { unreadFailuresOf } from '../../../domain/workflows/failed-children.ts';
import { commandText, nameList, type WorkFinding } from '../../../domain/base/work-problems.ts';
import { sumOf } from '../../../lib/sum.ts';
import { WindowedCounter } from '../../../lib/windowed-counter.ts';
import { idOf, typeOf, type StoredTask } from '../../../domain/fleet/task-table.ts';

const WINDOW_MS = 300_000;
/** Fewer failures in the window say nothing about a type. */
const FAILED_MIN = 10;

export class FailingTypes {
  readonly #fleet: string;
  readonly #state: FleetState;
  readonly #types = new WindowedCounter({
    bucketMs: 10_000,
    windowMs: WINDOW_MS,
    keysMax: 10_000,
    empty: () => ({ completed: 0, failed: new Set<TaskId>() }),
  });

  /** Starts from the ended tasks that the state keeps, so a fail-over does not hide a failing type. */
  constructor(fleet: string, state: FleetState) {
    this.#fleet = fleet;
    this.#state = state;
    if (state.counts.tasks.completed + state.counts.tasks.failed === 0) return;
    const since = Math.max(state.at - WINDOW_MS, successesKeptSince(state));
    for (const task of state.tasks.heads(({ endedAt }) => (endedAt ?? -1) >= since)) this.#count(task);
  }

  /** Call after the event has been applied. */
  observe(event: LedgerEvent): void {
    const { type } = event;
    if (type !== 'task.completed' && type !== 'task.failed' && type !== 'task.retried') return;
    const task = this.#state.tasks.get(event.id);
    if (task === undefined) return;
    if (type !== 'task.retried') this.#count(task);
    else for (const { failed } of this.#types.buckets(-Infinity, task.spec.type)) failed.delete(event.id);
  }

  /** `at`: ledger time. */
  check(at: number): WorkFinding | null {
    this.#types.advance(at);
    const failing = [...this.#types.keys()].flatMap((type) => {
      const buckets = this.#types.buckets(at - WINDOW_MS, type);
      const completed = sumOf(buckets, (each) => each.completed);
      const failed = sumOf(buckets, (each) => each.failed.size);
      return failed >= FAILED_MIN && failed > completed ? [{ type, completed, failed }] : [];
    });
    const [worst, ...rest] = failing.sort((a, b) => b.failed - a.failed);
    if (worst === undefined) return null;
    const { type, completed, failed } = worst;
    const names = rest.map((each) => each.type);
    const others = rest.length === 0 ? '' : `; so did most tasks of ${nameList(names)}`;
    const list = commandText(this.#fleet, `failures --type ${type}`);
    return {
      subject: type,
      names,
      count: failing.length,
      text: `${failed} of ${completed + failed} tasks of type \`${type}\` failed in the last 5 minutes${others}`,
      remedy: `remove the cause of the errors and retry the tasks. List the causes with ${list}`,
    };
  }

  /** The error of an invoked actor goes to its machine. If no `onError` takes it, the instance fails, and counts under its own type. */
  #isInvoked(stored: StoredTask): boolean {
    const { tasks, statecharts } = this.#state;
    const parent = tasks.peek(idOf(stored))?.spec.parent;
    if (parent === undefined) return false;
    if (parent.actor !== undefined) return true;
    const owner = tasks.head(parent.id);
    return owner !== undefined && statecharts.has(typeOf(owner));
  }

  /** A rejection is what a vote is for, and no fault. That also holds for a parent that fails only because its children were rejected. */
  #isRejected(id: TaskId): boolean {
    const state = this.#state;
    const task = state.proposals.size === 0 ? undefined : state.tasks.peek(id);
    if (task === undefined) return false;
    if (wasVotedDown(state, task)) return true;
    const children = blamesChildren(task) ? unreadFailuresOf(state, task) : [];
    return children.length > 0 && children.every((child) => this.#isRejected(child.id));
  }

  #count(task: StoredTask): void {
    const { status, endedAt } = task;
    if (endedAt === null || (status !== 'completed' && status !== 'failed')) return;
    if (status === 'failed' && (this.#isInvoked(task) || this.#isRejected(idOf(task)))) return;
    const outcomes = this.#types.at(endedAt, typeOf(task));
    if (status === 'failed') outcomes.failed.add(idOf(task));
    else outcomes.completed += 1;
  }
}

/**
 * Failures are kept longer than successes. Those before this ledger time would look like a majority when they were not.
 * Infinity if every success has been dropped.
 */
function successesKeptSince({ counts, tasks }: FleetState): number {
  if (counts.outcomes.completed === counts.tasks.completed) return 0;
  let oldest = Infinity;
  for (const { endedAt } of tasks.heads(({ status }) => status === 'completed'))
    oldest = Math.min(oldest, endedAt ?? Infinity);
  return oldest;
}
