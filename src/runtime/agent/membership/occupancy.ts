/** Sends load changes to the agent's statechart. Only changes of level are sent, and short gaps between tasks are ignored. */
import type { AgentEvent } from '../../../../actors/agent.ts';
import type { Clock } from '../../../ports.ts';
import { Timeout } from '../../messaging/timeout.ts';

export interface Load {
  readonly running: number;
  readonly slots: number;
}

export type Level = 'idle' | 'busy' | 'full';

export interface OccupancyOptions {
  readonly clock: Clock;
  readonly load: () => Load;
  readonly chart: {
    /** Null unless the agent is a connected member. */
    readonly level: Level | null;
    send(event: AgentEvent): void;
  };
}

/** How long a lower level must last before it counts. Otherwise an agent would step its chart for every task. */
const SETTLE_MS = 100;

export class Occupancy {
  readonly #options: OccupancyOptions;
  readonly #timer: Timeout;
  /** Monotonic time at which the load fell below the chart's level; null if it is at that level. */
  #lowerSince: number | null = null;

  constructor(options: OccupancyOptions) {
    this.#options = options;
    this.#timer = new Timeout(options.clock);
  }

  /** With `isUrgent`, every change is sent immediately. */
  changed(isUrgent: boolean): void {
    const { level: before } = this.#options.chart;
    const level = levelOf(this.#options.load());
    if (!isUrgent && (before === null || level === before)) this.#lowerSince = null;
    else if (isUrgent || before === 'idle' || level === 'full') this.say();
    else {
      this.#lowerSince ??= this.#options.clock.now();
      if (!this.#timer.isSet) this.#timer.set(SETTLE_MS, () => this.#settle());
    }
  }

  /** Call before reading the chart's state, so that it does not say `full` when a slot is free. */
  refresh(): void {
    const { chart, load } = this.#options;
    if (chart.level === 'full' && levelOf(load()) === 'busy') this.say();
  }

  /** Sends the current load, even if it has not changed. */
  say(): void {
    this.#lowerSince = null;
    this.#options.chart.send({ type: 'load.changed', ...this.#options.load() });
  }

  close(): void {
    this.#timer.clear();
  }

  #settle(): void {
    if (this.#lowerSince === null) return;
    const leftMs = this.#lowerSince + SETTLE_MS - this.#options.clock.now();
    if (leftMs < 1) this.say();
    else this.#timer.set(leftMs, () => this.#settle());
  }
}

function levelOf({ running, slots }: Load): Level {
  if (running === 0) return 'idle';
  return running >= slots ? 'full' : 'busy';
}
