/** A fleet whose handlers take simulated time, and whose tasks may come back for ever, so that its slots stay full. */
import type { TaskId } from '../../../src/domain/base/ids.ts';
import type { Task } from '../../../src/domain/base/state.ts';
import { decideTimer } from '../../../src/domain/fleet/decide-time.ts';
import { Timers } from '../../../src/domain/fleet/timers.ts';
import { noChanges } from '../../../src/domain/reports/changes.ts';
import { LimitedFleet, type Given } from './limited-fleet.ts';

export interface Behaviour {
  /** How long each attempt runs. */
  readonly runMs: number;
  /** How the task comes back after each attempt. It completes if this is absent. */
  readonly returns?: 'retry' | 'poll';
  /** Between two polls. With 1, the task is like an actor that always has a call waiting. */
  readonly restMs?: number;
}

export const TICK_MS = 250;

export class BusyFleet extends LimitedFleet {
  /** Every assignment so far. */
  readonly starts: { id: TaskId; at: number }[] = [];
  readonly #behaviours = new Map<TaskId, Behaviour>();

  constructor(slots: number, options = {}) {
    super({ loadOf: () => 0, isEligible: () => true, ...options });
    Object.assign(this.settings, { retryBackoffMs: 1, retryBackoffMsMax: 1 });
    this.join('a', { slots });
  }

  work(behaviour: Behaviour, given: Given = {}, times = 1): readonly TaskId[] {
    const ids = this.add({ maxRetries: 100_000, ...given }, times);
    for (const id of ids) this.#behaviours.set(id, behaviour);
    return ids;
  }

  run(ms: number): void {
    for (const until = this.at + ms; this.at < until;) this.tick();
  }

  /** Places what is ready, and then lets a tick pass, in which attempts end and their tasks come back. */
  tick(): void {
    for (const id of this.place()) {
      this.starts.push({ id, at: this.at });
      this.started(id);
    }
    this.wait(TICK_MS - 1);
    for (const task of this.runningTasks()) this.#endIfDue(task);
    this.wait(1);
    const timers = new Timers(this.state, this.settings);
    for (let due = timers.takeDue(this.at); due !== null; due = timers.takeDue(this.at))
      decideTimer(this, due);
  }

  runningTasks(): Task[] {
    return [...this.state.members.values()].flatMap(({ held }) => Array.from(held, (id) => this.task(id)));
  }

  /** The positions of these tasks' starts among all starts. */
  positionsOf(ids: readonly TaskId[]): number[] {
    return this.starts.flatMap(({ id }, position) => (ids.includes(id) ? position : []));
  }

  #endIfDue({ spec: { id }, attempts }: Task): void {
    const { runMs, returns, restMs = 1 } = this.#behaviours.get(id)!;
    if (this.at + 1 - attempts.at(-1)!.assignedAt < runMs) return;
    if (returns === 'retry') this.failed(id);
    else if (returns === undefined) this.completed(id);
    else this.report(id, { kind: 'suspended', wake: { at: this.at + restMs }, changes: noChanges });
  }
}
