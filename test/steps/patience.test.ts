/** The default tries outlast an outage, while an answer and a given count are final. */
import { describe, expect, test } from 'vitest';
import { fromPromise, setup } from 'xstate';
import { z } from 'zod';
import { defaultSettings, defineActor, defineTask, defineWorkflow, DoNotRetry } from '../../src/index.ts';
import { defineMachine } from '../../src/machines/index.ts';
import { workflowOf } from '../../src/runtime/agent/workflows/workflow-attempt.ts';
import { HOUR, MINUTE, outage, SECOND } from './outage.ts';

class Declined extends Error {}
const work = defineWorkflow('work', { errors: { Declined } });
const flow = (body) => work.handle((_, context) => body(context));
const job = defineTask('job', { errors: { Declined } });
const machineOf = (use, invoke = {}) => {
  const states = { busy: { invoke: { src: 'ship', onDone: 'done', ...invoke } }, done: { type: 'final' } };
  const ship = fromPromise(async () => use());
  return defineMachine(
    'work',
    setup({ actors: { ship } }).createMachine({ initial: 'busy', states }),
  ).handle();
};

/** Submits `work`, and returns the fleet once no more can happen. */
async function played(tasksOf, settings?) {
  const site = await outage(tasksOf, settings);
  const task = await site.fleet.submit({ type: 'work' });
  await site.pass(2 * HOUR);
  return { ...site, task };
}

test.each([
  ['a step', (use) => [flow(({ step }) => step('a', use))]],
  ['a step of a bare handler', (use) => ({ work: (_, { step }) => step('a', use) })],
  ['a child', (use) => [flow(({ call }) => call('a', job.task())), job.handle(use)]],
  ['a started task', (use) => [flow(({ start }) => start('a', { type: 'job' })), job.handle(use)]],
  [
    'the step of a child',
    (use) => [
      flow(({ call }) => call('a', { type: 'job' })),
      defineWorkflow('job').handle((_, { step }) => step('b', use)),
    ],
  ],
  ['a failure hook', (use) => [work.handle(() => Promise.reject(new Declined()), { onFailure: use })]],
  ['a promise without onError', (use) => [machineOf(use)]],
])('%s is tried twenty times and for an hour, and no longer', async (_, tasksOf) => {
  const { times } = await played(tasksOf);
  const pauses = times.slice(1).map((at, i) => at - times[i]);
  expect(times.length).toBeGreaterThanOrEqual(20);
  expect(times.at(-1) - times[0]).toBeGreaterThanOrEqual(HOUR);
  expect(times.at(-2) - times[0]).toBeLessThan(HOUR + SECOND);
  expect(pauses[0]).toBeLessThan(5 * SECOND);
  expect(Math.max(...pauses)).toBeLessThan(5 * MINUTE);
});

test('a step that has had no agent for an hour still gets its twenty tries', async () => {
  const { fleet, pass, worker, join, times } = await outage((use) => [flow(({ step }) => step('a', use))]);
  const task = await fleet.submit(work);
  await pass(SECOND);
  await worker.leave();
  await pass(2 * HOUR);
  await join('next');
  await task.outcome();
  expect(times).toHaveLength(20);
});

const child =
  (options, type = job) =>
  (use) => [flow(({ call }) => call('a', { type: 'job', ...options })), type.handle(use)];
const rethrown = (promise) => promise.catch(() => Promise.reject(new Error('no payment')));

test.each([
  ['a task of a client', (use) => ({ work: use }), 4],
  ['a step with retries: 0', (use) => [flow(({ step }) => step('a', use, { retries: 0 }))], 1],
  ['one whose error is replaced', (use) => [flow(({ step }) => rethrown(step('a', use, { retries: 1 })))], 2],
  [
    'one inside another step',
    (use) => [flow(({ step }) => step('a', () => step('b', use, { retries: 0 })))],
    1,
  ],
  ['a child with maxRetries', child({ maxRetries: 3 }), 4],
  ['a child whose type has a count', child({}, defineTask('job', { defaults: { maxRetries: 1 } })), 2],
  ['one whose type computes it', child({}, defineTask('job', { defaults: () => ({ maxRetries: 1 }) })), 2],
  ['a child in a fleet with a count', child({}), 2, { maxRetries: 1 }],
  ['a promise with onError', (use) => [machineOf(use, { onError: 'done' })], 1],
])('%s has a fixed number of tries', async (_, tasksOf, count, settings?) => {
  expect((await played(tasksOf, settings)).times).toHaveLength(count);
});

test('a child that compensates and throws does not keep its parent waiting', async () => {
  const saga = defineWorkflow('job').handle(async (_, { step }) => {
    await step('ship', () => Promise.reject(new DoNotRetry('no'))).catch(() => step('refund', () => null));
    throw new Error('not shipped');
  });
  const { fleet, pass } = await outage(() => [flow(({ call }) => call('a', { type: 'job' })), saga]);
  const task = await fleet.submit(work);
  await pass(MINUTE);
  expect(await task.status()).toBe('failed');
});

describe('an answer is not retried:', () => {
  const bank = defineActor('bank', {
    state: () => ({}),
    methods: { pay: () => Promise.reject(new Error('no')) },
  });
  const declines = () => Promise.reject(new Declined());
  test.each([
    ['a class in errors', (count) => [flow(({ step }) => step('a', count(declines), { retries: 3 }))]],
    ['one that the handler throws', (count) => [flow(count(declines))]],
    ['one that a child throws', (count) => child({})(count(declines))],
    [
      "a step's schema",
      (count) => [
        flow(({ step }) =>
          step(
            'a',
            count(() => 1),
            { schema: z.string() },
          ),
        ),
      ],
    ],
    ["a child's schema", (count) => child({}, defineTask('job', { result: z.string() }))(count(() => 1))],
    [
      'a rejection by an actor',
      (count, site) => [
        bank.handle(),
        flow(({ step }) =>
          step(
            'a',
            count(() => site.fleet.actor(bank, 'a').call('pay')),
          ),
        ),
      ],
    ],
  ])('%s', async (_, tasksOf) => {
    let tries = 0;
    const count = (run) => () => ((tries += 1), run());
    const site = await outage(() => ({}));
    await site.join('other', tasksOf(count, site));
    const { status } = await (await site.fleet.submit(work)).outcome();
    expect([status, tries]).toEqual(['failed', 1]);
  });

  test('but a daemon outlives one', async () => {
    let runs = 0;
    const { fleet, pass } = await outage(() => [job.handle(() => ((runs += 1), declines()))]);
    await fleet.submit(job, null, { daemon: true });
    await pass(10 * SECOND);
    expect(runs).toBeGreaterThan(1);
  });
});

test('a manual retry gives a step its tries again', async () => {
  const { fleet, task, times } = await played((use) => [flow(({ step }) => step('a', use, { retries: 2 }))]);
  await fleet.retry(task.id);
  await task.outcome();
  expect(times).toHaveLength(6);
});

test.each([
  [{ retries: 5 }, 2],
  [{}, 16],
])('with %j, a run of the previous release keeps its four used tries', async (options, least) => {
  const older = (_, context) => {
    const attempt = workflowOf(context);
    const until = attempt.now() + 2 * HOUR;
    const value = { use: 1, generation: 0, until, error: '503', retriesLeft: 1 };
    const journal = { after: 0, startedAt: attempt.at, tries: 4 };
    return attempt.suspend({ values: [{ name: 'a', kind: 'try', value, journal }] }, { at: until });
  };
  const { fleet, pass, worker, join, use } = await outage(() => ({ work: older }));
  const task = await fleet.submit({ type: 'work' });
  await pass(SECOND);
  await worker.leave();
  const numbers: number[] = [];
  await join('next', [
    flow(({ step }) => step('a', ({ attempt }) => (numbers.push(attempt), use()), options)),
  ]);
  await task.outcome();
  expect(numbers[0]).toBe(5);
  expect(options.retries === undefined ? Math.min(numbers.length, least) : numbers.length).toBe(least);
});

describe('when the default tries run out in a one-way call', () => {
  async function account(body, send = (actor) => actor.send('book')) {
    const type = (use) =>
      defineActor('account', {
        state: () => ({ booked: 0 }),
        methods: {
          book: async (context) => (await body(context, use), (context.state.booked += 1)),
          remind: ({ reminders }) => reminders.set('book', { delayMs: SECOND }),
          booked: ({ state }) => state.booked,
        },
      });
    const site = await outage((use) => [type(use).handle(), job.handle(use)]);
    const actor = site.fleet.actor(type(null), 'ada');
    await send(actor);
    await site.pass(2 * HOUR);
    const [{ id, status }] = (await site.fleet.tasks({ type: 'account' })).tasks;
    return { ...site, actor, id, status };
  }
  const inStep = ({ step }, use) => step('a', use);

  test.each([
    ['in a step', inStep],
    ['in a child', ({ call }) => call('a', job.task())],
    ['in a step that nobody awaits', ({ step }, use) => void step('a', use)],
    ['in a reminder', inStep, (actor) => actor.call('remind')],
  ])('%s, the actor fails, and a retry continues the call', async (_, body, send?) => {
    const { fleet, service, actor, id, status } = await account(body, send);
    expect(status).toBe('failed');
    service.isDown = false;
    await fleet.retry(id);
    expect(await actor.call('booked')).toBe(1);
  });

  test.each([
    ['a given count', ({ step }, use) => step('a', use, { retries: 1 }), 0],
    ["a child's given count", ({ call }) => call('a', job.task(null, { maxRetries: 1 })), 0],
    ['a catch', ({ step }, use) => step('a', use).catch(() => null), 1],
    ['a caller that waits', inStep, 0, (actor) => void actor.call('book').catch(() => null)],
  ])('the actor goes on after %s', async (_, body, booked, send?) => {
    const { actor, status } = await account(body, send);
    expect([status, await actor.call('booked')]).toEqual(['suspended', booked]);
  });
});

describe('when the default tries run out in the callee of a one-way call', () => {
  async function chain(callee, type) {
    const order = defineActor('order', {
      state: () => ({ paid: 0 }),
      methods: {
        async pay({ request, state }) {
          await request('charge', { type, name: 'main', orStart: null }, { type: 'charge' });
          state.paid += 1;
        },
        paid: ({ state }) => state.paid,
      },
    });
    const site = await outage((use) => [order.handle(), callee(use)]);
    const actor = site.fleet.actor(order, 'a');
    await actor.send('pay');
    await site.pass(2 * HOUR);
    const only = async (of) => (await site.fleet.tasks({ type: of })).tasks[0];
    site.service.isDown = false;
    return { ...site, actor, caller: await only('order'), callee: await only(type) };
  }
  const bank = (options?) => (use) =>
    defineActor('bank', {
      state: () => ({}),
      methods: { charge: ({ step }) => step('a', use, options) },
    }).handle();

  test('an actor that rejects the request fails its caller, and a retry from the request asks again', async () => {
    const { fleet, actor, caller, callee } = await chain(bank(), 'bank');
    expect([caller.status, callee.status]).toEqual(['failed', 'suspended']);
    await fleet.retry(caller.id, { from: 'charge' });
    expect(await actor.call('paid')).toBe(1);
  });

  test('a workflow that fails takes its caller with it, and retries of both continue the call', async () => {
    const desk = (use) =>
      flow(async ({ step, accept }) => {
        await step('a', use);
        await (await accept('charge')).reply('ok');
      });
    const { fleet, actor, caller, callee } = await chain(desk, 'work');
    expect([caller.status, callee.status]).toEqual(['failed', 'failed']);
    for (const { id } of [callee, caller]) await fleet.retry(id);
    expect(await actor.call('paid')).toBe(1);
  });

  test('but the caller goes on after a given count', async () => {
    const { actor, caller } = await chain(bank({ retries: 1 }), 'bank');
    expect([caller.status, await actor.call('paid')]).toEqual(['suspended', 0]);
  });
});

test('100,000 runs in a long outage fit into the default memory, without the value stream', async () => {
  const RUNS = 20;
  const { fleet, pass } = await outage((use) => [flow(({ step }) => step('a', use))]);
  const used = async () => (await fleet.storage()).memory.usedBytes;
  const before = await used();
  await fleet.submitMany(work, Array(RUNS).fill({ order: 17 }));
  for (let minute = 0; minute < 50; minute += 2) {
    await pass(2 * MINUTE);
    expect((((await used()) - before) / RUNS) * 100_000).toBeLessThan(0.9 * defaultSettings.keptBytesMax);
  }
});
