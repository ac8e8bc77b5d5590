/** A simulated fleet for deployments: its leader handles nothing, and each test brings the agents. */
import type { JoinOptions } from '../../../src/index.ts';
import { silentLog } from '../../../src/runtime/messaging/log.ts';
import { waitingFleet } from './waiting-fleet.ts';

export async function deployedFleet(settings: JoinOptions['settings'] = {}) {
  const simulation = await waitingFleet({}, { ids: ['leader'], settings });
  const deploy = (id: string, tasks: JoinOptions['tasks'], more: Partial<JoinOptions> = {}) =>
    simulation.joinFleet({ id, tasks, settings, slots: 8, electable: false, log: silentLog, ...more });
  return { ...simulation, deploy };
}
