/** Ways to spend less of a test on a fleet that only sends heartbeats and probes. */
import { FleetIdlePolicy } from '../../../src/simulation/idle.ts';
import type { Simulation } from '../../../src/simulation/index.ts';

/** A sixth of the usual probes, for tests in which it does not matter how soon a standby finds that the leader has gone. */
export const fewProbes = { probeIntervalMs: 1_500 };

/**
 * A simulation of plain tasks waits ten minutes before it skips idle time. This makes it skip as soon as one with workflows does.
 * Monotonic clocks stand still during a skip, so use it only where the test waits for something that is due in ledger time.
 */
export function skipIdleTime({ world }: Pick<Simulation, 'world'>): void {
  if (world.idlePolicy instanceof FleetIdlePolicy) world.idlePolicy.hasLongWaits = true;
}
