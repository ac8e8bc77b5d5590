/** Steps that declare `undo` or `commits`: when the undos run, what they get, and what the handler may do meanwhile. */
import { describe, expect, test } from 'vitest';
import { z } from 'zod';
import { listTries } from '../../src/domain/workflows/tries.ts';
import { stepsOf } from '../../src/domain/workflows/workflow-outline.ts';
import { defineActor, defineWorkflow, DoNotRetry } from '../../src/index.ts';
import { fakeContext, fakeTask } from '../../src/simulation/index.ts';
import { eagerlyCold } from '../archive/support/eager.ts';
import { attention } from './attention.ts';
import { DAY, errors, HOUR, MINUTE, SECOND, shop } from './shop.ts';

class Declined extends Error {}
const rejects = (error) => () => Promise.reject(error as Error);
const soldOut = rejects(new DoNotRetry('sold out'));

async function sagas(options?) {
  const s = await shop(options);
  return {
    ...s,
    /** A step that notes its name, and whose undo notes that with a minus. */
    book: (step, name, ms = 100, more = {}) =>
      step(name, s.act(name, ms), { undo: s.act(`-${name}`), ...more }),
    /** The task's status after this time, and all effects. */
    async after(task, ms = MINUTE) {
      await s.sim.pass(ms);
      return [await task.status(), ...s.effects].join(' ');
    },
    async deploy(handler, options = {}) {
      s.crash();
      await s.join([defineWorkflow('order', options).handle(handler)]);
    },
    divergence: async (task) => (await s.fleet.task(task.id)).diverged?.message,
  };
}

describe('the undos run', () => {
  test.for([
    ['a listed error', new Declined('no'), {}, 'failed a b -b -a'],
    ['DoNotRetry', new DoNotRetry('no'), {}, 'failed a b -b -a'],
    ['an invalid request', errors.invalid(), {}, 'failed a b -b -a'],
    ['the end of a given count', errors.unavailable(), { retries: 1 }, 'failed a b -b -a'],
    ['a long outage', errors.unavailable(), {}, 'failed a b'],
  ] as const)('for a final error only: %s', async ([, error, options, expected]) => {
    const s = await sagas();
    const task = await s.begin(
      async (_, { step }) => {
        await s.book(step, 'a');
        await s.book(step, 'b');
        await step('c', rejects(error), { undo: false, ...options });
      },
      { options: { errors: { Declined } } },
    );
    expect(await s.after(task, expected.includes('-') ? MINUTE : 3 * HOUR)).toBe(expected);
    expect((await task.outcome()).error?.message).toBe(error.message);
  });

  test('for a cancellation after a bug has failed the run, even if its failure hook has run', async () => {
    const s = await sagas();
    const task = await s.begin(
      async (_, { step }) => {
        await s.book(step, 'a');
        throw new TypeError('bug');
      },
      { forMs: MINUTE, hooks: { onFailure: () => s.note('hook') } },
    );
    expect(await s.after(task)).toBe('failed a hook');
    expect(await s.cancel(task)).toBe('cancelled -a');
  });

  test('at the expiry, and before onFailure', async () => {
    const s = await sagas();
    const task = await s.begin(
      async (_, { step, sleep }) => {
        await s.book(step, 'a');
        await sleep('wait', DAY);
      },
      { submit: { expiresMs: MINUTE }, hooks: { onFailure: () => s.note('hook') } },
    );
    expect(await s.after(task, HOUR)).toBe('failed a -a hook');
    expect((await task.outcome()).error?.code).toBe('EXPIRED');
  });

  test.for([
    [{ force: true }, {}],
    [{}, { cleanup: false }],
  ])('not with %o or %o', async ([cancel, options]) => {
    const s = await sagas();
    const handler = (_, { step, sleep }) => s.book(step, 'a').then(() => sleep('wait', DAY));
    expect(await s.cancel(await s.begin(handler, { options }), MINUTE, cancel)).toBe('cancelled');
  });

  test('after the work under way, and no further work begins', async () => {
    const s = await sagas();
    const task = await s.begin((_, { step }) =>
      Promise.all([
        s.book(step, 'slow', 20 * SECOND).then(() => s.book(step, 'next')),
        step('car', soldOut, { undo: s.act('-car') }),
      ]),
    );
    expect(await s.after(task)).toBe('failed slow -slow');
  });

  test('after a try that has timed out', async () => {
    const s = await sagas();
    const task = await s.begin((_, { step }) =>
      s.book(step, 'a', 5 * SECOND, { timeoutMs: SECOND, retries: 0 }),
    );
    expect(await s.after(task)).toBe('failed a -a');
  });

  test('after the answer to a request that has one', async () => {
    const s = await sagas();
    const desk = defineWorkflow('desk');
    const clerk = desk.handle(async (_, { accept, sleep }) => {
      const { reply } = await accept('request');
      await sleep('work', HOUR);
      await reply('seat 4');
    });
    const to = { type: desk, name: 'front', orStart: null };
    const task = await s.begin(
      async (_, { request, commit }) => {
        await request('book', to, null, { undo: ({ result }) => s.note(`-${result}`) });
        await commit();
      },
      { others: [clerk] },
    );
    expect(await s.cancel(task, 2 * HOUR)).toBe('cancelled -seat 4');
  });

  test('for a step whose crashes have failed the run', async () => {
    const s = await sagas();
    const task = await s.begin((_, { step }) => step('a', () => s.slow(DAY), { undo: s.act('-a') }), {
      submit: { maxRetries: 0, runTimeoutMs: 10 * SECOND },
    });
    expect(await s.after(task)).toBe('failed');
    expect(await s.cancel(task)).toBe('cancelled -a');
  });

  test('past one that fails, and a retry continues only that', async () => {
    const s = await sagas();
    let isUp = false;
    const task = await s.begin(async (_, { step, sleep }) => {
      await step('a', s.act('a'), {
        undo: ({ attempt }) => (attempt < 4 ? rejects(errors.refused())() : s.note('-a')),
      });
      await step('b', s.act('b'), { undo: () => (s.note('try'), (isUp ? s.act('-b') : soldOut)()) });
      await s.book(step, 'c');
      await sleep('wait', DAY);
    });
    expect(await s.cancel(task, HOUR)).toBe('failed -c try -a');
    expect((await task.outcome()).error?.message).toContain('b (undo) failed: sold out');
    await expect(s.fleet.retry(task.id, { fresh: true })).rejects.toMatchObject({ code: 'CONFLICT' });
    isUp = true;
    await s.fleet.retry(task.id);
    expect(await s.after(task)).toBe('cancelled a b c -c try -a try -b');
    expect(await s.fleet.task(task.id)).not.toHaveProperty('unfinished');
  });

  test('as often as the outline and the list of tries say, also after a retry', async () => {
    const s = await sagas();
    let tries = 0;
    const undo = () => rejects((tries += 1) < 3 ? errors.refused() : new DoNotRetry('gone'))();
    const task = await s.begin(async (_, { step, sleep }) => {
      await step('a', s.act('a'), { undo });
      await sleep('wait', DAY);
    });
    const shown = async () => {
      const sources = { ...(await s.fleet.task(task.id)), saved: (await s.fleet.workflow(task.id)).saved };
      const { summary } = stepsOf(sources.saved, sources, 0).find(({ name }) => name === 'a (undo)');
      return [
        tries,
        Number.parseInt(summary),
        listTries(sources).filter(({ step }) => step === 'a (undo)').length,
      ];
    };
    await s.cancel(task, HOUR);
    expect(await shown()).toEqual([3, 3, 3]);
    await s.fleet.retry(task.id);
    await s.sim.pass(HOUR);
    expect(await shown()).toEqual([4, 4, 4]);
  });

  test('again after a retry, if they outlast cleanupMs', async () => {
    const s = await sagas();
    let isUp = false;
    const undo = () => (isUp ? s.act('-a') : rejects(errors.refused()))();
    const handler = (_, { step, sleep }) => step('a', s.act('a'), { undo }).then(() => sleep('wait', DAY));
    const task = await s.begin(handler, { options: { cleanupMs: MINUTE } });
    expect(await s.cancel(task, 2 * MINUTE)).toBe('failed');
    isUp = true;
    await s.fleet.retry(task.id);
    expect(await s.after(task)).toBe('cancelled a -a');
  });

  test('through a crash, and the run never goes on from them', async () => {
    const s = await sagas();
    let isSoldOut = true;
    const task = await s.begin(async (_, { step }) => {
      await step('a', s.act('a'), { undo: s.act('-a', 20 * SECOND) });
      await s.book(step, 'b');
      if (isSoldOut) throw new DoNotRetry('sold out');
      await step('ship', s.act('ship'), { commits: true });
    });
    isSoldOut = false;
    s.crash();
    await s.join();
    await s.sim.pass(MINUTE);
    expect([await task.status(), ...new Set(s.effects)].join(' ')).toBe('failed a b -b -a');
  });
});

describe('an undo', () => {
  const status = (code) => Object.assign(new Error('no'), { status: code });

  test.for([
    [[new Declined('no')], false],
    [[status(404), status(429), status(402)], false],
    [[errors.timeout(), status(402)], true],
    [[status(408)], true],
    [[new DoNotRetry('gave up', { cause: errors.timeout() })], true],
    [[new Error('unknown')], true],
  ] as const)('runs unless each try was refused (%#)', async ([thrown, runs]) => {
    const s = await sagas();
    const task = await s.begin((_, { step }) =>
      step('a', ({ attempt }) => rejects(thrown[attempt - 1])(), {
        retries: thrown.length - 1,
        errors: { Declined },
        undo: ({ result }) => s.note(String(result)),
      }),
    );
    expect(await s.after(task)).toBe(runs ? 'failed undefined' : 'failed');
  });

  test('is kept for a result that the schema refuses, which is a bug and no refusal', async () => {
    const s = await sagas();
    const task = await s.begin((_, { step }) => s.book(step, 'a', 100, { schema: z.string() }));
    expect(await s.after(task)).toBe('failed a');
    expect(await s.cancel(task)).toBe('cancelled -a');
  });

  test('gets the result and the key of its step, also after a repair has renewed later keys', async () => {
    const s = await sagas();
    const seen: unknown[] = [];
    const task = await s.begin(async (_, { step, sleep }) => {
      await step('a', ({ key }) => ({ key }), {
        undo: ({ result, stepKey, key }) => seen.push(result.key, stepKey, key),
      });
      await step('b', s.act('b'), { undo: false });
      await sleep('wait', DAY);
    });
    await s.fleet.retry(task.id, { from: 'b' });
    await s.sim.pass(MINUTE);
    await s.cancel(task);
    expect(seen).toEqual([seen[0], seen[0], expect.stringMatching(/\.1\/a \(undo\)$/)]);
  });

  test.for([false, true])('runs for a step that was cut off (atMostOnce: %s)', async (atMostOnce) => {
    const s = await sagas();
    const task = await s.begin(
      (_, { step }) => step('a', () => s.slow(DAY), { atMostOnce, undo: s.act('-a') }),
      { submit: { maxRetries: atMostOnce ? 1 : 0 } },
    );
    s.crash();
    await s.sim.pass(MINUTE);
    await s.join();
    if (!atMostOnce) await task.cancel();
    expect(await s.after(task)).toBe(`${atMostOnce ? 'failed' : 'cancelled'} -a`);
  });

  test('runs once a cancelled step has had its time to learn its outcome', async () => {
    const s = await sagas();
    const task = await s.begin((_, { step }) => step('a', rejects(errors.timeout()), { undo: s.act('-a') }));
    expect(await s.cancel(task, 2 * HOUR)).toBe('cancelled -a');
  });

  test.for(['fails', 'is cancelled'])('runs for each completed child of a call that %s', async (how) => {
    const s = await sagas();
    const part = defineWorkflow('part');
    const child = part.handle(({ payload }, { sleep }) =>
      payload !== 1 ? `part ${String(payload)}` : how === 'fails' ? soldOut() : sleep('wait', DAY),
    );
    const undo = ({ index, result }) => s.slow(10 * SECOND).then(() => s.note(`${index}:${result}`));
    const tasks = [0, 1, 2].map((each) => part.task(each));
    const task = await s.begin((_, { call }) => call('parts', tasks, { undo }), { others: [child] });
    if (how !== 'fails') await task.cancel();
    await s.sim.pass(3 * SECOND);
    s.crash();
    await s.join();
    await s.sim.pass(HOUR);
    expect([...new Set(s.effects)]).toEqual(['2:part 2', '0:part 0']);
  });

  test('of a call finds its children in a handler that was parked', async () => {
    const s = await sagas();
    const part = defineWorkflow('part');
    const task = await s.begin(
      async (_, { step, call, sleep }) => {
        for (let i = 0; i < 100; i += 1) await step(`plan-${i}`, () => i);
        await sleep('first', SECOND);
        await call('part', part.task(), { undo: ({ result }) => s.note(`-${result}`) });
        await sleep('second', SECOND);
        await step('ship', soldOut, { commits: true });
      },
      { others: [part.handle(() => 'seat')] },
    );
    expect(await s.after(task)).toBe('failed -seat');
  });

  test('of a request, a send and a start may itself send, and a rejected request has none', async () => {
    const s = await sagas();
    const wallet = defineActor('wallet', {
      state: () => ({ balance: 10 }),
      methods: {
        debit({ state }, amount) {
          if (amount > state.balance) throw new DoNotRetry('too little');
          return (state.balance -= amount);
        },
      },
    });
    const to = { type: wallet, name: 'w' };
    const debit = (input) => ({ type: 'debit', argument: input });
    const task = await s.begin(
      async (_, { request, send, start }) => {
        await request('pay', to, debit(3), {
          undo: ({ result }) => (s.note(result), send('refund', to, debit(-3))),
        });
        await send('tell', to, debit(0), { undo: s.act('-tell') });
        await start('audit', { type: 'audit' }, { undo: ({ result }) => s.note(typeof result.id) });
        await request('tip', to, debit(99), { undo: s.act('-tip') });
      },
      { others: [wallet.handle()] },
    );
    expect(await s.after(task)).toBe('failed string -tell 7');
    expect(await s.fleet.actor(wallet, 'w').state()).toEqual({ balance: 10 });
  });
});

describe('a commit', () => {
  const rental =
    (s, unlock, options = {}) =>
    async (_, { step, sleep }) => {
      await s.book(step, 'hold');
      await step('unlock', unlock, { commits: true, ...options }).catch((error: unknown) => {
        s.note('caught');
        throw error;
      });
      await step('bill', s.act('bill', MINUTE));
      await sleep('wait', DAY);
      await step('survey', s.act('survey'));
    };

  test('that has begun runs through a cancellation, as does what follows up to a wait', async () => {
    const s = await sagas();
    const unlock = ({ attempt }) => (attempt < 5 ? rejects(errors.refused())() : s.note('unlock'));
    expect(await s.cancel(await s.begin(rental(s, unlock)), HOUR)).toBe('cancelled unlock bill');
  });

  test('in a run without undos leaves a catch its rules, and never begins after Cancelled', async () => {
    const s = await sagas();
    const task = await s.begin(async (_, { step }) => {
      await step('charge', s.act('charge', 10 * SECOND));
      await step('ship', s.act('ship'), { commits: true }).catch(() => step('refund', s.act('refund')));
      await step('unlock', s.act('unlock'), { commits: true });
    });
    expect(await s.cancel(task)).toBe('cancelled charge refund');
  });

  test('that is refused runs the undos', async () => {
    const s = await sagas();
    expect(await s.after(await s.begin(rental(s, soldOut)))).toBe('failed hold caught -hold');
  });

  test.for(['retry', 'cancel'])(
    'with an unknown outcome fails the run, and a %s continues it',
    async (how) => {
      const s = await sagas();
      let isUp = false;
      const unlock = () => (isUp ? s.note('unlock') : rejects(errors.timeout())());
      const task = await s.begin(rental(s, unlock, { retries: 0 }));
      expect(await s.after(task)).toBe('failed hold');
      isUp = true;
      await (how === 'retry' ? s.fleet.retry(task.id) : task.cancel());
      expect(await s.after(task, 2 * MINUTE)).toBe(
        `${how === 'retry' ? 'suspended' : 'cancelled'} hold unlock bill`,
      );
    },
  );

  test('and undoAll each end the undos, and the handler goes on', async () => {
    const s = await sagas();
    const task = await s.begin(async (_, { step, sleep, commit, undoAll }) => {
      await s.book(step, 'a');
      await commit();
      await Promise.all([s.book(step, 'b', 2 * SECOND), step('c', soldOut, { undo: false })]).catch(undoAll);
      await sleep('first', MINUTE);
      await s.book(step, 'd');
      await sleep('second', MINUTE);
      return undoAll();
    });
    expect(await s.after(task, HOUR)).toBe('completed a b -b d -d');
  });

  test.for(['commit', 'undoAll'])('%s() is refused beside an open step with an undo', async (name) => {
    const s = await sagas();
    const task = await s.begin((_, context) =>
      Promise.all(
        [100, 2 * SECOND].map((ms) => s.book(context.step, `item-${ms}`, ms).then(() => context[name]())),
      ),
    );
    expect(await s.divergence(task)).toContain('a saga for each item needs a child');
    expect(s.effects).toEqual(['item-100', 'item-2000']);
  });
});

describe('a run with undos', () => {
  test.for(['step', 'return', 'continueAsNew'])(
    'waits for corrected code at an undeclared %s',
    async (what) => {
      const s = await sagas();
      const handler =
        (isCorrected) =>
        async (_, { step, commit, continueAsNew }) => {
          await s.book(step, 'a');
          if (isCorrected) await commit();
          if (what === 'step') await step('b', () => null);
          return what === 'continueAsNew' && !isCorrected ? continueAsNew() : null;
        };
      const task = await s.begin(handler(false));
      expect(await s.divergence(task)).toContain('commits: true');
      await s.deploy(handler(true));
      expect(await s.after(task)).toBe('completed a');
    },
  );

  test('cannot swallow Cancelled, and needs attention for an undeclared effect', async () => {
    const s = await sagas();
    const task = await s.begin(async (_, { step, sleep }) => {
      const quietly = (work) => work.catch(({ name }) => name);
      await s.book(step, 'a');
      await quietly(sleep('wait', DAY));
      await quietly(sleep('again', SECOND));
      await quietly(s.book(step, 'b', 100, { cancellable: false }));
      await quietly(step('refund', s.act('refund')));
      await quietly(step('mail', s.act('mail'), { cancellable: false, undo: false }));
      await quietly(step('ship', s.act('ship'), { commits: true }));
    });
    expect(await s.cancel(task)).toBe('cancelled mail -a');
    expect((await s.fleet.task(task.id)).unfinished).toEqual({ steps: ['refund'], needsAttention: true });
    await expect(s.fleet.retry(task.id, { finish: true })).rejects.toMatchObject({ code: 'CONFLICT' });
  });

  test('diverges from code that has lost an undo, and takes one that is added', async () => {
    const s = await sagas();
    const handler =
      (undos) =>
      async (_, { step, sleep }) => {
        for (const name of 'ab')
          await step(name, s.act(name), { undo: undos.includes(name) && s.act(`-${name}`) });
        await sleep('wait', DAY);
      };
    const task = await s.begin(handler('b'));
    await s.deploy(handler('a'));
    expect(await s.cancel(task)).toBe('suspended');
    expect(await s.divergence(task)).toContain('b has run with an undo');
    await s.deploy(handler('ab'));
    expect(await s.after(task)).toBe('cancelled a b -b -a');
  });

  test('takes no repair that forgets one, and once it is undone only a fresh retry', async () => {
    const s = await sagas();
    const task = await s.begin(async (_, { step, sleep }) => {
      await s.book(step, 'a');
      await sleep('wait', MINUTE);
      await step('b', soldOut, { commits: true });
    });
    const retry = (options?) => s.fleet.retry(task.id, options);
    await expect(retry({ from: 'a' })).rejects.toThrow('would forget the undos of a');
    expect(await s.after(task, HOUR)).toBe('failed a -a');
    for (const options of [{}, { from: 'b' }, { only: 'b' }])
      await expect(retry(options)).rejects.toThrow('has been undone');
    expect(await s.fleet.retryMany({ type: 'order' })).toMatchObject({ count: 0, skipped: 1 });
    expect((await s.fleet.planRetry(task.id, { fresh: true })).warnings).toEqual([
      expect.stringContaining('payment'),
    ]);
    await retry({ fresh: true });
    expect(await s.after(task, HOUR)).toBe('failed a -a a -a');
  });

  test('that has failed needs attention, and keeps its place and its name until force skips the undos', async () => {
    const s = await sagas({ settings: { endedRunsMs: HOUR } });
    const task = await s.begin(
      async (_, { step, sleep }) => {
        await s.book(step, 'a');
        await sleep('wait', SECOND);
        throw new TypeError('bug');
      },
      { submit: { name: 'order-1' }, forMs: 40 * DAY },
    );
    expect(attention(s)).toContain('pending_undos');
    await expect(s.fleet.submit({ type: 'order', name: 'order-1', replaces: true })).rejects.toThrow(
      'its undos',
    );
    expect(await s.cancel(task, MINUTE, { force: true })).toBe('cancelled');
    expect(attention(s)).toEqual([]);
  });

  test('waits in format 10, before its first side effect', async () => {
    const s = await sagas({ settings: { formatMax: 10 } });
    const task = await s.begin(async (_, { step, commit }) => {
      await step('mail', s.act('mail'), { undo: false });
      await s.book(step, 'a');
      await commit();
    });
    expect(await s.after(task, 2 * MINUTE)).toBe('scheduled mail');
    s.sim.hostOf('leader').crash();
    await s.sim.joinFleet({ id: 'leader', log: s.log, tasks: [] });
    expect(await s.after(task, 2 * MINUTE)).toBe('completed mail a');
  });
});

describe('fakeContext', () => {
  const outcomeOf = async (end) => {
    const undone: unknown[] = [];
    const { handler } = defineWorkflow('order').handle(async (_, context) => {
      for (const name of 'ab')
        await context.step(name, () => name, { undo: ({ result }) => undone.push(result) });
      await end(context);
    });
    const ended = await handler(fakeTask({ type: 'order' }), fakeContext()).then(
      () => 'returned',
      ({ code = 'threw' }) => code,
    );
    return [ended, ...undone].join(' ');
  };

  test.for([
    ['commit', ({ commit }) => commit(), 'returned'],
    ['undoAll', ({ undoAll }) => undoAll(), 'returned b a'],
    ['a refused commit', ({ step }) => step('c', soldOut, { commits: true }), 'threw b a'],
    ['an outage', ({ step }) => step('c', rejects(errors.unavailable()), { undo: false }), 'threw'],
    ['an undeclared step', ({ step }) => step('c', () => null), 'INVALID'],
    ['a return', () => null, 'INVALID'],
  ] as const)('follows the rules of undos at %s', async ([, end, expected]) => {
    expect(await outcomeOf(end)).toBe(expected);
  });
});

test.for([
  [{ undo: false }, true],
  [{}, false],
] as const)(
  'a retry after a failure hook whose step has %o is accepted: %s',
  async ([options, isAccepted]) => {
    const s = await sagas();
    const onFailure = (_, { step }) => step('alert', s.act('alert'), options);
    const task = await s.begin(soldOut, { hooks: { onFailure } });
    expect(
      await s.fleet.retry(task.id).then(
        () => true,
        () => false,
      ),
    ).toBe(isAccepted);
  },
);

test('a run that is cancelled at a wait after its commit is unfinished, and can be finished', async () => {
  const s = await sagas();
  const task = await s.begin(async (_, { step, receive }) => {
    await s.book(step, 'hold');
    await step('unlock', s.act('unlock'), { commits: true });
    await receive('return');
    await step('bill', s.act('bill'));
  });
  await task.cancel();
  expect(await s.after(task)).toBe('cancelled hold unlock');
  expect((await s.fleet.task(task.id)).unfinished).toEqual({ steps: ['return'] });
  await s.fleet.retry(task.id, { finish: true });
  await s.sim.pass(MINUTE);
  await task.send(null);
  expect(await s.after(task)).toBe('cancelled hold unlock bill');
  expect((await s.fleet.task(task.id)).unfinished).toBeUndefined();
});

test('the unknown outcome of a step without an undo does not keep a cancelled run from being undone', async () => {
  const s = await sagas();
  const task = await s.begin(async (_, { step, commit }) => {
    await s.book(step, 'isolate');
    await step('page', rejects(errors.timeout()), { undo: false });
    await commit();
  });
  await task.cancel();
  expect(await s.after(task, 2 * HOUR)).toBe('cancelled isolate -isolate');
});

describe('a waiting run with undos', () => {
  const handlerOf =
    (s, undos) =>
    async (_, { step, sleep, commit }) => {
      for (const name of 'ab')
        await step(name, () => (s.note(name), name.repeat(5_000)), {
          undo: undos.includes(name) && (({ result }) => s.note(`-${result[0]}`)),
        });
      await sleep('wait', 30 * DAY);
      await commit();
    };

  test.for([{ coldAfterMs: 1 }, eagerlyCold])('is undone after it has gone cold (%o)', async (settings) => {
    const s = await sagas({ settings });
    const task = await s.begin(handlerOf(s, 'ab'), { forMs: HOUR });
    expect(await s.cancel(task)).toBe('cancelled -b -a');
  });

  test.for([
    ['ab', 'follows'],
    ['a', 'diverges'],
  ] as const)('is checked against code with the undos of %s, which %s', async ([undos, verdict]) => {
    const s = await sagas();
    await s.begin(handlerOf(s, 'ab'));
    const { counts } = await s.fleet.check(defineWorkflow('order').handle(handlerOf(s, undos)));
    expect([counts[verdict], s.effects]).toEqual([1, ['a', 'b']]);
  });
});
