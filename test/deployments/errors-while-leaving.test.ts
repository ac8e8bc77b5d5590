/** An error while the agent is leaving uses no try, unless it is final or its step is `atMostOnce`. */
import { expect, test } from 'vitest';
import { defineTask, defineWorkflow, DoNotRetry } from '../../src/index.ts';
import { simulateFleet } from '../../src/simulation/index.ts';

const log = { debug() {}, info() {}, warn() {}, error() {} };
const flow = (body) => defineWorkflow('work').handle((_, { step }) => body(step));

/** The old agent's work fails `failsAfterMs` after that agent has begun to leave. The new agent's fails `newFailures` times. */
async function deployed(
  handlerOf,
  { error = new Error('the pool is closed'), failsAfterMs = 0, newFailures = 0 } = {},
) {
  const sim = simulateFleet({ seed: 1 });
  const calls = [];
  const closed = Promise.withResolvers();
  const { fleet } = await sim.joinFleet({ id: 'leader', log, tasks: [] });
  const onOld = async () => {
    calls.push('old');
    await closed.promise;
    throw error;
  };
  const onNew = async () => {
    if (calls.push('new') <= 1 + newFailures) throw new Error('down');
  };
  const old = await sim.joinFleet({ id: 'old', log, electable: false, tasks: [handlerOf(onOld)] });
  const { id } = await fleet.submit({ type: 'work', maxRetries: 0 });
  await sim.pass(1_000);
  const left = old.leave();
  if (failsAfterMs > 0) await sim.pass(failsAfterMs);
  closed.resolve();
  await left;
  await sim.joinFleet({ id: 'new', log, electable: false, tasks: [handlerOf(onNew)] });
  await sim.pass(600_000);
  return { calls, status: (await fleet.task(id)).status };
}

const plain = (use) => defineTask('work').handle(use);
const stepWith = (options) => (use) => flow((step) => step('a', use, options));

test.each([
  ['a plain task', plain, 0],
  ['a step', stepWith({ retries: 0 }), 0],
  ['a step that fails late', stepWith({ retries: 0 }), 6_000],
  ['a handler outside its steps', (use) => flow(use), 0],
])('%s without retries continues on another agent', async (_, handlerOf, failsAfterMs) => {
  expect(await deployed(handlerOf, { failsAfterMs })).toEqual({ calls: ['old', 'new'], status: 'completed' });
});

test('the error of an inner step does not reach its outer step', async () => {
  const refunds = [];
  const { calls, status } = await deployed((use) =>
    flow((step) => step('outer', () => step('a', use, { retries: 0 }).catch(() => refunds.push(1)))),
  );
  expect([calls.at(-1), status, refunds]).toEqual(['new', 'completed', []]);
});

test('the step keeps all of its retries, and gains none', async () => {
  const calls = ['old', 'new', 'new'];
  expect(await deployed(stepWith({ retries: 1 }), { newFailures: 1 })).toEqual({
    calls,
    status: 'completed',
  });
  expect(await deployed(stepWith({ retries: 1 }), { newFailures: 2 })).toEqual({ calls, status: 'failed' });
});

test.each([
  ['a final error of a plain task', plain, new DoNotRetry('declined')],
  ['a final error of a step', stepWith({}), new DoNotRetry('declined')],
  ['any error of a step with atMostOnce', stepWith({ atMostOnce: true }), undefined],
])('%s still counts', async (_, handlerOf, error) => {
  expect(await deployed(handlerOf, { error })).toEqual({ calls: ['old'], status: 'failed' });
});
