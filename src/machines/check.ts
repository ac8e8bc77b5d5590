/** Tries whether a machine's code could continue an instance. It runs no action. */
import { checkNotNewer, type InstanceLoader } from '../sdk/fleet/check-instances.ts';
import type { CompiledChart } from './chart.ts';
import { checkKnown } from './known.ts';
import { readingSite, restore } from './restore.ts';
import { startOf } from './start.ts';
import type { StoredMachine } from './stored.ts';
import { convert } from './versions.ts';

export function loaderFor(chart: CompiledChart): InstanceLoader<StoredMachine> {
  return (id, stored, task) =>
    stored === undefined ? startOf(chart, task?.payload, task ?? {}) : load(chart, id, stored);
}

/** Does what an agent does before the instance's next event, and throws what it would throw. */
async function load(chart: CompiledChart, id: string, stored: StoredMachine): Promise<void> {
  checkNotNewer(stored, chart.version);
  const site = readingSite(id);
  const current = stored.version < chart.version ? await convert(chart, site, stored) : stored;
  checkKnown(chart, current);
  restore(chart, site, current);
}
