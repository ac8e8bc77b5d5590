/** What setting or changing a limit does to the work that a fleet has. */
import { describe, expect, test } from 'vitest';
import { setup } from 'xstate';
import { defineActor, defineTask, defineWorkflow } from '../../../src/index.ts';
import { defineMachine, fromTask } from '../../../src/machines/index.ts';
import { delayedWork, times } from '../support/delayed-work.ts';
import { DAY, HOUR, MINUTE } from '../support/schedule-fleet.ts';

const ask = defineTask('ask');
const chat = defineWorkflow('chat');
const tasks = () => [
  ask.handle(() => 'answer'),
  chat.handle(async ({ payload: depth }, { sleep, call }) => {
    if (depth > 0) return call('deeper', chat.task(depth - 1));
    await sleep('think', HOUR);
    return call('ask', ask.task(null, { cost: 3_000 }));
  }),
];
const perMinute = (starts, more = {}) => ({ starts, perMs: MINUTE, ...more });

describe('a limit below the cost of accepted tasks', () => {
  const patient = { settings: { limitGraceMs: DAY } };

  test('lets them wait, and the others pass, until it allows them', async () => {
    const { fleet, pass, count, warnings, failOver } = await delayedWork(tasks, patient);
    await fleet.limit('type:ask', perMinute(6_000));
    const costly = await fleet.submitMany(times(5, () => ask.task(null, { cost: 3_000, group: 'tenant:a' })));
    await fleet.limit('tenant:*', perMinute(60), { reason: 'requests' });
    expect(warnings).toEqual([expect.stringMatching(/tenant:\* .* at least \d open tasks \(up to 3000\)/)]);
    const cheap = await fleet.submit(ask.task(null, { group: 'tenant:a' }));
    await pass(2 * MINUTE);
    expect(await fleet.task(cheap.id)).toMatchObject({ status: 'completed' });
    await failOver();
    await pass(HOUR);
    expect(await count({ status: 'pending' })).toBe(3);
    expect(await fleet.explain(costly[4].id)).toMatchObject({
      text: expect.stringMatching(
        /cost of 3000 exceeds the limit tenant:\* .* the limit was set .*ago: requests/,
      ),
      limits: [{ name: 'tenant:*', kind: 'starts', max: 60, roomAt: null }],
    });
    expect((await fleet.limits())[1]).toMatchObject({ held: 3, roomAt: null });
    expect(await fleet.status()).toMatchObject({ health: 'healthy' });
    const fresh = await fleet.submit(ask.task(null, { cost: 3_000, group: 'tenant:a' }));
    expect(await fresh.outcome()).toMatchObject({ error: { code: 'COST_EXCEEDS_LIMIT' } });
    await costly[4].cancel();
    await fleet.limit('tenant:*', perMinute(3_000));
    await pass(3 * MINUTE);
    expect(await count({ status: 'completed' })).toBe(5);
  });

  test.each([false, true])(
    'lets the later children of an earlier run wait (fail-over: %s)',
    async (failsOver) => {
      const { fleet, pass, count, failOver } = await delayedWork(tasks, patient);
      const earlier = await fleet.submit(chat.task(1));
      await pass(1_000);
      await fleet.limit('type:ask', perMinute(60));
      await pass(1_000);
      const later = await fleet.submit(chat.task(1));
      if (failsOver) await failOver();
      await pass(2 * HOUR);
      expect(await later.outcome()).toMatchObject({ status: 'failed' });
      expect(await count({ type: 'ask', status: 'pending' })).toBe(1);
      await fleet.limit('type:ask', null);
      expect(await earlier.result()).toBe('answer');
    },
  );

  test.each([
    ['a raise', perMinute(2_000)],
    ['a change of running', perMinute(1_000, { running: 8 })],
    ['a further lowering', perMinute(500)],
  ])('neither spares nor fails a run because of %s', async (_, change) => {
    const { fleet, pass, failOver } = await delayedWork(tasks, patient);
    const earlier = await fleet.submit(chat.task(0));
    await fleet.limit('type:ask', perMinute(1_000));
    const later = await fleet.submit(chat.task(0));
    await fleet.limit('type:ask', change);
    await failOver();
    await pass(2 * HOUR);
    expect(await fleet.task(later.id)).toMatchObject({ status: 'failed' });
    await fleet.limit('type:ask', null);
    expect(await earlier.result()).toBe('answer');
  });

  test('lets a run wait through many lowerings', async () => {
    const { fleet, pass, count } = await delayedWork(tasks, patient);
    await fleet.limit('type:ask', perMinute(3_000));
    await fleet.submit(chat.task(0));
    for (let starts = 40; starts > 0; starts -= 1) await fleet.limit('type:ask', perMinute(starts));
    await pass(2 * HOUR);
    expect(await count({ type: 'ask', status: 'pending' })).toBe(1);
  });

  test.each([false, true])(
    'fails the later children of actors, machines and successors (fail-over: %s)',
    async (failsOver) => {
      const costly = ask.task(null, { cost: 3_000 });
      const say = async ({ sleep, call }) => {
        await sleep('think', HOUR);
        await call('ask', costly).catch(() => {});
      };
      const actor = defineActor('actor', { state: () => ({}), methods: { say, greet: () => 'hi' } });
      const poll = defineWorkflow('poll').handle(async ({ payload: isFirst }, steps) => {
        if (!isFirst) return say(steps);
        await steps.sleep('wait', HOUR);
        return steps.continueAsNew(false);
      });
      const machine = defineMachine(
        'machine',
        setup({ actors: { ask: fromTask(ask, { cost: 3_000 }) } }).createMachine({
          initial: 'thinking',
          states: {
            thinking: { after: { [HOUR]: 'asking' } },
            asking: { invoke: { src: 'ask', input: null, onError: 'idle' } },
            idle: {},
          },
        }),
      );
      const { fleet, pass, count, failOver } = await delayedWork(
        () => [...tasks(), actor.handle(), poll, machine.handle()],
        patient,
      );
      await fleet.actor(actor, 'old').call('greet');
      for (const name of ['old', 'new']) await fleet.actor(actor, name).send('say');
      await fleet.submitMany([{ type: 'poll', payload: true }, { type: 'machine' }]);
      await pass(1_000);
      await fleet.limit('type:ask', perMinute(60));
      if (failsOver) await failOver();
      await pass(3 * HOUR);
      expect(await count({ type: 'ask', status: 'failed' })).toBe(4);
    },
  );
});

describe('the grace period of such a limit', () => {
  const summary = defineWorkflow('summary');
  /** The payload has the options of the costly child. A parent that cannot have it falls back to a cheap one. */
  const withFallback = (sim) => [
    ...tasks(),
    summary.handle(async ({ payload: { timeoutMs, stepMs, ...options } }, { sleep, call, step }) => {
      await sleep('think', 10_000);
      try {
        const large = call('large', ask.task(null, { cost: 3_000, ...options }));
        if (stepMs !== undefined) await step('prepare', () => sim.sleep(stepMs));
        const timers = timeoutMs === undefined ? [] : [sleep('timeout', timeoutMs)];
        return await Promise.race([large, ...timers]);
      } catch (error) {
        return [await call('small', ask.task(null)), error.cause?.code ?? error.code];
      }
    }),
  ];

  test.each([false, true])(
    'ends after ten minutes, and the task fails (fail-over: %s)',
    async (failsOver) => {
      const { fleet, pass, warnings, failOver } = await delayedWork(tasks);
      const task = await fleet.submit(ask.task(null, { cost: 3_000, delayMs: 1_000 }));
      await fleet.limit('type:ask', perMinute(60));
      expect(warnings).toEqual([
        expect.stringContaining('fail unless it is raised or removed within 10 min'),
      ]);
      await pass(5 * MINUTE);
      if (failsOver) await failOver();
      await fleet.limit('type:ask', perMinute(50));
      await pass(4.5 * MINUTE);
      expect((await fleet.explain(task.id)).text).toMatch(/it fails within [\d.]+ s unless/);
      await pass(MINUTE);
      expect(await fleet.task(task.id)).toMatchObject({ error: { code: 'COST_EXCEEDS_LIMIT' } });
    },
  );

  test('is half of the time to an expiry, whatever other limits change, and `explain` says so', async () => {
    const { fleet, pass } = await delayedWork(tasks);
    const task = await fleet.submit(ask.task(null, { cost: 3_000, delayMs: 1_000, expiresMs: 2 * MINUTE }));
    await fleet.limit('type:ask', perMinute(60));
    for (let running = 1; running <= 5; running += 1) {
      await pass(10_000);
      await fleet.limit('type:other', { running });
    }
    expect((await fleet.explain(task.id)).text).toMatch(/fails within (9|10)(\.\d)? s unless/);
    await pass(11_000);
    expect(await fleet.task(task.id)).toMatchObject({ error: { code: 'COST_EXCEEDS_LIMIT' } });
  });

  test.each([
    ['without a deadline', {}, {}, 10.1 * MINUTE],
    ['before its child expires', {}, { expiresMs: MINUTE }, 45_000],
    ['before its call times out', {}, { timeoutMs: MINUTE }, 45_000],
    ['before a timer that it sets after a step', {}, { timeoutMs: MINUTE, stepMs: 2_000 }, 45_000],
    ['at once with a limitGraceMs of 0', { limitGraceMs: 0 }, {}, 11_000],
  ])('lets a parent fall back %s', async (_, settings, options, ms) => {
    const { fleet, pass } = await delayedWork(withFallback, { settings });
    const run = await fleet.submit(summary.task(options));
    await fleet.limit('type:ask', perMinute(60));
    await pass(ms);
    expect(await fleet.task(run.id)).toMatchObject({ status: 'completed' });
    expect(await run.result()).toEqual(['answer', 'COST_EXCEEDS_LIMIT']);
  });
});

describe("counts: 'tasks'", () => {
  test('combines a limit on requests with one on tokens', async () => {
    const { fleet, pass, count, warnings, failOver } = await delayedWork(tasks);
    await fleet.limit('type:ask', perMinute(9_000));
    await fleet.limit('tenant:*', perMinute(2, { counts: 'tasks' }));
    for (const group of ['tenant:a', 'tenant:b'])
      await fleet.submitMany(times(4, () => ask.task(null, { cost: 3_000, group })));
    await failOver();
    await pass(10_000);
    expect(await count({ group: 'tenant:a', status: 'completed' })).toBe(2);
    expect(await fleet.limits()).toMatchObject([{ started: 9_000 }, { counts: 'tasks', started: 3 }]);
    await pass(3 * MINUTE);
    expect([await count({ status: 'completed' }), warnings]).toEqual([8, []]);
  });

  test('needs starts', async () => {
    const { fleet } = await delayedWork(tasks);
    for (const spec of [{ running: 1, counts: 'tasks' }, perMinute(1, { counts: 'tokens' })])
      await expect(fleet.limit('*', spec)).rejects.toMatchObject({
        code: 'INVALID',
        fields: [{ field: 'counts' }],
      });
    await fleet.limit('*', perMinute(1, { counts: 'cost' }));
  });
});

describe('a call that drops a part of a limit', () => {
  const quota = { starts: 3, perMs: DAY };

  test.each([
    [{ running: 3 }, quota, ['`running` (3 at once)']],
    [{ running: 3, ...quota }, { running: 3 }, ['`starts` (3 starts per 1d)']],
    [quota, perMinute(3), ['`starts` (3 starts per 1d)']],
    [quota, { ...quota, counts: 'tasks' }, ['`starts` (3 starts per 1d)']],
    [quota, { ...quota, starts: 5, running: 1 }, []],
    [quota, null, []],
  ])('from %j to %j warns of %j', async (before, after, parts) => {
    const { fleet, warnings } = await delayedWork(tasks);
    await fleet.limit('type:ask', before);
    await fleet.limit('type:ask', after);
    expect(warnings).toEqual(parts.map((part) => expect.stringContaining(part)));
  });

  test.each([
    ['keeps its starts if the rate returns within its period', { running: 3 }, HOUR, 3],
    ['forgets its starts after their period', { running: 3 }, DAY + HOUR, 6],
    ['forgets its starts if the limit is removed', null, HOUR, 6],
  ])('%s', async (_, between, ms, completed) => {
    const { fleet, pass, count, failOver } = await delayedWork(tasks);
    await fleet.limit('type:ask', quota);
    await fleet.submitMany(times(3, () => ask.task(null)));
    await pass(1_000);
    await fleet.limit('type:ask', between);
    await failOver();
    await pass(ms);
    await fleet.limit('type:ask', quota);
    await fleet.submitMany(times(5, () => ask.task(null)));
    await pass(MINUTE);
    expect(await count({ status: 'pending' })).toBe(8 - completed);
  });
});
