/** What the read side tells someone on call, of warm and of cold tasks. */
import { expect, test } from 'vitest';
import { departureText } from '../../../src/domain/divergence/divergence-text.ts';
import { placesText } from '../../../src/domain/tasks/failure-places.ts';
import { inMergedOrder } from '../../../src/lib/merged-order.ts';
import { silentLog as log } from '../../../src/runtime/messaging/log.ts';
import { simulateFleet } from '../../../src/simulation/index.ts';
import { account, orderCode, playShop } from '../../support/on-call-shop.ts';

test.each([
  ['warm', { coldAfterMs: 0 }],
  ['cold', { coldAfterMs: 1, warmBytes: 1 }],
])('%s runs: unread messages, blocking calls and the places of failures', async (_, settings) => {
  const { joinFleet, pass } = simulateFleet({ seed: 1 });
  const { fleet } = await joinFleet({ id: 'bank', log, settings, tasks: [account.handle()] });
  let shop;
  const deploy = async (version) => {
    await shop?.leave();
    shop = await joinFleet({ id: `shop-${version}`, log, electable: false, tasks: [orderCode(version)] });
  };
  const until = async (isDone) => {
    for (let round = 0; round < 100 && !(await isDone()); round += 1) await pass(500);
  };
  await playShop({ fleet, deploy, until });
  await pass(10_000);
  const unread = async () =>
    (await fleet.tasks({ type: 'order', unread: true })).tasks.map(({ name }) => name);
  expect(await unread()).toEqual(['old', 'early']);
  expect(await fleet.type('order')).toMatchObject({ diverged: 1, unread: 2 });

  const call = { number: 2, method: 'withdraw', waiting: 1 };
  expect((await fleet.type('account')).blocked).toMatchObject({ total: 1, actors: [{ name: 'bob', call }] });
  const [stuck] = (await fleet.tasks({ name: 'stuck' })).tasks;
  expect((await fleet.explain(stuck.id)).blockers).toMatchObject([{ name: 'bob', call }]);

  const placesOf = async (filter) => (await fleet.failures({ type: 'order', ...filter })).groups[0].places;
  expect(await placesOf({})).toEqual([{ step: 'ship', version: 2, count: 2 }]);
  expect(await placesOf({ name: 'lost-1' })).toEqual([{ step: 'ship', version: 2, count: 1 }]);

  await fleet.named('order', 'patient').send({ type: 'note' });
  await fleet.named('order', 'early').send({ type: 'paid' });
  await pass(10_000);
  expect(await unread()).toEqual(['old', 'patient']);
  // A message that comes early is unread only until the run gets to it.
  await fleet.submit({ type: 'order', name: 'paid-early', payload: 'bob' });
  await fleet.named('order', 'paid-early').send({ type: 'paid' });
  await pass(1_000);
  expect(await unread()).toContain('paid-early');
  await fleet.retry((await fleet.actor(account, 'bob').current()).id, { skip: true, call: 2 });
  await pass(10_000);
  expect(await unread()).toEqual(['old', 'patient']);
  expect((await fleet.cancelMany({ type: 'order', unread: true }, { dryRun: true })).count).toBe(2);
});

test.each([
  ['runs that share only one step', 'edcba', ['abcd', 'de'], 'abcde'],
  ['a step that most runs leave out', 'acb', ['ac', 'ac', 'abc'], 'abc'],
  ['runs that contradict each other', 'abc', ['abc', 'acb', 'acb'], 'acb'],
  ['a step that no run has recorded', 'xba', ['a-b'], 'abx'],
])('the order of steps, with %s', (_, steps, runs, expected) => {
  expect(inMergedOrder(steps.split(''), runs).join('')).toBe(expected);
});

test('the places of a group say how many of its failures they cover', () => {
  const places = [
    { step: 'ship', version: 2, count: 240 },
    { step: null, version: 1, count: 10 },
  ];
  expect(placesText({ count: 300, places })).toBe('240 at step ship on version 2, 10 on version 1, 50 more');
  expect(placesText({ count: 10, places: places.slice(1) })).toBeNull();
});

test('a divergence within one operation keeps its message', () => {
  const step = { kind: 'receive', name: 'payment' };
  expect(departureText({ message: 'its type has changed', expected: step, instead: step })).toContain(
    'its type has changed',
  );
});
