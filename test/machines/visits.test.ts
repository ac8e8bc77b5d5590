/** What has fired or ended in a state stays so under other code, and only what that code adds begins. */
import { describe, expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { chartOf } from '../../src/lib/chart-graph.ts';
import { contextOf, count, machineOf, onlyChild, start, valueOf } from './support/driven.ts';
import { chartFor, ModelTask } from './support/model-task.ts';

const due = (state: object = {}, name = 'due') => ({
  initial: name,
  states: {
    [name]: {
      after: { 60: { actions: 'fee' } },
      invoke: { src: 'job' },
      on: { poke: {}, again: { target: name, reenter: true } },
      ...state,
    },
    other: { after: { 70: { actions: 'mail' } } },
  },
});
const actions = { actions: { fee: count, mail: count } };

/** Its timer has fired once, and its actor has ended. */
async function visited() {
  const task = await start(due(), {}, actions);
  task.now = 100;
  return task.endChild(onlyChild(task), { status: 'completed', result: 1 }).settle();
}

function deploy(task: ModelTask, config: object, settings: object = { version: 2 }) {
  task.chart = chartFor(machineOf(config, actions), settings);
  return task.send({ type: 'poke' }).settle();
}

const underWay = (task: ModelTask) => ({
  timers: task.stored.timers.map(({ at }) => at),
  actors: task.children.size,
});
const nothing = { timers: [], actors: 0 };

/** Makes it an instance that 0.9.0 has stored. */
function unrecorded(task: ModelTask, { hasChart }) {
  const { ended: _, ...stored } = task.stored;
  const timers = stored.timers.map(({ signature: _, ...timer }) => timer);
  task.text = JSON.stringify({ ...stored, timers });
  if (hasChart) task.shapes.set(1, JSON.stringify(chartOf(task.chart.machine)));
  return task;
}

describe.each([
  ['of this release', (task) => task],
  ['of 0.9.0', (task) => unrecorded(task, { hasChart: true })],
])('an instance %s', (_, storedBy) => {
  test('repeats nothing in a new version, until its state is entered again', async () => {
    const task = storedBy(await visited());
    for (const version of [2, 3]) expect(underWay(await deploy(task, due(), { version }))).toEqual(nothing);
    expect(contextOf(task).n).toBe(1);
    expect(underWay(await task.send({ type: 'again' }).settle())).toEqual({ timers: [160], actors: 1 });
  });

  test('begins only the timer and the actor that the version adds', async () => {
    const more = {
      after: { 60: { actions: 'fee' }, 500: 'other' },
      invoke: [{ src: 'job' }, { src: 'vote', input: { type: 'ok' } }],
    };
    const task = await deploy(storedBy(await visited()), due(more));
    expect(underWay(task)).toEqual({ timers: [600], actors: 1 });
    expect(task.stored.actors.filter(({ end }) => end === undefined)).toMatchObject([{ src: 'vote' }]);
  });

  test('keeps what has fired in a state that migrate renames', async () => {
    const settings = { version: 2, migrate: () => ({ value: 'unpaid' }) };
    const task = await deploy(storedBy(await visited()), due({}, 'unpaid'), settings);
    expect([valueOf(task), underWay(task)]).toEqual(['unpaid', nothing]);
  });

  test('begins the timers of another state to which migrate moves it', async () => {
    const settings = { version: 2, migrate: () => ({ value: 'other' }) };
    expect(underWay(await deploy(storedBy(await visited()), due(), settings)).timers).toEqual([170]);
  });

  test('keeps a timer fired whose delay has changed', async () => {
    const task = await deploy(storedBy(await visited()), due({ after: { 90: { actions: 'fee' } } }));
    expect(underWay(task)).toEqual(nothing);
  });

  test('keeps the time of a running timer whose delay has changed', async () => {
    const task = storedBy(await start(due(), {}, actions));
    await deploy(task, due({ after: { 20: { actions: 'fee' } } }));
    expect(task.wakeAt).toBe(60);
    task.now = 60;
    expect(contextOf(await task.settle()).n).toBe(1);
  });
});

test('a changed delay needs no new version', async () => {
  const task = await deploy(await start(due(), {}, actions), due({ after: { 20: { actions: 'fee' } } }), {});
  task.now = 60;
  expect([task.wakeAt, contextOf(await task.settle()).n]).toEqual([60, 1]);
});

test('a timer with another delay and another action is another timer', async () => {
  const changed = due({ after: { 90: { actions: 'mail' } } });
  expect(underWay(await deploy(await visited(), changed)).timers).toEqual([190]);
  await expect(deploy(await start(due(), {}, actions), changed)).rejects.toMatchObject({
    code: 'MACHINE_CHANGED',
  });
});

test('an added timer begins at the next version, although the instance has met it in this one', async () => {
  const more = due({ after: { 60: { actions: 'fee' }, 500: 'other' } });
  const task = await deploy(await visited(), more, {});
  expect(underWay(task)).toEqual(nothing);
  expect(underWay(await deploy(task, more)).timers).toEqual([600]);
});

test('a version without the timer does not forget that it has fired', async () => {
  const task = await deploy(await visited(), due({ after: {}, invoke: [] }));
  task.isLowered = true;
  expect(underWay(await deploy(task, due(), {}))).toEqual(nothing);
});

test('without the chart of an instance of 0.9.0, nothing begins, and the log names it', async () => {
  const task = unrecorded(await visited(), { hasChart: false });
  await deploy(task, due({ after: { 60: { actions: 'fee' }, 500: 'other' } }));
  expect(underWay(task)).toEqual(nothing);
  expect(task.logs).toEqual([expect.stringContaining('after 500 in due')]);
});

test('a child machine repeats nothing either, and begins what is new', async () => {
  const treeOf = (after: object, version: number) => {
    const child = machineOf({ initial: 'due', states: { due: { after } } }, actions);
    return chartFor(createMachine({ invoke: { id: 'child', src: 'child' } }, { actors: { child } }), {
      version,
    });
  };
  const task = await new ModelTask(treeOf({ 60: { actions: 'fee' } }, 1)).settle();
  task.now = 100;
  await task.settle();
  task.chart = treeOf({ 60: { actions: 'fee' }, 500: { actions: 'mail' } }, 2);
  expect(underWay(await task.send({ type: 'poke' }).settle()).timers).toEqual([600]);
});

test.each([
  ['of this release', (task) => task],
  ['of 0.9.0', (task) => unrecorded(task, { hasChart: false })],
])(
  'an instance %s begins a new region once, and nothing else, without a new version',
  async (_, storedBy) => {
    const parallel = (regions) => ({
      initial: 'all',
      states: { all: { type: 'parallel', states: regions } },
    });
    const task = await start(parallel({ a: due() }), {}, actions);
    task.now = 100;
    await task.endChild(onlyChild(task), { status: 'completed', result: 1 }).settle();
    const newer = parallel({ a: due({ after: { 60: { actions: 'fee' }, 500: 'other' } }), b: due() });
    storedBy(task);
    for (const _ of [1, 2])
      expect(underWay(await deploy(task, newer, {}))).toEqual({ timers: [160], actors: 1 });
    await task.endChild(onlyChild(task), { status: 'completed', result: 1 }).settle();
    expect(underWay(await deploy(task, newer, {}))).toEqual({ timers: [160], actors: 0 });
  },
);
