/** Large values in workflows, messages, statecharts, schedules and approvals, and the limits of a long workflow. */
import { createHash } from 'node:crypto';
import { describe, expect, test } from 'vitest';
import { assign, createMachine, fromPromise, sendTo, setup } from 'xstate';
import { z } from 'zod';
import type { Handler } from '../../../src/index.ts';
import { defineMachine, named } from '../../../src/machines/index.ts';
import { workflowOf } from '../../../src/runtime/agent/workflows/workflow-attempt.ts';
import { simulateFleet } from '../../../src/simulation/index.ts';
import { MINUTE, SECOND, textOf, valueFleet } from '../support/value-fleet.ts';
import { seedsOf } from '../../support/sample.ts';

/** Above the size of a saved value that stays in the ledger. */
const huge = textOf(280_000, 'huge');
const big = textOf(50_000);
const settings = { valueStreamBytesMax: 20_000_000 };
const hashOf = (value: unknown): string =>
  createHash('sha256').update(JSON.stringify(value)).digest('base64url');

describe('a workflow', () => {
  test('saves a large step once, and another agent continues with it', async () => {
    let runs = 0;
    const flow: Handler = async (_, { step, save, receive }) => {
      const page = await step('page', () => ((runs += 1), huge));
      await save('copy', [page]);
      await receive('go');
      return page === huge;
    };
    const { fleet, world, pass, state } = await valueFleet({
      ids: ['ada', 'bob'],
      settings,
      tasks: { flow },
    });
    const task = await fleet.submit({ type: 'flow' });
    await pass(2 * SECOND);
    const { saved } = await fleet.workflow(task.id);
    expect(saved[0]).toMatchObject({ name: 'page', value: null, preview: { hash: hashOf(huge) } });
    expect((await fleet.workflow(task.id, { value: 'copy' })).saved[0]?.value).toEqual([huge]);
    world.host((await fleet.task(task.id)).attempts[0]?.agent ?? '').crash();
    await task.send('go');
    expect([await task.result(), runs]).toEqual([true, 1]);
    expect(state.bytes.kept).toBeLessThan(10_000);
  });

  test('releases a value that it overwrites, and all when it is dropped', async () => {
    const flow: Handler = async (_, { save, receive }) => {
      for (const salt of [1, 2, 3]) await save('latest', textOf(280_000, salt));
      await receive('go');
    };
    const { fleet, pass, state, shelf } = await valueFleet({ settings, tasks: { flow } });
    const task = await fleet.submit({ type: 'flow', keepMs: MINUTE });
    await pass(2 * SECOND);
    expect([...state.values.keys()]).toEqual([hashOf(textOf(280_000, 3))]);
    await task.send(null);
    await pass(4 * MINUTE);
    expect([state.values.size, shelf.bytes]).toEqual([0, 0]);
  });

  test('passes large values to children, started tasks and its successor, and gets large results', async () => {
    const flow: Handler = async ({ payload }, { call, start, continueAsNew }) => {
      if (payload !== null) return payload;
      const both = await call('both', [
        { type: 'echo', payload: big },
        { type: 'echo', payload: huge },
      ]);
      const { id } = await start('alone', { type: 'length', payload: big });
      return continueAsNew({ same: JSON.stringify(both) === JSON.stringify([big, huge]), id, big });
    };
    const { fleet } = await valueFleet({ settings, tasks: { flow } });
    const result = (await (await fleet.submit({ type: 'flow' })).result()) as { id: string };
    expect(result).toMatchObject({ same: true, big });
    expect(await fleet.handle(result.id).result()).toBe(big.length);
  });

  test('uploads values that each fit into an entry, but not together', async () => {
    const flow: Handler = (_, context) =>
      workflowOf(context).commit({
        values: [1, 2, 3, 4, 5].map((i) => ({ name: `v${i}`, value: textOf(7_500, i) })),
      });
    const { fleet, state } = await valueFleet({ tasks: { flow } });
    await (await fleet.submit({ type: 'flow' })).result();
    expect(state.values.size).toBe(5);
  });

  test('fails with the limit if a step returns more', async () => {
    const flow: Handler = (_, { step }) => step('page', () => textOf(400_000));
    const { fleet } = await valueFleet({ tasks: { flow } });
    const { error } = await (await fleet.submit({ type: 'flow' })).outcome();
    expect(error).toMatchObject({
      code: 'TOO_LARGE',
      message: expect.stringContaining('the limit is 300000'),
    });
  });

  test('waits while a saved value is damaged', async () => {
    const flow: Handler = async (_, { step, receive }) =>
      [await step('page', () => huge), await receive('go')].length;
    const { fleet, pass, shelf, world, checks } = await valueFleet({
      ids: ['ada', 'bob'],
      settings,
      tasks: { flow },
    });
    const task = await fleet.submit({ type: 'flow', maxRetries: 0 });
    await pass(2 * SECOND);
    checks.isDamaged = true;
    shelf.contents?.messages.get(2)?.fill(32, 0, 8);
    world.host((await fleet.task(task.id)).attempts[0]?.agent ?? '').crash();
    await task.send('go');
    await pass(30 * SECOND);
    expect((await fleet.explain(task.id)).text).toContain('does not match its digest');
  });
});

test.each(seedsOf({ large: 3, small: 1 }))(
  'every value reads back while leaders die and the stream is compacted (seed %i)',
  async (seed) => {
    const flow: Handler = async ({ payload }, { step, receive, call, sleep }) => {
      const page = await step('page', () => `${String(payload)}!`);
      const file = await receive('file');
      const copy = await call('copy', { type: 'echo', payload: [page, file] });
      await sleep('rest', 5 * SECOND);
      return hashOf(copy);
    };
    const { fleet, world, pass, join, state, shelf } = await valueFleet({
      ids: ['ada', 'bob', 'cy'],
      seed,
      settings: { valueStreamBytesMax: 4_000_000, snapshotLookMs: 200, valueGraceMs: SECOND },
      tasks: { flow },
    });
    const runs = [0, 1, 2].map(async (i) => {
      const [payload, file] = [textOf(40_000, i), textOf(70_000, `file ${i}`)];
      const task = await fleet.submit({ type: 'flow', payload, maxRetries: 20, keepMs: MINUTE });
      await task.send(file);
      return (await task.result()) === hashOf([`${payload}!`, file]);
    });
    for (let round = 0; round < 4; round += 1) {
      await pass(4 * seed + 9 * round);
      const { leader } = await fleet.status();
      world.host(leader ?? '').crash();
      await join(leader ?? '');
    }
    expect(await Promise.all(runs)).toEqual([true, true, true]);
    for (const { id } of (await fleet.tasks({ type: 'echo' })).tasks) await fleet.delete(id);
    await pass(2 * MINUTE);
    expect([state.values.size, shelf.bytes]).toEqual([0, 0]);
  },
);

describe('a large message', () => {
  const inbox: Handler = async ({ payload }, { receive }) => {
    const seen: unknown[] = [payload];
    for (let i = 0; i < 3; i += 1) seen.push(await receive(`m${i}`));
    return seen.map(hashOf);
  };

  test('is not overtaken by later ones, starts its task, and is stored once under a key', async () => {
    const { fleet } = await valueFleet({ settings, tasks: { inbox } });
    const box = fleet.named('inbox', 'mine');
    const first = () => box.send(huge, { orStart: big, idempotencyKey: 'k' });
    const receipts = await Promise.all([first(), box.send('small'), first(), box.send({ big })]);
    expect(receipts.map(({ number }) => number)).toEqual([1, 2, 1, 3]);
    expect(await box.result()).toEqual([big, huge, 'small', { big }].map(hashOf));
  });

  test('wakes a task by its type, counts against no mailbox, and is not uploaded again when it is read', async () => {
    const flow: Handler = async (_, { receive, sleep }) => {
      const file = await receive('file', { type: 'file' });
      await sleep('rest', MINUTE);
      return hashOf(file);
    };
    const { fleet, shelf } = await valueFleet({ settings, tasks: { flow } });
    const task = await fleet.submit({ type: 'flow' });
    for (let i = 0; i < 5; i += 1) await task.send({ type: 'other', i, huge });
    await task.send({ type: 'file', huge });
    const { bytes } = shelf;
    expect(await task.result()).toBe(hashOf({ type: 'file', huge }));
    expect(shelf.bytes).toBeLessThan(bytes + 100_000);
  });

  test('goes from one task to another, and on to a successor and to the next task of the name', async () => {
    const sender: Handler = (_, { send }) => send('file', { type: 'relay', name: 'r', orStart: big }, huge);
    const relay: Handler = async ({ payload }, { sleep, receive, continueAsNew }) => {
      if (payload === 'successor') return null;
      if (payload === big) return hashOf(await receive('file'));
      await sleep('rest', MINUTE);
      return continueAsNew('successor');
    };
    const { fleet, pass } = await valueFleet({ settings, tasks: { sender, relay } });
    await fleet.submit({ type: 'relay', name: 'r' });
    await (await fleet.submit({ type: 'sender' })).result();
    await pass(2 * MINUTE);
    expect(await fleet.named('relay', 'r').result()).toBe(hashOf(huge));
  });

  test('waits in a backlog until a task has its name, or is released when none comes', async () => {
    const files = ['late', 'never'].map((name) =>
      sendTo(named('reader', name), { type: 'file', text: textOf(20_000, name) }),
    );
    const sender = defineMachine('sender', createMachine({ entry: files }));
    const reader: Handler = async (_, { receive }) => hashOf(await receive('file'));
    const { fleet, join, pass, state } = await valueFleet({ tasks: { reader } });
    await join('bob', { tasks: [sender.handle()] });
    await fleet.submit({ type: 'sender' });
    await pass(5 * SECOND);
    expect([state.backlogs.size, state.values.size]).toEqual([2, 2]);
    const task = await fleet.submit({ type: 'reader', name: 'late' });
    const hash = hashOf({ type: 'file', text: textOf(20_000, 'late') });
    expect(await task.result()).toBe(hash);
    await pass(2 * MINUTE);
    expect([...state.values.keys()]).toEqual([hash]);
  });

  test('is unread again after a retry from its wait', async () => {
    let isBroken = true;
    const flow: Handler = async (_, { receive, step }) => {
      const file = await receive('file');
      await step('note', () => 1);
      if (isBroken) throw new Error('broken');
      return hashOf(file);
    };
    const { fleet } = await valueFleet({ settings, tasks: { flow } });
    const task = await fleet.submit({ type: 'flow', maxRetries: 0 });
    await task.send(huge);
    expect((await task.outcome()).status).toBe('failed');
    isBroken = false;
    await fleet.retry(task.id, { from: 'file' });
    expect(await fleet.handle(task.id).result()).toBe(hashOf(huge));
  });

  test('keeps its task from an agent that has not announced the feature, also once the task is queued', async () => {
    const { ask, fleet, pass } = await valueFleet();
    await fleet.pause('type:old');
    const [large, small] = [await fleet.submit({ type: 'old' }), await fleet.submit({ type: 'old' })];
    for (const task of [large, small]) await task.send('first');
    await large.send(big);
    const profile = {
      capabilities: [],
      priority: 0,
      slots: 2,
      electable: false,
      labels: {},
      handles: ['old'],
    };
    await ask('agent.join.old', { kind: 'join', incarnation: 'one', profile });
    const beat = {
      incarnation: 'one',
      intervalMs: 10_000,
      running: [],
      reportsPending: 0,
      features: ['durable'],
    };
    await ask('agent.heartbeat.old', beat);
    await fleet.resume('type:old');
    await pass(100);
    const attempts = [(await fleet.task(large.id)).attempt, (await fleet.task(small.id)).attempt];
    expect(attempts).toEqual([0, 1]);
  });

  test('takes its task back from such an agent if the assignment is still undelivered', async () => {
    const { ask, fleet, pass, world } = await valueFleet();
    // The first delivery gets no answer.
    world
      .host('old')
      .ports('default')
      .bus.subscribe('_conclave.default.inbox.old', () => undefined);
    const profile = {
      capabilities: [],
      priority: 0,
      slots: 1,
      electable: false,
      labels: {},
      handles: ['old'],
    };
    const beat = {
      incarnation: 'one',
      intervalMs: 10_000,
      running: [],
      reportsPending: 0,
      features: ['durable'],
    };
    await ask('agent.join.old', { kind: 'join', incarnation: 'one', profile });
    await ask('agent.heartbeat.old', beat);
    const task = await fleet.submit({ type: 'old' });
    await task.send(big);
    expect((await fleet.task(task.id)).status).toBe('assigned');
    await ask('agent.heartbeat.old', beat);
    await pass(100);
    expect(await fleet.task(task.id)).toMatchObject({ status: 'pending', attempt: 1 });
  });

  test('is read only by task and hash on the subject of workflows, and a plain read gets its preview', async () => {
    const { fleet, ask } = await valueFleet({ settings });
    const [task, other] = [await fleet.submit({ type: 'nobody' }), await fleet.submit({ type: 'nobody' })];
    await task.send(big);
    const read = (subject: string, id: string) =>
      ask(
        subject,
        { task: id, field: 'workflow', hash: hashOf(big), offset: 0 },
        { 'Conclave-Value': 'read' },
      );
    expect(Buffer.from((await read('api.workflow', task.id))['data'] ?? '', 'base64').toString()).toMatch(
      /^"0·é/,
    );
    expect(JSON.stringify(await read('api.workflow', other.id))).toContain('CONFLICT');
    expect(JSON.stringify(await read('api.task', task.id))).toContain('INVALID');
    expect(await ask('api.workflow', { id: task.id, message: 1 })).toMatchObject({
      messages: [{ preview: { hash: hashOf(big) } }],
    });
  });
});

describe('a statechart', () => {
  const machine = setup({
    types: { context: {} as { text: string }, events: {} as { type: 'add'; text: string } | { type: 'end' } },
    actors: { twice: fromPromise(({ input }: { input: string }) => Promise.resolve(`${input}!`)) },
  }).createMachine({
    context: { text: '' },
    initial: 'open',
    states: {
      open: { on: { add: { actions: assign({ text: ({ event }) => event.text }) }, end: 'working' } },
      working: {
        invoke: {
          src: 'twice',
          input: ({ context }) => context.text,
          onDone: { target: 'done', actions: assign({ text: ({ event }) => event.output }) },
        },
      },
      done: { type: 'final' },
    },
    output: ({ context }) => context.text,
  });

  test('that has not started is checked with its large input', async () => {
    const { fleet } = await valueFleet();
    const type = defineMachine('unhandled', machine, { input: z.string() });
    await fleet.submit(type, big);
    expect(await fleet.check(type)).toMatchObject({ checked: 1, stuck: 0 });
  });

  test('takes large events, keeps a large state, and gives it to actors and readers', async () => {
    const notes = defineMachine('notes', machine);
    const { fleet, join, pass } = await valueFleet({ settings });
    await join('bob', { tasks: [notes.handle()] });
    const instance = fleet.named(notes, 'mine');
    const seen: number[] = [];
    instance.subscribe(({ context }) => seen.push(context.text.length));
    expect((await instance.request({ type: 'add', text: huge }, { orStart: null })).context.text).toBe(huge);
    expect((await instance.snapshot()).context.text).toBe(huge);
    await instance.send({ type: 'end' });
    expect(await instance.result()).toBe(`${huge}!`);
    await pass(SECOND);
    expect([...new Set(seen)].filter(Boolean)).toEqual([huge.length, huge.length + 1]);
  });
});

test('a schedule holds its large payload until it is replaced or removed', async () => {
  const { fleet, state } = await valueFleet();
  const set = (payload: string) =>
    fleet.schedule('nightly', { everyMs: 60 * MINUTE, task: { type: 'length', payload } });
  await set(textOf(50_000, 'first'));
  await set(big);
  expect([...state.values.keys()]).toEqual([hashOf(big)]);
  expect((await fleet.schedules({ name: 'nightly' }))[0]?.task?.payload).toBe(big);
  const run = await fleet.runSchedule('nightly');
  expect(await run.result()).toBe(big.length);
  await fleet.schedule('nightly', null);
  expect([...(state.values.get(hashOf(big))?.holders ?? [])]).toEqual([run.id]);
});

test('a voter judges the whole payload of a task that needs approval', async () => {
  const { fleet, join } = await valueFleet({ ids: [] });
  await join('ada', { vote: ({ data }) => (data.payload === big ? 'approve' : 'reject') });
  expect(await (await fleet.submit({ type: 'length', payload: big, approval: {} })).result()).toBe(
    big.length,
  );
});

describe('a long workflow', () => {
  test('opens the value stream when it outgrows what a fleet keeps without one', async () => {
    const { joinFleet, connectFleet } = simulateFleet({ seed: 1 });
    const flow: Handler = async (_, { step }) => {
      for (let i = 0; i < 70; i += 1) await step(`s${i}`, () => 'x'.repeat(250_000));
      return 'done';
    };
    await joinFleet({ id: 'ada', tasks: { flow } });
    expect(await (await (await connectFleet()).submit({ type: 'flow' })).result()).toBe('done');
  });

  test('gets the results of a wide fan-out, of which it keeps 2 MiB in memory', async () => {
    const { joinFleet, connectFleet, world } = simulateFleet({ seed: 1 });
    const flow: Handler = async (_, { call }) => {
      const pages = Array.from({ length: 100 }, (_page, payload) => ({ type: 'page', payload }));
      return ((await call('all', pages)) as string[]).every((page, i) => page === String(i).padEnd(40_000));
    };
    const page: Handler = ({ payload }) => String(payload).padEnd(40_000);
    await joinFleet({ id: 'ada', slots: 32, tasks: { flow, page } });
    const fleet = await connectFleet();
    expect(await (await fleet.submit({ type: 'flow' })).result()).toBe(true);
    // The first 52 results fit.
    expect(world.ledger('default').values.contents?.messages.size).toBeGreaterThanOrEqual(48);
  });
});
