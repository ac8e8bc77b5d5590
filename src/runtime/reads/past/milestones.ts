/**
 * Checkpoints of the state, saved while the ledger is read, that speed up later historical queries. When there are too many,
 * every second one is dropped and the spacing doubles.
 */
import type { Entry } from '../../../domain/base/events.ts';
import type { FleetState } from '../../../domain/base/state.ts';
import { copyOf } from './copies.ts';

const STATES_MAX = 64;
/** Maximum distinct tasks across all checkpoints. Each takes about a kilobyte. */
const TASKS_MAX = 300_000;
/** Relative memory cost of a task shared with the previous checkpoint. */
const SHARED_SHARE = 0.1;
const EVENTS_BETWEEN = 10_000;
/** Above this many tasks the spacing grows, so that copying remains the smaller part of the work. */
const TASKS_COPIED_FAST = 10_000;

export class Milestones {
  /** By sequence. */
  readonly #states = new Map<number, FleetState>();
  /** Events applied to each state since its last checkpoint. */
  readonly #since = new WeakMap<FleetState, number>();
  #spacing: number;

  constructor(eventsBetween = EVENTS_BETWEEN) {
    this.#spacing = eventsBetween;
  }

  /** `state` is the state after the entry. It is copied, so the caller may go on changing it. */
  pass({ events }: Entry, state: FleetState): void {
    // Count the entry too: reading it takes about as long as applying an event.
    const since = (this.#since.get(state) ?? 0) + events.length + 1;
    const isDue = since >= this.#spacing * Math.max(1, state.tasks.size / TASKS_COPIED_FAST);
    this.#since.set(state, isDue ? 0 : since);
    if (!isDue) return;
    this.#states.set(state.sequence, copyOf(state));
    if (this.#isFull()) this.#thin();
  }

  /** Must not be mutated. */
  get states(): Iterable<FleetState> {
    return this.#states.values();
  }

  /** Drops the checkpoints that the ledger no longer continues from, now that it begins at `first`. */
  forgetBefore(first: number): void {
    for (const sequence of this.#states.keys()) if (sequence + 1 < first) this.#states.delete(sequence);
  }

  #isFull(): boolean {
    let tasks = 0;
    let created = 0;
    for (const state of [...this.#states.values()].sort((a, b) => a.sequence - b.sequence)) {
      const { size } = state.tasks;
      tasks += Math.min(size, state.tasksCreated - created) + SHARED_SHARE * size;
      created = state.tasksCreated;
    }
    return this.#states.size > STATES_MAX || tasks > TASKS_MAX;
  }

  #thin(): void {
    this.#spacing *= 2;
    const sequences = [...this.#states.keys()].sort((a, b) => a - b);
    sequences.forEach((sequence, i) => {
      if (i % 2 === 1) this.#states.delete(sequence);
    });
  }
}
