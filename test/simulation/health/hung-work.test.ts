/** Work that seems to hang needs attention and blocks nothing else, but only an operator ends it. */
import { expect, test } from 'vitest';
import { defineTask, defineWorkflow } from '../../../src/index.ts';
import { simulateFleet } from '../../../src/simulation/index.ts';
import { decodeEntry } from '../../../src/wire/encoding/entry.ts';
import { QueriesStage } from '../../unit/support/queries-fixture.ts';
import { MINUTE, replayed } from '../support/schedule-fleet.ts';

const log = { debug() {}, info() {}, warn() {}, error() {} };
const plain = (send) => defineTask('mail').handle(send);
const inStep = (options?) => (send) =>
  defineWorkflow('mail').handle(({ payload }, { step }) =>
    step(`send-${String(payload)}`, () => send({ payload }), options),
  );

/** Sends `successes` mails. The first call for the next one hangs until `answer`. */
async function mailer(handlerOf, { successes = 20, tookMs = 100, agent = {} } = {}) {
  const sim = simulateFleet({ seed: 1 });
  const { promise: answered, resolve: answer } = Promise.withResolvers();
  const calls = { hung: 0, running: 0, runningMax: 0 };
  const send = async ({ payload }) => {
    if (payload === 99 && (calls.hung += 1) === 1) {
      await answered;
      return;
    }
    calls.runningMax = Math.max(calls.runningMax, (calls.running += 1));
    await sim.sleep(tookMs);
    calls.running -= 1;
  };
  const leader = await sim.joinFleet({ id: 'leader', log, tasks: [] });
  await sim.joinFleet({ id: 'ada', log, electable: false, tasks: [handlerOf(send)], ...agent });
  const fleet = await sim.connectFleet({ log });
  const submit = async (payload) => (await fleet.submit({ type: 'mail', payload, maxRetries: 0 })).id;
  for (let n = 0; n < successes; n += 1) await (await fleet.submit({ type: 'mail', payload: n })).result();
  const hung = await submit(99);
  const state = () =>
    replayed(sim.world.ledger('default').entries.map(({ data }) => decodeEntry(data))).state;
  const attention = () => {
    const [stage, now] = [new QueriesStage(), state()];
    stage.fleet.wait(now.at - stage.fleet.at);
    return stage
      .freshQueries(() => now)
      .overview()
      .attention.filter(({ code }) => code === 'hung_work');
  };
  const statusOf = async (id) => (await fleet.task(id)).status;
  return { ...sim, leader, fleet, submit, hung, answer, calls, state, attention, statusOf };
}

test('a default slot runs one more task beside a hung one, until that returns', async () => {
  const { pass, fleet, submit, hung, answer, calls, state, attention, statusOf } = await mailer(plain);
  const next = [await submit(100), await submit(101)];
  await pass(9 * MINUTE);
  expect([await statusOf(next[0]), attention()]).toEqual(['pending', []]);
  await pass(2 * MINUTE);
  expect([await statusOf(hung), await statusOf(next[1]), calls.runningMax]).toEqual([
    'running',
    'completed',
    1,
  ]);
  expect(attention()).toMatchObject([{ id: hung, text: 'the handler seems to hang in 1 task of `mail`' }]);
  expect(await fleet.status()).toMatchObject({ health: 'healthy' });
  answer();
  await Promise.all([submit(102), submit(103)]);
  await pass(MINUTE);
  expect([await statusOf(hung), calls.runningMax, state().hangs.size]).toEqual(['completed', 1, 0]);
});

test('given slots hold', async () => {
  const { pass, submit, attention, statusOf } = await mailer(plain, { agent: { slots: 1 } });
  const next = await submit(100);
  await pass(11 * MINUTE);
  expect([await statusOf(next), attention().length]).toEqual(['pending', 1]);
});

test.each([
  ['with too few successes', { successes: 19 }],
  ['within 100 times the longest success', { tookMs: 8_000 }],
])('nothing seems to hang %s', async (_, options) => {
  const { pass, fleet, hung, attention } = await mailer(plain, options);
  await pass(12 * MINUTE);
  expect(attention()).toEqual([]);
  await expect(fleet.retry(hung, { now: true })).rejects.toMatchObject({ code: 'CONFLICT' });
});

test('a new leader knows the retained successes', async () => {
  const { pass, joinFleet, leader, attention } = await mailer(plain);
  await joinFleet({ id: 'next', log, tasks: [] });
  await leader.leave();
  await pass(11 * MINUTE);
  expect(attention()).toHaveLength(1);
});

test('the added slot stays while a cancelled handler hangs', async () => {
  const { pass, fleet, submit, hung, statusOf } = await mailer(plain);
  await pass(11 * MINUTE);
  await fleet.cancel(hung, { force: true });
  await pass(2 * MINUTE);
  const next = await submit(100);
  await pass(1_000);
  expect([await statusOf(hung), await statusOf(next)]).toEqual(['cancelled', 'completed']);
});

test.each([
  ['an attempt', plain],
  ['a try', inStep({ retries: 0 })],
])('a retry with now abandons %s, and uses no retry', async (_, handlerOf) => {
  const { pass, fleet, hung, calls, state, statusOf } = await mailer(handlerOf, { agent: { slots: 1 } });
  await pass(11 * MINUTE);
  await fleet.retry(hung, { now: true });
  await pass(MINUTE);
  expect([await statusOf(hung), calls.hung, state().hangs.size]).toEqual(['completed', 2, 0]);
});

test('a try with atMostOnce is not abandoned', async () => {
  const { pass, fleet, hung, attention } = await mailer(inStep({ atMostOnce: true }));
  await pass(11 * MINUTE);
  expect(attention()).toMatchObject([{ text: 'step `send-99` seems to hang in 1 task of `mail`' }]);
  await expect(fleet.retry(hung, { now: true })).rejects.toMatchObject({
    code: 'CONFLICT',
    message: expect.stringContaining('atMostOnce'),
  });
});
