/**
 * One simulated process, from start to death. Every message, timer and reply is dispatched through `run`. Callbacks are
 * dropped after death, and queued in order while the process is paused.
 */
import { errorMessage } from '../../lib/error-message.ts';
import { SimulationFailed, type Laws } from './laws.ts';
import type { Processor } from './processor.ts';

export class SimulatedProcess {
  readonly hostId: string;
  /** Counts the processes of one host, from 1. */
  readonly life: number;
  readonly laws: Laws;
  /** If null, callbacks take no virtual time. */
  processor: Processor | null = null;
  #isAlive = true;
  #isPaused = false;
  #waiting: (() => void)[] = [];

  constructor(of: { hostId: string; life: number; laws: Laws }) {
    this.hostId = of.hostId;
    this.life = of.life;
    this.laws = of.laws;
  }

  get isAlive(): boolean {
    return this.#isAlive;
  }

  get isPaused(): boolean {
    return this.#isPaused;
  }

  run(callback: () => void): void {
    if (this.processor === null || !this.#isAlive) this.#call(callback);
    else this.processor.take(this.laws.scheduler, () => this.#call(callback));
  }

  #call(callback: () => void): void {
    if (!this.#isAlive) return;
    if (this.#isPaused) {
      this.#waiting.push(callback);
      return;
    }
    try {
      callback();
    } catch (cause) {
      this.laws.onError(failed(this, cause));
    }
  }

  /** Runs a callback after the events that are already due, so that a reply never arrives within the requesting call. */
  runSoon(callback: () => void): void {
    this.laws.scheduler.after(0, () => this.run(callback));
  }

  die(): void {
    this.#isAlive = false;
    this.#waiting = [];
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const callback of waiting) this.runSoon(callback);
  }
}

function failed(process: SimulatedProcess, cause: unknown): SimulationFailed {
  if (cause instanceof SimulationFailed) return cause;
  const { seed, scheduler } = process.laws;
  const message = errorMessage(cause);
  const where = `seed ${seed}, ${scheduler.elapsed.toFixed(3)} ms, ${process.hostId}`;
  return new SimulationFailed(`${message} (${where})`, { cause });
}
