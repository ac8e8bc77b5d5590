/** Options that an old program may still have. Each is refused by name, since ignoring it could let a task run without its approval. */
import { describe, expect, test } from 'vitest';
import { createMachine } from 'xstate';
import {
  declareActor,
  defaultSettings,
  defineActor,
  defineTask,
  defineWorkflow,
} from '../../../src/index.ts';
import { defineMachine, fromTask, fromVote } from '../../../src/machines/index.ts';
import { simulateFleet } from '../../../src/simulation/index.ts';
import { MINUTE, stage } from '../support/workflow-stage.ts';

const naming = (field: string) => ({
  code: 'INVALID',
  fields: [expect.objectContaining({ field: expect.stringMatching(new RegExp(`(^|\\.)${field}$`)) })],
});
const failedFor = (field: string) => ({
  status: 'failed',
  error: { code: 'INVALID', message: expect.stringContaining(field) },
});
const attempted = async (run: () => unknown) => await run();

test.each([
  'answerWindowMs',
  'appendResignMs',
  'campaignBackoffMs',
  'campaignBackoffMsMax',
  'candidacyDelayMs',
  'claimWindowMs',
  'handoverPatienceMs',
  'inboxSilenceMs',
  'resendMs',
  'carefulBalance',
  'cleanupsWait',
  'unlistedAgentsResume',
])('the setting %s is refused for an agent and a client', async (name) => {
  const { joinFleet, connectFleet } = simulateFleet({ seed: 1 });
  const settings = { [name]: 1 };
  await expect(joinFleet({ id: 'ada', settings })).rejects.toMatchObject(naming(`settings.${name}`));
  await expect(connectFleet({ settings })).rejects.toMatchObject(naming(`settings.${name}`));
  expect(defaultSettings).not.toHaveProperty(name);
});

test("another function's option, and an inherited handler, are refused", async () => {
  const { joinFleet, connectFleet } = simulateFleet({ seed: 1 });
  await expect(connectFleet({ slots: 2 })).rejects.toMatchObject(naming('slots'));
  await expect(joinFleet({ id: 'ada', port: 80 })).rejects.toMatchObject(naming('port'));
  const tasks = Object.assign(Object.create({ wipe: () => null }), { scan: () => null });
  await expect(joinFleet({ id: 'ada', tasks })).rejects.toMatchObject(naming('tasks.wipe'));
});

describe('defaults.approval', () => {
  const defaults = { approval: { people: ['alice'] } };
  const refusal = naming('defaults.approval');

  test.each([
    ['defineTask', () => defineTask('wipe', { defaults })],
    ['defineWorkflow', () => defineWorkflow('wipe', { defaults })],
    ['defineActor', () => defineActor('wipe', { defaults, state: () => ({}), methods: {} })],
    ['declareActor', () => declareActor('wipe', { defaults, state: () => ({}), methods: {} })],
    ['defineMachine', () => defineMachine('wipe', createMachine({}), { defaults })],
  ])('is refused by %s', async (_, define) => {
    await expect(attempted(define)).rejects.toMatchObject(refusal);
  });

  test('from a function is refused wherever a task is made', async () => {
    const wipe = defineTask('wipe', { defaults: () => defaults });
    const machine = defineMachine('machine', createMachine({}), { defaults: () => defaults });
    const parent = defineMachine('parent', createMachine({ invoke: { src: fromTask(wipe) } }));
    const { fleet, outcome } = await stage([
      parent.handle(),
      { type: 'calls', handler: (_, { call }) => call('child', wipe.task(null)) },
      { type: 'sends', handler: (_, { send }) => send('go', { type: wipe, name: 'a', orStart: null }, 1) },
    ]);
    for (const run of [
      () => fleet.submit(wipe, null),
      () => fleet.submit(machine, null),
      () => fleet.submitMany(wipe, [null]),
      () => fleet.submitToEach(wipe, null),
      () => fleet.schedule('nightly', { everyMs: MINUTE, task: wipe.task(null) }),
      () => fleet.named(wipe, 'one').send('go', { orStart: null }),
    ])
      await expect(attempted(run)).rejects.toMatchObject(refusal);
    for (const type of ['parent', 'calls', 'sends'])
      expect(await outcome(type, { maxRetries: 0 })).toMatchObject(failedFor('defaults.approval'));
    expect((await fleet.tasks({ type: 'wipe' })).total).toBe(0);
  });
});

describe.each([
  ['approval.quorum', { quorum: 1 }],
  ['approval.voters', { voters: ['alice'] }],
])('%s', (field, approval) => {
  const task = { type: 'wipe', approval };

  test('is refused for a client', async () => {
    const { fleet } = await stage({ wipe: () => null });
    for (const run of [
      () => fleet.submit(task),
      () => fleet.submit(defineTask('wipe'), null, { approval }),
      () => fleet.submitToEach(task),
      () => fleet.schedule('nightly', { everyMs: MINUTE, task }),
      () => fleet.named('wipe', 'one').send('go', { orStart: null, startOptions: { approval } }),
      () => defineTask('wipe', { approval }),
    ])
      await expect(attempted(run)).rejects.toMatchObject(naming(field));
    await expect(fleet.submitMany([{ type: 'wipe' }, task])).rejects.toMatchObject(
      naming(`tasks.1.${field}`),
    );
    expect([(await fleet.tasks()).total, await fleet.schedules()]).toEqual([0, []]);
  });

  test('is refused for a workflow, a machine, an actor and the function of a type', async () => {
    const ran: string[] = [];
    const actor = defineActor('actor', {
      state: () => ({}),
      methods: { wipe: ({ call }) => call('child', task) },
    });
    const { fleet, outcome } = await stage([
      actor.handle(),
      defineWorkflow('calls').handle((_, { call }) => call('child', task)),
      defineWorkflow('starts').handle((_, { start }) => start('other', task)),
      defineMachine('machine', createMachine({ invoke: { src: fromTask('wipe', { approval }) } })).handle(),
      defineTask('guarded', { approval: () => approval }).handle(() => ran.push('guarded')),
    ]);
    for (const type of ['calls', 'starts', 'machine', 'guarded'])
      expect(await outcome(type, { maxRetries: 0 })).toMatchObject(failedFor(field));
    await expect(fleet.actor(actor, 'one').call('wipe')).rejects.toThrow(field);
    expect([(await fleet.tasks({ type: 'wipe' })).total, ran]).toEqual([0, []]);
  });
});

test("a client's setting quorum still applies to its approvals", async () => {
  const { connectFleet } = await stage({});
  const fleet = await connectFleet({ settings: { quorum: 0.9 } });
  const { id } = await fleet.submit({ type: 'wipe', approval: {} });
  expect(await fleet.proposal((await fleet.task(id)).proposal)).toMatchObject({ quorum: 0.9 });
});

test('the voters of a proposal are refused for a client, a workflow and a machine', async () => {
  const proposal = { type: 'deploy', voters: ['alice'] };
  const { fleet, outcome } = await stage([
    defineWorkflow('asks').handle((_, { ask }) => ask('may', proposal)),
    defineMachine('machine', createMachine({ invoke: { src: fromVote(), input: proposal } })).handle(),
  ]);
  await expect(fleet.propose(proposal)).rejects.toMatchObject(naming('voters'));
  await expect(fleet.openProposal(proposal)).rejects.toMatchObject(naming('voters'));
  for (const type of ['asks', 'machine'])
    expect(await outcome(type, { maxRetries: 0 })).toMatchObject(failedFor('voters'));
  expect((await fleet.proposals()).proposals).toEqual([]);
});
