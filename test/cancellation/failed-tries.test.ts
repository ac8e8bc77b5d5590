/** What a cancellation does to a step, by the worst class of its failed tries. */
import { expect, test } from 'vitest';
import { defineTask } from '../../src/index.ts';
import { errors, HOUR, MINUTE, SECOND, shop } from './shop.ts';

/** Begins an order whose shipment throws these errors in turn, and the last one until `recover` is called. */
async function order(kinds, { step: stepOptions = {}, ...how } = {}) {
  const s = await shop();
  let isDown = true;
  const ship = ({ attempt }) => {
    s.note(isDown ? 'try' : 'ship');
    if (isDown) throw errors[kinds[attempt - 1] ?? kinds.at(-1)]();
  };
  const handler = async (_, { step, receive }) => {
    await step('charge', s.act('charge'));
    try {
      await Promise.race([receive('never'), step('ship', ship, stepOptions)]);
    } catch (error) {
      await step('refund', s.act('refund'));
      throw error;
    }
  };
  const task = await s.begin(handler, { forMs: 2 * MINUTE, ...how });
  return { s, task, recover: () => (isDown = false) };
}

test.for([
  ['refused', 'cancelled refund'],
  ['invalid refused', 'cancelled refund'],
  ['unavailable refused', 'completed 1 ship'],
  ['timeout refused', 'completed 1 ship'],
])('after the errors %s, a cancellation gives: %s', async ([kinds, expected]) => {
  const { s, task, recover } = await order(kinds.split(' '));
  recover();
  expect(await s.cancel(task, SECOND, { onLastTries: s.note })).toBe(expected);
});

test.for([
  ['the default tries', {}],
  ['pauses from retryAfter', { retryAfter: () => 5 * MINUTE }],
])('an unknown outcome keeps %s, and holds back the catch', async ([, step]) => {
  const { s, task, recover } = await order(['timeout', 'refused'], { step });
  await s.cancel(task, 30 * MINUTE);
  recover();
  await s.sim.pass(10 * MINUTE);
  expect([await task.status(), ...new Set(s.effects)]).toEqual(['completed', 'charge', 'try', 'ship']);
});

test('a last try that times out is followed by others', async () => {
  const { s, task, recover } = await order(['unavailable', 'timeout'], {
    step: { backoff: { firstMs: 10 * MINUTE } },
  });
  await s.cancel(task);
  recover();
  expect(await task.outcome()).toMatchObject({ status: 'completed' });
});

test.for([
  ['the default tries', {}],
  ['endless tries', { step: { retries: Infinity } }],
  ['a short cleanupMs', { options: { cleanupMs: 20 * MINUTE } }],
])(
  'an outcome that stays unknown fails the run at its step, which a retry continues: %s',
  async ([, how]) => {
    const { s, task, recover } = await order(['timeout'], how);
    await s.cancel(task, HOUR + 5 * MINUTE);
    const { status, attempts } = await s.fleet.task(task.id);
    expect([status, attempts.at(-1)?.blame]).toEqual(['failed', { step: 'ship', isCleanup: true }]);
    recover();
    await s.fleet.retry(task.id);
    await s.sim.pass(MINUTE);
    expect([await task.status(), ...new Set(s.effects)]).toEqual(['completed', 'charge', 'try', 'ship']);
  },
);

test('the end of a given count runs the catch, as it does without a cancellation', async () => {
  const { s, task } = await order(['timeout'], { step: { retries: 2, backoff: { firstMs: 10 * MINUTE } } });
  expect(await s.cancel(task, HOUR)).toBe('cancelled try try refund');
});

test('an expiry gives an unknown outcome no further try', async () => {
  const { s } = await order(['timeout'], {
    step: { backoff: { firstMs: HOUR } },
    submit: { expiresMs: MINUTE },
  });
  expect(s.effects).toEqual(['charge', 'try', 'refund']);
});

test('the signal of a try that seeks the outcome is not aborted after the grace', async () => {
  const s = await shop();
  const ship = ({ attempt, signal }) =>
    attempt === 1 ? Promise.reject(errors.timeout()) : s.slow(MINUTE, signal);
  const task = await s.begin((_, { step }) => step('ship', ship, { backoff: { firstMs: HOUR } }));
  expect(await s.cancel(task, 2 * MINUTE)).toBe('completed');
});

test.for([
  ['timeout refused', MINUTE, { steps: ['ship'], needsAttention: true }],
  ['timeout', SECOND, { steps: ['ship'], needsAttention: true }],
  ['refused', MINUTE, undefined],
  ['refused', SECOND, undefined],
])(
  'a plain child with the errors %s, cancelled after %i ms, leaves its parent: %o',
  async ([kinds, forMs, left]) => {
    const s = await shop();
    const thrown = kinds.split(' ');
    const ship = defineTask('ship');
    const child = ship.handle(async ({ attempt }) => {
      await s.slow(3 * SECOND);
      throw errors[thrown[attempt - 1] ?? thrown.at(-1)]();
    });
    const handler = async (_, { step, call }) => {
      await step('charge', s.act('charge'));
      try {
        await call('ship', { type: 'ship' });
      } catch (error) {
        await step('refund', s.act('refund'));
        throw error;
      }
    };
    const task = await s.begin(handler, { forMs, others: [child] });
    expect(await s.cancel(task)).toBe('cancelled refund');
    expect((await s.fleet.task(task.id)).unfinished).toEqual(left);
    if (left === undefined) return;
    await s.fleet.retry(task.id, { finish: true });
    await s.sim.pass(MINUTE);
    expect([(await s.fleet.task(task.id)).unfinished, s.effects]).toEqual([undefined, ['charge', 'refund']]);
  },
);
