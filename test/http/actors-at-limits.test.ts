/** Calls and reads over HTTP, of an actor that is cold or whose fleet is full. */
import { expect, test } from 'vitest';
import { defineActor } from '../../src/index.ts';
import { until } from '../support/until.ts';
import { root, withSites } from './site.ts';

const site = withSites();
const notes = 'note '.repeat(4_000);
const account = defineActor('account', {
  state: () => ({ balance: 0, notes }),
  methods: { deposit: ({ state }, amount) => (state.balance += amount) },
});

async function start(settings) {
  const { call, agents } = await site({ agents: [{ id: 'ada', tasks: [account.handle()], settings }] });
  return {
    fleet: agents[0].fleet,
    isCold: async () => /^conclave_cold_tasks\S* 1$/m.test((await call('/metrics')).text),
    deposit: (name, argument) =>
      call(`${root}/tasks/calls`, { json: { task_type: 'account', name, method: 'deposit', argument } }),
    state: async (name) => (await call(`${root}/tasks/state?task_type=account&name=${name}`)).body.state,
  };
}

test('a cold actor gives its state, and continues from it', async () => {
  const { deposit, state, isCold } = await start({ coldAfterMs: 1, warmBytes: 1, cacheBytesMax: 1 });
  await deposit('alice', 5);
  await until(isCold);
  expect(await state('alice')).toEqual({ balance: 5, notes });
  expect((await deposit('alice', 2)).body.answer).toBe(7);
});

test('the actors of a full fleet still answer', async () => {
  const limits = { tasksMax: 20, endedTasksMax: 1, failedTasksMax: 1, submitTasksMax: 20 };
  const { deposit, state, fleet } = await start(limits);
  await deposit('alice', 5);
  await fleet.submitMany(Array.from({ length: 19 }, () => ({ type: 'unhandled' })));
  expect([await state('bob'), (await deposit('alice', 2)).body.answer]).toEqual([null, 7]);
});
