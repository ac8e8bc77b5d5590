/** Cancelled runs that leave steps undone: which they are, and how they are finished or dismissed. */
import { describe, expect, test } from 'vitest';
import { defineWorkflow, DoNotRetry } from '../../src/index.ts';
import { attention } from './attention.ts';
import { DAY, errors, HOUR, MINUTE, SECOND, shop } from './shop.ts';

const soldOut = () => Promise.reject(new DoNotRetry('sold out'));
const slowStep = (s, step, name) => step(name, s.act(name, 10 * SECOND));

/** Each is cancelled after five seconds. */
const programs = {
  plain:
    (s) =>
    async (_, { step }) => {
      for (const name of ['charge', 'ship', 'mail']) await slowStep(s, step, name);
    },
  undos:
    (s) =>
    async (_, { step }) => {
      try {
        await step('car', soldOut);
      } catch (error) {
        for (const part of ['hotel', 'flight', 'taxi']) await slowStep(s, step, `undo-${part}`);
        throw error;
      }
    },
  outage:
    (s) =>
    async (_, { step }) => {
      await step('charge', s.act('charge'));
      await step('ship', ({ attempt }) => (attempt < 2 ? Promise.reject(errors.refused()) : s.note('ship')), {
        backoff: { firstMs: HOUR },
      });
    },
  branches:
    (s) =>
    async (_, { step }) => {
      const book = async (part, undo) => {
        await slowStep(s, step, `book-${part}`);
        try {
          await step(`confirm-${part}`, s.act(`confirm-${part}`));
        } catch (error) {
          if (undo) await step(`undo-${part}`, s.act(`undo-${part}`));
          throw error;
        }
      };
      await Promise.allSettled([book('hotel', false), book('flight', true)]);
    },
  refund:
    (s) =>
    async (_, { step }) => {
      await slowStep(s, step, 'charge');
      try {
        await Promise.all([step('ship', s.act('ship')), step('mail', s.act('mail'))]);
      } catch (error) {
        await step('refund', s.act('refund'));
        throw error;
      }
    },
  waiting:
    (s) =>
    async (_, { step, receive }) => {
      await step('charge', s.act('charge'));
      await receive('paid');
    },
  withoutEffect:
    () =>
    (_, { step }) =>
      step('pay', () => Promise.reject(errors.refused())),
};

async function cancelled(program, how = {}, cancel = {}) {
  const s = await shop();
  const task = await s.begin(program(s), how);
  await s.cancel(task, MINUTE, cancel);
  const unfinished = async () => (await s.fleet.task(task.id)).unfinished;
  const finish = async () => {
    s.effects.length = 0;
    await s.fleet.retry(task.id, { finish: true });
    await s.sim.pass(MINUTE);
    return [await task.status(), ...s.effects].join(' ');
  };
  return { s, task, unfinished, finish };
}

test.for([
  ['plain', { steps: ['ship'] }, 'cancelled ship mail'],
  ['undos', { steps: ['undo-flight'], needsAttention: true }, 'cancelled undo-flight undo-taxi'],
  ['outage', { steps: ['ship'], needsAttention: true }, 'cancelled ship'],
  ['branches', { steps: ['confirm-hotel'] }, 'cancelled confirm-hotel'],
])('the run %s is unfinished, and a retry finishes it', async ([name, expected, effects]) => {
  const { s, task, unfinished, finish } = await cancelled(programs[name]);
  expect(await task.outcome()).toMatchObject({ status: 'cancelled', unfinished: expected });
  expect(await unfinished()).toEqual(expected);
  expect(await s.fleet.tasks({ unfinished: true })).toMatchObject({ total: 1 });
  expect(attention(s)).toEqual(expected.needsAttention ? ['unfinished_runs'] : []);
  expect(await s.fleet.planRetry(task.id, { finish: true })).toMatchObject({ repeats: expected.steps });
  expect(await finish()).toBe(effects);
  expect(await unfinished()).toBeUndefined();
  expect(await s.fleet.tasks({ unfinished: true })).toMatchObject({ total: 0 });
});

test.for([['refund'], ['waiting'], ['withoutEffect'], ['plain', { force: true }]])(
  'the run %s %j is not unfinished',
  async ([name, how]) => {
    const { task, unfinished, finish } = await cancelled(programs[name], {}, how);
    expect([await task.status(), await unfinished()]).toEqual(['cancelled', undefined]);
    await expect(finish()).rejects.toMatchObject({ code: 'CONFLICT' });
  },
);

test('a cleanup that has run out of time is unfinished, and gets its time again', async () => {
  const program =
    (s) =>
    async (_, { step, receive, sleep }) => {
      await step('charge', s.act('charge'));
      await receive('paid').catch(() => sleep('settlement', 40 * SECOND));
      await step('refund', s.act('refund'));
    };
  const { unfinished, finish } = await cancelled(program, { options: { cleanupMs: 30 * SECOND } });
  expect(await unfinished()).toEqual({ steps: ['settlement'], needsAttention: true });
  expect(await finish()).toBe('cancelled refund');
});

test.for(['plain', 'undos'])('the run %s can be finished hours later', async (name) => {
  const { s, finish } = await cancelled(programs[name]);
  await s.sim.pass(DAY / 2);
  expect(await finish()).toMatch(/^cancelled (ship mail|undo-flight undo-taxi)$/);
});

test('a ledger of the previous format marks no run', async () => {
  const s = await shop({ settings: { formatMax: 10 } });
  const task = await s.begin(programs.undos(s));
  await s.cancel(task);
  expect(await task.outcome()).not.toHaveProperty('unfinished');
});

describe('an unfinished run', () => {
  test('frees its name, and is not finished beside the next run of that name', async () => {
    const { s, finish } = await cancelled(programs.undos, { submit: { name: 'trip' } });
    await s.fleet.submit({ type: 'order', name: 'trip' });
    await expect(finish()).rejects.toMatchObject({ code: 'CONFLICT' });
  });

  test('takes no other retry', async () => {
    const { s, task } = await cancelled(programs.undos);
    await expect(s.fleet.retry(task.id)).rejects.toMatchObject({ code: 'CONFLICT' });
    await expect(s.fleet.retry(task.id, { finish: true, fresh: true })).rejects.toMatchObject({
      code: 'INVALID',
    });
    expect(await s.fleet.retryMany({ unfinished: true })).toMatchObject({ count: 0 });
  });

  test.for(['alone', 'in bulk'])('is dismissed by a forced cancellation %s', async (how) => {
    const { s, task, unfinished } = await cancelled(programs.undos);
    expect(await s.fleet.cancelMany({ type: 'order' }, { force: true })).toMatchObject({ count: 0 });
    await (how === 'alone'
      ? task.cancel({ force: true })
      : s.fleet.cancelMany({ unfinished: true }, { force: true }));
    expect([await task.status(), await unfinished(), attention(s)]).toEqual(['cancelled', undefined, []]);
  });

  test.for([{ endedRunsMs: MINUTE }, { endedRunsMax: 2 }])(
    'outlasts %o while it needs attention',
    async (settings) => {
      const s = await shop({ settings });
      const other = defineWorkflow('other');
      const task = await s.begin(programs.undos(s), {
        others: [other.handle((_, { step }) => step('work', () => null))],
      });
      await s.cancel(task, 30 * SECOND);
      const runOthers = async () => {
        const [first] = await s.fleet.submitMany(other, [1, 2, 3, 4, 5, 6]);
        await s.sim.pass(5 * MINUTE);
        await expect(first.status()).rejects.toMatchObject({ code: 'NOT_FOUND' });
      };
      await runOthers();
      expect(attention(s)).toContain('unfinished_runs');
      await task.cancel({ force: true });
      await runOthers();
      await expect(task.status()).rejects.toMatchObject({ code: 'NOT_FOUND' });
    },
  );

  test('takes its name again while it is finished', async () => {
    const { finish } = await cancelled(programs.undos, { submit: { name: 'trip' } });
    expect(await finish()).toBe('cancelled undo-flight undo-taxi');
  });

  test('may be the child of a run that has ended', async () => {
    const s = await shop();
    const trip = defineWorkflow('trip');
    const parent = await s.begin((_, { call }) => call('trip', trip.task()), {
      others: [trip.handle(programs.undos(s))],
    });
    expect(await s.cancel(parent)).toBe('cancelled undo-hotel');
    const [child] = (await s.fleet.tasks({ unfinished: true })).tasks;
    await s.fleet.retry(child.id, { finish: true });
    expect(await s.fleet.handle(child.id).outcome()).not.toHaveProperty('unfinished');
    expect([child.type, ...s.effects]).toEqual(['trip', 'undo-hotel', 'undo-flight', 'undo-taxi']);
  });

  test('may have been refused a child', async () => {
    const refund = defineWorkflow('refund');
    const s = await shop();
    const handler = async (_, { step, call }) => {
      await slowStep(s, step, 'charge');
      await call('refund', refund.task());
    };
    const task = await s.begin(handler, { others: [refund.handle(() => s.note('refund'))] });
    expect(await s.cancel(task)).toBe('cancelled charge');
    await s.fleet.retry(task.id, { finish: true });
    await task.outcome();
    expect(s.effects).toEqual(['charge', 'refund']);
  });
});
