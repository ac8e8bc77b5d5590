/** Work that is being retried is shown, found and hastened by the cause of its error. */
import { expect, test } from 'vitest';
import { defaultSettings, defineTask, defineWorkflow } from '../../src/index.ts';
import { MINUTE, outage, previousFormat, SECOND } from './outage.ts';

const fetchFailed = (code) =>
  new TypeError('fetch failed', {
    cause: Object.assign(new Error(`connect ${code} 10.0.0.7:443`), { code }),
  });
const order = defineWorkflow('order');

/** Two orders whose bank refuses connections, one whose connection is reset, and a mail. */
async function shop(settings?) {
  const bank = { isDown: true };
  const use = (code) => (bank.isDown ? Promise.reject(fetchFailed(code)) : 'done');
  const site = await outage(
    () => [
      order.handle(({ payload }, { step }) => step('charge', () => use(payload))),
      defineTask('mail').handle(() => use('ENOTFOUND')),
    ],
    settings,
  );
  const tasks = await site.fleet.submitMany(order, ['ECONNREFUSED', 'ECONNREFUSED', 'ECONNRESET']);
  await site.fleet.submit({ type: 'mail' });
  await site.pass(30 * MINUTE);
  return { ...site, bank, tasks };
}

test("a try keeps its error's causes, code and class", async () => {
  const { fleet, tasks } = await shop();
  const { saved } = await fleet.workflow(tasks[0].id);
  expect(saved.find(({ name }) => name === 'charge').errors.at(-1)).toMatchObject({
    message: 'fetch failed',
    name: 'TypeError',
    class: 'notReached',
    causes: [{ code: 'ECONNREFUSED' }],
  });
  expect((await fleet.explain(tasks[0].id)).failing.error).toContain('10.0.0.7');
});

test('in the previous format, its message has the causes', async () => {
  const { fleet, tasks } = await shop(previousFormat);
  const { saved } = await fleet.workflow(tasks[0].id);
  const failed = saved.find(({ name }) => name === 'charge').errors.at(-1);
  expect(Object.keys(failed).sort()).toEqual(['at', 'message', 'number', 'startedAt']);
  expect(failed.message).toContain('10.0.0.7');
});

test('failures and the filters find it, and a retry with now takes a cause', async () => {
  const { fleet, pass, bank, tasks } = await shop();
  const { groups, total, retrying } = await fleet.failures();
  expect([groups, total]).toEqual([[], 0]);
  expect(Object.fromEntries(retrying.map(({ rootCause, count }) => [rootCause.code, count]))).toEqual({
    ECONNREFUSED: 2,
    ECONNRESET: 1,
    ENOTFOUND: 1,
  });
  const [{ cause, places }] = retrying;
  expect(places).toMatchObject([{ step: 'charge', count: 2 }]);
  for (const filter of [
    { cause },
    { code: 'ECONNREFUSED' },
    { error: 'connect econnrefused' },
    { search: 'refused 10.0.0.7' },
  ]) {
    expect((await fleet.tasks(filter)).total).toBe(2);
    expect((await fleet.failures(filter)).retrying).toMatchObject([{ cause, count: 2 }]);
  }
  bank.isDown = false;
  expect(await fleet.retryMany({ cause }, { now: true })).toMatchObject({ count: 2 });
  await pass(SECOND);
  expect(await Promise.all(tasks.map((task) => task.status()))).toEqual([
    'completed',
    'completed',
    'suspended',
  ]);
  expect((await fleet.failures({ cause })).retrying).toBeUndefined();
});

test('a hundred thousand such runs fit into the default memory', async () => {
  const RUNS = 10;
  const { fleet, pass } = await outage(() => [
    order.handle((_, { step }) => step('charge', () => Promise.reject(fetchFailed('ECONNREFUSED')))),
  ]);
  const used = async () => (await fleet.storage()).memory.usedBytes;
  const before = await used();
  await fleet.submitMany(order, Array(RUNS).fill({ order: 17 }));
  for (let minute = 0; minute < 30; minute += 2) {
    await pass(2 * MINUTE);
    expect((((await used()) - before) / RUNS) * 100_000).toBeLessThan(defaultSettings.keptBytesMax);
  }
});

test('the group keeps its cause when its tasks fail', async () => {
  const { fleet, pass } = await shop();
  const [{ cause }] = (await fleet.failures()).retrying;
  await pass(60 * MINUTE);
  expect((await fleet.failures()).groups[0]).toMatchObject({ cause, count: 2 });
});
