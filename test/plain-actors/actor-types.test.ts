/** The types of plain actors, and their fake. `make types` checks this file. */
import { expect, expectTypeOf, test } from 'vitest';
import { z } from 'zod';
import { defineActor, defineTask } from '../../src/index.ts';
import { fakeActor, simulateFleet } from '../../src/simulation/index.ts';

const account = defineActor('account', {
  state: () => ({ balance: 0 }),
  methods: {
    deposit: ({ state }, amount: number) => (state.balance += amount),
    async withdraw({ state, step }, amount: number) {
      state.balance -= amount;
      if (state.balance < 0) throw new RangeError('insufficient funds');
      return { paid: await step('pay out', () => amount), at: new Date(0) };
    },
    async transfer({ state, request }, name: string): Promise<number> {
      state.balance -= 1;
      return await request('credit', { type: account, name }, { type: 'deposit', argument: 1 });
    },
    close: ({ end }) => end(),
  },
  schemas: { deposit: z.number().positive() },
});

test('methods, arguments and results are typed, for clients and workflows', async () => {
  const salary = defineTask('salary');
  const pay = salary.handle(async (_, { request }) => {
    const to = { type: account, name: 'alice' };
    const balance = await request('pay', to, { type: 'deposit', argument: 5 });
    expectTypeOf(balance).toEqualTypeOf<number>();
    // @ts-expect-error The argument is a number.
    await request('wrong', to, { type: 'deposit', argument: '5' }).catch(() => null);
    return balance;
  });
  const { fleet } = await simulateFleet({ seed: 1 }).joinFleet({
    id: 'bank',
    tasks: [account.handle(), pay],
  });
  const alice = fleet.actor(account, 'alice');
  expectTypeOf(await alice.call('deposit', 50)).toEqualTypeOf<number>();
  expectTypeOf(await alice.call('withdraw', 5)).toEqualTypeOf<{ paid: number; at: string }>();
  expectTypeOf(await alice.state()).toEqualTypeOf<{ balance: number }>();
  // @ts-expect-error There is no such method.
  await expect(alice.call('steal')).rejects.toThrow('steal');
  // @ts-expect-error The argument is required.
  await expect(alice.call('deposit')).rejects.toThrow('argument');
  expect(await (await fleet.submit(salary)).result()).toBe(50);
  expect(await alice.call('transfer', 'bob')).toBe(1);
});

test('the fake runs calls in order, and converts, validates and discards as a fleet does', async () => {
  const alice = fakeActor(account, { state: { balance: 10 } });
  const calls = [
    alice.call('withdraw', 4),
    alice.call('withdraw', 7),
    alice.call('deposit', -1),
    alice.call('deposit', 1),
  ];
  expect(await Promise.allSettled(calls)).toMatchObject([
    { value: { paid: 4, at: '1970-01-01T00:00:00.000Z' } },
    { reason: { message: 'insufficient funds' } },
    { reason: { code: 'INVALID' } },
    { value: 7 },
  ]);
  await alice.call('close');
  expect(await alice.state()).toEqual({ balance: 0 });
});
