/** When a limit drops a run with `once`, its name and outcome stay in the archive. */
import { createHash } from 'node:crypto';
import { expect, test } from 'vitest';
import { defineWorkflow, DoNotRetry } from '../../src/index.ts';
import { DAY, HOUR, MINUTE } from '../simulation/support/workflow-stage.ts';
import { archiveFleet, eager, tight } from './support/fleet.ts';

const noise = (length, salt) =>
  createHash('shake128', { outputLength: 0.75 * length })
    .update(`${salt}`)
    .digest('base64');
const receipt = 'r'.repeat(100);

async function shop(mode) {
  const runs = [];
  const buy = defineWorkflow('buy');
  const handler = buy.handle(async ({ name, payload }, { step, call, continueAsNew }) => {
    if (payload.child) return call('child', buy.task({}, { name: payload.child, once: true }));
    if (payload.laps > 0) return continueAsNew({ laps: payload.laps - 1 });
    await step('charge', () => void runs.push(name));
    if (payload.fails === true) throw new DoNotRetry('declined');
    return payload.result ?? receipt;
  });
  const staged = await archiveFleet({ mode, machines: [handler], skipsIdleTime: true });
  // A schedule lets the simulation skip idle time.
  await staged.fleet.schedule('yearly', { everyMs: 360 * DAY, task: { type: 'none' } });
  const submit = (name, payload = {}, options = { once: true }) =>
    staged.fleet.submit(buy, payload, { name, ...options });
  const fill = async (count, payloadOf = () => ({})) => {
    const ids = [];
    for (let i = 0; i < count; i += 1) {
      ids.push((await (await submit(`o-${i}`, payloadOf(i))).outcome()).id);
      await staged.pass(6_000);
    }
    await staged.pass(MINUTE);
    return ids;
  };
  const reduced = () => [...staged.state.blocks.values()].filter(({ isReduced }) => isReduced);
  return { ...staged, buy, runs, submit, fill, reduced };
}

test.each([
  ['the value stream, for large values', { valueStreamBytesMax: 600_000 }, 20_000],
  [
    'the value stream, for cold runs',
    { valueStreamBytesMax: 200_000, coldAfterMs: 1_000, warmBytes: 1, payloadBytesMax: 8_000 },
    7_000,
  ],
  ['the archive', { ...eager, valueStreamBytesMax: 300_000 }, 3_000],
  ['memory, for runs that cannot be archived', tight, 9_000],
  ['plain tasks', { endedTasksMax: 4 }, 100],
  ['memory and archive together', { ...eager, endedRunsMax: 4 }, 100],
])('beyond the limit of %s, 40 orders keep their names and results', async (_, mode, length) => {
  const { fleet, runs, fill, submit, reduced, pass } = await shop(mode);
  const payloadOf = (i) => ({ cart: noise(length, i) });
  const ids = await fill(40, payloadOf);
  await pass(HOUR);
  expect(reduced().length).toBeGreaterThan(0);
  expect(reduced().length).toBeLessThanOrEqual(8);
  expect(await fleet.task(ids[0])).toMatchObject({ status: 'completed', payload: null, result: receipt });
  await expect(submit('o-1', payloadOf(1), {})).rejects.toMatchObject({ code: 'ALREADY_ENDED' });
  expect([await fill(40), runs.length]).toEqual([ids, 40]);
});

test.each([
  ['endedTasksMs', { endedTasksMs: HOUR }, 30 * DAY],
  ['endedTasksMs, from the archive,', { ...eager, endedTasksMs: HOUR }, 30 * DAY],
  ['a given endedRunsMs', { endedTasksMs: HOUR, endedRunsMs: 2 * DAY }, 2 * DAY],
])('with %s a name lasts for its own time', async (_, mode, ms) => {
  const { fill, pass, reduced } = await shop(mode);
  const ids = await fill(2);
  await pass(ms / 2);
  expect(await fill(1)).toEqual([ids[0]]);
  await pass(ms / 2 - HOUR);
  expect(await fill(2)).toEqual(ids);
  await pass(2 * HOUR);
  expect([reduced(), (await fill(2)).filter((id) => ids.includes(id))]).toEqual([[], []]);
});

test('a failed run keeps its name and error, and cannot be retried', async () => {
  const { fleet, fill, submit, runs } = await shop({ failedRunsMax: 2 });
  const ids = await fill(8, () => ({ fails: true }));
  expect(await (await submit('o-0')).outcome()).toMatchObject({ id: ids[0], error: { message: 'declined' } });
  await expect(fleet.retry(ids[0])).rejects.toMatchObject({ code: 'CONFLICT' });
  expect([await fill(8), runs.length]).toEqual([ids, 8]);
  expect(await (await submit('o-0', {}, { replaces: true })).result()).toBe(receipt);
});

test('a large result is given up, and is not taken for null', async () => {
  const { fill, submit, runs } = await shop({ endedRunsMax: 2 });
  await fill(6, (i) => ({ result: noise(20_000, i) }));
  const task = await submit('o-0');
  expect([await task.status(), runs.length]).toEqual(['completed', 6]);
  await expect(task.result()).rejects.toMatchObject({ code: 'NOT_FOUND' });
});

test('a chain, and a run that a message with once has started, keep their names until they are deleted', async () => {
  const { fleet, buy, fill, submit, runs } = await shop({ endedRunsMax: 2 });
  const { id } = await submit('chain', { laps: 2 }, { once: true, tags: ['ann'] });
  const send = () => fleet.named(buy, 'sent').send('paid', { orStart: {}, once: true });
  await send();
  await fill(6);
  await expect(send()).rejects.toMatchObject({ code: 'ALREADY_ENDED' });
  expect(await fleet.handle(id).result()).toBe(receipt);
  await submit('chain');
  await fill(12);
  expect(await fleet.deleteMany({ tag: 'ann' })).toMatchObject({ count: 1 });
  await (await submit('chain')).result();
  expect(runs.filter((name) => name === 'chain')).toHaveLength(2);
});

test('a reduced child is still found by its parent', async () => {
  const { fleet, fill, submit, reduced } = await shop({ endedRunsMax: 2 });
  const parent = await submit('parent', { child: 'child' });
  await parent.result();
  await fill(12);
  expect(reduced()).not.toEqual([]);
  expect(await fleet.deleteMany({ parent: parent.id })).toMatchObject({ count: 1 });
});
