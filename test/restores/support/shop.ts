/** A simulated fleet that pays in every way in which work can be caused, beside a bank that acts once for each key. */
import { expect, onTestFinished } from 'vitest';
import { sendTo, setup } from 'xstate';
import { defineActor, defineWorkflow } from '../../../src/index.ts';
import { defineMachine, fromTask, named } from '../../../src/machines/index.ts';
import { simulateFleet } from '../../../src/simulation/index.ts';
import { fewProbes } from '../../simulation/support/idle.ts';

export const payment = defineWorkflow('payment');
export const order = defineWorkflow('order');

/** Each way makes one payment, which the bank knows by `what`. */
export const ways = {
  'its own step': ({ pay }, what) => pay(what),
  'a child': ({ call }, what) => call(what, payment.task({ what })),
  'a child with a large payload': ({ call }, what) =>
    call(what, payment.task({ what, bulk: 'x'.repeat(300_000) })),
  'a grandchild': ({ call }, what) => call(what, { type: 'relay', payload: { what } }),
  'a start': ({ start }, what) => start(what, payment.task({ what })),
  'a task that a message starts': ({ send }, what) =>
    send(what, { type: payment, name: what, orStart: { what } }, { type: 'hello' }),
  'a call': ({ request, wallet }, what) => request(what, wallet, { type: 'pay', argument: what }),
  'a one-way call': ({ send, wallet }, what) => send(what, wallet, { type: 'pay', argument: what }),
  'the child of a call': ({ request, wallet }, what) =>
    request(what, wallet, { type: 'delegate', argument: what }),
  'a plain child with a uuid in its payload': ({ call, uuid }, what) =>
    call(what, { type: 'plain', payload: { what, key: uuid(what) } }),
};

/** Each region pays whenever it gets its event, by a child or by a call. */
function tillWith(account) {
  const region = (side) => ({
    initial: 'idle',
    states: {
      idle: { on: { [side]: 'paying' } },
      paying: { invoke: { src: 'payment', input: ({ event }) => ({ what: event.what }), onDone: 'idle' } },
    },
  });
  const machine = setup({ actors: { payment: fromTask(payment) } }).createMachine({
    type: 'parallel',
    on: {
      call: {
        actions: sendTo(named(account, 'shared'), ({ event }) => ({ type: 'pay', argument: event.what })),
      },
    },
    states: { left: region('left'), right: region('right') },
  });
  return defineMachine('till', machine);
}

export async function shop({ seed = 1, ids = ['ada'], settings = {}, more = () => [], ...options } = {}) {
  const simulation = simulateFleet({ seed, ...options });
  const [byKey, byUuid, asked] = [new Map(), new Map(), []];
  const charge = (what, key, uuid = key) => {
    asked.push({ what, key, uuid });
    if (!byKey.has(key)) byKey.set(key, what);
    if (!byUuid.has(uuid)) byUuid.set(uuid, what);
  };
  const pay = ({ step, uuid }, what, name = 'pay') => step(name, ({ key }) => charge(what, key, uuid(name)));
  const account = defineActor('account', {
    state: () => ({}),
    methods: {
      open: () => null,
      pay: (context, what) => pay(context, what),
      delegate: ({ call }, what) => call('child', payment.task({ what })),
      remind: ({ reminders }, { what, ...timing }) =>
        reminders.set(what, { ...timing, method: 'pay', argument: what }),
    },
  });
  const till = tillWith(account);
  const wallet = { type: account, name: 'shared' };
  const tasks = [
    account.handle(),
    till.handle(),
    payment.handle(({ payload, tick }, context) => pay(context, tick ? `tick ${tick.at}` : payload.what)),
    defineWorkflow('relay').handle(({ payload }, { call }) => call('child', payment.task(payload))),
    defineWorkflow('plain').handle(({ payload }) => charge(payload.what, payload.key)),
    // The message lists the payments, each of which is a branch.
    order.handle(async (_, context) => {
      const { payments } = await context.receive('go');
      const tools = { ...context, wallet, pay: (what) => pay(context, what, what) };
      await Promise.all(
        payments.map(async ({ way, what, afterMs = 0 }, i) => {
          await context.sleep(`pause ${i}`, afterMs);
          await ways[way](tools, what);
        }),
      );
    }),
    ...more({ pay, wallet }),
  ];
  let running = [];
  const join = async (names) => {
    running = names;
    for (const id of names)
      await simulation.joinFleet({ id, slots: 4, tasks, settings: { ...fewProbes, ...settings } });
  };
  await join(ids);
  onTestFinished(() => expect(simulation.report().problems).toEqual([]));
  const self = {
    ...simulation,
    fleet: await simulation.connectFleet(),
    account,
    till,
    /** Every request to the bank, including repeats. */
    asked,
    /** What the bank has paid, sorted. A bank that goes by `uuid` must have paid the same. */
    paid() {
      const paid = [...byKey.values()].sort();
      expect([...byUuid.values()].sort()).toEqual(paid);
      return paid;
    },
    backUp: () => simulation.world.ledger('default').backUp(),
    /** The new agents have other ids, so the ledger lists members that will never be heard. */
    async restore(backup, how = {}) {
      for (const id of running) simulation.hostOf(id).crash();
      await simulation.pass(1_000);
      backup.restore(how);
      await join(running.map((id) => `${id}-r`));
      self.fleet = await simulation.connectFleet();
    },
  };
  return self;
}
