/** Warns once per term of each tick that a schedule with rare ticks has skipped. The fleet's health does not change. */
import type { FleetState } from '../../../domain/base/state.ts';
import { commandText } from '../../../domain/base/work-problems.ts';
import { notableSkipOf } from '../../../domain/schedules/notable-skips.ts';
import { skipReasons } from '../../../domain/schedules/schedules-model.ts';
import type { Log } from '../../messaging/log.ts';
import { cronCalendar } from '../../reads/views/cron-calendar.ts';

export class SkipWarnings {
  readonly #fleet: string;
  readonly #log: Log;
  /** By schedule, the tick of the latest warning. */
  readonly #warned = new Map<string, number>();

  constructor(fleet: string, log: Log) {
    this.#fleet = fleet;
    this.#log = log;
  }

  /** `at` is the current ledger time. */
  check(state: FleetState, at: number): void {
    for (const name of this.#warned.keys()) if (!state.schedules.has(name)) this.#warned.delete(name);
    for (const [name, schedule] of state.schedules) {
      const skip = notableSkipOf(state, schedule, at, cronCalendar);
      if (skip === null || this.#warned.get(name) === skip.tickAt) continue;
      this.#warned.set(name, skip.tickAt);
      const tick = new Date(skip.tickAt).toISOString();
      const run = commandText(this.#fleet, `run-schedule ${name}`);
      this.#log.warn(
        { schedule: name, tickAt: skip.tickAt },
        `schedule ${name} skipped its tick of ${tick}: ${skipReasons[skip.cause]}; ${run} runs it now`,
      );
    }
  }
}
