/** A simulated fleet whose handlers use a service that is down. */
import { FORMAT_FLOOR } from '../../src/domain/base/format-table.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { deployedFleet } from '../simulation/support/deployed-fleet.ts';

export const [SECOND, MINUTE, HOUR] = [1_000, 60_000, 3_600_000];
export const previousFormat = { formatMax: FORMAT_FLOOR };

/** `tasksOf` gets the function that uses the service. `times` has the time of each use. */
export async function outage(tasksOf, settings = {}) {
  const simulation = await deployedFleet(settings);
  const service = { isDown: true };
  const [times, lines] = [[] as number[], [] as { text: string; step?: string; count?: number }[]];
  const use = () => {
    times.push(simulation.world.now);
    if (service.isDown) throw new Error('503');
    return 'done';
  };
  const log = { ...silentLog, warn: (fields, text) => lines.push({ ...fields, text }) };
  const join = (id, tasks = tasksOf(use)) => simulation.deploy(id, tasks, { log });
  const worker = await join('worker');
  return { ...simulation, service, times, lines, use, join, worker };
}
