/** The option `index`, and the filter `where`. */
import { describe, expect, test } from 'vitest';
import { assign, createMachine } from 'xstate';
import { FORMAT_FLOOR } from '../../../src/domain/base/format-table.ts';
import { defineTask, defineWorkflow } from '../../../src/index.ts';
import { defineMachine } from '../../../src/machines/index.ts';
import { archiveFleet } from '../../archive/support/fleet.ts';
import { QueriesStage } from '../../unit/support/queries-fixture.ts';
import { actorFleet, counterWith } from '../support/actor-fleet.ts';
import { MINUTE, SECOND, valueFleet } from '../support/value-fleet.ts';

const index = { count: ({ count }) => count, isOdd: ({ count }) => count % 2 === 1 };
const type = 'counter';
const names = ({ tasks }) => tasks.map(({ name }) => name);

describe('an actor', () => {
  test('is found by its latest values, and counted by a field', async () => {
    const { fleet, counter, one, two } = await actorFleet({}, { definition: { index } });
    await Promise.all([one.call('add', 3), two.call('add', 5)]);
    await one.call('add', 4);
    expect(await fleet.tasks({ type: counter, where: { count: { gt: 5 } } })).toMatchObject({
      tasks: [{ name: 'one', index: { count: 7, isOdd: true } }],
      total: 1,
      unindexed: 0,
    });
    expect(names(await fleet.tasks({ type, where: { count: 3 } }))).toEqual([]);
    expect(await fleet.countTasks({ type: counter }, { by: 'isOdd' })).toEqual({
      total: 2,
      unindexed: 0,
      groups: [{ value: true, count: 2 }],
    });
    expect((await fleet.types({ type })).types[0].index).toEqual(['count', 'isOdd']);
  });

  test('writes its index only when a value changes', async () => {
    const { one, events } = await actorFleet({}, { definition: { index: { isOdd: index.isOdd } } });
    for (const amount of [1, 2, 0, 1]) await one.call('add', amount);
    expect(events('task.saved').flatMap((each) => each.index?.values ?? [])).toEqual([
      { isOdd: true },
      { isOdd: false },
    ]);
  });

  test('writes no more bytes than one without an index, in a call that changes no indexed value', async () => {
    const bytesOfCall = async (definition) => {
      const { one, entries } = await actorFleet({}, { definition });
      await one.call('add');
      const before = entries.length;
      await one.call('add', 2);
      // The two runs differ in their times and random keys, but not in the lengths of those.
      const events = entries.slice(before).flatMap((entry) => entry.events);
      return JSON.stringify(events, (_, value) => (typeof value === 'number' ? 0 : value)).length;
    };
    expect(await bytesOfCall({ index: { isOdd: index.isOdd } })).toBe(await bytesOfCall({}));
    expect(await bytesOfCall({ index })).toBeGreaterThan(await bytesOfCall({}));
  });

  test('stays indexed during a call with steps', async () => {
    const slow = async ({ state, step, sleep }) => {
      state.count = await step('read', () => 9);
      await sleep('rest', MINUTE);
    };
    const { fleet, one, pass } = await actorFleet({ slow }, { definition: { index }, skipsIdleTime: true });
    await one.call('add');
    await one.send('slow');
    await pass(SECOND);
    expect(names(await fleet.tasks({ type, where: { count: 1 } }))).toEqual(['one']);
    await pass(2 * MINUTE);
    expect(names(await fleet.tasks({ type, where: { count: 9 } }))).toEqual(['one']);
  });

  test('keeps its state if a function fails, and is then unindexed and needs attention', async () => {
    const results = [
      () => JSON.parse('{'),
      () => undefined,
      () => 'x'.repeat(129),
      () => NaN,
      () => Promise.reject(new Error('no')),
    ];
    const odd = ({ count }) => (results[count - 1] ?? (() => null))();
    const { fleet, one, state } = await actorFleet({}, { definition: { index: { odd } } });
    const codes = () =>
      new QueriesStage()
        .freshQueries(() => state)
        .overview()
        .attention.map(({ code }) => code);
    for (const count of results.keys()) {
      expect(await one.call('add')).toBe(count + 1);
      expect(await fleet.tasks({ type, where: { odd: null } })).toMatchObject({ total: 0, unindexed: 1 });
    }
    expect((await fleet.tasks({ type, unindexed: true })).tasks[0].indexError).toContain('index.odd');
    expect(codes()).toEqual(['failed_indexes']);
    await one.call('add');
    expect(await fleet.tasks({ type, where: { odd: null } })).toMatchObject({ total: 1, unindexed: 0 });
    expect(codes()).toEqual([]);
  });

  test('is unindexed once code without the index has changed it, which stops a bulk change', async () => {
    const { fleet, counter, one, two, join, hostOf } = await actorFleet({}, { definition: { index } });
    await Promise.all([one.call('add'), two.call('add')]);
    hostOf('ada').crash();
    await join('ada', { tasks: [counterWith().handle()] });
    await one.call('add');
    const odd = { type: counter, where: { isOdd: true } };
    expect(await fleet.tasks(odd)).toMatchObject({ tasks: [{ name: 'two' }], unindexed: 1 });
    expect(await fleet.tasks({ ...odd, name: 'two' })).toMatchObject({ unindexed: 0 });
    expect(await fleet.cancelMany(odd, { force: true, dryRun: true })).toMatchObject({
      count: 1,
      unindexed: 1,
    });
    await expect(fleet.cancelMany(odd, { force: true })).rejects.toMatchObject({ code: 'CONFLICT' });
    expect(await fleet.cancelMany(odd, { force: true, skipUnindexed: true })).toMatchObject({
      count: 1,
      unindexed: 1,
    });
    expect(await one.call('add')).toBe(3);
  });

  test('is unindexed under another version, until that has run it', async () => {
    const { fleet, one, two, join } = await actorFleet({}, { definition: { index } });
    await Promise.all([one.call('add'), two.call('add')]);
    const next = counterWith({}, { version: 2, index: { count: ({ count }) => count * 100 } });
    await join('bob', { tasks: [next.handle()] });
    expect(await fleet.tasks({ type, where: { count: 1 } })).toMatchObject({ total: 0, unindexed: 2 });
    await fleet.actor(next, 'one').call('add', 0);
    expect(await fleet.tasks({ type, where: { count: 100 } })).toMatchObject({ total: 1, unindexed: 1 });
  });

  test('runs in the previous format, which stores no index', async () => {
    const { fleet, one, events } = await actorFleet(
      {},
      { definition: { index }, settings: { formatMax: FORMAT_FLOOR } },
    );
    expect(await one.call('add')).toBe(1);
    expect(events('task.saved').filter((each) => 'index' in each)).toEqual([]);
    await expect(fleet.tasks({ type, where: { count: 1 } })).rejects.toMatchObject({ code: 'CONFLICT' });
  });
});

test('a machine indexes its snapshot, with dates, also when it ends', async () => {
  const chart = createMachine({
    context: { seen: new Date(1_000) },
    initial: 'on',
    states: {
      on: { on: { off: { target: 'off', actions: assign({ seen: () => new Date(2_000) }) } } },
      off: { type: 'final' },
    },
  });
  const lamp = defineMachine('lamp', chart, {
    index: { seen: ({ context }) => context.seen, isOn: (snapshot) => snapshot.matches('on') },
  });
  const { fleet, pass } = await valueFleet({ machines: [lamp.handle()] });
  for (const name of ['a', 'b']) await fleet.submit(lamp, undefined, { name, tags: ['hall', name] });
  await fleet.named(lamp, 'b').send({ type: 'off' });
  await pass(SECOND);
  expect(names(await fleet.tasks({ type: lamp, where: { seen: new Date(1_000), isOn: true } }))).toEqual([
    'a',
  ]);
  expect(names(await fleet.tasks({ type: lamp, where: { seen: { gte: '1970-01-01T00:00:02Z' } } }))).toEqual([
    'b',
  ]);
  expect(names(await fleet.tasks({ tag: ['hall', 'b'] }))).toEqual(['b']);
});

describe('a workflow', () => {
  const order = defineWorkflow('order', {
    index: { customer: (payload) => payload.customer, stage: () => 'new' },
  });

  test('is found during its first step, and its handler changes a field', async () => {
    const gate = Promise.withResolvers();
    const handler = order.handle(async (_, { step, receive, index: set }) => {
      await step('charge', () => gate.promise);
      await Promise.all(['a', 'b', 'c'].map((name) => step(name, () => name)));
      set({ stage: 'paid' });
      await receive('shipped');
      set({ stage: 'done' });
    });
    const { fleet, pass, hostOf, join, events } = await valueFleet({ machines: [handler] });
    const run = await fleet.submit(order, { customer: 'c1' });
    const isAt = async (stage) =>
      (await fleet.countTasks({ type: order, where: { customer: 'c1', stage } })).total === 1;
    await pass(SECOND);
    expect(await isAt('new')).toBe(true);
    gate.resolve(null);
    await pass(SECOND);
    expect(await isAt('paid')).toBe(true);
    hostOf('ada').crash();
    await join('ada');
    await fleet.send(run.id, { type: 'shipped' });
    await run.result();
    expect(await isAt('done')).toBe(true);
    expect(
      events('task.saved').flatMap((each) => (each.index === undefined ? [] : each.index?.values.stage)),
    ).toEqual(['new', 'paid', 'done']);
  });

  test('is unindexed once code without the index has saved a step', async () => {
    const run = async (_, { step, receive }) => {
      await receive('go');
      await step('pack', () => 1);
      await receive('shipped');
    };
    const { fleet, pass, hostOf, join } = await valueFleet({ machines: [order.handle(run)] });
    const { id } = await fleet.submit(order, { customer: 'c1' });
    await fleet.submit(order, { customer: 'c2' });
    await pass(SECOND);
    hostOf('ada').crash();
    await join('ada', { tasks: [defineWorkflow('order').handle(run)] });
    await fleet.send(id, { type: 'go' });
    await pass(10 * SECOND);
    expect(await fleet.countTasks({ type: order, where: { stage: 'new' } })).toEqual({
      total: 1,
      unindexed: 1,
    });
  });

  test('is found and deleted in the archive', async () => {
    const sale = defineWorkflow('sale', { index: { customer: (payload) => payload.customer } });
    const { fleet, archived } = await archiveFleet({
      machines: [sale.handle((_, { step }) => step('pay', () => 1))],
    });
    const runs = await Promise.all(
      [{ customer: 'c1' }, { customer: 'c2' }, {}].map((payload) => fleet.submit(sale, payload)),
    );
    await Promise.all(runs.map((run) => run.result()));
    await archived(...runs.map(({ id }) => id));
    const filter = { type: sale, where: { customer: 'c2' } };
    expect(await fleet.tasks({ ...filter, archived: true })).toMatchObject({
      tasks: [{ id: runs[1].id }],
      unindexed: 1,
    });
    for (const dryRun of [true, false])
      expect(await fleet.deleteMany(filter, { dryRun })).toMatchObject({ count: 1, unindexed: 1 });
    expect((await fleet.tasks({ type: sale, archived: true })).tasks).toHaveLength(2);
  });

  test('cannot change an unknown field, or any inside a step', async () => {
    const handler = order.handle(async (_, { step, index: set }) => {
      const codeOf = (fields) => {
        try {
          set(fields);
          return null;
        } catch (error) {
          return error.code;
        }
      };
      return [codeOf({ other: 1 }), await step('inner', () => codeOf({ stage: 'x' }))];
    });
    const { fleet } = await valueFleet({ machines: [handler] });
    expect(await (await fleet.submit(order, { customer: 'c1' })).result()).toEqual(['INVALID', 'INVALID']);
  });
});

test('refuses a filter that could select the wrong tasks', async () => {
  const { fleet } = await actorFleet({}, { definition: { index } });
  const wrong = [
    {},
    { cuont: 1 },
    { count: undefined },
    { count: {} },
    { count: [1] },
    { count: { le: 1 } },
    { count: { lt: undefined } },
    { count: { lt: null } },
    { count: { in: 1 } },
  ];
  const filters = [
    ...wrong.map((where) => ({ type, where })),
    { where: { count: 1 } },
    { type: 'echo', unindexed: true },
    { tag: [] },
    { state: [] },
  ];
  for (const filter of filters)
    await expect(fleet.cancelMany(filter)).rejects.toMatchObject({ code: 'INVALID' });
  await expect(fleet.countTasks({ type }, { by: 'other' })).rejects.toMatchObject({ code: 'INVALID' });
});

test('refuses a malformed index', () => {
  const nine = Object.fromEntries(Array.from({ length: 9 }, (_, i) => [`f${i}`, () => i]));
  for (const wrong of [{}, nine, { a: 1 }, { 'a b': () => 1 }])
    expect(() => counterWith({}, { index: wrong })).toThrow(expect.objectContaining({ code: 'INVALID' }));
  expect(() => defineTask('plain', { index })).toThrow(expect.objectContaining({ code: 'INVALID' }));
});
