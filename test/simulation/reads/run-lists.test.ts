/** Lists find runs by name, and filter and sort them by their state and the time in it. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { createMachine } from 'xstate';
import { defineMachine } from '../../../src/machines/index.ts';
import { silentLog as log } from '../../../src/runtime/messaging/log.ts';
import { RunIndex } from '../../../src/runtime/reads/indexes/run-index.ts';
import { simulateFleet } from '../../../src/simulation/index.ts';

const order = defineMachine(
  'order',
  createMachine({
    initial: 'unpaid',
    on: { NOTE: {} },
    states: { unpaid: { on: { PAY: 'paid' } }, paid: { initial: 'packing', states: { packing: {} } } },
  }),
);

/** Submits c, a, d and b a minute apart. Then d is paid, and a minute later c. */
async function shop() {
  const simulation = simulateFleet({ seed: 1, skipsIdleTime: false });
  const tasks = [order.handle()];
  const { fleet } = await simulation.joinFleet({ id: 'a', log, tasks });
  for (const name of ['order-c', 'order-a', 'order-d', 'order-b']) {
    await fleet.submit(order, undefined, { name });
    await simulation.pass(60_000);
  }
  await fleet.submit({ type: 'plain', payload: 'order-a' });
  for (const name of ['order-d', 'order-c']) {
    await fleet.named(order, name).send({ type: 'PAY' });
    await simulation.pass(60_000);
  }
  /** The last letters of the names, read one task at a time. */
  const listed = async (filter: Parameters<typeof fleet.tasks>[0]): Promise<string> => {
    let [letters, cursor] = ['', undefined as string | undefined];
    do {
      const page = await fleet.tasks({ ...filter, limit: 1, cursor });
      letters += page.tasks.map(({ name }) => name?.at(-1) ?? '-').join('');
      cursor = page.next ?? undefined;
    } while (cursor !== undefined);
    return letters;
  };
  return { ...simulation, fleet, listed };
}

test('sorts runs by name, state or time in state, in both directions and with any filter', async () => {
  const { fleet, listed } = await shop();
  expect(await listed({})).toBe('cadb-');
  expect(await listed({ sort: 'name' })).toBe('abcd');
  expect(await listed({ sort: 'name', order: 'newest' })).toBe('dcba');
  expect(await listed({ sort: 'state' })).toBe('dcab');
  expect(await listed({ sort: 'state', order: 'newest' })).toBe('bacd');
  expect(await listed({ sort: 'entered' })).toBe('abdc');
  expect(await listed({ sort: 'entered', state: 'paid', order: 'newest' })).toBe('cd');
  expect(await fleet.tasks({ sort: 'name', state: 'unpaid', skip: 1 })).toMatchObject({
    total: 2,
    tasks: [{ name: 'order-b' }],
  });
  const { next } = await fleet.tasks({ limit: 1 });
  await expect(fleet.tasks({ sort: 'name', cursor: next ?? '' })).rejects.toMatchObject({
    code: 'INVALID',
    message: expect.stringContaining('cursor'),
  });
});

test('a few runs among many come in the same order, and no other run is visited', async () => {
  const { fleet, listed } = await shop();
  const filters = ['name', 'state', 'entered'].flatMap((sort) =>
    [{}, { order: 'newest' }, { state: 'paid' }].map((more) => ({ type: 'order', sort, ...more })),
  );
  const alone = await Promise.all(filters.map(listed));
  await fleet.submitMany(Array.from({ length: 20 }, (_, i) => ({ type: 'other', name: `other-${i}` })));
  const walk = vi.spyOn(RunIndex.prototype, 'sorted');
  onTestFinished(() => walk.mockRestore());
  expect(await Promise.all(filters.map(listed))).toEqual(alone);
  expect((await fleet.tasks(filters[0])).total).toBe(4);
  expect(walk).not.toHaveBeenCalled();
});

test('the time in a state continues through an event that does not change the state', async () => {
  const { fleet, listed, pass } = await shop();
  await fleet.named(order, 'order-a').send({ type: 'NOTE' });
  await pass(1_000);
  expect(await listed({ type: 'order', enteredBefore: '150s' })).toBe('ab');
  const [chart] = await fleet.statecharts({ type: 'order' });
  const [oldest] = (await fleet.tasks({ sort: 'entered' })).tasks;
  expect(oldest?.name).toBe('order-a');
  expect(chart?.states?.find(({ state }) => state === 'unpaid')?.oldestAt).toBe(oldest?.enteredAt);
});

test('a list searches names, and a bulk change does not', async () => {
  const { fleet, listed } = await shop();
  expect(await listed({ search: 'ORDER-A' })).toBe('a-');
  expect(await listed({ name: 'order-a' })).toBe('a');
  await fleet.cancelMany({ search: 'order-a' });
  expect(await listed({ status: 'cancelled' })).toBe('-');
});
