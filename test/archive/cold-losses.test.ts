/** `accept-loss` of cold rows: no name is given to a new task unless the operator says so. */
import { expect, onTestFinished, test } from 'vitest';
import { defineWorkflow } from '../../src/index.ts';
import { lostRowLimits } from '../../src/runtime/leader/values/cold-loss.ts';
import { account, coldFleet, inbox, snapshots } from './support/cold-fleet.ts';

const parent = defineWorkflow('parent').handle((_, { call }) =>
  call('child', { type: 'inbox', payload: 0 }).catch(String),
);

async function lossyFleet() {
  const stage = await coldFleet({ machines: [account.handle(), inbox, parent], settings: snapshots });
  const { state, shelf, checks } = stage;
  checks.isDamaged = true;
  const damage = (type) => {
    for (const block of state.blocks.values())
      if (block.type === type)
        shelf.contents.messages.set(block.record.sequence, new Uint8Array(block.record.length));
  };
  return { ...stage, damage };
}

const codeOf = (promise) => promise.catch(({ code }) => code);

test('a lost actor fails, cannot be retried into a new state, and keeps its name until it is deleted', async () => {
  const { fleet, pass, coldAccount, damage, acceptLoss } = await lossyFleet();
  const { actor, id } = await coldAccount('alice');
  damage('account');
  expect(await acceptLoss({ dryRun: true })).toMatchObject({ archived: { coldTasks: 1 } });
  expect(await acceptLoss()).toMatchObject({ archived: { coldTasks: 1 } });
  const lost = { status: 'failed', name: 'alice', error: { code: 'LEDGER_BROKEN' } };
  expect(await fleet.task(id)).toMatchObject(lost);
  expect(await codeOf(actor.call('deposit'))).toBe('CONFLICT');
  await fleet.retry(id);
  await pass(2_000);
  expect(await fleet.task(id)).toMatchObject(lost);
  await fleet.delete(id, { force: true });
  expect(await actor.call('deposit')).toBe(1);
});

test('a cold parent learns of its lost child when it is recalled', async () => {
  const { fleet, cooled, damage, acceptLoss } = await lossyFleet();
  const task = await fleet.submit({ type: 'parent' });
  await cooled(task.id);
  damage('inbox');
  await acceptLoss();
  await fleet.send(task.id, 'anything');
  expect(await task.result()).toContain('lost with the value stream');
});

test('without their names, cold tasks are given up only on request, and those with keys fail', async () => {
  const stage = await lossyFleet();
  const { fleet, state, ledger, shelf, coldAccount, cooled, restartUnread, acceptLoss } = stage;
  const { actor } = await coldAccount('alice');
  const keyed = { type: 'inbox', payload: 1, idempotencyKey: 'one' };
  const { id } = await fleet.submit(keyed);
  await cooled(id);
  await restartUnread();
  shelf.remove();
  ledger.recoverReads();
  expect(await acceptLoss()).toMatchObject({ code: 'CONFLICT' });
  expect(await codeOf(actor.call('deposit'))).toBe('LIMIT_REACHED');
  expect(await acceptLoss({ resetColdTasks: true })).toMatchObject({ archived: { coldTasks: 2 } });
  expect([state.coldTasks, state.counts.tasks.failed, (await fleet.submit(keyed)).id]).toEqual([0, 1, id]);
  expect(await actor.call('deposit')).toBe(1);
});

test('between two steps of a loss, no row is recalled from the cache', async () => {
  const limits = { ...lostRowLimits };
  onTestFinished(() => void Object.assign(lostRowLimits, limits));
  Object.assign(lostRowLimits, { kept: 0, forgottenAtOnce: 1 });
  const { fleet, state, ask, pass, coldAccount, damage, acceptLoss } = await lossyFleet();
  await coldAccount('alice');
  await coldAccount('bob');
  // Alice now has the first chain, and the last block.
  const { actor, id } = await coldAccount('alice');
  await fleet.task(id);
  damage('account');
  const body = { lostValues: true, resetColdTasks: true, scan: 'first'.padEnd(16, '0') };
  while (state.coldTasks === 2) await ask('api.remove', body).then(() => pass(250));
  expect([state.coldTasks, await codeOf(actor.call('deposit'))]).toEqual([1, 'LIMIT_REACHED']);
  await acceptLoss(body);
  expect(await actor.call('deposit')).toBe(1);
});
