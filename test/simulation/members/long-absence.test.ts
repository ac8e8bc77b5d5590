/** An agent whose link is down for longer than `forgetMembersMs`. `valueFleet` checks the invariants. */
import { expect, test } from 'vitest';
import { defineTask, defineWorkflow } from '../../../src/index.ts';
import { silentLog } from '../../../src/runtime/messaging/log.ts';
import { valueFleet } from '../support/value-fleet.ts';

const print = defineTask('print');
const ship = defineWorkflow('ship');

async function cutOffSite(type = 'print', options = {}) {
  const site = await valueFleet({ machines: [], settings: { formatDelayMs: 1, forgetMembersMs: 2_000 } });
  const lines = [];
  const note = (_, text) => /reache\w+ (no|a) leader/.test(text) && lines.push(text);
  const log = { ...silentLog, warn: note, info: note, child: () => log };
  const runs = [];
  let finish;
  const finished = new Promise((resolve) => (finish = resolve));
  const work = async () => {
    runs.push(type);
    await finished;
    return runs.length;
  };
  const tasks = [print.handle(work), ship.handle((_, { step }) => step('label', work))];
  await site.join('site', { electable: false, log, tasks, slots: 2 });
  const run = await site.fleet.submit({ type, ...options });
  await site.pass(2_000);
  site.hostOf('site').cut();
  await site.pass(15_000);
  return { site, run, runs, finish, lines, heal: () => site.hostOf('site').heal() };
}

test.each([
  ['print', 'before'],
  ['print', 'after'],
  ['ship', 'before'],
])('a task of type %s that ends %s the link returns runs once', async (type, when) => {
  const { site, run, runs, finish, heal } = await cutOffSite(type);
  expect((await site.fleet.agents()).map(({ id }) => id)).not.toContain('site');
  if (when === 'before') finish();
  heal();
  await site.pass(10_000);
  finish();
  expect(await run.result()).toBe(1);
  expect([runs.length, site.state.tasks.get(run.id).attempt, site.state.unlisted.size]).toEqual([1, 1, 0]);
});

test('a daemon starts afresh, since its handler may be stuck on a dead connection', async () => {
  const { site, run, runs, heal } = await cutOffSite('print', { daemon: true });
  heal();
  await site.pass(10_000);
  expect([runs.length, site.state.tasks.get(run.id).attempt]).toEqual([2, 2]);
});

test('`remove` ends the attempt of an agent that is no longer listed', async () => {
  const { site, run, finish, heal } = await cutOffSite();
  await site.fleet.remove('site');
  const ended = site.agentOf('site').ended.catch((error: unknown) => error);
  finish();
  heal();
  expect(await site.settled(ended)).toMatchObject({ code: 'REMOVED' });
  expect(await site.fleet.task(run.id)).toMatchObject({ status: 'pending' });
});

test('an agent warns once when it has reached no leader for a minute, and says when it does again', async () => {
  const { site, lines, heal } = await cutOffSite();
  await site.pass(43_000);
  expect(lines).toEqual([]);
  await site.pass(10_000);
  expect(lines).toEqual([expect.stringContaining('has reached no leader for a minute')]);
  heal();
  await site.pass(10_000);
  expect(lines.slice(1)).toEqual(['this agent reaches a leader again']);
});

test('under random faults, agents are unlisted and return, and every task ends', async () => {
  const site = await valueFleet({ ids: ['ada', 'bob'], settings: { formatDelayMs: 1, forgetMembersMs: 1 } });
  const ids = ['north', 'south', 'east'];
  const tasks = [print.handle(() => site.sleep(20_000))];
  for (const id of ids) await site.join(id, { electable: false, capabilities: [id], slots: 2, tasks });
  const runs = await site.fleet.submitMany(
    [...ids, ...ids, ...ids, ...ids].map((id) => ({
      type: 'print',
      requiredCapabilities: [id],
      maxRetries: 20,
    })),
  );
  site.hostOf('north').cut();
  await site.pass(8_000);
  await site.trouble({ forMs: 40_000 });
  site.hostOf('north').heal();
  for (const run of runs) await run.result();
  expect(site.events('member.forgotten').filter(({ isResumable }) => isResumable)).not.toEqual([]);
  expect(site.state.unlisted.size).toBe(0);
});
