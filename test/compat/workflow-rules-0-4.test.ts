/** While a fleet is below ledger format 5, a workflow means what it meant on release 0.4.0. */
import { expect, test } from 'vitest';
import { HOUR, MINUTE, stage } from '../simulation/support/workflow-stage.ts';
import { logOf } from '../workflows/support/log.ts';

test.each([
  [4, [], 0],
  [5, ['remind'], 1],
])('a caught child that is open at the return, in format %i', async (formatMax, expected, warnings) => {
  const ran = [];
  const { fleet, pass } = await stage(
    {
      remind: () => void ran.push('remind'),
      async order(_, { call, sleep }) {
        call('reminder', { type: 'remind', delayMs: HOUR }).catch(() => null);
        await sleep('payment', MINUTE);
      },
    },
    { settings: { formatMax } },
  );
  const task = await fleet.submit({ type: 'order' });
  await pass(2 * HOUR);
  expect([await task.status(), ran]).toEqual(['completed', expected]);
  expect((await logOf(task)).split('its result waits for call reminder')).toHaveLength(warnings + 1);
});

test('a caught step that never ends does not hold a task in format 4', async () => {
  const { outcome } = await stage(
    {
      async work(_, { step }) {
        step('poll', () => new Promise(() => undefined)).catch(() => null);
        return step('main', () => 1);
      },
    },
    { settings: { formatMax: 4 } },
  );
  expect((await outcome('work', { runTimeoutMs: MINUTE, maxRetries: 0 })).result).toBe(1);
});

function signup(keys, outerSteps) {
  return async (_, { step, sleep }) => {
    for (const outer of outerSteps) {
      await step(outer, () => step('customer', ({ key }) => keys.push(key.split('/')[1])));
      await sleep(`after ${outer}`, MINUTE);
    }
  };
}

test.each([
  [3, ['customer']],
  [4, ['customer']],
  [5, ['customer', 'plan > customer']],
])('an inner step that two outer steps share, in format %i', async (formatMax, expected) => {
  const keys = [];
  const { outcome } = await stage({ work: signup(keys, ['trial', 'plan']) }, { settings: { formatMax } });
  expect([(await outcome('work')).status, keys]).toEqual(['completed', expected]);
});

test('a task to which 0.5.0 has given a record `outer > inner` in format 4 keeps the later rule', async () => {
  const keys = [];
  const { outcome } = await stage(
    {
      async work(task, steps) {
        await steps.step('jan', () => steps.step('jan > charge', () => 1));
        await steps.sleep('upgrade', MINUTE);
        await signup(keys, ['trial', 'plan'])(task, steps);
      },
    },
    { settings: { formatMax: 4 } },
  );
  expect([(await outcome('work')).status, keys]).toEqual(['completed', ['customer', 'plan > customer']]);
});
