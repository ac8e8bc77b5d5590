/** An instance lives in the time of its events, however late an agent comes. */
import { describe, expect, test } from 'vitest';
import { enqueueActions, fromCallback, fromPromise, raise, sendParent, sendTo, createMachine } from 'xstate';
import { defineMachine, eventTime, fromTask, named } from '../../src/machines/index.ts';
import { logOf } from '../workflows/support/log.ts';
import { never, note, typeOf, withoutAgents } from './support/in-fleet.ts';

const bid = { actions: note(() => 'bid') };
const auction = (open: object, delays = {}) =>
  defineMachine(
    'thing',
    createMachine(
      {
        context: { notes: [] },
        initial: 'open',
        states: { open: { on: { bid, close: 'closed' }, ...open }, closed: {} },
      } as any,
      { delays },
    ),
  );
const order = (src: unknown, saving = {}, unpaid = {}) =>
  typeOf('thing', {
    initial: 'saving',
    states: {
      saving: { invoke: { src, onDone: 'unpaid' }, ...saving },
      unpaid: { on: { pay: 'paid' }, ...unpaid },
      paid: {},
      expired: {},
    },
  });

async function finalLogOf(instance) {
  await instance.cancel({ force: true });
  return logOf(instance);
}

describe('a delay', () => {
  test.each([
    ['an after', { after: { 5_000: 'closed' } }],
    ['a named delay', { after: { term: 'closed' } }],
    ['a raise', { entry: raise({ type: 'close' }, { delay: 4_900 }) }],
    [
      'an enqueued raise',
      { entry: enqueueActions(({ enqueue }) => enqueue.raise({ type: 'close' }, { delay: 4 * 1_200 })) },
    ],
    [
      'a chain',
      {
        initial: 'a',
        states: {
          a: { after: { 2_000: 'b' } },
          b: { after: { 3_000: 'c' } },
          c: { entry: raise({ type: 'close' }) },
        },
      },
    ],
    ['a state with an actor', { after: { 5_000: 'closed' }, invoke: { src: fromPromise(async () => 1) } }],
  ])('of %s comes between the events that were stored before and after it', async (_, open) => {
    const { play, state } = await withoutAgents(() => auction(open, { term: 5_000 }));
    await play('start', 4_000, 'bid', 4_000, 'bid', 1_000, 'join', 6_000);
    expect(await state()).toEqual({ value: 'closed', notes: ['bid'], unread: 0 });
  });

  test.each([
    [5_000, 'open', 2],
    [-3_000, 'closed', 1],
  ])("that is computed as %i counts from the agent's clock", async (ms, value, bids) => {
    const { play, state } = await withoutAgents(() =>
      auction({ after: { left: 'closed' } }, { left: () => ms }),
    );
    await play('start', 4_000, 'bid', 4_000, 'bid', 1_000, 'join', 1_000);
    expect(await state()).toMatchObject({ value, notes: { length: bids } });
  });

  test('that repeats skips the ticks of an outage', async () => {
    const { play, state } = await withoutAgents(() =>
      auction({ after: { 1_000: { target: 'open', reenter: true, actions: note(() => 'tick') } } }),
    );
    await play('start', 8_000, 'bid', 'join', 500);
    expect((await state()).notes).toEqual(['tick', 'bid']);
  });

  test.each([
    [2_000, 'unpaid'],
    [4_000, 'expired'],
  ])('of 3 s leaves an actor of %i ms its time, and no more', async (ms, value) => {
    const { play, state } = await withoutAgents((sleep) =>
      order(
        fromPromise(() => sleep(ms)),
        { after: { 3_000: 'expired' } },
      ),
    );
    await play('start', 8_000, 'join', 500, 'other', 5_000);
    expect((await state()).value).toBe(value);
  });

  test.each([
    ['in', () => order(fromPromise(never), { after: { 3_000: 'expired' }, on: { pay: 'paid' } })],
    [
      'after',
      () =>
        order(
          fromPromise(async () => 1),
          {},
          { after: { 3_000: 'expired' } },
        ),
    ],
  ])('%s the state of a late actor leaves time to answer that actor', async (_, make) => {
    const { play, state } = await withoutAgents(make);
    await play('start', 8_000, 'join', 1_000, 'pay', 4_000);
    expect((await state()).value).toBe('paid');
  });

  test('leaves another instance time to answer a late message', async () => {
    const bidder = typeOf('bidder', {
      on: { ask: { actions: sendTo(named('thing', 'one'), { type: 'bid' }) } },
    });
    const entry = sendTo(named(bidder, 'b', { orStart: {} }), { type: 'ask' });
    const { play, state } = await withoutAgents(() => [
      auction({ entry, after: { 1_000: 'closed' } }),
      bidder,
    ]);
    await play('start', 3_000, 'join', 2_000);
    expect(await state()).toMatchObject({ value: 'closed', notes: ['bid'] });
  });

  test.each([
    ['constant', 15_000],
    ['computed and has passed', () => -4_000],
  ])('in the state of a quick actor beats a late event if it is %s', async (_, term) => {
    const { play, state } = await withoutAgents(() =>
      auction({ after: { term: 'closed' }, invoke: { src: fromPromise(async () => 1) } }, { term }),
    );
    await play('start', 4_000, 'bid', 14_000, 'bid', 1_000, 'join', 1_000);
    expect(await state()).toEqual({ value: 'closed', notes: ['bid'], unread: 0 });
  });

  test.each([
    [25_000, 12_000, ['charged']],
    [15_000, 12_000, ['charged']],
    [25_000, 21_000, []],
  ])(
    'of 20 s that is set %i ms late treats a later promise of %i ms as a live actor does',
    async (lateMs, ms, notes) => {
      const { play, state } = await withoutAgents((sleep) => {
        const invoke = { src: fromPromise(() => sleep(ms)), onDone: { actions: note(() => 'charged') } };
        return auction({
          after: { 20_000: 'closed' },
          initial: 'a',
          states: { a: { on: { pay: 'b' } }, b: { invoke } },
        });
      });
      await play('start', 1_000, 'pay', lateMs, 'join', 22_000);
      expect(await state()).toMatchObject({ value: 'closed', notes });
    },
  );

  test('of NaN is refused', async () => {
    const { play, instance } = await withoutAgents(() =>
      auction({ after: { left: 'closed' } }, { left: () => NaN }),
    );
    await play('start', 'join');
    await expect(instance.result()).rejects.toThrow('the delay of the timer after left is NaN');
  });
});

test('eventTime is when the task became due, the timer was due or the event was stored', async () => {
  const actions = note(eventTime);
  const { play, state, fleet, thing } = await withoutAgents(() =>
    auction({ entry: actions, after: { 1_000: { actions } }, on: { bid: { actions } } }),
  );
  await fleet.submit(thing, null, { name: 'one', delayMs: 2_000 });
  await play('bid', 5_000, 'bid', 3_000, 'join', 500);
  const { notes } = await state();
  expect(notes.map((at: number) => Math.round((at - notes[0]) / 100))).toEqual([0, 0, 10, 30]);
});

describe('a stored event', () => {
  test.each([
    [0, 'paid'],
    [3_500, 'paid'],
    [4_500, 'unpaid'],
  ])('waits for an actor of %i ms as long as it came after its start', async (ms, value) => {
    const { play, state } = await withoutAgents((sleep) => order(fromPromise(() => sleep(ms))));
    await play('start', 4_000, 'pay', 2_000, 'join', 5_000);
    expect(await state()).toMatchObject({ value, unread: 0 });
  });

  test('waits for what a callback sends, and for a task', async () => {
    const src = fromCallback(({ sendBack }) => sendBack({ type: 'saved' }));
    for (const thing of [order(src, { on: { saved: 'unpaid' } }), order(fromTask('job'))]) {
      const { play, state } = await withoutAgents(() => [thing, { type: 'job', handler: () => 1 }]);
      await play('start', 1_000, 'pay', 'join', 2_000);
      expect((await state()).value).toBe('paid');
    }
  });

  test('waits for a promise that runs again because its agent died', async () => {
    const { play, state, hostOf, join } = await withoutAgents((sleep) =>
      order(fromPromise(() => sleep(1_000))),
    );
    await play('join', 'start', 500);
    hostOf('ada').crash();
    await play(3_000, 'pay', 20_000);
    await join('bob');
    await play(3_000);
    expect((await state()).value).toBe('paid');
  });

  test('waits for a new callback whose agent left before it could send', async () => {
    const { play, state, join } = await withoutAgents((sleep) =>
      order(
        fromCallback(({ sendBack }) => void sleep(500).then(() => sendBack({ type: 'saved' }))),
        { on: { saved: 'unpaid' } },
      ),
    );
    const bob = await join('bob');
    await play('start', 100);
    await bob.leave();
    await play(2_000, 'pay', 2_000, 'join', 3_000);
    expect((await state()).value).toBe('paid');
  });

  test('waits at most 10 s, also for actors that start each other', async () => {
    const { play, state } = await withoutAgents((sleep) =>
      auction({ invoke: { src: fromPromise(() => sleep(900)), onDone: { target: 'open', reenter: true } } }),
    );
    await play('start', 30_000, 'close', 'join', 9_000);
    expect((await state()).value).toBe('open');
    await play(1_500);
    expect((await state()).value).toBe('closed');
  });

  test.each([
    [15_000, 'paid'],
    [170_000, 'paid'],
    [190_000, 'unpaid'],
  ])(
    'that would be ignored waits for a promise of %i ms as long as it came after its start',
    async (ms, value) => {
      const { play, state, instance } = await withoutAgents((sleep) => order(fromPromise(() => sleep(ms))));
      await play('start', 180_000, 'pay', 2_000, 'join', 12_000, 'other', 200_000);
      expect((await state()).value).toBe(value);
      expect(await finalLogOf(instance)).not.toContain('warning');
    },
  );

  test('that would be ignored waits for retries and their backoff', async () => {
    let tries = 0;
    const { play, state } = await withoutAgents((sleep) =>
      typeOf('thing', {
        initial: 'saving',
        states: {
          saving: {
            invoke: {
              src: fromPromise(() =>
                sleep(8_000).then(() => ((tries += 1) < 4 ? Promise.reject(new Error('503')) : 1)),
              ),
              onDone: 'unpaid',
              onError: 'resting',
            },
          },
          resting: { after: { 12_000: 'saving' } },
          unpaid: { on: { pay: 'paid' } },
          paid: {},
        },
      }),
    );
    await play('start', 70_000, 'pay', 60_000, 'join', 80_000);
    expect((await state()).value).toBe('paid');
  });

  test('that would be ignored waits for a long promise that runs again', async () => {
    const { play, state, hostOf, join } = await withoutAgents((sleep) =>
      order(fromPromise(() => sleep(30_000))),
    );
    await play('join', 'start', 500);
    hostOf('ada').crash();
    await play(40_000, 'pay', 20_000);
    await join('bob');
    await play(15_000, 'other', 20_000);
    expect((await state()).value).toBe('paid');
  });

  test.each([
    ['a promise', () => fromPromise(never), 600_000],
    ['a callback', () => fromCallback(() => undefined), 10_000],
  ])('is ignored with a warning when the wait for %s is over', async (_, make, ms) => {
    const { play, state, instance } = await withoutAgents(() => order(make()));
    await play('start', ms + 60_000, 'pay', 'join', ms - 2_000);
    expect((await state()).unread).toBe(1);
    await play(4_000);
    expect((await state()).unread).toBe(0);
    expect(await finalLogOf(instance)).toContain(
      'warning: event pay (message 1) was ignored while the actor',
    );
  });

  test('that would be ignored holds up a new event that the state takes for only 10 s', async () => {
    const { play, state, instance } = await withoutAgents(() =>
      order(fromPromise(never), { on: { stop: 'expired' } }),
    );
    await play('start', 300_000, 'pay', 'join', 60_000, 'stop', 11_000);
    expect((await state()).value).toBe('expired');
    expect(await finalLogOf(instance)).toContain('event pay (message 1) was ignored');
  });

  test('does not wait for an actor that began on time', async () => {
    const { play, state } = await withoutAgents(() => auction({ invoke: { src: fromPromise(never) } }));
    await play('join', 'start', 3_000, 'close', 30);
    expect((await state()).value).toBe('closed');
  });

  test('from a separate instance is not overtaken by its end', async () => {
    const child = typeOf('child', {
      initial: 'done',
      states: { done: { type: 'final', entry: sendParent({ type: 'bid' }) } },
    });
    const { play, state } = await withoutAgents(() => [
      auction({ invoke: { src: fromTask(child), onDone: 'closed' } }),
      child,
    ]);
    await play('start', 3_000, 'join', 1_000);
    expect(await state()).toMatchObject({ value: 'closed', notes: ['bid'] });
  });

  test('does not count as taken for waitFor when an actor has overtaken it', async () => {
    const { play, instance } = await withoutAgents(() =>
      order(
        fromPromise(async () => 1),
        {},
        { invoke: { src: fromPromise(never) } },
      ),
    );
    await play('start', 2_000, 'pay');
    const waited = instance.waitFor('unpaid', { timeoutMs: 5_000 }).catch((error: any) => error.code);
    await play(100, 'join', 6_000);
    expect(await waited).toBe('TIMEOUT');
  });

  test('stops waiting if the instance would never catch up', async () => {
    const { play, state } = await withoutAgents(() =>
      auction({ invoke: { src: fromPromise(never) }, on: { bid: { target: 'open', reenter: true } } }),
    );
    const bids = (count: number) => Array.from({ length: count }, () => ['bid', 1_000]).flat();
    await play('start', ...bids(5), 'join', ...bids(10));
    expect((await state()).unread).toBeGreaterThan(3);
    await play(...bids(25));
    expect((await state()).unread).toBe(0);
  });
});
