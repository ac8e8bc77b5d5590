/** A task whose payload is invalid fails at once and frees its name, if it has recorded nothing. */
import { expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { z } from 'zod';
import { defineTask, defineWorkflow } from '../../src/index.ts';
import { defineMachine } from '../../src/machines/index.ts';
import { MINUTE, SECOND, valueFleet } from '../simulation/support/value-fleet.ts';

/** `code.accepts` stands for the deployed schema. */
async function alerts({
  define = defineWorkflow,
  run = ({ payload }) => payload,
  settings = {},
  more = [],
} = {}) {
  const code = { accepts: (host: unknown): boolean => typeof host === 'string' };
  const type = define('alert', { payload: z.unknown().refine((each) => code.accepts(each)) });
  const all = await valueFleet({ machines: [type.handle(run), ...more], settings });
  const submit = (payload, options = {}) =>
    all.fleet.submit({ type: 'alert', payload, name: 'one', maxRetries: 2, ...options });
  return { ...all, code, submit };
}

test.for([
  [defineTask, {}],
  [defineTask, { once: true }],
  [defineWorkflow, { once: true }],
])('it fails in its first attempt, and a correction takes the name (%#)', async ([define, options]) => {
  const { fleet, submit } = await alerts({ define });
  const wrong = await submit(1, options);
  expect(await wrong.outcome()).toMatchObject({ status: 'failed', attempt: 1, error: { code: 'INVALID' } });
  await (await submit(2, options)).outcome();
  const corrected = await submit('db', options);
  expect(await corrected.outcome()).toMatchObject({ status: 'completed' });
  expect((await submit('db', { once: true })).id).toBe(corrected.id);
  await expect(fleet.retry(wrong.id)).rejects.toMatchObject({ code: 'CONFLICT' });
});

test("a machine's invalid input frees its name", async () => {
  const gate = defineMachine(
    'gate',
    createMachine({ initial: 'open', states: { open: { type: 'final' } } }),
    { input: z.string() },
  );
  const { fleet } = await valueFleet({ machines: [gate.handle()] });
  const outcomeOf = async (payload) =>
    (await fleet.submit({ type: 'gate', payload, name: 'one', once: true })).outcome();
  expect(await outcomeOf(1)).toMatchObject({ status: 'failed', attempt: 1, error: { code: 'INVALID' } });
  expect(await outcomeOf('a')).toMatchObject({ status: 'completed' });
});

test('a message with orStart takes the name too', async () => {
  const { fleet, submit } = await alerts({ run: (_, { receive }) => receive('go') });
  await (await submit(1, { once: true })).outcome();
  const { id } = await fleet.named('alert', 'one').send('go', { orStart: 'db', once: true });
  expect(await fleet.handle(id).result()).toBe('go');
});

test('a retry takes the name back while it is free', async () => {
  const { fleet, submit, code } = await alerts({ run: (_, { receive }) => receive('go') });
  const task = await submit(1);
  await task.outcome();
  code.accepts = () => true;
  await fleet.retry(task.id);
  expect((await submit('db')).id).toBe(task.id);
});

test('an invalid task does not make once forget an earlier run of the name', async () => {
  const { submit } = await alerts();
  await (await submit('db', { once: true })).result();
  const wrong = await submit(1);
  await wrong.outcome();
  expect((await submit('db', { once: true })).id).toBe(wrong.id);
});

test('a schema that throws has refused nothing, so the task uses its retries and keeps its name', async () => {
  const { submit, code } = await alerts();
  code.accepts = () => {
    throw new Error('the directory is down');
  };
  expect(await (await submit('db')).outcome()).toMatchObject({ status: 'failed', attempt: 3 });
  await expect(submit('db')).rejects.toMatchObject({ code: 'CONFLICT' });
});

test('a run that has begun diverges and keeps its name', async () => {
  const { fleet, submit, code, pass } = await alerts({ run: (_, { sleep }) => sleep('rest', MINUTE) });
  const task = await submit('db');
  await pass(SECOND);
  code.accepts = () => false;
  await pass(2 * MINUTE);
  expect((await fleet.task(task.id)).diverged).toBeDefined();
  expect((await submit('db')).id).toBe(task.id);
});

test('a successor keeps the name of its chain', async () => {
  const { submit, code } = await alerts({ run: (_, { continueAsNew }) => continueAsNew('next') });
  let checks = 0;
  code.accepts = (host) => host !== 'next' || (checks += 1) === 1;
  const task = await submit('db', { once: true });
  expect(await task.outcome()).toMatchObject({ status: 'failed', error: { code: 'INVALID' } });
  await expect(submit('db')).rejects.toMatchObject({ code: 'CONFLICT' });
});

test('a parent that fails for its invalid child keeps its own name', async () => {
  const parent = defineWorkflow('parent', { cleanup: false }).handle((_, { call }) =>
    call('child', { type: 'alert', payload: 1, name: 'one' }),
  );
  const { fleet, submit } = await alerts({ more: [parent] });
  const start = () => fleet.submit({ type: 'parent', name: 'one', maxRetries: 0 });
  expect(await (await start()).outcome()).toMatchObject({ error: { name: 'ChildFailed' } });
  await expect(start()).rejects.toMatchObject({ code: 'CONFLICT' });
  expect(await (await submit('db')).result()).toBe('db');
});

test.for([1, 2])('an agent with other code gets the task before it fails (version %i)', async (version) => {
  const handler = (payload, options) => defineWorkflow('alert', { payload, ...options }).handle(() => 'done');
  const { fleet, join, pass } = await valueFleet({ machines: [handler(z.string(), {})] });
  await join('bob', { tasks: [handler(z.number(), { version })] });
  await pass(5 * SECOND);
  const outcomeOf = async (payload) =>
    (await fleet.submit({ type: 'alert', payload, maxRetries: 0 })).outcome();
  for (const payload of ['a', 1, 2, 'b']) expect(await outcomeOf(payload)).toMatchObject({ result: 'done' });
  expect(await outcomeOf(true)).toMatchObject({ status: 'failed', attempt: 2 });
});
