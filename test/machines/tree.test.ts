/** Child machines and delayed events in one instance, compared with a live XState actor where that is possible. */
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import {
  assign,
  cancel,
  createActor,
  createMachine,
  forwardTo,
  fromTransition,
  raise,
  sendParent,
  sendTo,
  SimulatedClock,
  spawnChild,
  stopChild,
} from 'xstate';
import { boom, contextOf, count, machineOf, onlyChild, start, valueOf } from './support/driven.ts';
import { chartFor, ModelTask } from './support/model-task.ts';
import { restoredSnapshot } from '../../src/machines/restore.ts';

const machine = (config: any, actors: any = {}) => createMachine({ context: {}, ...config }, { actors });
const note = (pick: (args: any) => unknown) =>
  assign((args: any) => ({ notes: [...(args.context.notes ?? []), pick(args)] }));

/** Gives both the same events and waits, and compares the whole tree after each. Returns the last context. */
async function compared(root: any, inputs: (number | string | object)[]) {
  const view = ({ status, value, context, children = {}, output }: any): unknown => ({
    ...JSON.parse(JSON.stringify({ status, value, context, output }).replaceAll(/x:[\d.]+/g, 'x')),
    children: Object.values(children).map((child: any) => view(child.getSnapshot())),
  });
  const clock = new SimulatedClock();
  const live = createActor(root, { clock }).start();
  const task = await new ModelTask(chartFor(root)).settle();
  for (const input of [0, ...inputs]) {
    if (typeof input === 'number') {
      clock.increment(input);
      task.now += input;
    } else for (const each of [live, task]) each.send(typeof input === 'string' ? { type: input } : input);
    await task.settle();
    expect(view(restoredSnapshot(task.chart, task.stored, 'task-1')), JSON.stringify(input)).toEqual(
      view(live.getSnapshot()),
    );
  }
  return contextOf(task);
}

describe('child machines', () => {
  const counter = machine({
    initial: 'on',
    states: {
      on: { on: { add: { actions: [count, sendParent({ type: 'added' })] }, end: 'off' } },
      off: { type: 'final' },
    },
    output: ({ context }: any) => context.n,
  });

  test('an invoked child takes forwarded events, tells its parent, and ends with its output', async () => {
    const root = machine({
      invoke: {
        id: 'kid',
        src: counter,
        onDone: { actions: note(({ event }) => `done ${event.output}`) },
        onSnapshot: { actions: note(({ event }) => event.snapshot.context.n ?? 0) },
      },
      on: {
        add: { actions: forwardTo('kid') },
        end: { actions: forwardTo('kid') },
        added: { actions: note(() => 'added') },
      },
    });
    expect((await compared(root, ['add', 'add', 'end'])).notes).toEqual([
      0,
      'added',
      1,
      'added',
      2,
      'done 2',
    ]);
  });

  test('children without ids are reached through references, also after one is stopped', async () => {
    // XState warns of the event to the stopped child.
    const warn = vi.spyOn(console, 'warn').mockReturnValue();
    onTestFinished(() => warn.mockRestore());
    const root = machine(
      {
        context: { all: [] },
        on: {
          new: { actions: assign(({ context, spawn }: any) => ({ all: [...context.all, spawn(counter)] })) },
          add: {
            actions: ({ context }: any) => context.all.forEach((each: any) => each.send({ type: 'add' })),
          },
          stop: { actions: stopChild(({ context }: any) => context.all[0]) },
          look: {
            actions: note(({ context }) =>
              context.all.map((each: any) => `${each.getSnapshot().status} ${each.getSnapshot().context.n}`),
            ),
          },
        },
      },
      { counter },
    );
    const { notes } = await compared(root, ['new', 'add', 'new', 'add', 'stop', 'add', 'stop', 'look']);
    expect(notes).toEqual([['stopped 2', 'active 2']]);
  });

  test('siblings and grandchildren find each other by systemId and by a reference in input', async () => {
    const tally = fromTransition((n: number, event: any) => n + (event.by ?? 0), 0);
    const grandchild = machine({
      context: ({ input }: any) => input,
      after: {
        50: {
          actions: [
            sendTo(({ system }) => system.get('tally'), { type: 'add', by: 2 }),
            sendTo(({ context }: any) => context.top, { type: 'look' }, { delay: 10 }),
          ],
        },
      },
    });
    const child = machine({ invoke: { src: grandchild, input: ({ event }: any) => event.input } });
    const root = machine({
      entry: [
        spawnChild(tally, { systemId: 'tally' }),
        spawnChild(child, { id: 'c', input: ({ self }: any) => ({ top: self }) }),
      ],
      on: { look: { actions: note(({ system }) => system.get('tally').getSnapshot().context) } },
    });
    const task = await new ModelTask(chartFor(root)).settle();
    for (task.now of [50, 60]) await task.settle();
    expect(contextOf(task).notes).toEqual([2]);
  });

  test('the timers of two children are separate, and end with their state', async () => {
    const ticker = machine({
      entry: raise({ type: 'tick' }, { delay: 100, id: 't' }),
      on: { hush: { actions: cancel('t') }, tick: { actions: sendParent({ type: 'tick' }) } },
    });
    const root = machine({
      initial: 'a',
      states: {
        a: {
          invoke: [
            { id: 'one', src: ticker },
            { id: 'two', src: ticker },
          ],
        },
      },
      on: {
        hush: { actions: forwardTo('one') },
        tick: { actions: count },
        again: { target: '.a', reenter: true },
      },
    });
    expect((await compared(root, ['hush', 100, 'again', 50, 'again', 50, 50])).n).toBe(3);
  });

  test("a child's error goes to onError", async () => {
    const root = machine({
      invoke: {
        id: 'kid',
        src: machine({ on: { go: { actions: boom } } }),
        onError: { actions: note(({ event }) => event.error.message) },
      },
      on: { go: { actions: forwardTo('kid') } },
    });
    const task = await new ModelTask(chartFor(root)).send({ type: 'go' }).settle();
    expect(contextOf(task).notes).toEqual(['boom']);
  });

  test('a child takes a last event before it is stopped', async () => {
    const root = machine({
      initial: 'a',
      states: {
        a: { invoke: { id: 'kid', src: counter }, exit: sendTo('kid', { type: 'add' }), on: { go: 'b' } },
        b: {},
      },
      on: { added: { actions: count } },
    });
    expect((await compared(root, ['go'])).n).toBe(1);
  });

  test("a child's task is a child of the instance, and is cancelled with that child", async () => {
    const kid = machineOf({ invoke: { src: 'job' } });
    const task = await start({
      initial: 'a',
      states: { a: { invoke: { src: kid }, on: { go: 'b' } }, b: {} },
    });
    expect(task.children.size).toBe(1);
    await task.send({ type: 'go' }).settle();
    expect([task.children.size, task.stored.actors]).toEqual([0, []]);
  });

  test('code that lacks the state of a child leaves the instance untouched, and migrate can start the child again', async () => {
    const rootWith = (state: string) =>
      machine(
        { invoke: { id: 'kid', src: 'kid' } },
        { kid: machine({ initial: state, states: { [state]: {} } }) },
      );
    const task = await new ModelTask(chartFor(rootWith('old'))).settle();
    task.chart = chartFor(rootWith('new'));
    await expect(task.send({ type: 'go' }).settle()).rejects.toThrow(
      'no longer has the state old in the actor kid',
    );
    task.chart = chartFor(rootWith('new'), { version: 2, migrate: () => ({ actors: [] }) });
    expect((await task.settle()).stored.actors).toMatchObject([{ id: 'kid', state: { value: 'new' } }]);
  });
});

describe('delayed events, routes and ids', () => {
  test('a delayed sendTo reaches a task, unless it is cancelled', async () => {
    const task = await start({
      invoke: { id: 'k', src: 'job' },
      entry: [sendTo('k', { type: 'a' }, { delay: 10 }), sendTo('k', { type: 'b' }, { delay: 20, id: 'b' })],
      on: { hush: { actions: cancel('b') } },
    });
    task.now = 15;
    await task.send({ type: 'hush' }).settle();
    expect([task.children.get(onlyChild(task))!.received, task.wakeAt]).toEqual([[{ type: 'a' }], null]);
  });

  test('history is restored for ids with dots', async () => {
    const root = machine({
      id: 'shop.checkout',
      initial: 'form',
      states: {
        form: {
          initial: 'a',
          on: { leave: 'away' },
          states: { a: { on: { next: 'b' } }, b: { id: 'form.b' }, last: { type: 'history' } },
        },
        away: { on: { back: 'form.last' } },
      },
    });
    const task = new ModelTask(chartFor(root));
    for (const type of ['next', 'leave', 'back']) await task.send({ type }).settle();
    expect(valueOf(task)).toEqual({ form: 'b' });
  });
});

test('a delayed event and the context of a child keep a Date and a Set', async () => {
  const kid = machine({
    context: ({ input }: any) => input,
    entry: raise(() => ({ type: 'due', when: new Date(7) }), { delay: 5 }),
    on: {
      due: {
        actions: sendParent(({ context, event }: any) => ({
          type: 'sum',
          sum: context.ids.size + event.when.getTime(),
        })),
      },
    },
  });
  const root = machine({
    invoke: { src: kid, input: { ids: new Set([1, 2]) } },
    on: { sum: { actions: note(({ event }) => event.sum) } },
  });
  expect((await compared(root, [5])).notes).toEqual([9]);
});

test('an actor that takes over an id keeps its place among the children', async () => {
  const inner = machine({ entry: spawnChild('leaf') }, { leaf: machine({}) });
  const spawn = (id: string) => spawnChild('inner', { id });
  const list = note(({ self }) => Object.keys(self.getSnapshot().children).join());
  const root = machine(
    { entry: [spawn('k'), spawn('l')], on: { again: { actions: spawn('k') }, list: { actions: list } } },
    { inner },
  );
  expect((await compared(root, ['again', 'list'])).notes).toEqual(['k,l']);
});
