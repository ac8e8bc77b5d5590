/** Time at a step counts from its first try, and a step that keeps failing needs attention without degrading the fleet. */
import { expect, onTestFinished, test } from 'vitest';
import { charts } from '../../actors/table.ts';
import { applyEntry } from '../../src/domain/fleet/apply.ts';
import { emptyState } from '../../src/domain/fleet/empty-state.ts';
import { defineWorkflow } from '../../src/index.ts';
import { simulateFleet } from '../../src/simulation/index.ts';
import { decodeEntry } from '../../src/wire/encoding/entry.ts';
import { throughPages } from '../simulation/support/value-fleet.ts';
import { QueriesStage } from '../unit/support/queries-fixture.ts';

const MINUTE = 60_000;
const every = (ms) => ({ retries: 1_000, backoff: { firstMs: ms, maxMs: ms } });
const order = defineWorkflow('order');

async function siteOf(handler, settings = {}) {
  const sim = simulateFleet({ seed: 1 });
  onTestFinished(() => expect(sim.report().problems).toEqual([]));
  const carrier = { isDown: true, tries: 0 };
  const ship = () => {
    if (carrier.isDown) throw new Error(`503 at try ${(carrier.tries += 1)}`);
  };
  await sim.joinFleet({
    id: 'ada',
    slots: 4,
    settings,
    tasks: [order.handle((_, context) => handler(context, ship))],
  });
  const fleet = await sim.connectFleet();
  /** The state of a reader that starts from a snapshot. */
  const state = () => {
    const replayed = emptyState();
    for (const { data, sequence } of sim.world.ledger('default').entries)
      applyEntry(replayed, decodeEntry(data), sequence, charts);
    return throughPages(replayed);
  };
  const overview = async () => {
    // The entry gives the state the current time.
    await fleet.pause('type:other');
    await fleet.resume('type:other');
    const [stage, current] = [new QueriesStage(), state()];
    stage.fleet.wait(current.at - stage.fleet.at);
    return stage.freshQueries(() => current).overview();
  };
  const concerns = async () => (await overview()).attention.filter(({ kind }) => kind === 'stuck');
  return { ...sim, fleet, carrier, state, overview, concerns };
}

const ways = {
  'with pauses': [({ step }, ship) => step('ship', ship, every(20_000))],
  'inside another step': [({ step }, ship) => step('outer', () => step('ship', ship, every(20_000)))],
};

test.each(Object.keys(ways))('a step that keeps failing %s is timed from its first try', async (way) => {
  const [handler] = ways[way];
  const { fleet, pass, carrier, concerns, overview } = await siteOf(handler);
  const { id } = await fleet.submit(order, 1);
  await fleet.submit(order, 2);
  await pass(1_000);
  const { failingSince: since, submittedAt } = await fleet.task(id);
  expect(since - submittedAt).toBeLessThan(1_000);
  await pass(0.8 * MINUTE);
  expect(await concerns()).toEqual([]);
  await pass(0.3 * MINUTE);
  expect(await concerns()).toMatchObject([
    {
      text: 'step `ship` keeps failing in 2 tasks of `order`',
      detail: `503 at try ${carrier.tries}`,
      since,
      filter: { type: 'order', step: 'ship', cause: expect.any(String) },
    },
  ]);
  expect((await overview()).runs.every(({ oldestAt }) => oldestAt <= since)).toBe(true);
  expect((await fleet.type('order')).steps.find(({ step }) => step === 'ship').oldestAt).toBeLessThanOrEqual(
    since,
  );
  expect((await fleet.status()).health).toBe('healthy');
  carrier.isDown = false;
  await pass(2 * MINUTE);
  expect(await concerns()).toEqual([]);
  expect((await fleet.type('order')).steps.find(({ step }) => step === 'ship').oldestAt).toBeNull();
});

test('a cold task has its failing step', async () => {
  const site = await siteOf(({ step }, ship) => step('ship', ship, every(60 * MINUTE)), {
    warmBytes: 1,
  });
  const { id } = await site.fleet.submit(order, 'x'.repeat(2_000));
  await site.pass(10 * MINUTE);
  expect(site.state().tasks.get(id).cold).toBeDefined();
  expect(await site.concerns()).toMatchObject([{ id, detail: '503 at try 1' }]);
});

test('a failure that the handler has caught is over', async () => {
  const { fleet, pass, concerns, carrier } = await siteOf(async ({ step }, ship) => {
    await step('ship', ship, { ...every(20_000), retries: 1 }).catch(() => null);
    await step('hang', () => new Promise(() => undefined));
  });
  await fleet.submit(order, null);
  await pass(6 * MINUTE);
  expect([carrier.tries, await concerns()]).toEqual([2, []]);
});

test('a retry from the step starts the time again', async () => {
  const { fleet, pass, concerns } = await siteOf(({ step }, ship) =>
    step('ship', ship, { ...every(20_000), retries: 1 }),
  );
  const task = await fleet.submit(order, null, { maxRetries: 0 });
  await pass(10 * MINUTE);
  await fleet.pause('type:order');
  await fleet.retry(task.id, { from: 'ship' });
  expect(await concerns()).toEqual([]);
});
