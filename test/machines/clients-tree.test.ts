/** What clients see of an instance with child machines, promises, and values that JSON lacks. */
import { expect, test } from 'vitest';
import { assign, createMachine, fromPromise, sendParent, sendTo, setup } from 'xstate';
import { defineMachine } from '../../src/machines/index.ts';
import { simulateFleet } from '../../src/simulation/index.ts';

const lock = createMachine({
  initial: 'locked',
  states: {
    locked: { on: { turn: 'free' } },
    free: { tags: 'of the child', entry: sendParent({ type: 'freed' }) },
  },
});
const shop = defineMachine(
  'shop',
  setup({ actors: { lock, price: fromPromise(() => Promise.resolve(7)) } }).createMachine({
    context: ({ spawn }) => ({
      lock: spawn('lock', { id: 'lock' }),
      opened: new Date(0),
      stock: new Map([['tea', 2]]),
      price: 0,
    }),
    initial: 'shut',
    on: {
      turn: { actions: sendTo('lock', { type: 'turn' }) },
      buy: {
        guard: ({ context }) =>
          context.stock.has('tea') &&
          context.opened.getTime() === 0 &&
          context.lock.getSnapshot().value === 'free',
        target: '.pricing',
      },
    },
    states: {
      shut: { on: { freed: 'open' } },
      open: { tags: 'lit' },
      pricing: {
        invoke: {
          src: 'price',
          onDone: { target: 'open', actions: assign({ price: ({ event }) => event.output }) },
        },
      },
    },
  }),
);

async function start() {
  const simulation = simulateFleet({ seed: 1 });
  await simulation.joinFleet({ id: 'ada', tasks: [shop.handle()] });
  return { ...simulation, instance: (await simulation.connectFleet()).named(shop, 'one') };
}

test("a snapshot's context is JSON, and can runs guards on the real context and children", async () => {
  const { instance } = await start();
  const shut = await instance.request({ type: 'other' }, { orStart: null });
  expect(shut.context).toEqual(JSON.parse(JSON.stringify(shut.context)));
  expect(shut.context.opened).toBe('1970-01-01T00:00:00.000Z');
  expect(shut.can({ type: 'buy' })).toBe(false);
  const open = await instance.request({ type: 'turn' });
  expect([open.value, open.can({ type: 'buy' })]).toEqual(['open', true]);
  expect([open.hasTag('lit'), open.hasTag('of the child')]).toEqual([true, false]);
});

test('a request does not wait for a promise that its event starts, and waitFor does', async () => {
  const { instance, pass } = await start();
  const seen: unknown[] = [];
  await instance.request({ type: 'turn' }, { orStart: null });
  instance.subscribe(({ value, context }) => seen.push([value, context.price]));
  await pass(100);
  expect((await instance.request({ type: 'buy' })).value).toBe('pricing');
  await pass(1_000);
  expect(seen).toEqual([
    ['open', 0],
    ['pricing', 0],
    ['open', 7],
  ]);
  await instance.send({ type: 'buy' });
  await instance.waitFor('open');
  await pass(10);
  expect(seen).toHaveLength(5);
});
