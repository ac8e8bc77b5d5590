/** A workflow or method that awaits or cancels a task which it did not start. */
import { expect, test } from 'vitest';
import { z } from 'zod';
import { defineTask, DoNotRetry } from '../../src/index.ts';
import { actorFleet } from '../simulation/support/actor-fleet.ts';
import { MINUTE, SECOND, textOf, valueFleet } from '../simulation/support/value-fleet.ts';

const codeOf = ({ code }) => code;
const tasks = {
  async watch({ payload: { to, ...options } }, { outcome, sleep }) {
    const seen = await outcome('other', to, options).catch(codeOf);
    await sleep('replay', SECOND);
    return seen;
  },
  async stop({ payload }, { cancel, sleep }) {
    const code = await cancel('other', payload).catch(codeOf);
    await sleep('replay', 10 * SECOND);
    return code;
  },
  async relay({ payload }, { sleep, continueAsNew }) {
    await sleep('rest', 5 * SECOND);
    return payload > 0 ? continueAsNew(payload - 1) : 'last';
  },
  broken: () => Promise.reject(Object.assign(new DoNotRetry('no stock'), { code: 'EMPTY' })),
};

async function watching(options = {}) {
  const all = await valueFleet({ tasks, ...options });
  const run = async (type, payload, more = {}) =>
    (await all.fleet.submit({ type, payload, ...more })).result();
  return { ...all, run };
}

test.each([
  ['a result', { type: 'echo', payload: 7 }, { status: 'completed', result: 7 }],
  ['a large result', { type: 'make', payload: 50_000 }, { result: textOf(50_000, 'made') }],
  ['a failure', { type: 'broken' }, { status: 'failed', error: { message: 'no stock', code: 'EMPTY' } }],
  ['the result of a successor', { type: 'relay', payload: 2 }, { result: 'last' }],
])('%s reaches those who wait across an election, and one who comes later', async (_, task, expected) => {
  const { fleet, run, pass } = await watching({ ids: ['ada', 'bob'] });
  const { id } = await fleet.submit({ ...task, delayMs: 5 * SECOND });
  const early = Promise.all([run('watch', { to: id }), run('watch', { to: { id } })]);
  await pass(SECOND);
  await fleet.elect();
  expect([...(await early), await run('watch', { to: id })]).toMatchObject([expected, expected, expected]);
});

test('a cold task gets a result, and gives one', async () => {
  const { fleet, run, pass, state } = await watching({ settings: { coldAfterMs: SECOND, warmBytes: 1 } });
  const to = { type: 'make', name: 'report' };
  const { id } = await fleet.submit({ ...to, payload: 5_000, delayMs: 20 * SECOND });
  const expected = { id, status: 'completed', result: textOf(5_000, 'made') };
  expect(await run('watch', { to })).toEqual(expected);
  await pass(MINUTE);
  expect(state.tasks.get(id).result).toHaveProperty('segment');
  expect(await run('watch', { to })).toEqual(expected);
});

test('a timeout or cancellation of the one who waits leaves the task alone', async () => {
  const { fleet, run, pass, state } = await watching();
  const other = await fleet.submit({ type: 'echo', payload: 1, delayMs: 20 * SECOND });
  const waiting = await fleet.submit({ type: 'watch', payload: { to: other.id } });
  expect(await run('watch', { to: other.id, timeoutMs: SECOND })).toBe('TIMEOUT');
  expect((await fleet.workflow(waiting.id)).note).toBe('waits at other for an outcome');
  await waiting.cancel();
  await pass(SECOND);
  expect([state.openRequests.byTicket.size, await other.result()]).toEqual([0, 1]);
});

test('a cancellation happens once, and spares the next task of the name', async () => {
  const { fleet, run, pass } = await watching();
  const to = { type: 'relay', name: 'one' };
  const { id } = await fleet.submit({ ...to, payload: 5 });
  const seen = run('watch', { to });
  await pass(SECOND);
  const stopped = run('stop', to);
  expect(await seen).toEqual({ id, status: 'cancelled' });
  expect([await run('relay', 3, to), await stopped]).toEqual(['last', null]);
  expect(await run('stop', to)).toBe('ALREADY_ENDED');
});

test.each([
  ['no task', (type) => ({ type, name: 'nobody' }), 'NOT_FOUND'],
  ['no address', () => 5, 'INVALID'],
  ['no name', (type) => ({ type }), 'INVALID'],
  ['the task itself', (type) => ({ type, name: 'me' }), 'CONFLICT'],
])('%s is refused', async (_, addressFor, code) => {
  const { run } = await watching();
  expect(await run('watch', { to: addressFor('watch') }, { name: 'me' })).toBe(code);
  expect(await run('stop', addressFor('stop'), { name: 'me' })).toBe(code);
});

test('a method gets the result through the schema of its type', async () => {
  const type = defineTask('echo', { result: z.coerce.number() });
  const { one, fleet } = await actorFleet({ watch: ({ outcome }, name) => outcome('other', { type, name }) });
  for (const name of ['5', 'five'])
    await fleet.submit({ type: 'echo', name, payload: name, delayMs: SECOND });
  expect(await one.call('watch', '5')).toMatchObject({ result: 5 });
  await expect(one.call('watch', 'five')).rejects.toThrow('result does not match');
});

test('a request to the actor that awaits its sender is refused as a cycle', async () => {
  const asker = (_, { request }) =>
    request('add', { type: 'counter', name: 'one' }, { type: 'add' }).catch(codeOf);
  const { one, fleet } = await actorFleet(
    { watch: ({ outcome }, id) => outcome('other', id) },
    { tasks: { asker } },
  );
  const { id } = await fleet.submit({ type: 'asker', delayMs: SECOND });
  expect(await one.call('watch', id)).toMatchObject({ result: 'CONFLICT' });
});
