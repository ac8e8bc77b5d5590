/** Imports that outrun their workers: a full fleet finishes every run that it has accepted, with its cleanup. */
import { expect, test } from 'vitest';
import { defineActor, defineTask, defineWorkflow } from '../../../src/index.ts';
import { simulateFleet } from '../../../src/simulation/index.ts';
import { MINUTE } from '../support/workflow-stage.ts';
import { seedsOf } from '../../support/sample.ts';

const keptBytesMax = 120_000;
const settings = { keptBytesMax, entryBytesMax: 10_000, payloadBytesMax: 5_000 };
const SLOTS = 8;
/** A fleet with the default limit has a reserve of 22 %. A small one has more, which these tests must not need. */
const DEFAULT_RESERVE_END = 1.22;
const RESERVE_END = 1.75;

async function shop({ seed = 1, slots = SLOTS } = {}) {
  const simulation = simulateFleet({ seed });
  const effects = { charged: new Set(), shipped: new Set(), refunded: new Set() };
  const stock = defineActor('stock', {
    state: () => ({ taken: [] }),
    methods: { take: ({ state }, id) => void state.taken.push(id) },
  });
  const mail = defineTask('mail');
  const order = defineWorkflow('order');
  const packing = defineWorkflow('packing');
  const importer = defineWorkflow('importer');
  const between = {
    nothing: () => null,
    sleep: ({ sleep }) => sleep('pause', 2_000),
    child: ({ call }) => call('pack', packing.task(null)),
    actor: ({ request }, id) =>
      request('take', { type: stock, name: `shelf-${id % 3}` }, { type: 'take', argument: id }),
    mails: async ({ start }) => [
      await start('mail-1', mail.task(null)),
      await start('mail-2', mail.task(null)),
    ],
  };
  const run = async ({ payload: { id, kind } }, context) => {
    await context.step('charge', () => void effects.charged.add(id));
    try {
      await (kind === 'overnight' ? context.sleep('night', 200 * MINUTE) : between[kind](context, id));
      await context.step('ship', () => void effects.shipped.add(id));
    } catch (error) {
      await context.step('refund', () => void effects.refunded.add(id));
      throw error;
    }
  };
  const tasks = [
    order.handle(run),
    mail.handle(() => null),
    stock.handle(),
    packing.handle((_, { step }) => step('pack', () => 'packed')),
    importer.handle(async ({ payload: { count, asChildren } }, { start, call }) => {
      const payloads = Array.from({ length: count }, (_, id) => ({ id, kind: 'nothing' }));
      if (asChildren) await Promise.all(payloads.map((each) => call(`order-${each.id}`, order.task(each))));
      else for (const each of payloads) await start(`order-${each.id}`, order.task(each));
    }),
  ];
  const leader = (id) => simulation.joinFleet({ id, settings });
  const worker = (id, isBare = false) =>
    simulation.joinFleet({ id, electable: false, slots, tasks: isBare ? { order: run } : tasks });
  await leader('leader');
  const fleet = await simulation.connectFleet({ timeoutMs: 2_000 });

  /** Submits until the fleet refuses, and returns the tasks by their orders' ids. */
  async function fill(kindOf) {
    const accepted = [];
    for (;;) {
      const ids = Array.from({ length: 10 }, (_, i) => accepted.length + i);
      const batch = await fleet
        .submitMany(ids.map((id) => ({ type: 'order', payload: { id, kind: kindOf(id) } })))
        .catch((error: unknown) => expect(error).toHaveProperty('code', 'LIMIT_REACHED'));
      if (!Array.isArray(batch)) return accepted;
      accepted.push(...batch);
    }
  }

  /** Passes time until no run is open, and returns the largest share of `keptBytesMax` that the fleet used. */
  async function drain(each = async () => {}) {
    const open = async () => {
      const { tasks: all } = await fleet.tasks({ status: 'open' });
      return all.filter(({ type }) => type !== 'stock').length;
    };
    let peak = 0;
    for (let ms = 0, stepMs = 20; ms < 60 * MINUTE && (await open()) > 0; ms += stepMs, stepMs *= 1.1) {
      await simulation.pass(Math.ceil(stepMs));
      peak = Math.max(peak, (await fleet.status()).capacity.limits[0].used);
      await each();
    }
    expect(await open()).toBe(0);
    expect((await fleet.tasks({ status: 'failed' })).total).toBe(0);
    expect(simulation.report().problems).toEqual([]);
    return peak / keptBytesMax;
  }

  return { ...simulation, ...effects, kinds: Object.keys(between), fleet, leader, worker, fill, drain };
}

test.each([false, true])('a backlog that fills the fleet is shipped (bare handler: %s)', async (isBare) => {
  const { fill, worker, drain, charged, shipped } = await shop();
  const accepted = await fill(() => 'nothing');
  await worker('ada', isBare);
  let unshipped = 0;
  const peak = await drain(async () => void (unshipped = Math.max(unshipped, charged.size - shipped.size)));
  expect(shipped.size).toBe(accepted.length);
  expect(unshipped).toBeLessThanOrEqual(4 * SLOTS);
  expect(peak).toBeLessThan(DEFAULT_RESERVE_END);
});

test('a backlog is shipped although its first deferrals alone use up the reserve', async () => {
  const { fill, worker, drain, shipped } = await shop({ slots: 1_000 });
  const accepted = await fill(() => 'nothing');
  await worker('ada');
  expect(await drain()).toBeGreaterThan(RESERVE_END);
  expect(shipped.size).toBe(accepted.length);
});

test('cold workflows that fill the fleet and wake together are shipped', async () => {
  const { fleet, fill, worker, drain, pass, shipped } = await shop();
  await worker('ada');
  const accepted = await fill(() => 'overnight');
  await pass(30 * MINUTE);
  expect((await fleet.tasks({ status: 'suspended' })).total).toBe(accepted.length);
  await fleet.pause('type:order');
  await pass(200 * MINUTE);
  await fleet.resume('type:order');
  expect(await drain()).toBeLessThan(DEFAULT_RESERVE_END);
  expect(shipped.size).toBe(accepted.length);
});

test.each([false, true])('a workflow imports more orders than fit (as children: %s)', async (asChildren) => {
  const { fleet, worker, drain, shipped, pass } = await shop();
  const count = asChildren ? 320 : 600;
  await worker('ada');
  await fleet.pause('type:order');
  await fleet.submit({ type: 'importer', payload: { count, asChildren } });
  await pass(MINUTE);
  const { capacity, tasks } = await fleet.status();
  const { used } = capacity.limits[0];
  expect(used / keptBytesMax).toBeGreaterThan(1);
  expect(used / keptBytesMax).toBeLessThan(RESERVE_END);
  // An importer that had finished would have freed its journal, which could hide the excess.
  expect(tasks.byType.importer).toBe(1);
  await fleet.resume('type:order');
  await drain();
  expect(shipped.size).toBe(count);
});

test.each(seedsOf({ small: 2, large: 30 }))(
  'each order is shipped, refunded or never charged, through cancellations and crashes (seed %i)',
  async (seed) => {
    const staged = await shop({ seed });
    const { fleet, fill, worker, leader, drain, hostOf, kinds, charged, shipped, refunded } = staged;
    await leader('standby');
    const accepted = await fill((id) => kinds[(id * seed + (id >> 2)) % kinds.length]);
    await Promise.all([worker('ada'), worker('bob')]);
    const cancelled = new Set();
    let round = 0;
    const peak = await drain(async () => {
      round += 1;
      if (round === 5 + seed) {
        const id = (await fleet.status()).leader;
        hostOf(id).crash();
        await leader(id);
      }
      const begun = [...charged].filter((id) => !shipped.has(id) && !cancelled.has(id));
      for (const id of begun.filter((each) => (each + seed) % 4 === 0)) {
        cancelled.add(id);
        await accepted[id].cancel().catch(() => expect(shipped).toContain(id));
      }
    });
    expect(refunded.size).toBeGreaterThan(0);
    expect([...charged].filter((id) => shipped.has(id) === refunded.has(id))).toEqual([]);
    expect(charged.size).toBe(accepted.length);
    expect(peak).toBeLessThan(DEFAULT_RESERVE_END);
  },
);
