/** The leader's latest reading of the NATS server's clock, which cron schedules follow. */
import type { ClockReading } from '../../../domain/schedules/calendar.ts';
import { decideClock } from '../../../domain/schedules/decide-clock.ts';
import { isCron } from '../../../domain/base/schedule-time.ts';
import type { RaisingLeader } from './format-watch.ts';

export class ServerClockWatch {
  readonly #leader: Omit<RaisingLeader, 'options'>;
  /** Null until the first reply of this term. */
  reading: ClockReading | null = null;

  constructor(leader: Omit<RaisingLeader, 'options'>) {
    this.#leader = leader;
  }

  readonly record = (reading: ClockReading): void => {
    this.reading = reading;
    this.#leader.whileLeading('reading the clock', () => {
      const context = this.#leader.context();
      if ([...context.state.schedules.values()].some(({ timing }) => isCron(timing))) decideClock(context);
    });
  };
}
