/** A step that was cut off may have had its effect. So a strict replay does not lead around it, and a new version is warned of it. */
import { describe, expect, test } from 'vitest';
import { defineWorkflow } from '../../src/index.ts';
import { RetryLater } from '../../src/runtime/agent/attempts/retry-later.ts';
import { HOUR, MINUTE } from '../simulation/support/workflow-stage.ts';
import { deployedFleet } from '../simulation/support/deployed-fleet.ts';
import { logOf } from './support/log.ts';
import { fails } from './support/order-run.ts';
import { lenient } from '../support/lenient.ts';

const payout =
  ({ act, isNew, answer }) =>
  async (_, { step, receive }) => {
    await step('file', act('file'));
    if (isNew && (await receive('approval', { timeoutMs: 2 * HOUR }).then(() => answer)) === 'no')
      return step('reject', act('reject'));
    return step('pay', act('pay'));
  };

const order =
  ({ act, isNew }) =>
  async (_, { step }) => {
    try {
      await step('ups', fails).catch((error: Error) =>
        isNew ? step('dhl', act('dhl')) : Promise.reject(error),
      );
    } catch {
      await step('refund', act('refund'));
    }
  };

/** The first version has the effect of the step `last`, and then hangs in it unless `throws` is given. `how` is what ends its agent. */
async function deployedDuring(last, handler, { how, cleanupMs, answer = 'no', throws, next = 2, changed }) {
  const { fleet, deploy, pass, sleep, hostOf } = await deployedFleet();
  const effects = new Set();
  const code = (version, isNew) => {
    const act = (name) => () => {
      if (name === last && !isNew && throws !== undefined) throw throws;
      effects.add(name);
      return name === last && !isNew ? sleep(HOUR) : null;
    };
    return [
      defineWorkflow('order', {
        ...lenient,
        version,
        cleanupMs,
        changed,
        replay: changed ? 'strict' : 'lenient',
      }).handle(handler({ act, isNew, answer })),
    ];
  };
  const older = await deploy('older', code(1, false));
  const task = await fleet.submit({ type: 'order', maxRetries: 2 });
  await pass(MINUTE);
  if (how === 'crash') hostOf('older').crash();
  else await older.leave();
  await deploy('newer', code(next, true));
  if ((await task.status()) === 'failed') await fleet.retry(task.id);
  await pass(3 * HOUR);
  const { status, diverged } = await fleet.task(task.id);
  const log = status === 'completed' ? await logOf(task) : '';
  return { status, error: diverged?.message, effects: [...effects], log };
}

describe.each([
  { how: 'leave', cleanupMs: HOUR },
  { how: 'leave', cleanupMs: undefined },
])('a payment that a $how has cut off (cleanupMs $cleanupMs)', (options) => {
  test('is not rejected by a new approval', async () => {
    const { error, effects } = await deployedDuring('pay', payout, { ...options, changed: ['approval'] });
    expect(effects).toEqual(['file', 'pay']);
    expect(error).toContain('begins step reject without reaching step pay');
  });

  test('is completed if the new approval grants it', async () => {
    const { status, effects } = await deployedDuring('pay', payout, { ...options, answer: 'yes' });
    expect([status, effects]).toEqual(['completed', ['file', 'pay']]);
  });
});

test.each([
  ['an error', new Error('no such account')],
  ['RetryLater', new RetryLater({ afterMs: 10 * MINUTE })],
])('a payment that has thrown %s may be rejected by a new approval', async (_name, throws) => {
  const { status, effects } = await deployedDuring('pay', payout, { cleanupMs: HOUR, throws, changed: [] });
  expect([status, effects]).toEqual(['completed', ['file', 'reject']]);
});

test.each([
  ['crash', HOUR],
  ['crash', undefined],
  ['leave', undefined],
])('a refund that a %s has cut off is not followed by a fallback (cleanupMs %s)', async (how, cleanupMs) => {
  const { error, effects } = await deployedDuring('refund', order, { how, cleanupMs, next: 1, changed: [] });
  expect(effects).toEqual(['refund']);
  expect(error).toContain('begins step dhl without reaching step refund');
});

test('a refund that has failed may be replaced by a fallback', async () => {
  const { status, effects } = await deployedDuring('refund', order, {
    throws: new Error('not refundable'),
    changed: [],
  });
  expect([status, effects]).toEqual(['completed', ['dhl']]);
});

test.each([
  ['crash', undefined, 2, true],
  ['crash', undefined, 1, false],
  ['crash', HOUR, 2, true],
  ['leave', undefined, 2, false],
])(
  'a new version is warned of a step without a record (%s, cleanupMs %s, version %i)',
  async (how, cleanupMs, next, isWarned) => {
    const { log } = await deployedDuring('pay', payout, { how, cleanupMs, next, answer: 'yes' });
    expect(log.includes('the agent of version 1 was lost while it ran this task')).toBe(isWarned);
  },
);
