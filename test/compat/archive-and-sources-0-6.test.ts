/** The archive and sources in a fleet that is upgraded from a real leader of 0.6.0, and keeps an agent and client of that release. */
import { connect } from 'nats';
import { createRequire } from 'node:module';
import { expect, test } from 'vitest';
import { defineSource } from '../../src/index.ts';
import { STEP_BLOCKS_MAX } from '../../src/runtime/leader/archive/deletion-scan.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { eager } from '../archive/support/fleet.ts';
import { cleanUp } from '../support/clean-up.ts';
import { withFleets } from '../support/fleets.ts';
import { withServer } from '../support/nats-server.ts';
import { oldRelease } from '../support/old-release.ts';
import { patientSettings } from '../support/patient-settings.ts';
import { PATIENCE_MS } from '../support/until.ts';

const release = await oldRelease('0.6.0');
const server = withServer();
const { join, client, freshName } = withFleets(server);
const needsUpgrade = { message: expect.stringMatching(/upgrade/i) };

async function start() {
  const shared = {
    fleet: freshName(),
    servers: server().url,
    log: silentLog,
    settings: patientSettings,
    timeoutMs: PATIENCE_MS,
    handleSignals: false,
  };
  const joinOld = async (options) => {
    const agent = await createRequire(import.meta.url)(release.index).joinFleet({ ...shared, ...options });
    cleanUp(() => agent.leave());
    return agent;
  };
  const charges = [];
  const charge = ({ payload }, { step }) => step('charge', () => (charges.push(payload), payload));
  const leader = await joinOld({ id: 'old-leader' });
  const worker = await joinOld({ id: 'old-worker', electable: false, tasks: { '*': charge } });
  const upgrade = async () => {
    await join({ ...shared, id: 'new-leader', settings: { ...patientSettings, ...eager, formatDelayMs: 1 } });
    await leader.leave();
  };
  return { shared, charges, upgrade, worker, fleet: await client(shared.fleet) };
}

test.skipIf(release === null)(
  'runs of 0.6.0 are archived, and its client finds, repeats and deletes them',
  async () => {
    const { fleet, worker, charges, upgrade } = await start();
    // A block has runs of one type, so the deletion needs several steps.
    const count = STEP_BLOCKS_MAX + 6;
    const orders = Array.from({ length: count }, (_, i) => ({
      type: `order-${i}`,
      name: 'one',
      once: true,
      payload: i,
      tags: ['shop'],
    }));
    const tasks = await worker.fleet.submitMany(orders);
    await Promise.all(tasks.map((task) => task.result()));
    await expect(fleet.tasks({ archived: true })).rejects.toMatchObject(needsUpgrade);

    await upgrade();
    await expect.poll(async () => (await fleet.status()).archive?.runs).toBe(count);
    expect(await worker.fleet.task(tasks[1].id)).toMatchObject({ status: 'completed', result: 1 });
    const repeat = await worker.fleet.submit(orders[2]);
    expect([repeat.id, await repeat.result(), charges.length]).toEqual([tasks[2].id, 2, count]);
    expect(await worker.fleet.deleteMany({ tag: 'shop' }, { dryRun: true })).toMatchObject({ count });
    expect(await worker.fleet.deleteMany({ tag: 'shop' })).toMatchObject({ count });
    expect((await fleet.tasks({ archived: true })).tasks).toEqual([]);
    await worker.leave();
  },
);

test.skipIf(release === null)(
  'a source waits for the upgrade of its leader, and then feeds an agent of 0.6.0',
  async () => {
    const { shared, fleet, worker, charges, upgrade } = await start();
    const connection = await connect({ servers: shared.servers });
    cleanUp(() => connection.close());
    const { streams } = await connection.jetstreamManager({ timeout: PATIENCE_MS });
    await streams.add({ name: 'ORDERS', subjects: ['orders'] });
    for (const text of ['1', '2', '3']) connection.publish('orders', text);
    const warnings = [];
    const source = defineSource('orders', {
      stream: 'ORDERS',
      route: ({ json }) => ({ task: { type: 'order', payload: json() } }),
    });
    await join({
      ...shared,
      id: 'reader',
      electable: false,
      tasks: [source.handle()],
      log: { ...silentLog, warn: (_, text) => warnings.push(text) },
    });
    expect(warnings).toContainEqual(expect.stringContaining('source orders needs ledger format 7'));
    await expect(fleet.seekSource(source, 'first')).rejects.toMatchObject(needsUpgrade);
    expect(await fleet.tasks()).toMatchObject({ total: 0 });

    await upgrade();
    await expect.poll(() => charges.toSorted((a, b) => a - b)).toEqual([1, 2, 3]);
    expect(await worker.fleet.tasks({ type: 'orders' })).toMatchObject({ total: 1 });
    expect(await fleet.status()).toMatchObject({ sources: [{ agent: 'reader', position: 3 }] });
    await worker.leave();
  },
);
