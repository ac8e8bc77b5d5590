/** A wrapper that has lost what its agent must announce is refused before the handler runs. */
import { expect, test } from 'vitest';
import { createMachine, fromPromise } from 'xstate';
import { defineActor, defineTask, defineWorkflow } from '../../src/index.ts';
import { defineMachine } from '../../src/machines/index.ts';
import { failureSite } from '../hooks/support/failure-site.ts';
import { MINUTE, SECOND } from '../simulation/support/value-fleet.ts';

const wrap = (handler) => (task, context) => handler(task, context);
const hook = { onFailure: () => null };

test.each(
  Object.entries({
    "a workflow's hook": (run) => defineWorkflow('job').handle(run, hook),
    "a task's version": (run) => defineTask('job', { version: 2 }).handle(run),
    "an actor's version": (run) =>
      defineActor('job', { version: 2, state: () => ({ ran: run() }), methods: {} }).handle(),
    "a machine's promises": (run) =>
      defineMachine(
        'job',
        createMachine({ entry: run, invoke: { src: fromPromise(() => Promise.resolve()) } }),
      ).handle(),
  }),
)('a wrapper that loses %s fails the task at once, even if it catches every error', async (_, itemOf) => {
  const site = await failureSite();
  let runs = 0;
  const { handler } = itemOf(() => (runs += 1));
  await site.worker({
    job: (task, context) => Promise.resolve(handler(task, context)).catch(() => 'caught'),
  });
  expect(await (await site.fleet.submit({ type: 'job' })).outcome()).toMatchObject({
    status: 'failed',
    attempt: 1,
    error: { code: 'INVALID' },
  });
  expect(runs).toBe(0);
});

test.each(
  Object.entries({
    'keeps the fields of its item': (item) => [{ ...item, handler: wrap(item.handler) }],
    'is the handler of another type': (item) => ({ job: defineTask('other').handle(item.handler).handler }),
    'has nothing to lose': () => ({ job: wrap(defineTask('job').handle(() => 'ran').handler) }),
  }),
)('a wrapper that %s runs', async (_, listOf) => {
  const site = await failureSite();
  await site.worker(listOf(defineTask('job', { version: 2 }).handle(() => 'ran', hook)));
  expect(await (await site.fleet.submit({ type: 'job' })).result()).toBe('ran');
});

test('a run that has begun waits for the corrected code', async () => {
  const site = await failureSite();
  const order = defineWorkflow('order', { cleanup: false });
  const run = async (_, { sleep }) => (await sleep('settle', MINUTE), 'done');
  const item = order.handle(run, hook);
  await site.worker([item]);
  const task = await site.fleet.submit(order);
  await site.pass(SECOND);
  await site.agentOf('worker').leave();
  await site.worker({ order: wrap(item.handler) }, { id: 'wrapped' });
  await site.pass(2 * MINUTE);
  expect(await site.fleet.task(task.id)).toHaveProperty('diverged.since');
  await site.agentOf('wrapped').leave();
  await site.worker([item], { id: 'corrected' });
  expect(await task.result()).toBe('done');
});
