/**
 * Virtual time: one heap of events, ordered by time and, within one instant, by the order of scheduling.
 * Times are multiples of 1/1024 ms, so sums and differences of them are exact: a deadline computed from
 * `now` is never missed by a rounding error, and a timer never fires early.
 *
 * There are two times, which are equal until idle time is skipped (`../idle.ts`): `now` stands still during a skip, and `elapsed` does not.
 */
import { Heap } from '../../lib/heap.ts';

const TICKS_PER_MS = 1024;

export interface Scheduled {
  readonly atMs: number;
  readonly order: number;
  /** null once it has run or was cancelled. */
  run: (() => void) | null;
}

export class Scheduler {
  readonly #events = new Heap<Scheduled>(isEarlier);
  /** Events whose time is in `elapsed`. */
  readonly #appointments = new Heap<Scheduled>(isEarlier);
  #nowMs = 0;
  #skippedMs = 0;
  /** `now` when an appointment last came due. */
  appointedAt = 0;
  /** `now` at the latest fault or repair. */
  disturbedAt = -Infinity;
  #order = 0;

  get now(): number {
    return this.#nowMs;
  }

  get elapsed(): number {
    return this.#nowMs + this.#skippedMs;
  }

  /** In `elapsed`; Infinity if there is none. */
  get nextAppointment(): number {
    return firstOf(this.#appointments)?.atMs ?? Infinity;
  }

  hasAppointmentAfter(elapsedMs: number): boolean {
    return [...this.#appointments.values()].some(({ atMs, run }) => run !== null && atMs > elapsedMs);
  }

  disturb(): void {
    this.disturbedAt = this.#nowMs;
  }

  /** Like `after`, for an event that no skip passes over. */
  appoint(delayMs: number, run: () => void): Scheduled {
    this.#order += 1;
    const event = { atMs: rounded(this.elapsed + (delayMs > 0 ? delayMs : 0)), order: this.#order, run };
    this.#appointments.push(event);
    return event;
  }

  /** Jumps to this `elapsed` time. No appointment may be due before then. */
  jumpTo(elapsedMs: number): void {
    this.#skippedMs += Math.max(0, rounded(elapsedMs) - this.elapsed);
  }

  /** Number of events scheduled so far. */
  get scheduled(): number {
    return this.#order;
  }

  after(delayMs: number, run: () => void): Scheduled {
    return this.at(this.#nowMs + (delayMs > 0 ? delayMs : 0), run);
  }

  /** Rounds up to the next tick. A time in the past means now, after the events that are already due. */
  at(atMs: number, run: () => void): Scheduled {
    this.#order += 1;
    const event = { atMs: Math.max(this.#nowMs, rounded(atMs)), order: this.#order, run };
    this.#events.push(event);
    return event;
  }

  cancel(event: Scheduled): void {
    event.run = null;
  }

  /** Runs the next event. False when there is none up to and including the `elapsed` time `untilMs`. */
  step(untilMs = Infinity): boolean {
    const event = firstOf(this.#events);
    const appointment = firstOf(this.#appointments);
    const appointedMs = (appointment?.atMs ?? Infinity) - this.#skippedMs;
    const isEvent =
      event !== undefined && (event.atMs - appointedMs || event.order - (appointment?.order ?? 0)) < 0;
    const next = isEvent ? event : appointment;
    const atMs = isEvent ? event.atMs : appointedMs;
    if (next === undefined || atMs + this.#skippedMs > untilMs) return false;
    (isEvent ? this.#events : this.#appointments).pop();
    const { run } = next;
    next.run = null;
    this.#nowMs = atMs;
    if (!isEvent) this.appointedAt = atMs;
    run?.();
    return true;
  }

  /** Advances to the `elapsed` time `atMs`. No event may be due before then. */
  skipTo(atMs: number): void {
    this.#nowMs = Math.max(this.#nowMs, rounded(atMs) - this.#skippedMs);
  }
}

/** Discards cancelled events on the way. */
function firstOf(events: Heap<Scheduled>): Scheduled | undefined {
  while (events.peek()?.run === null) events.pop();
  return events.peek();
}

function rounded(ms: number): number {
  return Math.ceil(ms * TICKS_PER_MS) / TICKS_PER_MS;
}

function isEarlier(a: Scheduled, b: Scheduled): boolean {
  return a.atMs < b.atMs || (a.atMs === b.atMs && a.order < b.order);
}
