/** Mistakes in a method, and in a deployment: each is loud, and stops no other call unless an effect would be lost. */
import { setImmediate } from 'node:timers/promises';
import { describe, expect, test } from 'vitest';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { fakeActor } from '../../src/simulation/index.ts';
import { actorFleet, counterWith } from '../simulation/support/actor-fleet.ts';
import { outcomesOf, TooLate } from '../simulation/support/request-fleet.ts';
import { MINUTE, SECOND } from '../simulation/support/value-fleet.ts';

/** Each gives an actor whose method `go` also gets `io`, which stands for I/O outside steps. */
const hosts = {
  'a fleet': async (go) => {
    const { one, sleep } = await actorFleet({ go: (context) => go(context, (ms = 1) => sleep(20 * ms)) });
    return one;
  },
  'the fake': (go) => {
    const io = async (turns = 1) => {
      for (let i = 0; i < turns; i += 1) await setImmediate();
    };
    return fakeActor(counterWith({ go: (context) => go(context, io) }));
  },
};

describe.each(Object.entries(hosts))('in %s', (_, actorWith) => {
  test.each([
    ['changes the state at once', ({ state }) => (state.count += 1)],
    ['changes it after a promise', ({ state }) => Promise.resolve().then(() => (state.count += 1))],
    ['changes a set in it after I/O', ({ state }, io) => io(3).then(() => void state.seen.add(1))],
    ['changes it and goes on', ({ state }, io) => io().then(() => io((state.count = 9)))],
    ['changes it and throws', ({ state }) => Promise.reject(new TooLate((state.count += 1)))],
    ['changes it in an inner step', ({ state, step }) => step('inner', () => (state.count += 1))],
    ['ends the actor', ({ end }, io) => io().then(end)],
    ['sets a reminder', ({ reminders }) => reminders.set('add', { delayMs: 1 })],
  ])('a step that %s rejects its call, despite retries and a catch', async (_what, mistake) => {
    const effects = [];
    const one = await actorWith(async (context, io) => {
      const { state, step, sleep } = context;
      state.seen = new Set();
      await step('first', () => 1);
      const pay = () => (effects.push('pay'), mistake(context, io));
      await Promise.all([
        step('pay', pay, { retries: 2 }).catch(() => effects.push('catch')),
        step('other', () => io(2)),
      ]);
      await sleep('rest', SECOND);
    });
    await one.call('add');
    await expect(one.call('go')).rejects.toThrow(/step (pay|inner)/);
    expect([await one.call('add'), effects]).toEqual([2, ['pay']]);
  });

  test('branches change the state while the steps of others run', async () => {
    const one = await actorWith(async ({ state, step }, io) => {
      const branch = async (i) => {
        const running = step(`a${i}`, () => (i === 0 ? null : io(i)));
        state.count += 1;
        await running;
        state.count += 1;
        await step(`b${i}`, () => io(i).then(() => Promise.reject(new TooLate()))).catch(() => null);
        state.count += 1;
      };
      await Promise.all([0, 1, 2, 5].map(branch));
      await io();
      state.count += 1;
      return await step('read', () => structuredClone(state).count);
    });
    expect(await one.call('go')).toBe(13);
  });

  test('a getter in the state is refused, since it would keep its first value', async () => {
    const one = await actorWith(({ state }) => {
      state.cart = {
        get size() {
          return state.count;
        },
      };
    });
    await expect(one.call('go')).rejects.toThrow('state.cart.size is a getter');
  });

  test('a function in the state is refused, without advice that is meant for machines', async () => {
    const one = await actorWith(({ state }) => {
      state.cart = { total: () => 1 };
    });
    await expect(one.call('go')).rejects.toThrow(/state.cart.total is a function.* plain data there$/);
  });
});

const fail = () => Promise.reject(new TooLate());

test.each([
  ['a failed step that nobody awaits', ({ step }) => void step('lost', fail), 'TOO_LATE'],
  ['the same before a wait', ({ step, sleep }) => (step('lost', fail), sleep('rest', MINUTE)), 'TOO_LATE'],
  [
    'a chain without a catch',
    ({ step, sleep }) => (step('lost', fail).then(String), sleep('rest', MINUTE)),
    'TOO_LATE',
  ],
  ['an unawaited send to nobody', ({ send }) => void send('tell', { type: 'a', name: 'b' }, 1), 'NOT_FOUND'],
  ['a name that is used twice', ({ step }) => step('pay', () => 1), 'INVALID'],
  [
    'the same beside a child',
    ({ call, step }) => (call('child', { type: 'nobody' }), step('pay', () => 1)),
    'INVALID',
  ],
  ['a wait inside a step', ({ step, sleep }) => step('outer', () => sleep('rest', 1)), 'INVALID'],
])('%s rejects its call alone', async (_, mistake, code) => {
  let runs = 0;
  const go = async (context) => {
    context.state.count += 10;
    await context.step('pay', () => 1);
    runs += 1;
    await mistake(context);
  };
  const { one, stored } = await actorFleet({ go });
  const outcomes = await outcomesOf(['add', 'go', 'go', 'add'].map((method) => one.call(method)));
  const { saved, children } = (await stored()).durable;
  expect([outcomes, runs, saved.size, children.size]).toEqual([[1, code, code, 2], 2, 1, 0]);
});

async function fleetWithWarnings(methods) {
  const warnings = [];
  const log = { ...silentLog, warn: (_, text) => warnings.push(text), child: () => log };
  return { warnings, ...(await actorFleet(methods, { log, definition: { replay: 'lenient' } })) };
}

test.each([
  ['throws', fail, 'CONFLICT'],
  ['returns', () => 'over', 'over'],
])('a replay that %s before a step that has run says so', async (_, leave, outcome) => {
  let isOver = false;
  const buy = async ({ step, sleep }) => {
    if (isOver) return await leave();
    await step('pay', () => (isOver = true));
    return await sleep('rest', MINUTE);
  };
  const { one, warnings } = await fleetWithWarnings({ buy });
  expect(await outcomesOf([one.call('buy'), one.call('add')])).toEqual([outcome, 1]);
  expect(warnings).toContainEqual(expect.stringContaining('without step pay'));
});

test("the agent's log has the error of a call that has no caller", async () => {
  const { one, warnings, pass } = await fleetWithWarnings({ fail });
  await one.send('fail', undefined, { delayMs: SECOND });
  await pass(5 * SECOND);
  expect(warnings).toContainEqual(expect.stringContaining('call 1 of fail was rejected'));
});

test('check finds the calls and reminders of a method that is gone', async () => {
  const { one, two, fleet, counter, pass } = await actorFleet({ bill: ({ sleep }) => sleep('rest', MINUTE) });
  await Promise.all([one.send('bill'), two.send('bill', undefined, { delayMs: MINUTE })]);
  await pass(SECOND);
  expect([(await fleet.check(counter)).stuck, (await fleet.check(counterWith())).stuck]).toEqual([0, 2]);
});
