/** One call of an actor is dropped: it never changes the state, and the other calls take effect once. */
import { describe, expect, onTestFinished, test } from 'vitest';
import { UNREAD_MAX } from '../../src/domain/base/workflow-bounds.ts';
import { RetryLater } from '../../src/index.ts';
import { actorFleet, counterWith } from '../simulation/support/actor-fleet.ts';
import { outcomesOf, times } from '../simulation/support/request-fleet.ts';
import { MINUTE, SECOND, textOf, valueFleet } from '../simulation/support/value-fleet.ts';

const HOUR = 60 * MINUTE;
const forever = () => new Promise(() => undefined);
const hang = async ({ step }) => {
  await step('reserve', () => textOf(3_000));
  await step('bank', forever);
};
const nap = async ({ state, step, sleep }) => {
  await step('reserve', () => textOf(3_000));
  await sleep('nap', 100 * HOUR);
  state.count += 100;
};
const spoil = ({ step }) => step('pay', () => 1).then(Symbol);

/** The actor `one` has counted to 5 in call 1. Call 2 is of `method`, and call 3 adds 1. */
async function blockedBy(method, options = {}) {
  const all = await actorFleet({ method }, options);
  const { one, fleet, pass } = all;
  // An unanswered call would keep its simulation running for a virtual hour, and starve the next file in this process.
  onTestFinished(() => fleet.close());
  await one.call('add', 5);
  const patient = { timeoutMs: HOUR };
  const answers = outcomesOf([one.call('method', undefined, patient), one.call('add', 1, patient)]);
  await pass(2 * SECOND);
  const { id } = await one.current();
  const drop = (call, more = {}) => fleet.retry(id, { skip: true, call, ...more });
  return { ...all, id, answers, drop };
}

describe('the next call goes on, on the only slot, after a call that', () => {
  const later = () => Promise.reject(new RetryLater({ afterMs: HOUR }));
  test.each([
    ['hangs in a step', hang, 'running'],
    ['hangs without a step', forever, 'running'],
    ['sleeps', nap, 'suspended'],
    ['waits for a child', ({ call }) => call('child', { type: 'nobody' }), 'suspended'],
    ['asks to run later', later, 'scheduled'],
  ])('%s', async (_, method, status) => {
    const { one, fleet, answers, drop, stored, pass } = await blockedBy(method, { slots: 1 });
    expect((await stored()).status).toBe(status);
    await drop(2);
    expect(await answers).toEqual(['skipped', 6]);
    await pass(SECOND);
    expect([...(await stored()).durable.saved.keys()]).toEqual(['machine']);
    expect((await fleet.tasks({ status: 'pending' })).total).toBe(0);
    expect(JSON.stringify(await one.history())).toContain('the call was dropped');
  });
});

test('its signal is aborted, and a method that goes on begins no step and changes nothing', async () => {
  const seen = [];
  const method = async ({ state, step, signal }) => {
    await new Promise((resolve) => signal.addEventListener('abort', resolve));
    seen.push(signal.reason.message);
    state.count += 100;
    await step('late', () => seen.push('step'));
  };
  const { one, answers, drop, pass } = await blockedBy(method);
  await drop(2);
  await pass(MINUTE);
  expect([await answers, await one.call('add'), seen]).toEqual([['skipped', 6], 7, ['the call was dropped']]);
});

test('the result of a step that ends after the drop is not stored', async () => {
  let finish;
  const method = async ({ state, step }) => {
    state.count += await step('bank', () => new Promise((resolve) => (finish = resolve)));
  };
  const { one, drop, pass, stored } = await blockedBy(method);
  await drop(2);
  finish(100);
  await pass(MINUTE);
  expect([await one.call('add'), (await stored()).durable.late]).toEqual([7, undefined]);
});

test('the calls before a slow one are answered meanwhile, so the first stored call is the one that blocks', async () => {
  const { one, fleet } = await actorFleet({ forever });
  const [first, second] = [one.call('add'), outcomesOf([one.call('forever')])];
  expect(await first).toBe(1);
  const { id } = await one.current();
  expect((await fleet.explain(id)).text).toContain('in call 2 (forever)');
  await fleet.retry(id, { skip: true, call: 2 });
  expect([await second, await one.call('add')]).toEqual([['skipped'], 2]);
});

test.each([250, 251, 252, 253])(
  'a method that begins a step after %i ms repeats no earlier call',
  async (ms) => {
    const slow = async ({ state, sleep: wait }) => {
      await sleep(ms);
      await wait('nap', SECOND);
      return state.count;
    };
    const { one, sleep } = await actorFleet({ slow });
    expect(await Promise.all([one.call('add'), one.call('slow'), one.call('add')])).toEqual([1, 1, 2]);
    expect((await one.history()).entries).toHaveLength(4);
  },
);

describe('a waiting call', () => {
  test('goes without disturbing a step', async () => {
    const finishes = [];
    const method = ({ step }) => step('bank', () => new Promise((resolve) => finishes.push(resolve)));
    const { one, answers, drop } = await blockedBy(method);
    await drop(3);
    finishes[0]('paid');
    expect([await answers, await one.call('add'), finishes.length]).toEqual([['paid', 'skipped'], 6, 1]);
  });

  test('never runs, although the agent already has it', async () => {
    const finishes = [];
    const { one, answers, drop, pass } = await blockedBy(
      () => new Promise((resolve) => finishes.push(resolve)),
    );
    const warnings = [];
    await drop(3, { onWarning: (text) => warnings.push(text) });
    await pass(SECOND);
    for (const finish of finishes) finish('done');
    expect([await answers, await one.call('add')]).toEqual([['done', 'skipped'], 6]);
    expect(warnings).toEqual(['the agent has both calls, so call 2 (method) is aborted too, and runs again']);
  });

  test('changes nothing in a batch that is about to take it', async () => {
    const { one, fleet, sleep, pass } = await actorFleet({ brief: () => sleep(40) });
    await one.call('add', 5);
    const { id } = await one.current();
    await Promise.all([one.send('brief'), one.send('add', 100)]);
    await fleet.retry(id, { skip: true, call: 3, onWarning: () => undefined });
    await pass(SECOND);
    expect(await one.call('add')).toBe(6);
  });

  test('of a paused actor goes, also before the actor has ever run', async () => {
    const { one, two, fleet, pass } = await actorFleet();
    await one.call('add', 0);
    await fleet.pause('type:counter');
    const answers = outcomesOf([one.call('add', 10), one.call('add'), two.call('add', 10), two.call('add')]);
    await pass(SECOND);
    await fleet.retry((await one.current()).id, { skip: true, call: 2 });
    await fleet.retry((await two.current()).id, { skip: true, call: 1 });
    await fleet.resume('type:counter');
    expect(await answers).toEqual(['skipped', 1, 'skipped', 1]);
  });

  test('makes room in a full mailbox', async () => {
    const { one, drop } = await blockedBy(nap);
    await Promise.all(times(UNREAD_MAX - 2).map(() => one.send('add')));
    await drop(3);
    await expect(one.send('add')).resolves.toMatchObject({ number: UNREAD_MAX + 2 });
  });
});

test('a failed actor stays failed for a later call, and goes on after its own', async () => {
  const { one, drop, stored } = await blockedBy(spoil);
  const warnings = [];
  await drop(3, { onWarning: (text) => warnings.push(text) });
  expect([(await stored()).status, warnings]).toEqual(['failed', [expect.stringContaining('stays failed')]]);
  await drop(2);
  expect(await one.call('add')).toBe(6);
});

test.each([2, undefined])('a diverged actor goes on after a skip with the call %s', async (call) => {
  const definition = { replay: 'strict' };
  let name = 'old';
  const method = async ({ step, sleep }) => {
    await step(name, () => 1);
    await sleep('nap', 10 * SECOND);
  };
  const { answers, drop, pass, state } = await blockedBy(method, { definition });
  name = 'new';
  await pass(20 * SECOND);
  expect(state.diverged.size).toBe(1);
  await drop(call);
  expect([await answers, state.diverged.size]).toEqual([['skipped', 6], 0]);
});

test('a cold actor forgets the records of the dropped call', async () => {
  const { one, id, fleet, drop, pass, stored } = await blockedBy(nap, {
    settings: { coldAfterMs: SECOND, warmBytes: 1 },
  });
  await pass(MINUTE);
  await drop(3);
  expect((await stored()).cold).toBeDefined();
  expect((await fleet.planRetry(id, { skip: true, call: 2 })).drops.steps).toEqual(['reserve', 'nap']);
  await pass(MINUTE);
  expect((await stored()).cold).toBeDefined();
  await drop(2);
  expect([await one.call('add'), [...(await stored()).durable.saved.keys()]]).toEqual([6, ['machine']]);
});

test('the next call does not inherit the crashes of the dropped one', async () => {
  const definition = {
    defaults: { runTimeoutMs: SECOND, maxRetries: 9, backoff: { firstMs: 10 * SECOND, maxMs: 10 * SECOND } },
  };
  const { answers, drop, pass, stored } = await blockedBy(forever, { definition, slots: 8 });
  const actor = await stored();
  for (let i = 0; i < 60 && actor.failures < 3; i += 1) await pass(SECOND);
  expect([actor.status, actor.failures]).toEqual(['scheduled', 3]);
  await drop(2);
  expect(await answers).toEqual(['skipped', 6]);
});

describe('with a worker that is not the leader', () => {
  async function onWorker(method) {
    const all = await valueFleet({ ids: ['ada', 'bob'] });
    const counter = counterWith({ method });
    await all.join('worker', { tasks: [counter.handle()], electable: false, slots: 1 });
    const one = all.fleet.actor(counter, 'one');
    await one.call('add', 5);
    await one.send('method');
    await all.pass(2 * SECOND);
    const { id } = await one.current();
    return { ...all, one, id, drop: () => all.fleet.retry(id, { skip: true, call: 2 }) };
  }

  test('the next leader aborts the call if the abort was lost with the last', async () => {
    const reasons = [];
    const { one, drop, hostOf, state, pass } = await onWorker(({ signal }) => {
      signal.addEventListener('abort', () => reasons.push(signal.reason.message));
      return forever();
    });
    hostOf('worker').cut({ in: true });
    await drop();
    hostOf(state.leader.id).crash();
    await pass(100);
    hostOf('worker').heal();
    expect(await one.call('add', 1, { timeoutMs: MINUTE })).toBe(6);
    await pass(10 * SECOND);
    expect(reasons).toEqual(['the call was dropped']);
  });

  test('the late result of an attempt that was taken for lost is not stored', async () => {
    let finish;
    const { one, id, drop, hostOf, state, pass, fleet } = await onWorker(async ({ state: own }) => {
      own.count += await new Promise((resolve) => (finish = resolve));
    });
    hostOf('worker').cut();
    await pass(MINUTE);
    expect(state.tasks.get(id).status).toBe('pending');
    await fleet.pause('type:counter');
    await drop();
    finish(100);
    hostOf('worker').heal();
    await pass(MINUTE);
    await fleet.resume('type:counter');
    expect(await one.call('add')).toBe(6);
  });
});

test('a repeating reminder goes on after its call was dropped', async () => {
  let ticks = 0;
  const methods = {
    watch: ({ reminders }) => reminders.set('tick', { everyMs: 10 * SECOND }),
    tick: () => ((ticks += 1) === 1 ? forever() : null),
  };
  const { one, fleet, pass } = await actorFleet(methods);
  await one.call('watch');
  await pass(35 * SECOND);
  await fleet.retry((await one.current()).id, { skip: true, call: 2 });
  await pass(20 * SECOND);
  expect(ticks).toBe(3);
});

test('an actor with idleMs ends in time after its last call was dropped', async () => {
  const { one, fleet, pass } = await actorFleet({ nap }, { definition: { idleMs: MINUTE } });
  await one.send('nap');
  await pass(SECOND);
  const actor = await one.current();
  await fleet.retry(actor.id, { skip: true, call: 1 });
  await pass(2 * MINUTE);
  expect(await actor.status()).toBe('completed');
});

test('the key of a dropped call has ended, and a repeat with it does not run the call', async () => {
  const { one, drop, pass, state } = await blockedBy(nap);
  const pay = () => outcomesOf([one.call('add', 100, { idempotencyKey: 'pay' })]);
  const first = pay();
  await pass(SECOND);
  await drop(4);
  expect([await first, state.keysByType.get('counter').keys.size]).toEqual([['skipped'], 1]);
  await drop(2);
  expect([await pay(), await one.call('add')]).toEqual([['skipped'], 7]);
});

test('the dry run names the steps that have run or begun, and changes nothing', async () => {
  const { id, fleet, events, pass } = await blockedBy(hang);
  await pass(10 * SECOND);
  const planOf = async (call) => (await fleet.planRetry(id, { skip: true, call })).drops;
  expect(await planOf(2)).toEqual({ call: 2, method: 'method', steps: ['reserve', 'bank'], total: 2 });
  expect(await planOf(3)).toEqual({ call: 3, method: 'add', steps: [], total: 0 });
  expect(events('task.callDropped')).toEqual([]);
});

test.each([
  [{ call: 1 }, 'CONFLICT', 'has ended; its first open one is call 2 (method)'],
  [{ call: 4 }, 'INVALID', 'has no call 4'],
  [{ call: 0 }, 'INVALID', 'call'],
  [{ call: '2' }, 'INVALID', 'call'],
  [{ call: 2, skip: false }, 'INVALID', 'call needs `skip`'],
  [{ call: 2, from: 'reserve' }, 'INVALID', 'cannot be combined with `from`'],
  [{}, 'CONFLICT', 'to drop its call 2 (method)'],
])('%o is refused', async (options, code, text) => {
  const { id, fleet, events } = await blockedBy(hang);
  const refusal = { code, message: expect.stringContaining(text) };
  await expect(fleet.retry(id, { skip: true, ...options })).rejects.toMatchObject(refusal);
  await expect(fleet.planRetry(id, { skip: true, ...options })).rejects.toMatchObject(refusal);
  expect(events('task.callDropped')).toEqual([]);
});

test('a workflow has no calls', async () => {
  const wait = (_, { receive }) => receive('next', { type: 'other' });
  const { fleet, pass } = await blockedBy(hang, { tasks: { wait } });
  const task = await fleet.submit({ type: 'wait' });
  await task.send({ type: 'add' });
  await pass(SECOND);
  await expect(fleet.retry(task.id, { skip: true, call: 1 })).rejects.toThrow('applies only to an actor');
});
