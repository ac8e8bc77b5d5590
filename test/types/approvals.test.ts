/** While an agent in service declares an approval for a type, the tasks that would be asked go only to such agents. */
import { expect, test } from 'vitest';
import { z } from 'zod';
import { defineWorkflow } from '../../src/index.ts';
import { SECOND, typeSite } from './support/type-site.ts';

const approval = { people: ['alice'] };
const job = { type: 'payout' };

test('an agent without the approval gets no task, and `explain` says why', async () => {
  const site = await typeSite();
  await site.deploy('old', {}, { capabilities: ['rare'] });
  await site.deploy('new', { approval }, { slots: 1 });
  const handles = await site.fleet.submitMany(Array.from({ length: 8 }, () => job));
  const stuck = await site.fleet.submit({ ...job, requiredCapabilities: ['rare'] });
  await site.pass(10 * SECOND);
  expect([handles.map(site.statusOf), site.runs]).toEqual([handles.map(() => 'awaiting_approval'), []]);
  const { text, agents } = await site.fleet.explain(stuck.id);
  expect(text).toContain('approval');
  expect(agents.find(({ id }) => id === 'old')).toMatchObject({
    canTake: false,
    obstacles: [{ kind: 'handler' }],
  });
  await site.pass(60 * SECOND);
  expect(await site.reasons()).toContain('approval');
  await site.fleet.retire('new');
  await stuck.result();
  expect(site.runs).toEqual(['old']);
});

test('an approved task goes to any agent', async () => {
  const site = await typeSite();
  await site.deploy('old', {});
  await site.deploy('new', { approval });
  const handle = await site.fleet.submit(job);
  await site.until(() => site.statusOf(handle) === 'awaiting_approval');
  await site.fleet.drain('new');
  await site.fleet.vote({
    proposal: site.taskOf(handle).spec.proposal,
    person: 'alice',
    decision: 'approve',
  });
  await handle.result();
  expect(site.runs).toEqual(['old']);
});

test('a begun run and its successor stay with the agent that has no approval', async () => {
  const site = await typeSite();
  const flow = (definition) =>
    defineWorkflow('flow', definition).handle(async ({ payload }, { sleep, continueAsNew }) => {
      await sleep('wait', 5 * SECOND);
      return payload === 1 ? continueAsNew(2) : payload;
    });
  await site.worker([flow({})], { id: 'old', capabilities: ['rare'] });
  const handle = await site.fleet.submit({ type: 'flow', payload: 1, requiredCapabilities: ['rare'] });
  await site.pass(SECOND);
  await site.worker([flow({ approval })], { id: 'new' });
  expect(await handle.result()).toBe(2);
});

test('voters see the payload that the handler will get', async () => {
  const site = await typeSite();
  await site.deploy('worker', { approval, payload: z.object({ cents: z.number().default(500) }) });
  const handle = await site.fleet.submit({ ...job, payload: { euros: 1 } });
  await site.until(() => site.statusOf(handle) === 'awaiting_approval');
  expect(site.state.proposals.get(site.taskOf(handle).spec.proposal).spec.data.payload).toEqual({
    cents: 500,
  });
});
