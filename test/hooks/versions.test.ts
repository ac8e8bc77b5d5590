/** Which version of its code a failure hook gets. */
import { expect, test } from 'vitest';
import { defineWorkflow, DoNotRetry } from '../../src/index.ts';
import { failureSite } from './support/failure-site.ts';

/** Four orders of version 2 have failed, and their hooks are paused. The agent with that version has one slot. */
async function rollout(settings) {
  const site = await failureSite({ ids: ['ada', 'bob'], settings });
  const runs = [];
  const handlerOf = (version) =>
    defineWorkflow('order', { version }).handle(() => Promise.reject(new DoNotRetry('no stock')), {
      onFailure: ({ payloadVersion }) => void runs.push(`${payloadVersion} on ${version}`),
    });
  await site.worker([handlerOf(1)], { id: 'old' });
  const newer = await site.worker([handlerOf(2)], { id: 'new', slots: 1 });
  await site.fleet.pause('type:order:failed');
  for (let i = 0; i < 4; i += 1) await (await site.fleet.submit({ type: 'order', minVersion: 2 })).outcome();
  const resume = async () => {
    await site.fleet.resume('type:order:failed');
    await site.hooksEnded(4);
    return [...new Set(runs)].sort();
  };
  return { ...site, newer, resume };
}

test.each([
  ['is busy', 2, () => null],
  ['is retired', 2, ({ fleet }) => fleet.retire('new')],
  ['has a new leader', 2, ({ hostOf, state }) => hostOf(state.leader.id).crash()],
  ['is draining', 1, ({ fleet }) => fleet.drain('new')],
  ['has left', 1, ({ newer }) => newer.leave()],
])("if the agent with the payload's version %s, version %i gets the hook", async (_, version, change) => {
  const site = await rollout();
  await change(site);
  expect(await site.resume()).toEqual([`2 on ${version}`]);
});

test('the explanation says why an older agent does not get it', async () => {
  const { fleet, hooks } = await rollout();
  const { agents } = await fleet.explain(hooks()[0].id);
  expect(agents.find(({ id }) => id === 'old').obstacles).toMatchObject([
    { text: expect.stringContaining('lower version') },
  ]);
});
