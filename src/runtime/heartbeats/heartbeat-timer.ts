/**
 * When an agent beats: at the interval that a leader told it last, and sooner when something is to be said at once.
 * What is said often, like health, load and the progress of handlers, only brings the next beat forward, and keeps a
 * distance from the one before: however often it changes, there are at most so many beats.
 */
import { bearable } from '../../domain/members/pace.ts';
import type { Clock } from '../../ports.ts';
import { Timeout } from '../messaging/timeout.ts';

export interface HeartbeatTimerOptions {
  readonly clock: Clock;
  /** A fleet's own interval: until it is told another, and while it leads. */
  readonly ownIntervalMs: number;
  readonly isLeading: () => boolean;
  readonly beat: () => void;
}

/** From a beat to the one that is brought forward: this long, and a quarter of the interval. */
const HASTE_MS = 250;
const HASTE_PARTS = 4;
/** The lowest `suspectAfterIntervals` that a leader can have. */
const SUSPECT_INTERVALS_MIN = 2;
const SILENCE_MS_MAX = 300_000;

export class HeartbeatTimer {
  readonly #options: HeartbeatTimerOptions;
  readonly #timer: Timeout;
  readonly #haste: Timeout;
  #dueAt = 0;
  #beatenAt = 0;
  #toldMs: number;
  #lagMs = 0;
  #silenceMs = 0;

  constructor(options: HeartbeatTimerOptions) {
    this.#options = options;
    this.#timer = new Timeout(options.clock);
    this.#haste = new Timeout(options.clock);
    this.#toldMs = options.ownIntervalMs;
  }

  /** What a leader told last. */
  get toldMs(): number {
    return this.#toldMs;
  }

  /** A leader is one of many, and the one whom everybody watches: it does not save beats. */
  get intervalMs(): number {
    const { isLeading, ownIntervalMs } = this.#options;
    return isLeading() ? ownIntervalMs : this.#toldMs;
  }

  /** From the next beat on: if all who hear it did so at once, they would all beat at once. */
  tell(intervalMs: number): void {
    this.#toldMs = bearable(intervalMs);
  }

  /** How late the event loop was for the last beat that was due. */
  get lagMs(): number {
    return this.#lagMs;
  }

  start(): void {
    if (!this.#timer.isSet) this.#beat();
  }

  /** Beats now and counts from here. */
  restart(): void {
    this.stop();
    this.#beat();
  }

  stop(): void {
    this.#timer.clear();
    this.#haste.clear();
    this.#dueAt = 0;
  }

  /** Beats at once, if it beats at all. */
  now(): void {
    if (!this.#timer.isSet) return;
    this.#beatenAt = this.#options.clock.now();
    // A beat announces when the next one is due at the latest: a longer interval ends here.
    if (this.#dueAt > this.#beatenAt + this.intervalMs) this.#arm();
    this.#options.beat();
  }

  /**
   * Beats at once, and says until the next call that the next beat may be this much later than usual. False if it does not
   * beat, or leads: a leader is judged by probes instead.
   */
  announce(silenceMs: number): boolean {
    const isHeard = this.#timer.isSet && !this.#options.isLeading();
    this.#silenceMs = isHeard ? Math.min(silenceMs, SILENCE_MS_MAX) : 0;
    if (isHeard) this.now();
    return isHeard;
  }

  /** The interval for the beat that is being sent. */
  get announcedMs(): number {
    return this.intervalMs + Math.ceil(this.#silenceMs / SUSPECT_INTERVALS_MIN);
  }

  /** Beats sooner than it would. */
  soon(): void {
    if (!this.#timer.isSet || this.#haste.isSet) return;
    const { clock } = this.#options;
    const distanceMs = Math.max(HASTE_MS, this.intervalMs / HASTE_PARTS);
    this.#haste.set(Math.max(0, this.#beatenAt + distanceMs - clock.now()), () => this.now());
  }

  #beat(): void {
    if (this.#dueAt > 0) this.#lagMs = Math.max(0, Math.round(this.#options.clock.now() - this.#dueAt));
    this.#arm();
    this.now();
  }

  #arm(): void {
    this.#dueAt = this.#options.clock.now() + this.intervalMs;
    this.#timer.set(this.intervalMs, () => this.#beat());
  }
}
