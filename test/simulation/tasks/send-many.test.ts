/** `sendMany` gives each selected task one message. */
import { expect, test } from 'vitest';
import { assign, createMachine } from 'xstate';
import { z } from 'zod';
import { FORMAT_FLOOR } from '../../../src/domain/base/format-table.ts';
import { bulkSendOf, senderOf } from '../../../src/domain/messages/decide-bulk-send.ts';
import { defineWorkflow, DoNotRetry } from '../../../src/index.ts';
import { defineMachine } from '../../../src/machines/index.ts';
import { actorFleet } from '../support/actor-fleet.ts';
import { MINUTE, SECOND, valueFleet } from '../support/value-fleet.ts';

const definition = { index: { count: ({ count }) => count } };
const add = { type: 'add', argument: 10 };

async function counters(size, options = {}, methods = {}) {
  const all = await actorFleet(methods, { definition, skipsIdleTime: true, ...options });
  const actors = Array.from({ length: size }, (_, i) => all.fleet.actor(all.counter, `a${i}`));
  await Promise.all(actors.map((each) => each.call('add')));
  const counts = async () => {
    await all.pass(10 * SECOND);
    return (await Promise.all(actors.map((each) => each.state()))).map(({ count }) => count);
  };
  return { ...all, actors, counts };
}

test('its limit counts across repeats, and it checks the filter again and skips later tasks', async () => {
  const { fleet, counter, actors, counts } = await counters(5);
  const [filter, idempotencyKey] = [{ type: counter, where: { count: { lt: 50 } } }, 'wave'];
  expect(await fleet.sendMany(filter, add, { dryRun: true })).toEqual({
    count: 5,
    unreached: [],
    unindexed: 0,
  });
  for (const _ of [1, 2])
    expect((await fleet.sendMany(filter, add, { idempotencyKey, limit: 2 })).count).toBe(2);
  expect(await counts()).toEqual([11, 11, 1, 1, 1]);
  await actors[3].call('add', 99);
  const later = fleet.actor(counter, 'later');
  await later.call('add');
  expect((await fleet.sendMany(filter, add, { idempotencyKey, dryRun: true })).count).toBe(2);
  for (const _ of [1, 2]) expect((await fleet.sendMany(filter, add, { idempotencyKey })).count).toBe(4);
  expect([await counts(), await later.state()]).toEqual([[11, 11, 11, 100, 11], { count: 1 }]);
  await expect(fleet.sendMany(filter, { type: 'add' }, { idempotencyKey })).rejects.toMatchObject({
    code: 'CONFLICT',
  });
});

test('a fail-over between its batches repeats and skips no cold task', async () => {
  const measure = ({ state }, text) => (state.count += text.length);
  const settings = { coldAfterMs: SECOND, warmBytes: 1 };
  const { fleet, counter, counts, hostOf, events, pass } = await counters(
    12,
    {
      ids: ['ada', 'bob'],
      settings,
    },
    { measure },
  );
  await pass(MINUTE);
  const { leader } = (await fleet.metrics()).leadership;
  // A few messages of this size fill a batch.
  const sending = fleet.sendMany({ type: counter }, { type: 'measure', argument: 'x'.repeat(5_000) });
  for (let ms = 0; ms < SECOND && events('bulkSend.advanced').length === 0; ms += 1) await pass(1);
  expect(events('bulkSend.advanced').at(-1).count).toBeLessThan(12);
  hostOf(leader).crash();
  expect((await sending).count).toBe(12);
  expect(new Set(await counts())).toEqual(new Set([5_001]));
});

test('it is refused while a task is unindexed, unless it is told to skip those', async () => {
  const { fleet, counter, actors, counts } = await counters(2);
  await actors[0].call('add', 'x'.repeat(200));
  const filter = { type: counter, where: { count: 1 } };
  await expect(fleet.sendMany(filter, add)).rejects.toMatchObject({ code: 'CONFLICT' });
  expect(await fleet.sendMany(filter, add, { skipUnindexed: true })).toMatchObject({
    count: 1,
    unindexed: 1,
  });
  expect((await counts())[1]).toBe(11);
});

test('it waits for the first run of a new task, but not for long, nor for later tasks', async () => {
  const { fleet, counter, pass } = await counters(1);
  const filter = { type: counter, where: { count: 1 } };
  await fleet.pause('*');
  await fleet.actor(counter, 'new').send('add');
  const sending = fleet.sendMany(filter, add);
  await pass(SECOND);
  await fleet.submit({ type: 'counter', name: 'later', delayMs: MINUTE });
  await fleet.resume('*');
  expect(await sending).toMatchObject({ count: 2, unindexed: 1 });
  await pass(2 * MINUTE);
  await fleet.pause('*');
  await fleet.actor(counter, 'stuck').send('add');
  await expect(fleet.sendMany(filter, add)).rejects.toMatchObject({ code: 'CONFLICT' });
});

test('it counts the tasks that cannot take the message, and leaves out those that are over', async () => {
  const job = async ({ payload }, { receive }) => {
    if (payload === 'fail') throw new DoNotRetry('no');
    return payload === 'end' ? null : await receive('go', { type: 'go' });
  };
  const { fleet, pass } = await valueFleet({ tasks: { job } });
  const [failed, , full, open] = await fleet.submitMany(
    ['fail', 'end', 'full', 'open'].map((payload) => ({ type: 'job', payload })),
  );
  await Promise.all(Array.from({ length: 1_000 }, () => fleet.send(full.id, 0)));
  await pass(SECOND);
  expect(await fleet.sendMany({ type: 'job' }, { type: 'other' })).toEqual({
    count: 1,
    unreached: [
      { reason: 'failed', count: 1, example: failed.id },
      { reason: 'mailboxFull', count: 1, example: full.id },
    ],
  });
  expect((await fleet.task(open.id)).waiting.unread).toBe(1);
});

test('a definition checks the message, and keeps its dates', async () => {
  const chart = createMachine({
    context: { at: null },
    on: { seen: { actions: assign({ at: ({ event }) => event.at.getTime() }) } },
  });
  const lamp = defineMachine('lamp', chart, { events: z.object({ type: z.literal('seen'), at: z.date() }) });
  const stamp = ({ state }, at) => void (state.count = at.getTime());
  const { fleet, counter, counts, join } = await counters(1, {}, { stamp });
  await join('bob', { tasks: [lamp.handle()] });
  await fleet.submit(lamp, undefined, { name: 'hall' });
  await expect(fleet.sendMany({ type: lamp }, { type: 'seen' })).rejects.toMatchObject({ code: 'INVALID' });
  await expect(fleet.sendMany({ type: counter }, { type: 'unknown' })).rejects.toMatchObject({
    code: 'INVALID',
  });
  await expect(fleet.sendMany({ tag: 'any' }, add)).rejects.toMatchObject({ code: 'INVALID' });
  await expect(fleet.sendMany({ type: 'lamp' }, undefined)).rejects.toMatchObject({ code: 'INVALID' });
  await fleet.sendMany({ type: lamp }, { type: 'seen', at: new Date(7) });
  await fleet.sendMany({ type: counter }, { type: 'stamp', argument: new Date(7) });
  expect(await counts()).toEqual([7]);
  expect((await fleet.named(lamp, 'hall').snapshot()).context.at).toBe(7);
});

test('its record lasts three days, and a call that has lost it does not begin again', async () => {
  const { fleet, state } = await counters(1);
  await fleet.sendMany({ type: 'counter' }, add, { idempotencyKey: 'daily' });
  const request = { ...state.bulkSends.get('daily'), keptMs: MINUTE, continues: true };
  const after = (hours, more = {}) =>
    bulkSendOf(state, state.at + hours * 60 * MINUTE, { ...request, ...more });
  expect(after(71).value).toMatchObject({ count: 1 });
  expect(after(73).problem).toMatchObject({ code: 'CONFLICT' });
  expect(after(73, { continues: false }).value).toMatchObject({ count: 0, next: 0 });
});

test('the previous format refuses it', async () => {
  const { fleet, counts } = await counters(1, { settings: { formatMax: FORMAT_FLOOR } });
  await expect(fleet.sendMany({ type: 'counter' }, add)).rejects.toMatchObject({ code: 'CONFLICT' });
  expect(await counts()).toEqual([1]);
});

/** A fleet of counters in which the agent `cas` runs this workflow. */
async function withWorkflow(size, run, methods = {}) {
  const all = await counters(size, {}, methods);
  const flow = defineWorkflow('flow');
  const tasks = [flow.handle((task, context) => run(all.counter, context, task))];
  const joinWorker = (id) => all.join(id, { tasks, electable: false });
  await joinWorker('cas');
  return { ...all, flow, joinWorker };
}

test('a workflow rolls out in waves, with one record for each', async () => {
  const { fleet, flow, counts, state } = await withWorkflow(5, async (type, { sendMany, sleep, uuid }) => {
    const sent = [];
    for (const limit of [2, 4]) {
      const options = { idempotencyKey: uuid('rollout'), limit };
      sent.push(
        (await sendMany(`wave ${limit}`, { type, where: { count: { lt: 50 } } }, add, options)).count,
      );
      await sleep(`watch ${limit}`, MINUTE);
    }
    await sleep('stay', 60 * MINUTE);
    return sent;
  });
  const run = await fleet.submit(flow);
  expect(await counts()).toEqual([11, 11, 1, 1, 1]);
  const { saved } = state.tasks.get(run.id).durable;
  expect([...saved.keys()].filter((name) => name.startsWith('wave'))).toEqual(['wave 2']);
  expect(await run.result()).toEqual([2, 4]);
  expect(await counts()).toEqual([11, 11, 11, 11, 1]);
});

const large = { type: 'measure', argument: 'x'.repeat(5_000) };
const measuring = { measure: ({ state }, text) => (state.count += text.length) };

/** Crashes the workflow's agent after its first batch. */
async function crashedStep() {
  const all = await withWorkflow(12, (type, { sendMany }) => sendMany('all', { type }, large), measuring);
  const { fleet, flow, events, pass, hostOf } = all;
  const run = await fleet.submit(flow, undefined, { carried: { tenant: 'a' } });
  for (let ms = 0; ms < SECOND && events('bulkSend.advanced').length === 0; ms += 1) await pass(1);
  hostOf('cas').crash();
  await pass(SECOND);
  expect(events('bulkSend.advanced').at(-1).count).toBeLessThan(12);
  return { ...all, run };
}

test("a workflow's step continues after a crash, and then frees the place of its progress", async () => {
  const { run, joinWorker, counts, state, events } = await crashedStep();
  await joinWorker('dan');
  expect(await run.result()).toEqual({ count: 12, unreached: [] });
  expect([...state.bulkSends.values()].map(({ expiresAt }) => expiresAt <= state.at + MINUTE + 1)).toEqual([
    true,
  ]);
  expect(new Set(await counts())).toEqual(new Set([5_001]));
  const sent = events('task.messaged').filter(({ from }) => from === run.id);
  expect(sent.map(({ carried }) => carried)).toEqual(Array(12).fill({ tenant: 'a' }));
  expect(new Set(sent.map(({ keySeed }) => keySeed)).size).toBe(12);
  expect(senderOf(state, { id: run.id, attempt: 1 }).problem).toMatchObject({ code: 'CONFLICT' });
});

test("a workflow's step does not begin again when its progress has expired", async () => {
  const { run, joinWorker, counts, pass } = await crashedStep();
  const before = await counts();
  await pass(73 * 60 * MINUTE);
  await joinWorker('dan');
  expect(await run.outcome()).toMatchObject({ status: 'failed', error: { code: 'CONFLICT' } });
  expect(await counts()).toEqual(before);
});

test("a workflow's step waits for an unindexed task, and throws a mistake at once", async () => {
  const { fleet, flow, actors, counts } = await withWorkflow(
    2,
    async (type, { sendMany }) => [
      await sendMany('wrong', { type, where: { nothing: 1 } }, add).catch(({ code }) => code),
      await sendMany('right', { type, where: { count: 1 } }, add),
    ],
    { set: ({ state }, count) => void (state.count = count) },
  );
  await actors[0].call('set', 'x'.repeat(200));
  const run = await fleet.submit(flow);
  expect((await counts())[1]).toBe(1);
  await actors[0].call('set', 1);
  expect(await run.result()).toEqual(['INVALID', { count: 2, unreached: [], unindexed: 0 }]);
});
