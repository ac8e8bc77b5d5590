/** A shop after a bad deployment, with something to find for each question of someone on call. */
import { defineActor, defineWorkflow, DoNotRetry, type Fleet } from '../../src/index.ts';

const DAY_MS = 86_400_000;

export const account = defineActor('account', {
  state: () => ({ balance: 500 }),
  methods: {
    deposit: ({ state }, amount: number) => (state.balance += amount),
    bill: () => {
      throw new Error('the bank answered 503');
    },
    async withdraw({ state, sleep }, holdMs: number) {
      await sleep('hold', holdMs);
      return (state.balance -= 1);
    },
  },
});

/** Version 2 renames the first step, and cannot ship. The payload names the account that pays, if any. */
export function orderCode(version: number) {
  return defineWorkflow<string | null>('order', { version }).handle(
    async ({ payload }, { step, receive, request }) => {
      await step(version === 1 ? 'reserve' : 'book', () => 1);
      if (payload !== null)
        await request('pay', { type: account, name: payload }, { type: 'withdraw', argument: 0 });
      await receive('payment', { type: 'paid' });
      await step('ship', () => (version === 1 ? 1 : Promise.reject(new DoNotRetry('unknown carrier'))));
    },
  );
}

interface Stage {
  readonly fleet: Fleet;
  /** Replaces the agent that runs the orders. Another agent runs the accounts. */
  readonly deploy: (version: number) => Promise<unknown>;
  readonly until: (isDone: () => Promise<boolean>) => Promise<unknown>;
}

/** `old` diverges, `stuck` waits behind a call of bob, `early` holds a message, two orders fail, and alice rejects her bills. */
export async function playShop({ fleet, deploy, until }: Stage): Promise<void> {
  const reaches = (filter: object, total: number) =>
    until(async () => (await fleet.tasks({ type: 'order', ...filter })).total === total);
  const place = (name: string, payload: string | null = null) =>
    fleet.submit({ type: 'order', name, payload });
  const tell = (name: string, type: string) => fleet.named('order', name).send({ type });
  await deploy(1);
  for (const name of ['done', 'old']) await place(name);
  await tell('done', 'paid');
  await reaches({ status: 'completed' }, 1);
  await reaches({ step: 'payment' }, 1);
  await deploy(2);
  const [alice, bob] = [fleet.actor(account, 'alice'), fleet.actor(account, 'bob')];
  for (let bill = 1; bill <= 3; bill += 1) await alice.send('bill');
  await alice.call('deposit', 1);
  await bob.call('deposit', 1);
  await bob.send('withdraw', DAY_MS);
  await place('stuck', 'bob');
  for (const name of ['early', 'patient', 'lost-1', 'lost-2']) await place(name);
  await tell('early', 'payed');
  for (const name of ['old', 'lost-1', 'lost-2']) await tell(name, 'paid');
  await reaches({ status: 'failed' }, 2);
  await reaches({ diverged: true }, 1);
  await reaches({ status: 'suspended' }, 4);
  await until(async () => (await fleet.type('account')).blocked?.total === 1);
}
