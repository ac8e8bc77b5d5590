/**
 * The virtual clock of one process. Each process has its own origin, as real monotonic clocks do, which exposes code that
 * compares monotonic times across processes.
 */
import type { Clock, TimerHandle } from '../../ports.ts';
import type { SimulatedProcess } from './process.ts';
import type { Scheduled } from './scheduler.ts';

/** Node's longest timer; the real adapter shortens longer ones to it. */
const TIMEOUT_MS_MAX = 2 ** 31 - 1;

export class SimulatedClock implements Clock {
  readonly #process: SimulatedProcess;
  readonly #originMs: number;
  readonly #wallOriginMs: () => number;
  readonly ledgerClock: Clock = {
    now: () => this.#originMs + this.#process.laws.scheduler.elapsed,
    wallNow: () => this.wallNow(),
    setTimeout: (run, ms) => this.#timer('appoint', run, ms),
    clearTimeout: (timer) => this.clearTimeout(timer),
  };

  constructor(of: { process: SimulatedProcess; originMs: number; wallOriginMs: () => number }) {
    this.#process = of.process;
    this.#originMs = of.originMs;
    this.#wallOriginMs = of.wallOriginMs;
  }

  now(): number {
    return this.#originMs + this.#process.laws.scheduler.now;
  }

  wallNow(): number {
    return Math.floor(this.#wallOriginMs() + this.#process.laws.scheduler.elapsed);
  }

  setTimeout(run: () => void, ms: number): TimerHandle {
    return this.#timer('after', run, ms);
  }

  afterMicrotasks(run: () => void): void {
    this.#process.laws.hasWorkflowSteps = true;
    this.setTimeout(run, 0);
  }

  expectRejections(): void {
    this.#process.laws.expectsRejections = true;
  }

  #timer(how: 'after' | 'appoint', run: () => void, ms: number): TimerHandle {
    const { laws } = this.#process;
    const timer = new Timer(run);
    timer.scheduled = laws.scheduler[how](Math.min(ms, TIMEOUT_MS_MAX), () =>
      this.#process.run(() => timer.fire()),
    );
    return timer;
  }

  clearTimeout(timer: TimerHandle): void {
    if (timer instanceof Timer) timer.clear(this.#process);
  }
}

/** Can still be cleared after it is due, because a paused process runs it later. */
class Timer {
  #run: (() => void) | null;
  scheduled: Scheduled | null = null;

  constructor(run: () => void) {
    this.#run = run;
  }

  fire(): void {
    const run = this.#run;
    this.#run = null;
    run?.();
  }

  clear(process: SimulatedProcess): void {
    this.#run = null;
    if (this.scheduled !== null) process.laws.scheduler.cancel(this.scheduled);
  }
}
