/** A method's messages to actors leave with its state. */
import { describe, expect, test } from 'vitest';
import { z } from 'zod';
import { defineActor, defineTask, DoNotRetry } from '../../src/index.ts';
import { SeededRandom, simulateFleet } from '../../src/simulation/index.ts';
import { actorFleet, counterWith } from '../simulation/support/actor-fleet.ts';
import { outcomesOf, times } from '../simulation/support/request-fleet.ts';
import { MINUTE, SECOND } from '../simulation/support/value-fleet.ts';

const two = { type: 'counter', name: 'two' };
const add = (argument) => ({ type: 'add', argument });
const refuse = () => Promise.reject(new DoNotRetry('422'));

/** The actor `one` has `run` as a method. */
async function fleetWith(run, options = {}) {
  const warnings = [];
  const log = { debug() {}, info() {}, error() {}, warn: (_, text) => warnings.push(text) };
  const note = ({ state }, text) => (state.notes ??= []).push(text);
  const all = await actorFleet({ run, note }, { log, ...options });
  await all.two.call('add', 0);
  const count = async () => (await all.pass(SECOND), (await all.two.state()).count);
  return { ...all, count, warnings };
}

describe('a rejected call', () => {
  test.each(['definition', 'name', 'id', 'start', 'reminder'])(
    'discards and logs a send by %s',
    async (by) => {
      let to;
      const { one, counter, count, warnings, ...all } = await fleetWith(async ({ send, step }, fails) => {
        await send('credit', to, add(30), by === 'reminder' ? { delayMs: 10 } : {});
        await step('book', fails ? refuse : () => null);
      });
      to = { definition: { ...two, type: counter }, id: (await all.two.current()).id }[by] ?? two;
      if (by === 'start') await all.two.call('close').then(() => (to = { ...two, orStart: null }));
      await expect(one.call('run', true)).rejects.toThrow('422');
      await one.call('run', false);
      expect(await count()).toBe(30);
      expect(warnings.filter((each) => each.includes('credit'))).toHaveLength(1);
      const { entries } = await one.history();
      expect(entries.flatMap(({ steps = [] }) => steps[0]?.status ?? []).sort()).toEqual([
        'done',
        'unfinished',
      ]);
    },
  );

  test('discards it also beside the step that fails, and if the method throws another error', async () => {
    const { one, count } = await fleetWith(({ send, step }) =>
      Promise.all([step('book', refuse), send('credit', two, add(30))]).catch(() => {
        throw new Error('no');
      }),
    );
    await expect(one.call('run')).rejects.toThrow('no');
    expect(await count()).toBe(0);
  });

  test.each([
    ['a sleep', ({ sleep }) => sleep('rest', 10)],
    ['a request', ({ request }) => request('ask', two, add(0))],
    ['a start', ({ start }) => start('job', { type: 'nobody' })],
    ['a caught failure', ({ step }) => step('try', refuse).catch(() => null)],
  ])('keeps the sends before and after %s', async (_, between) => {
    const { one, count } = await fleetWith(async (context) => {
      await context.send('first', two, add(1));
      await between(context);
      await context.send('second', two, add(10));
      throw new Error('no');
    });
    await expect(one.call('run')).rejects.toThrow('no');
    expect(await count()).toBe(11);
  });

  test('keeps a send to a workflow', async () => {
    const run = ({ send, step }, id) => send('tell', id, { type: 'go' }).then(() => step('book', refuse));
    const { one, fleet } = await fleetWith(run, { tasks: { wait: (_, { receive }) => receive('go') } });
    const task = await fleet.submit({ type: 'wait' });
    await expect(one.call('run', task.id)).rejects.toThrow('422');
    expect(await task.result()).toEqual({ type: 'go' });
  });
});

const receipt = defineTask('receipt', { payload: z.email() });
const nobody = { type: 'nobody', idempotencyKey: 'taken' };
const rival = { ...nobody, payload: 'another' };
/** The fleet of these has the task `nobody`. */
const refusals = {
  'a start with a bad payload': ({ start }) => start('next', receipt.task('no address')),
  'a start with a key in use': ({ start }) => start('next', rival),
  'a request without a recipient': ({ request }) => request('next', { ...two, name: 'none' }, add(0)),
  'a request with bad options': ({ request }) => request('next', two, add(0), { timeoutMs: 'soon' }),
  'a call with a bad payload': ({ call }) => call('next', receipt.task('no address')),
  'an ask with a bad proposal': ({ ask }) => ask('next', {}),
  'an outcome without a task': ({ outcome }) => outcome('next', { type: 'nobody', name: 'none' }),
};

describe.each(Object.entries(refusals))('%s', (_, refused) => {
  test('releases no send, in sequence, beside the send, or with a step in a finally', async () => {
    const { one, fleet, count } = await fleetWith(async (context, how) => {
      const sent = context.send('credit', { ...two, type: counter }, add(30));
      if (how === 'beside') return Promise.all([sent, refused(context)]);
      await sent;
      return refused(context).finally(() => how === 'finally' && context.step('unlock', () => null));
    });
    const counter = counterWith();
    await fleet.submit(nobody);
    for (const how of ['sequence', 'beside', 'finally'])
      await expect(one.call('run', how)).rejects.not.toHaveProperty('reason');
    expect([await count(), await one.call('add')]).toEqual([0, 1]);
  });

  test('fails the actor after a step, and a retry continues the call', async () => {
    let [charged, isRepaired] = [0, false];
    const { one, fleet, count, stored } = await fleetWith(async (context) => {
      await context.send('credit', two, add(30));
      context.state.count += await context.step('charge', () => (charged += 10));
      if (!isRepaired) await refused(context);
    });
    await fleet.submit(nobody);
    await expect(one.call('run')).rejects.toMatchObject({ reason: 'failed' });
    expect(await count()).toBe(0);
    isRepaired = true;
    await fleet.retry((await stored()).spec.id);
    expect([await count(), (await one.state()).count, charged]).toEqual([30, 10, 10]);
  });
});

test('a call whose child the leader refuses releases no send', async () => {
  const { one, fleet, count, pass, stored } = await fleetWith(({ send, call }) =>
    send('credit', two, add(30)).then(() => call('next', rival)),
  );
  await fleet.submit(nobody);
  await one.send('run');
  await pass(MINUTE);
  expect([await count(), (await stored()).status]).toEqual([0, 'failed']);
});

test.each([
  ['returns', () => null, [30, 0]],
  ['compensates', (send) => send('refund', { ...two, name: 'one' }, add(5)).then(refuse), [0, 5]],
  ['takes its send back', (send) => send('debit', two, add(-30)).then(refuse), [0, 0]],
])('a method that catches a refusal and %s', async (_, onRefusal, counts) => {
  const { one, fleet, count } = await fleetWith(async ({ send, start }) => {
    await send('credit', two, add(30));
    await start('next', rival).catch(() => onRefusal(send));
  });
  await fleet.submit(nobody);
  await outcomesOf([one.call('run')]);
  expect([await count(), (await one.state()).count]).toEqual(counts);
});

test('a send beside an accepted start leaves once, and may create the recipient of a request', async () => {
  const { one, count } = await fleetWith(async ({ send, start, sleep, request }, asks) => {
    const three = { ...two, name: 'three' };
    if (asks) return send('a', { ...three, orStart: null }, add(3)).then(() => request('b', three, add(0)));
    await Promise.all([send('a', two, add(1)), start('job', nobody), send('b', two, add(10))]);
    return sleep('rest', 2 * SECOND);
  });
  await one.call('run', false, { timeoutMs: MINUTE });
  expect([await count(), await one.call('run', true)]).toEqual([11, 3]);
});

test('a send without a recipient still throws in the method', async () => {
  const { one } = await fleetWith(({ send }) =>
    send('credit', { ...two, name: 'nobody' }, add(1)).catch(({ code }) => code),
  );
  expect(await one.call('run')).toBe('NOT_FOUND');
});

test.each(['succeeds', 'is dropped'])(
  'a pause between tries releases nothing; then the call %s',
  async (end) => {
    let isDown = true;
    const { one, fleet, count, pass, stored } = await fleetWith(async ({ send, step }) => {
      await send('credit', two, add(30));
      await step('book', () => (isDown ? Promise.reject(new Error('503')) : null), {
        retries: 100,
        backoff: { firstMs: 1_000, maxMs: 1_000 },
      });
    });
    const { id, number } = await one.send('run');
    await pass(10 * SECOND);
    expect([await count(), (await stored()).durable.hasHeldSends]).toEqual([0, true]);
    const drop = { skip: true, call: number };
    expect((await fleet.planRetry(id, drop)).drops.steps).toEqual(['book']);
    isDown = false;
    await (end === 'succeeds' ? pass(SECOND) : fleet.retry(id, drop));
    expect([await count(), (await stored()).durable.hasHeldSends]).toEqual([
      end === 'succeeds' ? 30 : 0,
      undefined,
    ]);
  },
);

test('a send that a wait has released is not sent again by a replay, and no later call overtakes it', async () => {
  const { one, pass, ...all } = await fleetWith(async ({ send, step, sleep, request }) => {
    const note = (argument) => ({ type: 'note', argument });
    await send('a', two, note('a'));
    await step('inner', () => send('b', two, note('b')));
    await sleep('rest', SECOND);
    await Promise.all([send('c', two, note('c')), request('d', two, note('d'))]);
  });
  await one.call('run');
  expect((await all.two.state()).notes).toEqual(['a', 'b', 'c', 'd']);
});

test('a held reminder can be cancelled', async () => {
  const { one, count } = await fleetWith(async ({ send, cancelReminder }) => {
    for (const reminder of ['a', 'b']) await send(reminder, two, add(1), { delayMs: 10, reminder });
    await cancelReminder('not b', two, 'b');
  });
  await one.call('run');
  expect(await count()).toBe(1);
});

test('more sends than fit into one write are all held, and all leave', async () => {
  const { one, count } = await fleetWith(async ({ send, step, end }, fails) => {
    await Promise.all(times(150).map((i) => send(`credit-${i}`, two, add(1))));
    if (fails) await step('book', refuse);
    end();
  });
  await outcomesOf([one.call('run', true), one.call('run', false)]);
  expect(await count()).toBe(150);
});

test.each([1, 2, 3])(
  'wallets keep their sum through rejections, refused starts, new fields, outages, crashes and cancellations; seed %i',
  async (seed) => {
    const sim = simulateFleet({ seed });
    const random = new SeededRandom(seed);
    const pick = (list) => list[Math.floor(random.next() * list.length)];
    const log = { debug() {}, info() {}, warn() {}, error() {} };
    let isDown = false as boolean;
    const receipts = { none: null, valid: receipt.task('a@example.org'), invalid: receipt.task('a'), rival };
    /** Each release adds a field, which every credit goes through. */
    const walletOf = (release) => {
      const rates = times(release).map((i) => `rate${i}`);
      const wallet = defineActor('wallet', {
        state: () => ({ balance: 100, paid: 0, ...Object.fromEntries(rates.map((rate) => [rate, 1])) }),
        methods: {
          credit: ({ state }, amount) =>
            void (state.balance += rates.reduce((sum, rate) => sum * state[rate], amount)),
          async transfer({ state, send, step, start }, { to, amount, isRefused, mail, isMailFirst }) {
            const mailed = () => (mail === 'none' ? null : start('receipt', receipts[mail]));
            state.balance -= amount;
            state.paid += 1;
            await send('credit', { type: wallet, name: to }, { type: 'credit', argument: amount });
            if (isMailFirst === true) return mailed();
            await step('book', async () => {
              await sim.sleep(300);
              if (isDown) throw new Error('503');
              if (isRefused === true) throw new DoNotRetry('422');
            });
            // A drop would discard the state of a call whose send has left with its start.
            return mail === 'valid' ? null : mailed();
          },
        },
      });
      return wallet;
    };
    const wallet = walletOf(0);
    let [joined, dropped] = [0, 0];
    const join = async () => {
      const tasks = [walletOf(joined).handle(), receipt.handle(() => null)];
      return (await sim.joinFleet({ id: `bank${(joined += 1)}`, log, tasks })).id;
    };
    const agents = [await join(), await join()];
    const fleet = await sim.connectFleet({ log });
    const wallets = ['a', 'b', 'c', 'd'].map((name) => fleet.actor(wallet, name));
    for (const each of wallets) await each.call('credit', 0);
    await fleet.submit(nobody);
    const faults = {
      outage: () => (isDown = !isDown),
      crash: async () => (sim.hostOf(agents.shift()).crash(), agents.push(await join())),
      cancel: ({ id }) => expect(fleet.cancel(id)).rejects.toMatchObject({ code: 'CONFLICT' }),
      cancelAll: () => fleet.cancelMany({ all: true }),
      drop: ({ id, number }) => outcomesOf([fleet.retry(id, { skip: true, call: number })]),
    };
    for (let round = 0; round < 5; round += 1) {
      for (let i = 0; i < 10; i += 1) {
        const [mail, isMailFirst] = [pick(Object.keys(receipts)), random.next() < 0.7];
        const isRefused = random.next() < 0.3;
        const transfer = { to: pick(wallets).name, amount: pick([1, 7, 30]), isRefused, mail, isMailFirst };
        const sent = await pick(wallets).send('transfer', transfer);
        await sim.pass(Math.floor(600 * random.next()));
        if (i % 2 === 0) await pick(Object.values(faults))(sent);
      }
      isDown = false;
      // A start that is refused after the step has failed its actor.
      for (let isFailing = true; isFailing;) {
        await sim.pass(MINUTE);
        const { tasks } = await fleet.tasks({ type: 'wallet', status: 'failed' });
        for (const { id } of tasks) await fleet.retry(id, { skip: true });
        dropped += tasks.length;
        isFailing = tasks.length > 0;
      }
      await sim.pass(2 * MINUTE);
      const states = await Promise.all(wallets.map((each) => each.state()));
      expect(states.reduce((sum, { balance }) => sum + balance, 0)).toBe(400);
      expect(states.some(({ paid }) => paid > 0)).toBe(true);
    }
    expect(Math.min(dropped, joined - 2)).toBeGreaterThan(0);
    expect(sim.report().problems).toEqual([]);
  },
);
