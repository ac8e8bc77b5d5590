/** A deployment changes the options of a `receive`, or adds work that waits, while the task is open. */
import { describe, expect, test } from 'vitest';
import { DAY, HOUR, MINUTE } from '../simulation/support/workflow-stage.ts';
import { deployed, outcomeOf } from './support/deployed.ts';

describe('an open receive', () => {
  test('waits on if its timeout is removed, and never gives null', async () => {
    const { task, effects, pass, finish } = await deployed(async ({ receive, act, isNew }) => {
      const approval = await receive('approval', { type: 'approve', timeoutMs: isNew ? undefined : DAY });
      if (isNew || approval !== null) await act('pay');
    });
    await pass(2 * DAY);
    expect(effects).toEqual([]);
    await task.send({ type: 'approve' });
    expect(await finish()).toMatchObject({ status: 'completed', effects: ['pay'] });
  });

  test('times out if a timeout replaces the sleep that it raced', async () => {
    const { effects, pass } = await deployed(async ({ receive, sleep, act, isNew }) => {
      const approval = isNew
        ? await receive('approval', { type: 'approve', timeoutMs: DAY })
        : await Promise.race([receive('approval', { type: 'approve' }), sleep('limit', DAY)]);
      await act(approval ? 'pay' : 'reject');
    });
    await pass(2 * DAY);
    expect(effects).toEqual(['reject']);
  });

  test.each([
    ['added', undefined],
    ['shortened', 3 * DAY],
  ])('takes the message that wakes it after a timeout was %s', async (_how, before) => {
    const { task, pass, finish } = await deployed(async ({ receive, act, isNew }) => {
      const approval = await receive('approval', { type: 'approve', timeoutMs: isNew ? DAY : before });
      await act(approval ? 'pay' : 'reject');
    });
    await pass(2 * DAY);
    await task.send({ type: 'approve' });
    expect((await finish()).effects).toEqual(['pay']);
  });
});

describe.each([
  ['has timed out', [], { timeoutMs: MINUTE }, 'although it no longer has a timeoutMs'],
  [
    'has taken another type',
    ['reject'],
    { type: ['approve', 'reject'] },
    'whose type it no longer waits for',
  ],
])('a receive that %s, which its new options rule out', (_name, messages, options, text) => {
  const decide = (isChecked) =>
    outcomeOf(
      async ({ receive, act, isNew }) => {
        const answer = await receive('answer', { type: 'approve', ...(!isNew && options) });
        await act((isNew && !isChecked) || answer?.type === 'approve' ? 'pay' : 'decline');
      },
      { messages },
    );

  test('is refused before it leads to other work', async () => {
    const { effects, error } = await decide(false);
    expect([effects, error.message]).toEqual([['decline'], expect.stringContaining(text)]);
  });

  test('is only reported if it leads to the same work', async () => {
    const { effects, status, log } = await decide(true);
    expect([effects, status, log]).toEqual([['decline'], 'completed', expect.stringContaining(text)]);
  });
});

test.each([
  ['step', ({ act, sleep }) => act('fee').then(() => sleep('pause', HOUR))],
  ['call', ({ call }) => call('fee', { type: 'child' })],
  ['start', ({ start }) => start('fee', { type: 'child' })],
])('a %s that is added in a place which the task has passed is reported once', async (kind, add) => {
  const { log } = await outcomeOf(async (context) => {
    if (context.isNew) await add(context);
    await context.act('close');
  });
  expect(log.split(`the new ${kind} fee has run although the task had already reached close`)).toHaveLength(
    2,
  );
});
