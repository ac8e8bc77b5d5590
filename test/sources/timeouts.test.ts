/** A message that was published before its timeout, and is read after it. */
import { expect, test } from 'vitest';
import { defineSource, defineWorkflow } from '../../src/index.ts';
import { simulateFleet } from '../../src/simulation/index.ts';
import { recipesOf } from '../support/docs.ts';

const MINUTE = 60_000;
const order = defineWorkflow('order');
const orders = defineSource('orders', {
  stream: 'ORDERS',
  route: ({ subject }) => {
    const [, name, type] = subject.split('.');
    return type === 'placed'
      ? { task: order.task(null, { name }) }
      : { to: { type: order, name }, message: { type } };
  },
});

async function shop(receiverWith) {
  const sim = simulateFleet({ seed: 1 });
  const publish = (subject) => sim.stream('ORDERS').publish(subject, '');
  const paymentOf = await receiverWith({ js: { publish }, MINUTE });
  const effects = [];
  const handler = order.handle(async ({ name }, context) => {
    const effect = (await paymentOf(name, context)) === null ? 'cancel' : 'ship';
    await context.step(effect, () => void effects.push(`${effect} ${name}`));
  });
  const join = async (id) => (await sim.joinFleet({ id, tasks: [orders.handle(), handler] })).fleet;
  for (const name of ['a', 'b']) publish(`orders.${name}.placed`);
  const fleet = await join('ada');
  await sim.pass(5_000);
  return { ...sim, publish, effects, join, fleet };
}

const plain =
  () =>
  (_, { receive }) =>
    receive('payment', { type: 'paid', timeoutMs: 15 * MINUTE });
const recipe = (scope) => recipesOf('docs/guides/streams.md')('Timeouts', scope, 'paymentOf');

test('a source reads during the hold after a restore, so its messages come before their timeouts', async () => {
  const { world, publish, pass, hostOf, join, effects, report } = await shop(plain);
  const backup = world.ledger('default').backUp();
  publish('orders.a.paid');
  await pass(5_000);
  expect(effects.splice(0)).toEqual(['ship a']);
  hostOf('ada').crash();
  await pass(20 * MINUTE);
  backup.restore({ hold: true });
  const fleet = await join('bob');
  await pass(MINUTE);
  expect(await fleet.status()).toMatchObject({
    reasons: [expect.stringContaining('let the sources catch up'), 'ada is dead'],
    sources: [{ state: 'reading', position: 3, lag: 0 }],
  });
  await fleet.pause('type:orders');
  publish('orders.c.placed');
  await pass(20_000);
  expect([effects, (await fleet.status()).sources]).toMatchObject([[], [{ state: 'paused', position: 3 }]]);
  await fleet.resume('*');
  await pass(5_000);
  expect([effects.sort(), report().problems]).toEqual([['cancel b', 'ship a'], []]);
});

test.each([
  ['a plain receive', 'a pause', plain, ['cancel a', 'cancel b']],
  ["the guide's recipe", 'a pause', recipe, ['cancel b', 'ship a']],
  ["the guide's recipe", 'an outage', recipe, ['cancel b', 'ship a']],
])('%s, with a payment during %s', async (_, delay, receiverWith, expected) => {
  const { fleet, publish, pass, hostOf, join, effects } = await shop(receiverWith);
  if (delay === 'a pause') await fleet.pause('type:orders');
  else hostOf('ada').crash();
  publish('orders.a.paid');
  await pass(16 * MINUTE);
  await (delay === 'a pause' ? fleet.resume('type:orders') : join('bob'));
  await pass(MINUTE);
  expect(effects.sort()).toEqual(expected);
});
