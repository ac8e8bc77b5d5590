/** Strict TypeScript of release 0.5.0. `make types` proves that it compiles, and these tests that it runs. */
import { expect, test } from 'vitest';
import { setup } from 'xstate';
import { z } from 'zod';
import {
  defineActor,
  defineTask,
  type ActorHandle,
  type ActorReminderOptions,
  type ActorType,
  type AnswerWaitOptions,
  type MethodContext,
  type Receipt,
  type SendStepOptions,
  type StepSummary,
  type StorageView,
  type TaskContext,
  type TaskRequestOptions,
  type TaskTries,
} from '../../src/index.ts';
import { defineMachine, eventTime, reject, reply, tagTask } from '../../src/machines/index.ts';
import { fakeActor, fakeContext, fakeRequest, fakeTask, simulateFleet } from '../../src/simulation/index.ts';

class Declined extends Error {}

interface Account {
  balance: number;
  since: Date;
}

function plan({ reminders }: MethodContext<Account>, delayMs: number): void {
  const options: ActorReminderOptions = { delayMs, method: 'deposit', argument: 1 };
  reminders.set('interest', options);
}

const account = defineActor('account', {
  state: (): Account => ({ balance: 0, since: new Date(0) }),
  methods: {
    deposit: ({ state }, amount: number) => (state.balance += amount),
    async withdraw({ state, step }, { amount }: { amount: number }) {
      if (amount > state.balance) throw new Declined('no funds');
      await step('pay out', ({ key }) => key, { retries: 5 });
      return { balance: (state.balance -= amount), since: state.since };
    },
    plan,
  },
  schemas: { deposit: z.number() },
  errors: [Declined],
});

const checkout = defineTask('checkout', {
  payload: z.string(),
  result: z.number(),
  messages: z.object({ type: z.literal('change'), quantity: z.number() }),
  answers: { change: z.object({ total: z.number() }) },
  defaults: { tags: ['shop'] },
});

const checkingOut = checkout.handle(async ({ payload: name }, { accept, request, send, step, tag }) => {
  const order = await accept('change', { type: 'change' });
  const total = await step('price', () => order.message.quantity * 5);
  await order.reply({ total });
  tag(`customer:${name}`);
  const later: SendStepOptions = { delayMs: 60_000, reminder: 'bonus' };
  await send('bonus', { type: account, name }, { type: 'deposit', argument: 1 }, later);
  const waiting: AnswerWaitOptions = { timeoutMs: 60_000, cancellable: false };
  return request('pay', { type: account, name }, { type: 'deposit', argument: total }, waiting);
});

test('an actor with steps, errors and reminders still works', async () => {
  const { fleet } = await simulateFleet({ seed: 1 }).joinFleet({
    id: 'ada',
    tasks: [account.handle()],
    settings: { formatMax: 5 },
  });
  const handleOf = <State, Methods>(type: ActorType<State, Methods>): ActorHandle<State, Methods> =>
    fleet.actor(type, 'alice');
  const alice = handleOf(account);
  const options: TaskRequestOptions = { idempotencyKey: 'k', timeoutMs: 60_000 };
  const balance: number = await alice.call('deposit', 50, options);
  const left: { balance: number; since: string } = await alice.call('withdraw', { amount: 20 });
  expect([balance, left]).toEqual([50, { balance: 30, since: '1970-01-01T00:00:00.000Z' }]);
  await expect(alice.call('withdraw', { amount: 99 })).rejects.toBeInstanceOf(Declined);
  const receipt: Receipt = await alice.send('deposit', 1, { delayMs: 60_000, reminder: 'rent' });
  expect([receipt.number, await alice.cancelReminder('rent')]).toEqual([0, true]);
  const state: Account = await alice.state();
  expect(state).toEqual({ balance: 30, since: new Date(0) });
  // @ts-expect-error The amount is a number.
  await expect(alice.call('deposit', '50')).rejects.toMatchObject({ code: 'INVALID' });
});

test('a workflow with requests and tags, and the reads about it, still work', async () => {
  const { fleet } = await simulateFleet({ seed: 1 }).joinFleet({
    id: 'ada',
    tasks: [account.handle(), checkingOut],
  });
  const task = await fleet.submit(checkout, 'alice', { name: 'cart', once: true });
  const answer: { total: number } = await fleet
    .named(checkout, 'cart')
    .request({ type: 'change', quantity: 2 });
  const paid: number = await task.result();
  expect([answer, paid]).toEqual([{ total: 10 }, 10]);
  const tags: readonly string[] | undefined = (await fleet.task(task.id)).tags;
  expect(tags).toEqual(['shop', 'customer:alice']);
  const { tries }: TaskTries = await fleet.tries(task.id, { step: 'price' });
  expect(tries).toMatchObject([{ step: 'price', number: 1, error: null }]);
  const steps: readonly StepSummary[] = (await fleet.type('checkout')).steps;
  expect(steps.map(({ step }) => step)).toContain('price');
  const { memory }: StorageView = await fleet.storage();
  expect(memory.usedBytes).toBeGreaterThan(0);
  expect((await fleet.deleteMany({ type: 'checkout' }, { dryRun: true })).count).toBe(1);
});

test('a machine that answers still works', async () => {
  const machine = setup({
    types: {} as { context: { next: number }; events: { type: 'take'; after: Date } | { type: 'refuse' } },
    actions: { reply, reject, tagTask },
  }).createMachine({
    context: { next: 1 },
    on: {
      take: {
        guard: ({ event }) => eventTime() > event.after.getTime(),
        actions: [
          { type: 'reply', params: ({ context }) => context.next },
          { type: 'tagTask', params: ({ event }) => [event.type] },
        ],
      },
      refuse: { actions: { type: 'reject', params: () => new Declined('closed') } },
    },
  });
  const numbers = defineMachine('numbers', machine);
  const { fleet } = await simulateFleet({ seed: 1 }).joinFleet({ id: 'ada', tasks: [numbers.handle()] });
  await fleet.submit(numbers, undefined, { name: 'desk' });
  const desk = fleet.named(numbers, 'desk');
  const { answer, isIgnored } = await desk.request({ type: 'take', after: new Date(0) });
  expect([answer, isIgnored]).toEqual([1, false]);
  await expect(desk.request({ type: 'refuse' })).rejects.toThrow('closed');
});

test('the fakes of actors and requests still work', async () => {
  const alice = fakeActor(account, { name: 'alice', state: { balance: 10, since: new Date(0) } });
  await alice.call('plan', 5);
  const reminders: Readonly<Record<string, number>> = alice.reminders();
  await alice.fire('interest');
  const { balance }: Account = await alice.state();
  expect([Object.keys(reminders), balance]).toEqual([['interest'], 11]);

  const request = fakeRequest({ type: 'change', quantity: 1 });
  const context: TaskContext = fakeContext({
    accept: () => Promise.resolve(request),
    request: () => Promise.resolve(7),
    send: () => Promise.resolve({ id: 'a', number: 0, isStarted: false }),
  });
  expect(await checkingOut.handler(fakeTask({ payload: 'alice' }), context)).toBe(7);
});

test("a state is inferred from a function of the actor's name", async () => {
  const greeter = defineActor('greeter', {
    state: (name) => ({ owner: name }),
    methods: { greet: ({ state }, greeting: string) => `${greeting}, ${state.owner}` },
  });
  expect(await fakeActor(greeter, { name: 'alice' }).call('greet', 'hello')).toBe('hello, alice');
});
