/** A pause between tries is logged and explained, and ends for `retry` with `now` or for new code. */
import { describe, expect, test } from 'vitest';
import { defineActor, defineTask, defineWorkflow } from '../../src/index.ts';
import { HOUR, MINUTE, outage, SECOND } from './outage.ts';

const flow = (body, options = {}) => defineWorkflow('work', options).handle((_, context) => body(context));
const withStep = (options?, type?) => (use) => [flow(({ step }) => step('mail', use, options), type)];
const withChild = (options?) => (use) => [
  flow(({ call }) => call('a', { type: 'job', ...options })),
  defineTask('job').handle(use),
];

/** Returns just after a try, when the next is more than half a minute away. */
async function paused(tasksOf, settings?) {
  const site = await outage(tasksOf, settings);
  const task = await site.fleet.submit({ type: 'work' });
  await site.pass(10 * MINUTE);
  for (const { length } = site.times; site.times.length === length;) await site.pass(5 * SECOND);
  const before = site.times.length;
  const newTries = async (ms = 2 * SECOND) => (await site.pass(ms), site.times.length - before);
  return { ...site, task, newTries };
}

describe.each([
  ['a step', withStep],
  ['a child', withChild],
])('the pause of %s', (_, tasksOf) => {
  test.each([
    ['retry with now', ({ fleet, task }) => fleet.retry(task.id, { now: true }), 1],
    ['that in bulk', ({ fleet }) => fleet.retryMany({ type: 'work' }, { now: true }), 1],
    ['a dry run', ({ fleet, task }) => fleet.planRetry(task.id, { now: true }), 0],
    ['a restart', ({ worker, join }) => worker.leave().then(() => join('next')), 1],
    ['a second process', ({ join }) => join('next'), 0],
  ])('with %s', async (_name, act, tries) => {
    const site = await paused(tasksOf());
    await act(site);
    expect(await site.newTries()).toBe(tries);
  });

  test('ends when a crashed process is replaced under another id', async () => {
    const { hostOf, join, newTries } = await paused(tasksOf());
    hostOf('worker').crash();
    await join('next');
    expect(await newTries(MINUTE)).toBe(1);
  });

  test('stays if its backoff was given', async () => {
    const { fleet, task, worker, join, newTries } = await paused(tasksOf({ backoff: { firstMs: HOUR } }));
    await expect(fleet.retry(task.id, { now: true })).rejects.toMatchObject({ code: 'CONFLICT' });
    await worker.leave();
    await join('next');
    expect(await newTries()).toBe(0);
  });

  test('is named by explain, and needs attention', async () => {
    const { fleet, task } = await paused(tasksOf());
    const { failing, text } = await fleet.explain(task.id);
    expect(failing).toMatchObject({ step: tasksOf === withStep ? 'mail' : null, error: '503' });
    expect(text).toContain('503');
    expect(await fleet.task(failing.id)).toMatchObject({
      canRetryNow: true,
      failingSince: expect.any(Number),
    });
  });
});

test('a higher version ends a pause', async () => {
  const { join, task, pass } = await paused(withStep());
  await join(
    'next',
    withStep({}, { version: 2 })(() => 'fixed'),
  );
  await pass(2 * SECOND);
  expect(await task.status()).toBe('completed');
});

test('a pause from retryAfter stays beside one that ends', async () => {
  let asked = 0;
  const limited = () => Promise.reject(new Error(`429 at try ${(asked += 1)}`));
  const { fleet, task, newTries } = await paused((use) => [
    flow(({ step }) => Promise.all([step('mail', use), step('post', limited, { retryAfter: () => HOUR })])),
  ]);
  await fleet.retry(task.id, { now: true });
  expect([await newTries(), asked]).toEqual([1, 1]);
});

test.each([
  ['a step', withStep({ retries: 2 })],
  ['a child', withChild({ maxRetries: 2 })],
])('an early try of %s is extra', async (_, tasksOf) => {
  const { fleet, pass, times } = await outage(tasksOf, { retryBackoffMs: 4 * SECOND });
  const task = await fleet.submit({ type: 'work' });
  for (let i = 0; i < 4; i += 1) await pass(100).then(() => fleet.retry(task.id, { now: true }));
  await task.outcome();
  expect(times).toHaveLength(3 + 4);
});

test('in bulk, now retries no failed task, and a plain retry ends no pause', async () => {
  const { fleet, task, newTries } = await paused((use) => [
    ...withStep()(use),
    defineTask('job').handle(() => Promise.reject(new Error('no'))),
  ]);
  const failed = await fleet.submit({ type: 'job', maxRetries: 0 });
  await failed.outcome();
  await expect(fleet.retry(task.id)).rejects.toMatchObject({ code: 'CONFLICT' });
  expect(await fleet.retryMany({ all: true }, { now: true, dryRun: true })).toMatchObject({ count: 1 });
  expect(await fleet.retryMany({ all: true }, { now: true })).toMatchObject({ count: 1 });
  expect([await newTries(), (await fleet.task(failed.id)).attempt]).toEqual([1, 1]);
});

test('a restart ends the pause of a cold run', async () => {
  const { worker, join, newTries } = await paused(withStep(), { warmBytes: 1, coldAfterMs: 1 });
  await worker.leave();
  await join('next');
  expect(await newTries()).toBe(1);
});

test('the log has first tries, and summaries of the others', async () => {
  const { fleet, pass, lines, times } = await outage(withStep());
  await fleet.submitMany(Array(30).fill({ type: 'work' }));
  await pass(SECOND);
  expect(lines).toMatchObject(Array(10).fill({ step: 'mail', error: '503', nextTryAt: expect.any(String) }));
  await pass(10 * MINUTE);
  const summaries = lines.slice(10);
  expect(summaries).toMatchObject(Array(2).fill({ step: 'mail', error: '503' }));
  expect(summaries[0].count + summaries[1].count).toBeGreaterThan(times.length / 2);
});

test("a caller's timeout names the step and its last error", async () => {
  const typeOf = (use) =>
    defineActor('account', { state: () => ({}), methods: { pay: ({ step }) => step('charge', use) } });
  const { fleet } = await outage((use) => [typeOf(use).handle()]);
  const call = fleet.actor(typeOf(null), 'ada').call('pay', undefined, { timeoutMs: 10 * SECOND });
  await expect(call).rejects.toMatchObject({
    code: 'TIMEOUT',
    message: expect.stringMatching(/charge.*503/),
  });
});

test("so does the timeout of a workflow's request, also in a replay", async () => {
  const messages: string[] = [];
  const caller = defineWorkflow('caller').handle(async (_, { request, sleep }) => {
    const to = { type: 'account', name: 'ada', orStart: null };
    await request('pay', to, { type: 'pay' }, { timeoutMs: 10 * SECOND }).catch((error: unknown) =>
      messages.push(String(error)),
    );
    await sleep('later', MINUTE);
  });
  const { fleet } = await outage((use) => [
    caller,
    defineActor('account', {
      state: () => ({}),
      methods: { pay: ({ step }) => step('charge', use) },
    }).handle(),
  ]);
  await (await fleet.submit({ type: 'caller' })).result();
  expect(messages).toEqual([expect.stringMatching(/charge.*503/), messages[0]]);
});

test('runs that are tried again take turns with other work', async () => {
  const RUNS = 100;
  const waits: number[] = [];
  const site = await outage(() => ({}));
  const { fleet, pass, sleep, world, use, service } = site;
  const other = defineWorkflow('other').handle(({ payload }) => void waits.push(world.now - payload));
  await site.join('other', [other, ...withStep()(() => sleep(500).then(use))]);
  await fleet.submitMany(Array(RUNS).fill({ type: 'work' }));
  // Their first tries are an ordinary backlog.
  await pass(15 * SECOND);
  for (let i = 0; i < 10; i += 1)
    await fleet.submit({ type: 'other', payload: world.now }).then(() => pass(SECOND));
  expect(waits).toHaveLength(10);
  expect(Math.max(...waits)).toBeLessThan(SECOND);
  await pass(50 * MINUTE);
  service.isDown = false;
  await pass(10 * MINUTE);
  expect((await fleet.tasks({ type: 'work', status: 'completed', limit: RUNS })).tasks).toHaveLength(RUNS);
});
