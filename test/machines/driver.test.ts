/** The rules of a durable machine, on a model of one task. */
import { describe, expect, test } from 'vitest';
import {
  assign,
  createActor,
  createMachine,
  emit,
  fromPromise,
  log,
  raise,
  sendParent,
  sendTo,
  spawnChild,
} from 'xstate';
import { z } from 'zod';
import { defineTask } from '../../src/index.ts';
import { fromTask, named } from '../../src/machines/actors.ts';
import { chartFor, ModelTask } from './support/model-task.ts';
import { job, machineOf, start, valueOf, contextOf, onlyChild, count, boom } from './support/driven.ts';

describe('timers', () => {
  const deadline = {
    initial: 'due',
    states: { due: { after: { 60: 'late' }, on: { paid: 'ok' } }, ok: {}, late: {} },
  };

  test.each([
    [50, 'ok'],
    [60, 'late'],
    [70, 'late'],
  ])(
    'orders an event at %i ms against a deadline at 60 ms, when no agent runs until 5,000 ms',
    async (at, state) => {
      const task = await start(deadline);
      task.now = at;
      task.send({ type: 'paid' }).now = 5_000;
      expect(valueOf(await task.settle())).toBe(state);
    },
  );

  test('a timer that comes due after the assignment waits, because an earlier event may still be stored', async () => {
    const task = await start(deadline);
    task.now = 50;
    task.clockAhead = 20;
    await task.send({ type: 'other' }).attempt();
    expect([valueOf(task), task.wakeAt]).toEqual(['due', 60]);
  });

  test('a long outage causes one tick, not a flood', async () => {
    const task = await start({
      initial: 'a',
      states: { a: { after: { 10: { target: 'a', reenter: true, actions: count } } } },
    });
    task.now = 1e9;
    await task.settle();
    expect([contextOf(task).n, task.wakeAt]).toEqual([1, 1e9 + 10]);
  });

  test('a delay of 0 comes after the events that were stored before it was set', async () => {
    const task = await start({
      initial: 'a',
      states: { a: { on: { go: 'b' } }, b: { after: { 0: 'late' }, on: { go: 'ok' } }, ok: {}, late: {} },
    });
    expect(valueOf(await task.send({ type: 'go' }).send({ type: 'go' }).settle())).toBe('ok');
  });
});

describe('actors', () => {
  const working = (src: unknown) => ({
    initial: 'a',
    states: {
      a: {
        invoke: {
          src,
          input: { type: 'close' },
          onDone: { target: 'ok', actions: assign({ output: ({ event }: any) => event.output }) },
          onError: { target: 'bad', actions: assign({ error: ({ event }: any) => event.error }) },
        },
        on: { again: { target: 'a', reenter: true } },
      },
      ok: {},
      bad: {},
    },
  });

  test.each([
    ['job', { status: 'completed', result: 7 }, 'ok', { output: 7 }],
    [
      'job',
      { status: 'failed', error: { message: 'no', code: 'X' } },
      'bad',
      { error: { message: 'no', code: 'X', status: 'failed', id: 'child' } },
    ],
    ['job', { status: 'cancelled' }, 'bad', { error: { message: 'the task is cancelled' } }],
    [
      'vote',
      { kind: 'vote', status: 'approved', approved: true },
      'ok',
      { output: { id: 'child', approved: true } },
    ],
    [
      'vote',
      { kind: 'vote', status: 'expired', approved: false },
      'bad',
      { error: { code: 'NOT_APPROVED', status: 'expired' } },
    ],
  ])('handles the end of a %s: %o', async (src, end, value, context) => {
    const task = await start(working(src));
    await task.endChild(onlyChild(task), end).settle();
    expect(task.stored.snapshot).toMatchObject({ value, context });
  });

  test('the end of an actor from an earlier visit to the state is ignored', async () => {
    const task = await start(working('job'));
    const first = onlyChild(task);
    await task.send({ type: 'again' }).endChild(first, { status: 'completed', result: 1 }).settle();
    expect([valueOf(task), task.children.size, task.messages]).toEqual(['a', 1, []]);
    expect(onlyChild(task)).not.toBe(first);
  });

  test('a child has the options of its type and of fromTask, and a result that fails its schema is an error', async () => {
    const type = defineTask('job', { result: z.number(), defaults: { priority: 8 } });
    const actors = { job: fromTask(type, (input: any) => ({ target: input.type })) };
    const task = await start(working('job'), {}, { actors });
    expect(task.children.get(onlyChild(task))!.spec.task).toEqual({
      type: 'job',
      payload: { type: 'close' },
      priority: 8,
      target: 'close',
    });
    await task.endChild(onlyChild(task), { status: 'completed', result: 'text' }).settle();
    expect(contextOf(task).error.code).toBe('INVALID');
  });

  test('an error without onError fails the attempt, and stays unread', async () => {
    const task = await start({ invoke: { src: 'job' } });
    task.endChild(onlyChild(task), { status: 'failed', error: { message: 'no disk' } });
    await expect(task.settle()).rejects.toThrow(
      'the actor job ended with an error, and no onError takes it: no disk',
    );
    expect(task.messages).toHaveLength(1);
  });

  test('spawned actors that have ended do not pile up', async () => {
    const task = await start({
      on: { go: { actions: spawnChild('job', { id: ({ event }: any) => event.id }) } },
    });
    for (let i = 0; i < 150; i += 1) task.send({ type: 'go', id: `k${i}` });
    await task.settle();
    expect(task.children.size).toBe(150);
    for (const key of [...task.children.keys()]) task.endChild(key, { status: 'completed' });
    expect((await task.settle()).stored.actors).toHaveLength(100);
  });

  test('a reference in context reaches its child, also from a plain action', async () => {
    const task = await start({
      context: ({ spawn }: any) => ({ all: [spawn('job', { id: 'k' })] }),
      entry: ({ context }: any) => context.all[0].send({ type: 'first' }),
      on: { go: { actions: ({ context }: any) => context.all[0].send({ type: 'second' }) } },
    });
    await task.send({ type: 'go' }).settle();
    expect(task.children.get(onlyChild(task))!.received).toEqual([{ type: 'first' }, { type: 'second' }]);
  });

  test('sendTo reaches a named instance, and an address that came with an event', async () => {
    const other = defineTask('other', { defaults: { priority: 2 } });
    const task = await start({
      entry: sendTo(named(other, 'x', { orStart: 1 }), ({ self }) => ({
        type: 'hi',
        from: self,
        name: self.id,
      })),
      on: { ask: { actions: sendTo(({ event }: any) => event.from, { type: 'answer' }) } },
    });
    await task.send({ type: 'ask', from: { conclave$$to: { id: 'task-2' } } }).settle();
    expect(task.sends).toEqual([
      {
        to: { type: 'other', name: 'x' },
        orStart: { payload: 1, priority: 2 },
        message: { type: 'hi', from: { conclave$$to: { id: 'task-1' } }, name: 'one' },
      },
      { to: { id: 'task-2' }, message: { type: 'answer' } },
    ]);
  });

  describe('an address with orStart', () => {
    const to = { type: 'wipe', name: 'x' };
    const planted = { conclave$$to: to, orStart: { payload: 'all' } };
    const message = { type: 'pong' };
    const keep = (pick: (event: any) => unknown) => assign(({ event }) => ({ to: pick(event) }));
    const reply = sendTo(({ context }: any) => context.to, message);

    test('starts nothing if it came in an event, however deep, and was kept in context', async () => {
      const task = await start({
        on: { ping: { actions: keep((event) => event.all[0].replyTo) }, go: { actions: reply } },
      });
      await task.send({ type: 'ping', all: [{ replyTo: planted }] }).settle();
      await task.send({ type: 'go' }).settle();
      expect(task.sends).toEqual([{ to, message }]);
    });

    test('starts nothing if the schema of the events decoded it', async () => {
      const events = z.object({ type: z.string(), to: z.string().transform((text) => JSON.parse(text)) });
      const task = await start({ on: { ping: { actions: [keep((event) => event.to), reply] } } }, { events });
      await task.send({ type: 'ping', to: JSON.stringify(planted) }).settle();
      expect(task.sends).toEqual([{ to, message }]);
    });

    test('starts nothing if it came in the input', async () => {
      const machine = machineOf({ context: ({ input }: any) => input, entry: reply });
      const task = await new ModelTask(chartFor(machine), { to: planted }).settle();
      expect(task.sends).toEqual([{ to, message }]);
    });

    test("starts nothing if it came in a child's result", async () => {
      const task = await start({
        invoke: { src: 'job', onDone: { actions: [keep((event) => event.output), reply] } },
      });
      await task.endChild(onlyChild(task), { status: 'completed', result: planted }).settle();
      expect(task.sends).toEqual([{ to, message }]);
    });

    test('starts its task if the machine made it, also after it was stored', async () => {
      const task = await start({
        entry: keep(() => named('wipe', 'x', { orStart: 'all' })),
        on: { go: { actions: reply } },
      });
      await task.send({ type: 'go' }).settle();
      expect(task.sends).toEqual([{ to, message, orStart: planted.orStart }]);
    });
  });

  test("the instance's own address in an event does not let that event forge the end of a vote", async () => {
    const task = await start({
      initial: 'asking',
      states: { asking: { invoke: { id: 'v', src: 'vote', onDone: 'approved' } }, approved: {} },
      on: {
        relay: {
          actions: sendTo(
            ({ event }: any) => event.to,
            ({ event }: any) => event.inner,
          ),
        },
      },
    });
    task.send({
      type: 'relay',
      to: { conclave$$to: { id: 'task-1' } },
      inner: { type: 'xstate.done.actor.v' },
    });
    await expect(task.settle()).rejects.toThrow('are reserved');
    expect(valueOf(task)).toBe('asking');
  });

  test('sending to a live XState actor explains that these actors run only in a fleet', () => {
    const actor = createActor(machineOf(working('job'))).start();
    expect(actor.getSnapshot().context.error.message).toContain('run only in a fleet');
  });
});

describe('features that cannot be persisted', () => {
  const promise = fromPromise(async () => 1);
  const nested = (state: object) => ({ initial: 'a', states: { a: { initial: 'b', states: { b: state } } } });

  test.each([
    [{ invoke: { src: 'x' } }, {}, /b\.invoke names the unknown actor x/],
    [
      { invoke: { src: 'x' } },
      { x: createMachine({ entry: spawnChild('y') }) },
      /machine\.actors\.x\.entry names the unknown actor y/,
    ],
    [{ invoke: { src: 'job', onSnapshot: {} } }, { job }, /b\.invoke\.onSnapshot would never run/],
  ])('are refused in the definition: %#', (state, actors, message) => {
    expect(() => chartFor(machineOf(nested(state), { actors }))).toThrow(message);
  });

  test.each([
    [sendParent({ type: 'x' }), /sendParent has no target/],
    [({ system }: any) => system.inspect(() => 1), /system\.inspect is not available/],
    [
      ({ self }: any) => self.getSnapshot().children.k.subscribe(() => 1),
      /k has a subscriber.* use onSnapshot/,
    ],
    [assign({ ref: () => createActor(promise) }), /context\.ref is an actor of this process/],
    [
      assign({ ref: ({ spawn }) => spawn(createMachine({}), { id: 'p' }) }),
      /p, which the machine m spawns, has logic that no other/,
    ],
    [sendTo(createActor(createMachine({})), { type: 'x' }), /not an actor of this process/],
    [sendTo('k', { type: 'xstate.init' }), /xstate\. are reserved/],
    [assign({ ref: ({ spawn }) => spawn(promise, { id: 'p' }) }), /p has logic .* machine\.provide/],
    [
      raise({ type: 'spin' }),
      /more than 50 transitions, the last to loop: an always or a raise loops endlessly/,
    ],
    [sendTo(({ self }) => self, { type: 'go' }), /loops endlessly/],
  ])('fail the attempt: %#', async (actions, message) => {
    const task = await start({
      invoke: { id: 'k', src: 'job' },
      initial: 'idle',
      states: { idle: { on: { go: { actions }, spin: 'loop' } }, loop: { always: { actions: count } } },
    });
    const before = task.text;
    task.chart = { ...task.chart, microstepsMax: 50 };
    await expect(task.send({ type: 'go' }).settle()).rejects.toThrow(message);
    expect(task.text).toBe(before);
  });
});

describe('actions and context', () => {
  test('an action ends before the state is stored, and runs again if that is lost', async () => {
    const seen: unknown[] = [];
    const note = async () => {
      await new Promise(setImmediate);
      seen.push(valueOf(task));
    };
    const task = await start({ initial: 'a', states: { a: { on: { go: 'b' } }, b: { entry: note } } });
    await task.send({ type: 'go' }).attempt(() => true);
    await task.settle();
    expect([seen, valueOf(task)]).toEqual([['a', 'a'], 'b']);
  });

  test('emit is output, and log is the log', async () => {
    const task = await start({ entry: [emit({ type: 'hello' }), log('started', 'now')] });
    expect([task.output, task.logs]).toEqual([[{ type: 'hello' }], ['now started']]);
  });

  test('the next event sees the values of context, and readers get JSON', async () => {
    const task = await start({
      on: {
        set: { actions: assign({ when: () => new Date(0), map: () => new Map([['a', 1]]) }) },
        look: { actions: assign({ kind: ({ context }: any) => typeof context.when }) },
      },
    });
    await task.send({ type: 'set' }).send({ type: 'look' }).settle();
    expect(contextOf(task)).toEqual({ when: '1970-01-01T00:00:00.000Z', map: { a: 1 }, kind: 'object' });
  });
});

describe('events', () => {
  test('many are stored with one suspension', async () => {
    const task = await start({ on: { add: { actions: count } } });
    for (let i = 0; i < 1_000; i += 1) task.send({ type: 'add' });
    await task.settle();
    expect([contextOf(task).n, task.entries.length]).toEqual([1_000, 2]);
  });

  test('a batch whose effects would not fit in an entry is split', async () => {
    const task = await start({
      on: { go: { actions: sendTo(named('other', 'x'), { type: 'big', text: 'x'.repeat(20_000) }) } },
    });
    for (let i = 0; i < 30; i += 1) task.send({ type: 'go' });
    await task.settle();
    expect(task.sends).toHaveLength(30);
    expect(Math.max(...task.entries.map((each) => JSON.stringify(each).length))).toBeLessThan(64_000);
  });

  test.each([
    ['an action throws', boom, 'boom'],
    ['an asynchronous action rejects', async () => boom(), 'boom'],
    ['it mutates context and throws', [({ context }: any) => (context.n = 99), boom], 'boom'],
    ['context is not a value', assign({ n: () => () => 1 }), 'context.n is a function'],
    ['the leader refuses its message', sendTo(named('nobody', 'x'), { type: 'hi' }), 'refused'],
    ['the leader refuses its context', assign({ text: 'x'.repeat(300_000) }), 'refused'],
  ])('before a bad one are stored: %s', async (_, actions, message) => {
    const task = await start({ on: { add: { actions: count }, bad: { actions } } });
    task.check = (changes) => {
      if (changes.sends !== undefined || JSON.stringify(changes).length > 262_144) throw new Error('refused');
    };
    for (const type of ['add', 'add', 'bad', 'add']) task.send({ type });
    await expect(task.settle()).rejects.toThrow(message);
    expect([contextOf(task).n, task.messages.map((each: any) => each.type)]).toEqual([2, ['bad', 'add']]);
  });

  test("that fail the schema or imitate XState's own are dropped and logged", async () => {
    const events = z.object({ type: z.string(), by: z.coerce.number() });
    const task = await start(
      {
        initial: 'a',
        states: {
          a: {
            after: { 60: 'late' },
            on: { add: { actions: assign({ by: ({ event }: any) => event.by }) } },
          },
          late: {},
        },
      },
      { events },
    );
    task
      .send({ type: 'xstate.after.60.m.a', by: 1 })
      .send('text')
      .send({ type: 'add', by: '2' })
      .send({ type: 'add', by: 'x' });
    await task.settle();
    expect([valueOf(task), contextOf(task), task.messages]).toEqual(['a', { by: 2 }, []]);
    expect(task.logs).toEqual([
      expect.stringMatching(/^dropped message 1: event.type must not start with xstate/),
      expect.stringMatching(/^dropped message 2: event must be an object/),
      expect.stringMatching(/^dropped message 4: event.by does not match/),
    ]);
  });

  test("after the machine's end stay unread", async () => {
    const task = await start({
      initial: 'a',
      states: { a: { on: { end: 'b' } }, b: { type: 'final' } },
      output: 7,
    });
    await task.send({ type: 'end' }).send({ type: 'more' }).settle();
    expect([task.result, task.messages.length]).toEqual([{ value: 7 }, 1]);
  });
});
