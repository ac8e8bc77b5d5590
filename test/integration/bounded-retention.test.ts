/**
 * The retained tasks and the ledger stay bounded while fifteen times as many tasks run as are kept. `bench/million.ts` is the long
 * form, and also checks memory.
 */
import { expect, onTestFinished, test } from 'vitest';
import { openLedgerGauge } from '../../bench/ledger-size.ts';
import { slackOf } from '../../src/domain/settings/retention.ts';
import { verifyLedger } from '../../src/index.ts';
import { withFleets } from '../support/fleets.ts';
import { withServer } from '../support/nats-server.ts';
import { until } from '../support/until.ts';

const ROUNDS = 6;
const BATCHES = 5;
const BATCH = 100;
/** Small entries, so that there are many of them. */
const settings = {
  endedTasksMax: 200,
  payloadBytesMax: 10_000,
  entryBytesMax: 20_000,
  snapshotEntries: 5,
  snapshotLookMs: 100,
  ledgerKeptMs: 0,
};

const server = withServer();
const { join, client } = withFleets(server);

test('the state and the ledger stay within retention limits after 3,000 tasks', async () => {
  const address = { servers: server().url, fleet: 'bounded' };
  for (const id of ['a', 'b'])
    await join({ ...address, id, slots: 200, settings, tasks: { echo: (task) => task.payload } });
  const fleet = await client(address.fleet);
  const ledger = await openLedgerGauge(address.servers, address.fleet);
  onTestFinished(() => ledger.close());
  const keptMax = settings.endedTasksMax + slackOf(settings.endedTasksMax) + BATCH;
  let done = 0;
  const work = async (count: number): Promise<void> => {
    const tasks = await fleet.submitMany(
      Array.from({ length: count }, (_, i) => ({ type: 'echo', payload: i })),
    );
    await Promise.all(tasks.map((task) => task.outcome()));
    done += count;
    expect((await fleet.status()).tasks.total).toBeLessThanOrEqual(keptMax);
  };

  for (let round = 0; round < ROUNDS; round += 1) {
    const { last } = await ledger.read();
    for (let i = 0; i < BATCHES; i += 1) await work(BATCH);
    // No entry of an earlier round stays. Only new entries cause the snapshots that this takes.
    await until(async () => {
      await work(1);
      return (await ledger.read()).first > last;
    });
  }

  const report = await verifyLedger(address);
  expect(report.problems).toEqual([]);
  expect(report.outcomes.completed).toBe(done);
  expect(report.tasksDropped).toBeGreaterThanOrEqual(done - keptMax);
});
