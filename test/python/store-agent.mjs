/** The leader of the Python store of 0.6.0, with the child that a stored workflow waits for. */
import { setTimeout as delay } from 'node:timers/promises';
import { FORMAT_LATEST } from '../../src/domain/base/format-table.ts';
import { joinFleet } from '../../src/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { YEAR_MS } from '../compat/store-0-4-values.mjs';

/** Nothing may be dropped for its age, whenever the test runs. */
const KEPT_MS = 50 * YEAR_MS;

const [servers, id] = process.argv.slice(2);
const { fleet } = await joinFleet({
  servers,
  id,
  fleet: 'python',
  log: silentLog,
  timeoutMs: 120_000,
  settings: { endedTasksMs: KEPT_MS, endedRunsMs: KEPT_MS, idempotencyWindowMs: KEPT_MS, formatDelayMs: 1 },
  tasks: { later: () => 'opened' },
});
while ((await fleet.status()).format.current < FORMAT_LATEST) await delay(50);
process.stdout.write('joined\n');
