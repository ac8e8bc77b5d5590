/** Lists, counts, summaries and bulk changes give the same answers, whether idle tasks are in memory or cold rows. */
import { expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { defineActor, defineWorkflow } from '../../src/index.ts';
import { defineMachine } from '../../src/machines/index.ts';
import { times } from '../simulation/support/request-fleet.ts';
import { MINUTE, SECOND, smallSettings, valueFleet } from '../simulation/support/value-fleet.ts';
import { fewProbes } from '../simulation/support/idle.ts';
import { lenient } from '../support/lenient.ts';
import { QueriesStage } from '../unit/support/queries-fixture.ts';
import { eagerlyCold } from './support/eager.ts';

const device = defineActor('device', {
  state: () => ({ model: null, firmware: 0, notes: 0 }),
  index: {
    model: ({ model }) => model,
    firmware: ({ firmware }) => (firmware === 7 ? NaN : firmware),
    isNew: ({ firmware }) => firmware > 3,
  },
  methods: {
    set: ({ state }, values) => void Object.assign(state, values),
    note: ({ state }) => (state.notes += 1),
  },
});
const order = defineWorkflow('order', lenient);
const toggled = (event) => ({ initial: 'off', states: { off: { on: { [event]: 'on' } }, on: {} } });
const lamp = defineMachine(
  'lamp',
  createMachine({ type: 'parallel', states: { power: toggled('power'), net: toggled('link') } }),
);
const handlers = [
  device.handle(),
  lamp.handle(),
  order.handle(async ({ payload }, { receive }) => {
    if (payload?.ends !== true) await receive(payload === null ? 'pack' : `approve-${payload.number}`);
  }),
];
const [DEVICES, ORDERS, LAMPS] = [12, 9, 4];
const models = ['X', 'Ü😀', null, 5];

/** Its tasks are in memory until `cool` gives it a leader that makes rows of them. */
async function idleFleet() {
  const stage = await valueFleet({ machines: handlers, skipsIdleTime: true });
  const { fleet, pass, state } = stage;
  const marks = [];
  for (const number of times(DEVICES)) {
    const values = { model: models[number % 4], firmware: number === 5 ? 2.5 : number };
    await fleet.actor(device, `dévice-${(number * 5) % DEVICES}`).call('set', values);
    if (number < ORDERS)
      await fleet.submit(
        order,
        number % 3 === 0 ? null : { number, ends: number === 4, word: `Word${number}` },
        {
          ...(number % 2 === 0 && { name: `order-${number}`, tags: ['even', `own:${number}`] }),
          ...(number % 3 === 1 && { group: `tenant:${number % 2}`, target: `Shop ${number}` }),
        },
      );
    if (number < LAMPS) await fleet.named(lamp, `lamp-${number}`).send({ type: 'power' }, { orStart: null });
    await pass(SECOND);
    marks.push(state.at);
  }
  await fleet.named(lamp, 'lamp-1').send({ type: 'link' });
  await fleet.submit({ type: 'unhandled', tags: ['even'] });
  await pass(SECOND);
  const untilCold = async (count = DEVICES + ORDERS - 1 + LAMPS) => {
    for (let i = 0; i < 100 && state.coldTasks < count; i += 1) await pass(500);
    expect(state.coldTasks).toBe(count);
  };
  const cool = async () => {
    stage.hostOf('ada').crash();
    await stage.join('ada', { settings: { ...smallSettings, ...fewProbes, ...eagerlyCold } });
    await untilCold();
  };
  return { ...stage, marks, cool, untilCold };
}

function filtersFor(marks) {
  const type = 'device';
  return [
    {},
    ...['open', 'suspended', 'completed', 'pending'].map((status) => ({ status })),
    ...['device', 'order', 'lamp', 'other'].map((each) => ({ type: each })),
    ...[
      { model: 'X' },
      { model: 'Ü😀', isNew: true },
      { model: null },
      { model: { in: ['X', 5, 'Y'] } },
      { model: { gt: 1 } },
      { firmware: { gte: 2.5, lt: 9 } },
      { isNew: false, firmware: 2.5 },
    ].map((where) => ({ type, where })),
    { type, unindexed: true },
    { name: 'dévice-3' },
    { name: 'order-4' },
    { type: 'order', name: 'lamp-1' },
    { tag: 'even' },
    { tag: ['even', 'own:2'] },
    { tag: 'own:' },
    { group: 'tenant:1' },
    { group: 'tenant:*' },
    { text: 'shop 7' },
    { search: 'WORD5' },
    { search: 'vice-1' },
    { search: 'shop' },
    { error: 'any' },
    { agent: 'ada' },
    { triedOn: 'bob' },
    { step: 'approve-#' },
    { step: 'approve-2' },
    { step: 'pack' },
    { state: 'net' },
    { state: ['power.on', 'net.on'] },
    { onVersion: 1 },
    { startVersion: 2 },
    { since: marks[3], until: marks[8] },
    { enteredBefore: marks[2] },
    { state: 'power.on', enteredBefore: marks[2] },
    { state: 'net.on', enteredBefore: marks[2] },
    { unread: true },
  ];
}

async function pagesOf(fleet, query) {
  const pages = [await fleet.tasks(query)];
  while (pages.at(-1).next !== null)
    pages.push(await fleet.tasks({ ...query, skip: undefined, cursor: pages.at(-1).next }));
  return pages.map(({ tasks, total, unindexed, byType }) => ({
    tasks: tasks.map(({ id, name, index, payload }) => ({ id, name, index, payload })),
    total,
    unindexed,
    byType,
  }));
}

async function answersOf({ fleet, marks, state }) {
  const answers = {};
  const ask = async (what, query, answer) =>
    (answers[`${what} ${JSON.stringify(query)}`] = await answer(query));
  for (const filter of filtersFor(marks)) {
    await ask('list', { ...filter, limit: 20 }, (query) => pagesOf(fleet, query));
    if (filter.search !== undefined || filter.error !== undefined) continue;
    await ask('count', filter, (query) => fleet.countTasks(query));
    if (filter.status === undefined)
      await ask('cancel', { ...filter, all: true, dryRun: true }, async (query) => ({
        ...(await fleet.cancelMany(query)),
        before: 0,
      }));
  }
  for (const sort of [undefined, 'name', 'state', 'entered'])
    for (const more of [
      { order: 'newest', skip: 3, limit: 5 },
      { type: 'device', limit: 1 },
      { search: 'word' },
    ])
      await ask('sorted', { sort, ...more }, (query) => pagesOf(fleet, query));
  for (const by of ['model', 'firmware', 'isNew'])
    await ask('by', by, async () => {
      const { groups, ...counts } = await fleet.countTasks({ type: 'device' }, { by });
      return { ...counts, groups: groups.map((each) => JSON.stringify(each)).sort() };
    });
  // A replica has no directory.
  const queries = new QueriesStage().freshQueries(() => state);
  const { runs, attention } = queries.overview();
  const summaries = ['device', 'order'].map((type) => queries.type({ type }));
  return {
    ...answers,
    runs,
    attention: attention.map(({ code, text }) => [code, text]),
    charts: queries.statecharts({ type: 'lamp' }),
    open: queries
      .types()
      .types.map(({ type, open }) => `${type} ${open}`)
      .sort(),
    versions: summaries.map(({ total, versions }) => [
      total,
      versions.map(({ open, remaining }) => [open, remaining]),
    ]),
    steps: summaries[1].steps.map(({ step, waiting, oldestAt }) => `${step} ${waiting} ${oldestAt}`).sort(),
  };
}

test('every filter, order, count and summary gives the same answer for cold tasks', async () => {
  const stage = await idleFleet();
  const warm = await answersOf(stage);
  expect(stage.state.coldTasks).toBe(0);
  expect(warm['list {"type":"device","where":{"model":"X"},"limit":20}']).toMatchObject([
    { total: 3, unindexed: 1 },
  ]);
  await stage.cool();
  expect(await answersOf(stage)).toEqual(warm);
  expect(stage.events('archive.recalled')).toEqual([]);
});

test('a kept scan follows the tasks that are recalled, change and go cold again', async () => {
  const { fleet, cool, untilCold } = await idleFleet();
  await cool();
  const counts = async () => [
    (await fleet.tasks({ type: 'device', where: { model: 'X' } })).total,
    (await fleet.countTasks({ type: 'device' }, { by: 'model' })).groups.find(({ value }) => value === 'X')
      .count,
  ];
  expect(await counts()).toEqual([3, 3]);
  await fleet.actor(device, 'dévice-0').call('set', { model: 'Y' });
  expect(await counts()).toEqual([2, 2]);
  await Promise.all(
    [1, 2].map((number) => fleet.actor(device, `dévice-${number}`).call('set', { model: 'X' })),
  );
  expect(await counts()).toEqual([4, 4]);
  await untilCold();
  expect(await counts()).toEqual([4, 4]);
});

test('a bulk cancellation recalls the cold tasks that it selects, and no others', async () => {
  const { fleet, cool, events } = await idleFleet();
  await cool();
  const { tasks } = await fleet.tasks({ type: 'order', status: 'open', limit: 2 });
  expect(await fleet.cancelMany({ ids: tasks.map(({ id }) => id), dryRun: true })).toMatchObject({
    count: 2,
  });
  expect(await fleet.cancelMany({ status: 'suspended' })).toMatchObject({
    count: ORDERS - 1 + LAMPS,
    skippedActors: DEVICES,
  });
  expect(events('archive.recalled')).toHaveLength(ORDERS - 1 + LAMPS);
  const chosen = { type: 'device', where: { model: 'X' }, force: true };
  await expect(fleet.cancelMany(chosen)).rejects.toMatchObject({ code: 'CONFLICT' });
  expect(await fleet.cancelMany({ ...chosen, skipUnindexed: true })).toMatchObject({
    count: 3,
    unindexed: 1,
  });
  expect(await fleet.countTasks({ type: 'device', status: 'open' })).toMatchObject({ total: DEVICES - 3 });
});

test('sendMany gives each cold task one message, also in several calls', async () => {
  const { fleet, cool, untilCold, pass } = await idleFleet();
  await cool();
  const send = (options) =>
    fleet.sendMany(
      { type: device, where: { isNew: true } },
      { type: 'note' },
      { skipUnindexed: true, ...options },
    );
  expect(await send({ dryRun: true })).toMatchObject({ count: 6, unindexed: 1 });
  expect(await send({ idempotencyKey: 'once', limit: 2 })).toMatchObject({ count: 2 });
  await pass(SECOND);
  await untilCold();
  expect(await send({ idempotencyKey: 'once' })).toMatchObject({ count: 6 });
  await pass(SECOND);
  const states = await Promise.all(
    times(DEVICES).map((number) => fleet.actor(device, `dévice-${number}`).state()),
  );
  expect(states.map(({ notes }) => notes)).toEqual(
    states.map(({ firmware }) => Number(firmware > 3 && firmware !== 7)),
  );
});

test('a run that waits too long needs attention although it is cold', async () => {
  const { cool, state } = await idleFleet();
  await cool();
  const stage = new QueriesStage();
  stage.fleet.at = state.at + 61 * MINUTE;
  const { attention } = stage.freshQueries(() => state).overview();
  expect(attention.filter(({ code }) => code === 'stuck_runs').map(({ text }) => text)).toContain(
    '8 runs of `order` are still suspended',
  );
});
