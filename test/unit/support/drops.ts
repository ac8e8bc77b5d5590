/** Advances ledger time as an up-to-date leader would. */
import { decideTimer } from '../../../src/domain/fleet/decide-time.ts';
import { Timers } from '../../../src/domain/fleet/timers.ts';
import type { Harness } from './harness.ts';
import { tell } from './queries-fixture.ts';

/** Decides every due timer, as an up-to-date leader would. */
export function passed(fleet: Harness, timers: Timers): number {
  let taken = 0;
  for (let next = timers.takeDue(fleet.at); next !== null; next = timers.takeDue(fleet.at)) {
    taken += 1;
    decideTimer(fleet, next);
  }
  return taken;
}

export function watched(fleet: Harness): Timers {
  const timers = new Timers(fleet.state, fleet.settings);
  tell(fleet, (event) => {
    timers.observe(event);
  });
  return timers;
}
