/** A retry meets the failure hook that may have undone its task's work. */
import { expect, test } from 'vitest';
import { addHookRisks } from '../../src/domain/failure-hooks/hook-risks.ts';
import { defineTask, DoNotRetry } from '../../src/index.ts';
import { stepsOf } from '../../src/domain/workflows/workflow-outline.ts';
import { MINUTE, SECOND } from '../simulation/support/value-fleet.ts';
import { failureSite } from './support/failure-site.ts';
import { refundingShop } from './support/refunding-shop.ts';

async function shop(down, options) {
  const [site, code] = [await failureSite(options), refundingShop(down)];
  await site.worker(code.tasks);
  const fail = async (type = 'order', payload = null) => {
    const { id } = await site.fleet.submit({ type, payload });
    await site.hooksEnded(site.hooks().length + 1);
    return id;
  };
  const effectsSoon = () => site.pass(SECOND).then(() => code.effects.join());
  return { ...site, ...code, fail, effectsSoon };
}

const failFirst = ({ attempt }) => attempt > 1 || Promise.reject(new DoNotRetry('no stock'));
const keepsCharge = [expect.stringMatching(/failure hook.*do not run again: charge$/)];

test.each(['order', 'basket'])('a retry of a refunded %s warns, and names the kept steps', async (type) => {
  const { fleet, fail, hooksEnded } = await shop(['ship']);
  const id = await fail(type);
  expect((await fleet.planRetry(id)).warnings).toEqual(keepsCharge);
  expect((await fleet.planRetry(id, { fresh: true })).warnings.join()).not.toContain('charge');
  expect((await fleet.retryMany({ type }, { dryRun: true, despiteHook: true })).warnings).toEqual(
    keepsCharge,
  );
  expect((await fleet.retryMany({ type }, { despiteHook: true })).warnings).toEqual(keepsCharge);
  await hooksEnded(2);
  const warnings = [];
  await fleet.retry(id, { despiteHook: true, onWarning: (text) => warnings.push(text) });
  expect(warnings).toEqual(keepsCharge);
});

const needsFlag = { code: 'CONFLICT', message: expect.stringContaining('`despiteHook`') };

test.each(['order', 'basket'])('a refunded %s is retried only with despiteHook', async (type) => {
  const { fleet, fail, down, effectsSoon } = await shop(['ship']);
  const id = await fail(type);
  down.clear();
  await expect(fleet.retry(id)).rejects.toMatchObject(needsFlag);
  expect((await fleet.planRetry(id)).hooked).toBe(true);
  for (const dryRun of [true, false])
    expect(await fleet.retryMany({ type }, { dryRun })).toMatchObject({
      count: 0,
      skipped: 1,
      skippedAfterHook: 1,
    });
  expect(await effectsSoon()).toBe('charge,refund');
  await fleet.retry(id, { despiteHook: true });
  expect(await effectsSoon()).toBe('charge,refund,ship');
});

test('a hook without steps stands in the way only while it is open', async () => {
  const { fleet, worker, hooksEnded } = await failureSite();
  const order = defineTask('order');
  await worker([order.handle(failFirst, { onFailure: (_, { sleep }) => sleep('think', MINUTE) })]);
  const task = await fleet.submit(order);
  await task.outcome();
  await expect(fleet.retry(task.id)).rejects.toMatchObject(needsFlag);
  await hooksEnded(1);
  await fleet.retry(task.id);
  expect(await task.result()).toBe(true);
});

test('a hook retries its own task without despiteHook', async () => {
  const { fleet, worker, hooksEnded, pass } = await failureSite();
  const order = defineTask('order');
  const onFailure = async ({ id }, { step, sleep }) => {
    await sleep('cool down', MINUTE);
    await step('again', () => fleet.retry(id), { retries: 0 });
  };
  await worker([order.handle(failFirst, { onFailure })]);
  const task = await fleet.submit(order);
  await hooksEnded(1);
  await pass(SECOND);
  expect(await task.status()).toBe('completed');
});

test('the steps of a cold task are read, and its retry does not depend on that', async () => {
  const { fleet, state, shelf, fail, until, hostOf, join } = await shop(['ship'], {
    settings: { coldAfterMs: SECOND, warmBytes: 1 },
  });
  const ids = [await fail('order', 'x'.repeat(5_000)), await fail('order', 'y'.repeat(5_000))];
  await until(() => ids.every((id) => state.tasks.get(id).cold !== undefined));
  expect((await fleet.retryMany({ all: true }, { dryRun: true, despiteHook: true })).warnings).toEqual(
    keepsCharge,
  );
  expect((await fleet.planRetry(ids[0])).warnings).toEqual(keepsCharge);
  await join('bob');
  hostOf('ada').crash();
  shelf.reads.fail();
  expect(await fleet.retryMany({ ids: [ids[1]] }, { dryRun: true, despiteHook: true })).toMatchObject({
    count: 1,
  });
  const warnings = [];
  await fleet.retry(ids[1], { despiteHook: true, onWarning: (text) => warnings.push(text) });
  expect(warnings).toEqual([expect.stringMatching(/may have undone its work$/)]);
});

test('a failed hook degrades the fleet for five minutes, also under a new leader', async () => {
  const { fleet, fail, reasons, hooks, hostOf, state, pass } = await shop(['ship', 'refund'], {
    ids: ['ada', 'bob'],
  });
  const id = await fail();
  expect((await fleet.task(id)).failureHook).toEqual({ id: hooks()[0].id, status: 'failed' });
  expect(await reasons()).toContain('1 hook failed');
  hostOf(state.leader.id).crash();
  expect(await reasons()).toContain('1 hook failed');
  await pass(5 * MINUTE);
  expect(await reasons()).not.toContain('hook');
});

test.each([
  ['refunds in a step', null, 1],
  ['refunds in a child', 'in a child', 2],
])('a bulk retry of a task leaves out its hook that %s, then and later', async (_, payload, skippedHooks) => {
  const { fleet, fail, down, effectsSoon } = await shop(['ship', 'refund']);
  await fail('order', payload);
  down.clear();
  const result = {
    count: 1,
    skipped: skippedHooks,
    skippedHooks,
    warnings: [...keepsCharge, expect.stringContaining('leaves out')],
  };
  expect(await fleet.retryMany({ all: true }, { dryRun: true, despiteHook: true })).toMatchObject(result);
  expect(await fleet.retryMany({ all: true }, { despiteHook: true })).toMatchObject(result);
  expect(await effectsSoon()).toBe('charge,ship');
  expect(await fleet.retryMany({ all: true }, { despiteHook: true })).toMatchObject({
    count: 0,
    skippedHooks,
  });
});

test('a bulk retry takes only the hook of the latest failure, unless it names another', async () => {
  const { fleet, fail, hooks, hooksEnded } = await shop(['ship', 'refund']);
  await fleet.retry(await fail(), { despiteHook: true });
  await hooksEnded(2);
  const dryRun = (selection) => fleet.retryMany(selection, { dryRun: true, despiteHook: true });
  const warnings = [expect.stringContaining('may undo work that has succeeded')];
  expect(await dryRun({ error: 'refund' })).toMatchObject({ count: 1, skippedHooks: 1 });
  expect(await dryRun({ type: 'order:failed' })).toMatchObject({ count: 2, warnings });
  expect(await dryRun({ ids: [hooks()[0].id] })).toMatchObject({ count: 1, warnings });
  expect((await fleet.planRetry(hooks()[0].id)).warnings).toEqual(warnings);
  expect((await fleet.planRetry(hooks()[1].id)).warnings).toEqual([]);
});

test.each([
  ['was never retried takes its hook', false, 1],
  ['was retried leaves out its hook', true, 0],
])('a bulk retry after the drop of a task that %s', async (_, isRetried, count) => {
  const { fleet, state, worker, hooksEnded, until } = await failureSite({
    settings: { failedTasksMax: 3, failedRunsMax: 100, endedTasksMs: 10 * SECOND },
  });
  const refuse = (text) => Promise.reject(new DoNotRetry(text));
  const onFailure = (_failed, { step }) => step('look up', () => 1).then(() => refuse('no refund'));
  await worker([
    defineTask('order').handle(({ attempt }) => attempt > 1 || refuse('no stock'), { onFailure }),
    defineTask('other').handle(() => refuse('no luck')),
  ]);
  const { id } = await fleet.submit({ type: 'order' });
  await hooksEnded(1);
  if (isRetried) await fleet.retry(id, { despiteHook: true });
  await fleet.submitMany(Array(5).fill({ type: 'other' }));
  await until(() => !state.tasks.has(id));
  const { skippedHooks = 0, ...result } = await fleet.retryMany({ error: 'no refund' });
  expect([result.count, skippedHooks]).toEqual([count, 1 - count]);
});

test('the batches of a bulk retry add up', () => {
  const batch = { hooked: 1_000, keptSteps: ['charge'], outdated: 1 };
  expect(addHookRisks(batch, { ...batch, keptSteps: ['reserve', 'charge'] })).toEqual({
    hooked: 2_000,
    keptSteps: ['charge', 'reserve'],
    outdated: 2,
  });
});

test.each([
  [['completed', 'completed'], 'done'],
  [['completed', 'failed'], 'failed'],
  [['completed', 'running'], 'unfinished'],
  [['completed'], 'unfinished'],
])('in a failed run, an unsaved call of two children that are %j is %s', (statuses, state) => {
  const call = {
    name: 'pay',
    kind: 'call',
    at: 1,
    startedAt: 1,
    endedAt: null,
    tookMs: null,
    value: { count: 2 },
  };
  const children = statuses.map((status, i) => ({ key: `pay[${i}]`, status }));
  expect(stepsOf([call], { status: 'failed', endedAt: 9 }, 10, { children, messages: [] })).toMatchObject([
    { state },
  ]);
});
