/** Mistakes that must be loud, and waits that must not last for ever. */
import { expect, test } from 'vitest';
import { stage } from '../simulation/support/workflow-stage.ts';

test.each([
  ['result.user', (user) => ({ user })],
  ['result.0', (user) => [user]],
  ['wrap.user', (user, { step }) => step('wrap', () => ({ user }))],
  ['state.user', (user, { save }) => save('state', { user })],
  ['payload.user', (user, { call }) => call('mail', { type: 'mail', payload: { user } })],
  ['payload', (user, { start }) => start('mail', { type: 'mail', payload: user })],
  ['message.user', (user, { send }) => send('tell', { type: 'mail', name: 'a' }, { user })],
  ['payload.next', (next, { continueAsNew }) => continueAsNew({ next })],
])('a promise in %s is refused', async (path, use) => {
  const { outcome } = await stage({
    work: (_, context) =>
      use(
        context.step('load', () => 'ada'),
        context,
      ),
  });
  expect((await outcome('work', { maxRetries: 0 })).error.message).toContain(
    `${path} is a Promise: add the missing await`,
  );
});

test.each(['suspended', 'running'])(
  'the full mailbox of a %s task takes only the awaited message',
  async (status) => {
    const { fleet } = await stage({
      lock: (_, { receive, step }) =>
        Promise.race([
          receive('release', { type: 'release' }),
          ...(status === 'running' ? [step('hold', () => new Promise(() => undefined))] : []),
        ]),
    });
    const task = await fleet.submit({ type: 'lock' });
    await Promise.all(Array.from({ length: 1_000 }, () => task.send({ type: 'acquire' })));
    await expect(task.send({ type: 'acquire' })).rejects.toThrow('1000 unread');
    expect(await task.status()).toBe(status);
    await task.send({ type: 'release' });
    expect(await task.outcome()).toMatchObject({ result: { type: 'release' }, unread: 1_000 });
  },
);
