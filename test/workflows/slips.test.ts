/** Mistakes that must be loud, and waits that must not last for ever. */
import { expect, test } from 'vitest';
import { reasonOfDivergence } from '../simulation/support/divergence.ts';
import { DAY, stage } from '../simulation/support/workflow-stage.ts';
import { logOf } from './support/log.ts';
import { z } from 'zod';
import { defineWorkflow } from '../../src/index.ts';
import { deployed } from './support/deployed.ts';
import { lenient } from '../support/lenient.ts';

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

const members = ['paid', 'closed'].map((type) => z.object({ type: z.literal(type), by: z.string() }));

test.each([members[0], z.union(members), z.discriminatedUnion('type', members)])(
  'a receive warns of the type that schema %# rules out',
  async (messages) => {
    const { outcome, fleet } = await stage([
      defineWorkflow('order', { ...lenient, messages }).handle(async (_, { sleep, receive }) => {
        await sleep('first', 5_000);
        await receive('payment', { type: ['paid', 'payed'], timeoutMs: 5_000 });
      }),
    ]);
    const pieces = [];
    for await (const piece of fleet.handle((await outcome('order')).id).output()) pieces.push(piece);
    expect(JSON.stringify(pieces).match(/waits for the type \w+/g)).toEqual(['waits for the type payed']);
  },
);

const paid = z.object({ type: z.literal('paid'), amount: z.number() });
const renamed = (message) => (message.amount === undefined ? message : { ...message, type: 'settled' });

test.each([
  ['has an open member', z.union([paid, z.object({ type: z.string().startsWith('carrier.') })])],
  ['renames the type', z.preprocess(renamed, z.object({ type: z.literal('settled') }))],
  [
    'offers no JSON Schema',
    {
      '~standard': {
        version: 1,
        vendor: 'own',
        validate: (value) =>
          'amount' in value ? { value } : { issues: [{ message: 'no', path: ['type'] }] },
      },
    },
  ],
])('receive and accept take a valid message if the schema %s', async (_name, messages) => {
  const { fleet, pass } = await stage([
    defineWorkflow('order', { messages }).handle(async (_, { receive, accept }) => {
      await receive('deposit', { type: 'paid' });
      await accept('rest', { type: 'paid' });
    }),
  ]);
  const task = await fleet.submit({ type: 'order' });
  for (const amount of [2, 10]) {
    await pass(1_000);
    await task.send({ type: 'paid', amount });
  }
  await pass(1_000);
  expect(await task.status()).toBe('completed');
});

test.each([
  ['a sleep for a timestamp', ({ sleep }, isCorrected) => sleep('due', isCorrected ? 1 : Date.UTC(2030, 0))],
  [
    'a receive that no message can end',
    ({ receive }, isCorrected) => receive('payment', { type: isCorrected ? 'paid' : 'payed', timeoutMs: 1 }),
  ],
])('%s waits for corrected code, and can be cancelled', async (_name, wait) => {
  const [effects, code] = [[], { isCorrected: false }];
  const staged = await stage([
    defineWorkflow('order', { messages: members[0] }).handle(async (_, context) => {
      const act = (name) => context.step(name, () => void effects.push(name));
      await act('reserve');
      await wait(context, code.isCorrected).then(
        () => act('go on'),
        () => act('release'),
      );
    }),
  ]);
  const [task, other] = await staged.fleet.submitMany([{ type: 'order' }, { type: 'order' }]);
  await reasonOfDivergence(staged, task);
  await other.cancel();
  await other.outcome();
  expect(effects).toEqual(['reserve', 'reserve', 'release']);
  code.isCorrected = true;
  await task.result();
  expect(effects.slice(3)).toEqual(['go on']);
});

test.each([50, 100])('a sleep of %d years is no timestamp', async (years) => {
  const { fleet, pass } = await stage({ work: (_, { sleep }) => sleep('ever', years * 365 * DAY) });
  const { id } = await fleet.submit({ type: 'work' });
  await pass(1_000);
  const { status, diverged } = await fleet.task(id);
  expect([status, diverged]).toEqual(['suspended', undefined]);
});

test('explain shows an attempt that waits for a limiter outside its steps', async () => {
  let turn = Promise.resolve();
  const { fleet, pass } = await stage({
    work: (_, { step }) => (turn = turn.then(() => step('hold', () => new Promise(() => undefined)))),
  });
  const [first, second] = [await fleet.submit({ type: 'work' }), await fleet.submit({ type: 'work' })];
  await pass(10_000);
  expect((await fleet.explain(first.id)).text).toContain('in step hold');
  expect((await fleet.explain(second.id)).text).toContain('in no step');
});

test.each([false, true])(
  'a message that a loser takes before continueAsNew is named unless it is awaited again: %s',
  async (isAwaited) => {
    const simulation = await stage({
      work: async ({ payload }, { receive, sleep, continueAsNew }) => {
        if (payload === 'next') return null;
        const stop = receive('stop');
        await Promise.race([stop, sleep('month', 1_000)]);
        await sleep('bill', 20_000);
        if (isAwaited) await stop;
        return continueAsNew('next');
      },
    });
    const task = await simulation.fleet.submit({ type: 'work' });
    await simulation.pass(10_000);
    await task.send({ type: 'stop' });
    expect((await logOf(task)).includes('receive stop took a message')).toBe(!isAwaited);
  },
);

test('a continueAsNew before the return of another value is reported', async () => {
  const { fleet } = await stage({ work: (_, { continueAsNew }) => (continueAsNew(1), 'done') });
  const task = await fleet.submit({ type: 'work' });
  expect(await logOf(task)).toContain('called continueAsNew without returning its value');
  expect(await task.result()).toBe('done');
});

test('a cancellation that comes too late for continueAsNew passes to the successor', async () => {
  const simulation = await stage([
    defineWorkflow('work', { ...lenient, cleanupMs: 60_000 }).handle(async (_, { step, continueAsNew }) => {
      try {
        return continueAsNew(null);
      } finally {
        await step('flush', () => simulation.sleep(20_000));
      }
    }),
  ]);
  const task = await simulation.fleet.submit({ type: 'work' });
  await simulation.pass(10_000);
  await task.cancel();
  await task.outcome();
  const { tasks } = await simulation.fleet.tasks({ type: 'work' });
  expect(tasks.map(({ status }) => status).sort()).toEqual(['cancelled', 'completed']);
});

test('a renamed receive that waits again says why', async () => {
  const { task, pass } = await deployed(
    ({ receive, isNew }) => receive(isNew ? 'payment' : 'paid', { type: 'paid' }),
    { messages: ['paid'] },
  );
  await task.send({ type: 'go' });
  await pass(60_000);
  await task.cancel({ force: true });
  expect(await logOf(task)).toContain(
    'receive payment waits for a message like the one that paid has already taken',
  );
});

test('work that is passed to a step as a promise is not repeated by retries', async () => {
  let charges = 0;
  const charge = () => Promise.resolve((charges += 1));
  const { outcome } = await stage({ work: (_, { step }) => step('charge', charge()) });
  const { error } = await outcome('work');
  expect([error.code, charges]).toEqual(['INVALID', 1]);
  expect(error.message).toContain('fn of step charge must be a function, not a promise');
});
