/** What inherits a submitter. A simulated client has the name in its inbox prefix, which is not verified. */
import { expect, test } from 'vitest';
import { defineActor, defineTask, defineWorkflow } from '../../../src/index.ts';
import { simulateFleet } from '../../../src/simulation/index.ts';
import { archiveFleet } from '../../archive/support/fleet.ts';

const of = (name) => ({ name, isVerified: false });
const as = (world, name) => world.connectFleet({ inboxPrefix: `_INBOX_client.default.${name}` });
const who = defineTask('who');
const answering = who.handle(({ submitter }) => submitter?.name ?? null);

async function fleetWith(tasks, options = {}) {
  const world = simulateFleet({ seed: 1 });
  await world.joinFleet({ id: 'ada', tasks: [answering, ...tasks], ...options });
  return { world, alice: await as(world, 'alice'), bob: await as(world, 'bob') };
}

test('a handler, a view and a filter have it, and a repeat under a key keeps the first', async () => {
  const { world, alice, bob } = await fleetWith([]);
  const task = await alice.submit({ type: 'who', idempotencyKey: 'one' });
  expect((await bob.submit({ type: 'who', idempotencyKey: 'one' })).id).toBe(task.id);
  const anonymous = await (await world.connectFleet()).submit({ type: 'who' });
  expect([await task.result(), await anonymous.result()]).toEqual(['alice', null]);
  expect(await bob.task(anonymous.id)).not.toHaveProperty('submitter');
  expect((await bob.tasks({ submitter: 'alice' })).tasks).toMatchObject([
    { id: task.id, submitter: of('alice') },
  ]);
  expect((await bob.tasks({ submitter: 'bob' })).tasks).toEqual([]);
});

test('children, starts, votes, successors and failure hooks inherit it', async () => {
  const seen = {};
  const gated = defineTask('gated', { approval: { panel: ['judge'] } });
  const flow = defineWorkflow('flow');
  const run = async ({ payload, submitter }, { call, start, ask, continueAsNew }) => {
    if (payload === null) return continueAsNew(2);
    seen.successor = submitter;
    await call('child', gated.task());
    await start('start', who.task());
    await ask('ask', { type: 'ask', panel: ['judge'] });
    throw new Error('no');
  };
  const vote = ({ type, submitter }) => ((seen[type] = submitter), 'approve');
  const { world, alice } = await fleetWith(
    [
      gated.handle(() => null),
      flow.handle(run, { onFailure: ({ submitter }) => void (seen.hook = submitter) }),
    ],
    { capabilities: ['judge'], vote },
  );
  await alice.submit({ type: 'flow', maxRetries: 0 });
  await world.pass(10_000);
  expect(Object.values(seen)).toEqual(Array(4).fill(of('alice')));
  const { tasks } = await alice.tasks({ submitter: 'alice' });
  expect(tasks.map(({ type }) => type)).toEqual(['flow', 'flow', 'gated', 'who', 'flow:failed']);
  expect(world.report().problems).toEqual([]);
});

test("a method and its children have the call's caller, and never the actor's first", async () => {
  const desk = defineActor('desk', {
    state: () => ({}),
    methods: { ask: async ({ submitter, call }) => [submitter?.name ?? null, await call('who', who.task())] },
  });
  const flow = defineWorkflow('flow').handle((_, { request }) =>
    request('ask', { type: desk, name: 'one' }, { type: 'ask' }),
  );
  const { world, alice, bob } = await fleetWith([desk.handle(), flow]);
  const answers = [];
  for (const fleet of [alice, bob, await world.connectFleet()])
    answers.push(await fleet.actor(desk, 'one').call('ask'));
  answers.push(await (await bob.submit({ type: 'flow' })).result());
  expect(answers).toEqual([
    ['alice', 'alice'],
    ['bob', 'bob'],
    [null, null],
    ['bob', 'bob'],
  ]);
});

test("the task that a message starts has its sender, and a schedule's task has none", async () => {
  const { world, alice } = await fleetWith([]);
  const { id } = await alice.named(who, 'one').send('hello', { orStart: null });
  expect(await alice.task(id)).toMatchObject({ submitter: of('alice') });
  await alice.schedule('often', { everyMs: 60_000, task: { type: 'who' } });
  await alice.runSchedule('often');
  await world.pass(61_000);
  const { tasks } = await alice.tasks({ schedule: 'often' });
  expect(tasks.map(({ submitter }) => submitter)).toEqual([undefined, undefined]);
});

test('the archive keeps it', async () => {
  const stage = await archiveFleet();
  const { fleet, order, place, archived } = stage;
  const task = await (await as(stage, 'alice')).submit(order, 1);
  await archived(task.id, await place(2));
  expect(await fleet.task(task.id)).toMatchObject({ submitter: of('alice') });
  expect((await fleet.tasks({ archived: true, submitter: 'alice' })).tasks).toMatchObject([{ id: task.id }]);
});
