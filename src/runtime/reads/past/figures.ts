/**
 * Ledger metrics in five-second buckets, for the timeline and the rate charts. Entries may be added in any order, each once and
 * right after it is applied. Times are ledger time.
 */
import type { Entry } from '../../../domain/base/events.ts';
import { currentAttempt, type FleetState, type Task } from '../../../domain/base/state.ts';
import type { HistoryView } from '../../../wire/views/history.ts';
import { TypeFigures } from './type-figures.ts';
import { waitedMsOf, wasSuspended } from '../../../domain/tasks/durations.ts';

export const STEP_MS = 5_000;
/** More than two days for a fleet that is never idle. */
const STEPS_MAX = 40_000;

interface Step {
  entries: number;
  completed: number;
  failed: number;
  retries: number;
  /** First attempts, and how long their tasks had waited. */
  assigned: number;
  waitedMs: number;
  firstAt: number;
  /** Sequence of its last entry. */
  sequence: number;
  pending: number;
}

export interface Span {
  /** A multiple of `STEP_MS`, like `stepMs`. */
  readonly from: number;
  readonly stepMs: number;
  readonly steps: number;
}

export class Figures {
  readonly byType = new TypeFigures();
  /** By bucket number since 1970. */
  readonly #steps = new Map<number, Step>();

  /** `state`: after the entry. */
  add(entry: Entry, state: FleetState): void {
    const { at, events } = entry;
    this.byType.add(entry, state);
    const step = this.#stepOf(at);
    step.entries += 1;
    step.firstAt = Math.min(step.firstAt, at);
    if (state.sequence > step.sequence) {
      const { sequence, counts } = state;
      Object.assign(step, { sequence, pending: counts.tasks.pending });
    }
    for (const event of events) {
      if (event.type === 'task.completed') step.completed += 1;
      if (event.type === 'task.failed') step.failed += 1;
      if (event.type !== 'task.assigned') continue;
      const task = state.tasks.get(event.id);
      if (event.attempt === 1) addWait(step, task);
      else if (!wasSuspended(task?.attempts.findLast(({ attempt }) => attempt < event.attempt)))
        step.retries += 1;
    }
  }

  /** A number for each step of the span. */
  over({ from, stepMs, steps }: Span): HistoryView['figures'] {
    const sums = Array.from({ length: steps }, emptyStep);
    const before = emptyStep();
    for (const [number, step] of this.#steps) {
      const place = Math.floor((number * STEP_MS - from) / stepMs);
      if (place < steps) addStep(sums[place] ?? before, step);
    }
    // A step without entries carries over the previous step's pending count and sequence.
    let last = before;
    for (const sum of sums) {
      if (sum.entries === 0) Object.assign(sum, { pending: last.pending, sequence: last.sequence });
      last = sum;
    }
    return {
      entries: sums.map((sum) => sum.entries),
      completed: sums.map((sum) => sum.completed),
      failed: sums.map((sum) => sum.failed),
      retries: sums.map((sum) => sum.retries),
      pending: sums.map((sum) => sum.pending),
      waitMs: sums.map(({ assigned, waitedMs }) => (assigned === 0 ? null : Math.round(waitedMs / assigned))),
      sequences: sums.map((sum) => sum.sequence),
    };
  }

  /** Bounds the last entry at or before `time` to the sequences (`after`, `upTo`]. */
  around(time: number): { readonly after: number; readonly upTo: number } {
    const number = numberOf(time);
    let [after, upTo] = [0, 0];
    for (const [each, { sequence }] of this.#steps) {
      if (each < number) after = Math.max(after, sequence);
      if (each <= number) upTo = Math.max(upTo, sequence);
    }
    return { after, upTo };
  }

  /** When an entry was written, to within five seconds, or null if unknown. */
  timeOf(sequence: number): number | null {
    let found: Step | null = null;
    for (const step of this.#steps.values())
      if (step.sequence >= sequence && step.sequence < (found?.sequence ?? Infinity)) found = step;
    return found?.firstAt ?? null;
  }

  #stepOf(at: number): Step {
    const number = numberOf(at);
    const known = this.#steps.get(number);
    if (known !== undefined) return known;
    if (this.#steps.size >= STEPS_MAX) this.#steps.delete(Math.min(...this.#steps.keys()));
    const step = emptyStep();
    this.#steps.set(number, step);
    return step;
  }
}

function numberOf(at: number): number {
  return Math.floor(at / STEP_MS);
}

function emptyStep(): Step {
  const counted = { entries: 0, completed: 0, failed: 0, retries: 0, assigned: 0, waitedMs: 0 };
  return { ...counted, firstAt: Infinity, sequence: 0, pending: 0 };
}

function addWait(step: Step, task: Task | undefined): void {
  const attempt = task === undefined ? undefined : currentAttempt(task);
  if (task === undefined || attempt === undefined) return;
  step.assigned += 1;
  step.waitedMs += waitedMsOf(task, attempt);
}

function addStep(sum: Step, step: Step): void {
  sum.entries += step.entries;
  sum.completed += step.completed;
  sum.failed += step.failed;
  sum.retries += step.retries;
  sum.assigned += step.assigned;
  sum.waitedMs += step.waitedMs;
  if (step.sequence <= sum.sequence) return;
  const { sequence, pending } = step;
  Object.assign(sum, { sequence, pending });
}
