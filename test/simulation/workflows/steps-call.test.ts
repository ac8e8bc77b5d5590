/** `call`: children, their failures, and lists that exceed one entry, one saved value or the limit of open children. */
import { reasonOfDivergence } from '../support/divergence.ts';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { ChildFailed, defineTask, defineWorkflow, DoNotRetry, type Handler } from '../../../src/index.ts';
import { HOUR, stage } from '../support/workflow-stage.ts';
import { lenient } from '../../support/lenient.ts';

const list = (count: number, payload: (i: number) => unknown = (i) => i) =>
  Array.from({ length: count }, (_, i) => ({ type: 'child', payload: payload(i) }));

test('returns results in the order of the list, through their schemas', async () => {
  const when = defineTask('when', {
    payload: z.number(),
    result: z.iso.datetime().transform((text) => new Date(text)),
  });
  const parent = defineWorkflow('parent', lenient).handle(async (_, { call }) => {
    const one = await call('one', when.task(5));
    const many = await call(
      'many',
      [300, 0, 100].map((ms) => when.task(ms, { delayMs: ms })),
    );
    return [one.getTime(), many.map((each) => each.getTime()), await call('none', [])];
  });
  const { outcome } = await stage([parent, when.handle(({ payload }) => new Date(payload).toISOString())], {
    slots: 1,
  });
  expect(await outcome('parent')).toMatchObject({ result: [5, [300, 0, 100], []], attempt: 3 });
});

test('checks every payload before it submits any', async () => {
  const child = defineTask('child', { payload: z.number() });
  const { outcome, fleet } = await stage({
    parent: (_, { call }) => call('a', [child.task(1), child.task('2' as never)]),
  });
  expect((await outcome('parent', { maxRetries: 0 })).error?.message).toMatch(
    /^tasks\.1\.payload does not match/,
  );
  expect((await fleet.tasks({ type: 'child' })).tasks).toEqual([]);
});

test('throws the first failure, or returns the outcomes, and a retry of the parent submits nothing again', async () => {
  const ran: unknown[] = [];
  const { outcome, fleet } = await stage({
    child: ({ payload }) => {
      ran.push(payload);
      if (payload === 0) return 'fine';
      throw Object.assign(new DoNotRetry(`broken ${String(payload)}`), { code: 'E_BROKEN' });
    },
    catches: async ({ attempt }, { call }) => {
      const outcomes = await call('a', list(2), { settled: true });
      const error = await call('b', list(3)).catch((thrown: unknown) => thrown);
      if (attempt === 3) throw new Error('once');
      return [outcomes, error instanceof ChildFailed && [error.status, error.code, error.message]];
    },
    throws: (_, { call }) => call('a', { type: 'child', payload: 9 }),
  });
  expect((await outcome('catches')).result).toMatchObject([
    [
      { status: 'completed', result: 'fine' },
      { status: 'failed', error: { message: 'broken 1' } },
    ],
    ['failed', 'E_BROKEN', expect.stringMatching(/of b failed: .*broken 1/)],
  ]);
  expect(ran.splice(0)).toHaveLength(5);

  const failed = await outcome('throws');
  expect(failed).toMatchObject({ status: 'failed', attempt: 2, error: { name: 'ChildFailed' } });
  const retried = async (options: object) => {
    await fleet.retry(failed.id, options);
    await fleet.handle(failed.id).outcome();
    return ran.length;
  };
  expect([await retried({}), await retried({ skip: true }), await retried({ fresh: true })]).toEqual([
    2, 3, 4,
  ]);
  expect((await fleet.tasks({ parent: failed.id })).total).toBe(2);
});

test('eight levels of nested calls run on one slot, and a ninth fails naming the limit', async () => {
  const nest: Handler = async ({ payload }, { call }) =>
    payload === 0
      ? 0
      : 1 + Number(await call('next', { type: 'nest', payload: Number(payload) - 1, maxRetries: 0 }));
  const { outcome } = await stage({ nest }, { slots: 1 });
  expect((await outcome('nest', { payload: 8 })).result).toBe(8);
  expect((await outcome('nest', { payload: 9 })).error?.message).toMatch(/at most 8 levels/);
});

test('children start while a step beside the call still runs', async () => {
  const order: string[] = [];
  const simulation = await stage({
    child: () => order.push('child'),
    parent: (_, { call, step }) =>
      Promise.all([
        call('a', list(1)),
        step('b', () => simulation.sleep(10_000).then(() => order.push('step'))),
      ]),
  });
  expect((await simulation.outcome('parent')).result).toEqual([[1], 2]);
});

test('a list of thousands is submitted once each, under crashes', async () => {
  const { outcome, fleet, report } = await stage(
    {
      child: ({ payload }) => ({ echo: payload }),
      parent: async (_, { call, sleep }) => {
        const results = await call(
          'all',
          list(2_200, (i) => `${i} `.repeat(40)),
        );
        await sleep('then', 101);
        return (
          results.every((each, i) => (each as { echo: string }).echo === `${i} `.repeat(40)) && results.length
        );
      },
    },
    { slots: 500, crashes: 0.3 },
  );
  expect((await outcome('parent')).result).toBe(2_200);
  expect((await fleet.tasks({ type: 'child', limit: 1 })).total).toBe(2_200);
  expect(report().problems).toEqual([]);
});

test('large payloads and results are split across entries and values', async () => {
  const large = 'x'.repeat(262_142);
  const { outcome } = await stage({
    child: ({ payload }) => payload,
    parent: async ({ payload }, { call, sleep }) => {
      const outcomes = await call(
        'all',
        list(Number(payload), () => large),
        { settled: true },
      );
      if (payload === 3) await sleep('then', 101);
      return outcomes.map(({ result, error }) => error?.code ?? result === large).sort();
    },
  });
  expect((await outcome('parent', { payload: 3 })).result).toEqual([true, true, true]);
  const full = await outcome('parent', { payload: 10 });
  expect(full.result).toEqual(Array<boolean>(10).fill(true));
  expect(full.unread ?? 0).toBe(0);
});

test('parents that fill the fleet all end, and leave the slots to their children', async () => {
  const large = 'x'.repeat(100_000);
  const parent: Handler = async (_, { step, sleep, call }) => {
    await step('a', () => large);
    await sleep('pause', 5_000);
    await step('b', () => large);
    await call('children', list(2));
    await step('c', () => large);
  };
  const { fleet } = await stage(
    { parent, child: () => 1 },
    { slots: 2, settings: { keptBytesMax: 6_000_000, coldAfterMs: 0 }, patienceMs: 6 * HOUR },
  );
  const tasks = await fleet.submitMany(Array.from({ length: 45 }, () => ({ type: 'parent', maxRetries: 0 })));
  const outcomes = await Promise.all(tasks.map((task) => task.outcome()));
  expect(outcomes.filter(({ status }) => status !== 'completed')).toEqual([]);
  expect(outcomes.some(({ attempt }) => attempt > 3)).toBe(true);
});

test('a list of another length on replay diverges with advice', async () => {
  const { fleet, pass } = await stage({
    child: () => 1,
    parent: ({ attempt }, { call }) => call('a', list(attempt + 1)),
  });
  expect(await reasonOfDivergence({ fleet, pass }, await fleet.submit({ type: 'parent' }))).toMatch(
    /made with 2 tasks, and is now made with 3/,
  );
});

test('parents that fill tasksMax all end, with their grandchildren', async () => {
  const { fleet } = await stage(
    {
      parent: (_, { call }) => call('children', [{ type: 'middle' }, { type: 'middle' }]),
      middle: (_, { call }) => call('children', list(6)),
      child: () => 1,
    },
    { settings: { tasksMax: 10, endedTasksMax: 5 }, patienceMs: HOUR },
  );
  const tasks = await fleet.submitMany(Array.from({ length: 10 }, () => ({ type: 'parent', maxRetries: 0 })));
  const outcomes = await Promise.all(tasks.map((task) => task.outcome()));
  expect(outcomes.filter(({ status }) => status !== 'completed')).toEqual([]);
});

test('a child or vote that no NATS message can carry fails its task, and holds up no other report', async () => {
  const huge = 'x'.repeat(1_200_000);
  const { outcome } = await stage(
    {
      calls: (_, { call }) => call('a', { type: 'child', payload: huge }),
      asks: (_, { ask }) => ask('a', { type: 'huge', data: huge }),
      child: () => 1,
    },
    { patienceMs: 60_000, settings: { payloadBytesMax: 262_144 } },
  );
  const outcomes = await Promise.all(
    ['calls', 'asks', 'child'].map((type) => outcome(type, { maxRetries: 0 })),
  );
  expect(outcomes.map(({ status, error }) => error?.code ?? status)).toEqual([
    'TOO_LARGE',
    'TOO_LARGE',
    'completed',
  ]);
});

test('a retry with skip reruns only the failed children of a list', async () => {
  const ran: unknown[] = [];
  const { outcome, fleet } = await stage({
    parent: (_, { call }) => call('a', list(4)),
    child: ({ payload }) => {
      if (ran.push(payload) <= 4 && Number(payload) % 2 === 1) throw new DoNotRetry('broken');
      return payload;
    },
  });
  const { id } = await outcome('parent');
  await fleet.retry(id, { skip: true });
  expect(await fleet.handle(id).result()).toEqual([0, 1, 2, 3]);
  expect(ran).toEqual([0, 1, 2, 3, 1, 3]);
});
