/** The leader of the Python stores, with the child and the actor that their workflows use. */
import { setTimeout as delay } from 'node:timers/promises';
import { FORMAT_LATEST } from '../../src/domain/base/format-table.ts';
import { defineActor, defineTask, joinFleet } from '../../src/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { YEAR_MS } from '../migrations/store-0-4-values.mjs';

/** Nothing may be dropped for its age, whenever the test runs. */
const KEPT_MS = 50 * YEAR_MS;

const account = defineActor('account', {
  state: () => ({ balance: 0 }),
  methods: { add: ({ state }, amount) => (state.balance += amount) },
});

const [servers, id] = process.argv.slice(2);
const { fleet } = await joinFleet({
  servers,
  id,
  fleet: 'python',
  log: silentLog,
  timeoutMs: 120_000,
  settings: { endedTasksMs: KEPT_MS, endedRunsMs: KEPT_MS, idempotencyWindowMs: KEPT_MS, formatDelayMs: 1 },
  tasks: [defineTask('later').handle(() => 'opened'), account.handle()],
});
while ((await fleet.status()).format.current < FORMAT_LATEST) await delay(50);
process.stdout.write('joined\n');
