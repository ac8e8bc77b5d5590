/** Children and their parents as rows of the archive. */
import { expect, test } from 'vitest';
import { isCold } from '../../src/domain/base/cold-tasks.ts';
import { defineWorkflow } from '../../src/index.ts';
import { coldFleet } from './support/cold-fleet.ts';

/** A root, its child and its grandchild, of which the last waits. `ended` has the depths in the order of their ends. */
async function family({ timeoutMs, ...options } = {}) {
  const ended = [];
  const level = defineWorkflow('level').handle(async ({ payload }, { call, receive, step }) => {
    try {
      return await (payload < 2
        ? call('below', { type: 'level', payload: Number(payload) + 1 })
        : receive('word', { timeoutMs }));
    } finally {
      await step('end', () => void ended.push(payload));
    }
  });
  const stage = await coldFleet({ machines: [level] });
  const root = await stage.fleet.submit({ type: 'level', payload: 0, ...options });
  await stage.pass(500);
  const ids = stage.events('task.submitted').map(({ task }) => task.id);
  await stage.cooled(...ids);
  return { ...stage, root, ids, ended };
}

test('a message to a cold child recalls its ancestors first, and its result reaches them', async () => {
  const { fleet, state, root, ids, recalls } = await family();
  expect([state.tasks.size, state.coldTasks]).toEqual([0, 3]);
  expect((await fleet.workflow(root.id)).children).toMatchObject([{ id: ids[1], status: 'suspended' }]);
  await fleet.send(ids[2], 'hello');
  expect(await root.result()).toBe('hello');
  expect(recalls().map(({ row }) => row.id)).toEqual(ids);
});

test('an explanation follows cold children to the one that waits, and recalls none', async () => {
  const { fleet, root, ids, recalls } = await family();
  expect((await fleet.explain(root.id)).blockers.map(({ id }) => id)).toEqual(ids.slice(1));
  expect(recalls()).toEqual([]);
});

test('a parent stays in memory while one of its children does', async () => {
  const { fleet, state, pass, root, ids } = await family();
  await fleet.pause('type:level');
  await fleet.send(ids[2], 'hello');
  await pass(10_000);
  expect(state.coldTasks).toBe(0);
  await fleet.resume('type:level');
  expect(await root.result()).toBe('hello');
});

test('the timer of a cold child fires below cold ancestors', async () => {
  const { pass, ended } = await family({ timeoutMs: 20_000 });
  await pass(20_000);
  expect(ended).toEqual([2, 1, 0]);
});

test.each([
  ['cancelled', {}, ({ fleet, root }) => fleet.cancel(root.id)],
  ['expired', { expiresMs: 20_000 }, ({ pass }) => pass(20_000)],
])('the cold descendants of a root that is %s clean up from the inside out', async (_, options, end) => {
  const stage = await family(options);
  await end(stage);
  await stage.pass(2_000);
  expect([stage.ended, stage.state.counts.tasks.suspended]).toEqual([[2, 1, 0], 0]);
});

test('a cold orphan is cancelled once its block can be read', async () => {
  const { fleet, state, ledger, pass, restart, ids, root, ended } = await family();
  await fleet.send(root.id, 'unread');
  await restart();
  ledger.failReads(['values']);
  await fleet.cancel(root.id, { force: true });
  await pass(3_000);
  expect([[...state.orphans], isCold(state, ids[1])]).toEqual([[ids[1]], true]);
  ledger.recoverReads();
  await pass(3_000);
  expect([ended, state.counts.tasks.cancelled]).toEqual([[2, 1], 3]);
});

test('after a restore, timers of cold tasks are held, and a forced cancellation undoes nothing', async () => {
  const { fleet, ledger, hostOf, join, pass, root, ended } = await family({ timeoutMs: 20_000 });
  const backup = ledger.backUp();
  hostOf('ada').crash();
  await pass(1_000);
  backup.restore({ hold: true });
  await join('ada');
  await pass(30_000);
  const counts = async () => (await fleet.status()).tasks.byStatus;
  expect(await counts()).toMatchObject({ suspended: 3 });
  await fleet.cancel(root.id, { force: true });
  await fleet.resume('*');
  await pass(2_000);
  expect([ended, await counts()]).toMatchObject([[], { cancelled: 3 }]);
});
