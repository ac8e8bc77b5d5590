/** Transitions as events and in the history, in a simulated fleet. */
import { describe, expect, onTestFinished, test } from 'vitest';
import { assign, createActor, createMachine } from 'xstate';
import { planDeparture } from '../../src/domain/cold/departures.ts';
import { originalOf } from '../../src/domain/workflows/kept-transitions.ts';
import { writeSegments } from '../../src/runtime/leader/values/plan-segments.ts';
import { decodeTrusted } from '../../src/wire/encoding/codec.ts';
import { logLimits } from '../../src/domain/values/logs.ts';
import { segmentsOf } from '../../src/domain/values/segments.ts';
import { defineActor, defineWorkflow } from '../../src/index.ts';
import { statePaths } from '../../src/lib/state-paths.ts';
import { defineMachine } from '../../src/machines/index.ts';
import { portsOf } from '../simulation/support/bus-fixture.ts';
import { valueFleet } from '../simulation/support/value-fleet.ts';

const chart = createMachine({
  type: 'parallel',
  context: { firmware: 1, beats: 0 },
  on: {
    beat: { actions: assign({ beats: ({ context }) => context.beats + 1 }) },
    flash: { actions: assign({ firmware: ({ event }) => event.firmware }) },
  },
  states: {
    work: {
      initial: 'idle',
      states: { idle: { on: { flip: 'faulted' } }, faulted: { on: { flip: 'idle' } } },
    },
    link: {},
  },
});
const [idle, faulted] = [
  ['work.idle', 'link'],
  ['work.faulted', 'link'],
];
const index = { firmware: ({ context }) => context.firmware };
const charger = defineMachine('ev.charger', chart, { index, publish: true });
const quiet = defineMachine('quiet', chart);
const tank = defineActor('tank', {
  state: () => ({ level: 0 }),
  methods: { fill: ({ state }, by) => void (state.level += by) },
  index: { isFull: ({ level }) => level >= 10 },
  publish: true,
});
const order = defineWorkflow('order', { index: { stage: () => 'new' } });
const handlers = [
  charger.handle(),
  quiet.handle(),
  tank.handle(),
  order.handle(async (_, { index, receive }) => {
    await receive('payment');
    index({ stage: 'paid' });
  }),
];

async function start(settings = {}) {
  const simulation = await valueFleet({ machines: handlers, settings, skipsIdleTime: true });
  const { fleet, state } = simulation;
  const [heard, published, warnings] = [[], [], []];
  const log = { debug() {}, info() {}, warn: (...line) => warnings.push(line), error() {} };
  const listener = await simulation.connectFleet({ log });
  listener.onEvent(
    '>',
    (item, kind, { sequence }) => kind === 'task.transitioned' && heard.push({ sequence, ...item }),
  );
  portsOf(simulation.world, 'nats').bus.subscribe(
    'conclave.default.event.task.transitioned.>',
    ({ subject, data }) => published.push({ subject, ...JSON.parse(Buffer.from(data).toString()) }),
  );
  await simulation.pass(1_000);
  /** The recipient takes all of them in as few batches as it can. */
  const atOnce = async (type, send) => {
    await fleet.pause(`type:${type.type}`);
    await send();
    await fleet.resume(`type:${type.type}`);
    await simulation.pass(2_000);
  };
  const sendAll = (type, name, events) =>
    atOnce(type, () =>
      Promise.all(events.map((event) => fleet.named(type, name).send(event, { orStart: null }))),
    );
  /** How many copies of transitions the fleet keeps. */
  const copies = () =>
    [...state.tasks.values()]
      .flatMap((task) => segmentsOf(task, 'transitions'))
      .reduce((sum, { count }) => sum + count, 0);
  return { ...simulation, copies, heard, published, warnings, atOnce, sendAll };
}

const times = (count, type) => Array.from({ length: count }, () => ({ type }));
const large = (count, type) => times(count, type).map((each) => ({ ...each, text: 'x'.repeat(1_000) }));
const change = ({ from, to, formerIndex, index }) => [from, to, formerIndex, index];

async function everything(instance, options) {
  const entries = [];
  for (let cursor; ;) {
    const page = await instance.history({ limit: 500, ...options, cursor });
    entries.push(...page.entries);
    if (page.next === null) return entries;
    cursor = page.next;
  }
}

describe('task.transitioned', () => {
  test('tells each change of state or index within one batch, and no other event', async () => {
    const { sendAll, heard } = await start();
    const flash = (firmware) => ({ type: 'flash', firmware });
    const [beat, flip] = [{ type: 'beat' }, { type: 'flip' }];
    await sendAll(charger, 'c1', [beat, flip, beat, flash(2), flash(2), flip, flash(1), { type: 'unknown' }]);
    const [one, two] = [{ firmware: 1 }, { firmware: 2 }];
    expect(heard.map(change)).toEqual([
      [[], idle, null, one],
      [idle, faulted, one, one],
      [faulted, faulted, one, two],
      [faulted, idle, two, two],
      [idle, idle, two, one],
    ]);
    expect(new Set(heard.map(({ sequence }) => sequence)).size).toBe(1);
    expect(heard[0]).toMatchObject({ type: 'ev.charger', name: 'c1', agent: 'ada' });
    await sendAll(charger, 'c1', times(200, 'beat'));
    expect(heard).toHaveLength(5);
  });

  test('follows a live actor through random events in random batches, as does the history', async () => {
    const { sendAll, heard, fleet } = await start();
    let seed = 7;
    const random = (below) => (seed = (seed * 48_271) % 2_147_483_647) % below;
    const live = createActor(chart).start();
    const placeOf = ({ value, context }) => [statePaths(value), { firmware: context.firmware }];
    const places = [placeOf(live.getSnapshot())];
    for (let batch = 0; batch < 25; batch += 1) {
      const events = Array.from({ length: 1 + random(12) }, () => ({
        type: ['beat', 'flip', 'flash'][random(3)],
        firmware: random(3),
      }));
      for (const event of events) {
        live.send(event);
        const place = placeOf(live.getSnapshot());
        if (JSON.stringify(place) !== JSON.stringify(places.at(-1))) places.push(place);
      }
      await sendAll(charger, 'c1', events);
    }
    expect(heard.map(({ to, index }) => [to, index])).toEqual(places);
    expect(heard.slice(1).map(({ from, formerIndex }) => [from, formerIndex])).toEqual(places.slice(0, -1));
    const listed = await everything(fleet.named(charger, 'c1'), {
      transitions: true,
      order: 'oldest',
      limit: 7,
    });
    expect(listed.map(({ to }) => to)).toEqual(places.map(([states]) => states));
  });

  test('tells each call that changes the index of an actor, and a change of the index of a workflow', async () => {
    const { atOnce, heard, published, fleet, pass } = await start();
    const one = fleet.actor(tank, 't1');
    await atOnce(tank, () => Promise.all([4, 7, 1, -9, 0].map((by) => one.send('fill', by))));
    expect(heard.map(({ formerIndex, index }) => [formerIndex, index])).toEqual([
      [null, { isFull: false }],
      [{ isFull: false }, { isFull: true }],
      [{ isFull: true }, { isFull: false }],
    ]);
    expect(published).toHaveLength(3);
    expect((await one.history({ transitions: true })).entries).toMatchObject([
      { data: { argument: -9 }, changed: { isFull: false } },
      { data: { argument: 7 }, changed: { isFull: true } },
      { kind: 'start' },
    ]);
    const run = await fleet.submit(order, null);
    await pass(1_000);
    await run.send({});
    await pass(1_000);
    expect(heard.slice(3).map(({ index }) => index.stage)).toEqual(['new', 'paid']);
  });

  test('tells and publishes what a migration adds to an index', async () => {
    const { fleet, sendAll, published, join, agentOf, pass } = await start();
    await sendAll(quiet, 'q', times(1, 'beat'));
    await fleet.actor(tank, 't1').call('fill', 1);
    const [machine, actor] = [
      defineMachine('quiet', chart, { index, publish: true }),
      defineActor('tank', {
        state: () => ({ level: 0 }),
        methods: { fill() {} },
        index: { level: ({ level }) => level },
        publish: true,
      }),
    ];
    await agentOf('ada').leave();
    await join('bob', { tasks: [machine.handle(), actor.handle()] });
    published.length = 0;
    for (const type of [machine, actor]) await fleet.migrate(type);
    await pass(1_000);
    expect(published.map(({ items }) => change(items[0]))).toEqual([
      [idle, idle, null, { firmware: 1 }],
      [[], [], { isFull: false }, { level: 1 }],
    ]);
  });

  test('does not need the history', async () => {
    const { fleet, heard, sendAll } = await start();
    await fleet.submit(quiet, null, { name: 'q', keepHistory: false });
    await sendAll(quiet, 'q', times(2, 'flip'));
    expect(heard.map(({ to }) => to)).toEqual([idle, faulted, idle]);
  });

  test('goes to the subject of its task only with publish, and an SDK listener gets it once', async () => {
    const { sendAll, heard, published, warnings, fleet, pass } = await start();
    await sendAll(charger, 'a.b *>é', times(40, 'flip'));
    await sendAll(quiet, 'q', times(1, 'flip'));
    const { id } = await fleet.submit(charger, null);
    await pass(1_000);
    const subject = 'conclave.default.event.task.transitioned.ev%2Echarger';
    expect(published.map((each) => each.subject)).toEqual([
      ...Array.from({ length: 41 }, () => `${subject}.a%2Eb%20%2A%3E%C3%A9`),
      `${subject}.${id}`,
    ]);
    expect(published[1]).toMatchObject({
      kind: 'task.transitioned',
      items: [{ name: 'a.b *>é', from: idle, to: faulted }],
    });
    expect([heard.length, warnings]).toEqual([44, []]);
  });

  test('is not written in the previous format, where the history is searched all the same', async () => {
    const { sendAll, heard, published, fleet, copies } = await start({ formatMax: 10 });
    await sendAll(charger, 'c1', [{ type: 'flip' }, ...large(300, 'beat')]);
    expect([heard, published]).toEqual([[], []]);
    const instance = fleet.named(charger, 'c1');
    expect((await everything(instance, { transitions: true })).map(({ number }) => number)).toEqual([2, 1]);
    expect(copies()).toBe(0);
  });

  test('publish is refused for an actor without an index', () => {
    expect(() => defineActor('a', { state: () => ({}), methods: { a() {} }, publish: true })).toThrow(
      expect.objectContaining({ code: 'INVALID', fields: [expect.objectContaining({ field: 'publish' })] }),
    );
  });
});

describe('a history of transitions', () => {
  /** A lower limit and large events reach the end of a log quickly. */
  function keep(kind, keptItems) {
    const { keptItems: usual } = logLimits[kind];
    logLimits[kind].keptItems = keptItems;
    onTestFinished(() => void (logLimits[kind].keptItems = usual));
  }

  test('keeps faults that heartbeats have pushed out of the history, through a fail-over', async () => {
    keep('history', 200);
    const { sendAll, fleet, pass, join, hostOf } = await start();
    const numbers = [1];
    let total = 1;
    for (const beats of [10, 300, 0, 400, 250, 3]) {
      await sendAll(quiet, 'q', [{ type: 'flip', code: total }, ...large(beats, 'beat')]);
      numbers.push(total + 1);
      total += 1 + beats;
    }
    await join('bob');
    await pass(10_000);
    const instance = fleet.named(quiet, 'q');
    const check = async () => {
      expect((await instance.history()).first).toBeGreaterThan(numbers[2]);
      for (const limit of [1, 4, 500]) {
        const oldestFirst = await everything(instance, { transitions: true, order: 'oldest', limit });
        expect(oldestFirst.map(({ number }) => number)).toEqual(numbers);
        expect(oldestFirst[1]).toMatchObject({ data: { code: 1 }, from: idle, to: faulted });
        expect(await everything(instance, { transitions: true, limit })).toEqual(oldestFirst.toReversed());
      }
    };
    await check();
    hostOf('ada').crash();
    await check();
  });

  test('keeps each copy once after the task has been a row of the archive, whose logs are in their tails', () => {
    const items = Array.from(
      { length: 600 },
      (_, i) => `[0,"event","e",["a"],${i % 250 === 0 ? '["b"]' : null}]\nnull`,
    );
    const logs = {
      history: { first: 0, items, bytes: 40_000 },
      transitions: { first: 0, items: [`0 ${items[0]}`, `250 ${items[250]}`], bytes: 100 },
    };
    const task = { spec: { id: 'a' }, logs };
    const plan = planDeparture({ format: 11 }, task, { isCooling: false });
    const written = [];
    const add = (_, data) => (written.push(decodeTrusted(data)), []);
    const { segments } = writeSegments(plan, new Map(), { add });
    expect(segments[1]).toMatchObject({ kind: 'transitions', first: 0, count: 3, upTo: 600 });
    expect(written[1].map((copy) => originalOf(copy).number)).toEqual([0, 250, 500]);
  });

  test('lists all that the history still has, and keeps a bounded number of copies', async () => {
    keep('transitions', 100);
    const { sendAll, fleet, copies } = await start();
    for (let i = 0; i < 3; i += 1) await sendAll(quiet, 'q', large(280, 'flip'));
    const all = Array.from({ length: 841 }, (_, i) => i + 1);
    for (const order of ['oldest', 'newest']) {
      const listed = await everything(fleet.named(quiet, 'q'), { transitions: true, order, preview: 0 });
      expect(listed.map(({ number }) => number)).toEqual(order === 'oldest' ? all : all.toReversed());
    }
    expect(copies()).toBeGreaterThanOrEqual(100);
    expect(copies()).toBeLessThan(400);
  });
});
