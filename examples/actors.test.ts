/** The examples of the guide to plain actors. They run in a simulated fleet. */
import { expect, test } from 'vitest';
import { defineActor, defineTask } from 'conclave';
import { fakeActor, simulateFleet } from 'conclave/testing';

class InsufficientFunds extends Error {}
const payments = new Map<string, number>();
const bank = { pay: (amount: number, key: string): void => void payments.set(key, amount) };

const account = defineActor('account', {
  state: () => ({ balance: 0 }),
  methods: {
    deposit: ({ state }, amount: number) => (state.balance += amount),
    async withdraw({ state, step }, amount: number) {
      if (amount > state.balance) throw new InsufficientFunds();
      await step('pay out', ({ key }) => bank.pay(amount, key), { retries: 5 });
      return (state.balance -= amount);
    },
  },
});

const salary = defineTask('salary').handle(async (_, { request }) => {
  return await request('pay', { type: account, name: 'alice' }, { type: 'deposit', argument: 900 });
});

test('a client and a workflow call an actor', async () => {
  const { joinFleet } = simulateFleet({ seed: 1 });
  const { fleet } = await joinFleet({ id: 'bank', tasks: [account.handle()] });
  const alice = fleet.actor(account, 'alice');
  await alice.call('deposit', 50);
  const { balance } = await alice.state();
  expect(balance).toBe(50);
  await expect(alice.call('withdraw', 80)).rejects.toBeInstanceOf(InsufficientFunds);
  expect(await alice.call('withdraw', 20)).toBe(30);

  await joinFleet({ id: 'payroll', tasks: [salary] });
  expect(await (await fleet.submit({ type: 'salary' })).result()).toBe(930);
});

test('methods run without a fleet', async () => {
  const alice = fakeActor(account, { state: { balance: 10 } });
  await expect(alice.call('withdraw', 20)).rejects.toBeInstanceOf(InsufficientFunds);
  expect(await alice.call('withdraw', 4)).toBe(6);
});
