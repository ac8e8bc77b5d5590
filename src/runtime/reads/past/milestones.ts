/**
 * States that are left behind while the ledger is read from end to end: a moment between two of them is made sooner. There
 * are few, spread over what was read: when there are too many, every second one goes, and the next are further apart.
 */
import type { Entry } from '../../../domain/model/events.ts';
import type { FleetState } from '../../../domain/model/state.ts';
import { copyOf } from './copies.ts';

const STATES_MAX = 64;
/** Different ones in all states together: each takes about a kilobyte. */
const TASKS_MAX = 300_000;
/** A task that a state shares with the one before it takes a tenth. */
const SHARED_SHARE = 0.1;
const EVENTS_BETWEEN = 10_000;
/** With more of them the next is further away, so that copying stays the smaller part of the work. */
const TASKS_COPIED_FAST = 10_000;

export class Milestones {
  /** By sequence. */
  readonly #states = new Map<number, FleetState>();
  /** Events that each state went on by since it left one, or began. */
  readonly #since = new WeakMap<FleetState, number>();
  #spacing: number;

  constructor(eventsBetween = EVENTS_BETWEEN) {
    this.#spacing = eventsBetween;
  }

  /** `state`: after the entry; it may change later. */
  pass({ events }: Entry, state: FleetState): void {
    // To read an entry takes about as long as to apply an event.
    const since = (this.#since.get(state) ?? 0) + events.length + 1;
    const isDue = since >= this.#spacing * Math.max(1, state.tasks.size / TASKS_COPIED_FAST);
    this.#since.set(state, isDue ? 0 : since);
    if (!isDue) return;
    this.#states.set(state.sequence, copyOf(state));
    if (this.#isFull()) this.#thin();
  }

  /** Not to be changed. */
  get states(): Iterable<FleetState> {
    return this.#states.values();
  }

  /** The ledger begins there now: it does not go on from those before. */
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
