/** `request`, `subscribe` and `waitFor` after `send`, in a simulated fleet. */
import { describe, expect, test, vi } from 'vitest';
import { assign, createMachine } from 'xstate';
import { z } from 'zod';
import type { ConclaveError, Log } from '../../src/index.ts';
import { defineMachine, type InstanceSnapshot } from '../../src/machines/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { simulateFleet } from '../../src/simulation/index.ts';
import { seedsOf } from '../support/sample.ts';

const machine = createMachine({
  context: { n: 0 },
  initial: 'idle',
  on: {
    add: { actions: assign({ n: ({ context }) => context.n + 1 }) },
    boom: { actions: () => JSON.parse('{') as unknown },
    end: '.done',
  },
  states: {
    idle: {
      tags: 'calm',
      on: { work: 'busy', spend: { guard: ({ context }) => context.n > 0, target: 'busy' } },
    },
    busy: { tags: 'loud', initial: 'hard', states: { hard: { tags: 'hot' } }, after: { 100: 'idle' } },
    done: { type: 'final' },
  },
  output: ({ context }) => context.n,
});
const defaults = { maxRetries: 1 };
const counter = defineMachine('counter', machine, { defaults });
const events = z.object({ type: z.enum(['add', 'work', 'spend', 'boom', 'end', 'other']) });
const strict = defineMachine('counter', machine, { defaults, events });
const add = { type: 'add' };

async function start({ agents = ['ada'], seed = 1, log = silentLog as Log, isStarted = true } = {}) {
  const simulation = simulateFleet({ seed });
  for (const id of agents) await simulation.joinFleet({ id, tasks: [strict.handle()] });
  const fleet = await simulation.connectFleet({ log });
  const other = await simulation.connectFleet();
  const instance = fleet.named(counter, 'one');
  if (isStarted) await other.named(counter, 'one').request({ type: 'other' }, { orStart: null });
  return { ...simulation, fleet, other, instance, remote: other.named(counter, 'one') };
}

function recorded(instance: Awaited<ReturnType<typeof start>>['instance']) {
  const seen: InstanceSnapshot<typeof machine>[] = [];
  const ends: (ConclaveError | 'complete')[] = [];
  const subscription = instance.subscribe({
    next: (snapshot) => seen.push(snapshot),
    error: (error) => ends.push(error),
    complete: () => ends.push('complete'),
  });
  return { seen, ends, subscription, counts: () => seen.map(({ context }) => context.n) };
}

const upTo = (last: number): number[] => Array.from({ length: last + 1 }, (_, i) => i);

describe('request', () => {
  test('sends its only wait before the message is stored', async () => {
    const { instance, world } = await start();
    const publish = vi.spyOn(world.broker, 'publish');
    expect((await instance.request(add)).context.n).toBe(1);
    const verbs = publish.mock.calls.map(([, { subject }]) => subject.split('.').at(-1));
    expect(verbs.filter((verb) => verb === 'send' || verb === 'workflow')).toEqual(['send', 'workflow']);
    const stored = publish.mock.calls.findIndex(([, { subject }]) => subject.endsWith('.task.assigned'));
    expect(verbs.indexOf('workflow')).toBeLessThan(stored);
  });

  test('starts the instance and gets its snapshot without waiting for a poll to time out', async () => {
    const { instance, world } = await start({ isStarted: false });
    const before = world.now;
    const first = await instance.request(add, { orStart: null });
    expect(first).toEqual({
      id: expect.any(String),
      status: 'suspended',
      value: 'idle',
      context: { n: 1 },
      version: 1,
      timers: [],
      unread: 0,
    });
    expect(await instance.request({ type: 'end' })).toMatchObject({ status: 'completed', output: 1 });
    expect(world.now - before).toBeLessThan(500);
  });

  test('gives the first snapshot with the event, however long the instance takes', async () => {
    const { instance, fleet, pass } = await start();
    await fleet.pause('type:counter');
    const requested = instance.request({ type: 'work' });
    await pass(20_000);
    await fleet.resume('type:counter');
    await pass(1_000);
    expect((await requested).value).toEqual({ busy: 'hard' });
    expect((await instance.snapshot()).value).toBe('idle');
  });

  test('keeps the order of calls with send', async () => {
    const { instance } = await start();
    const [, { context }] = await Promise.all([instance.send(add), instance.request({ type: 'end' })]);
    expect(context).toEqual({ n: 1 });
  });

  test('rejects each event that the agent drops, and only those', async () => {
    const { instance, fleet, pass } = await start();
    await fleet.pause('type:counter');
    const types = upTo(29).map((i) => (i % 6 === 5 ? 'add' : 'unknown'));
    const settled = Promise.allSettled(types.map((type) => instance.request({ type })));
    await pass(100);
    await fleet.resume('type:counter');
    const codes = (await settled).map((each) => (each.status === 'rejected' ? each.reason.code : 'taken'));
    expect(codes).toEqual(types.map((type) => (type === 'add' ? 'taken' : 'INVALID')));
    await expect(instance.request({ type: 'unknown' })).rejects.toThrow(
      /was dropped: event.type does not match/,
    );
  });

  test('rejects when the instance fails, and resolves for the events before the failure', async () => {
    const { instance } = await start();
    const settled = await Promise.allSettled(
      [add, { type: 'boom' }, add].map((each) => instance.request(each)),
    );
    const failed = { code: 'ALREADY_ENDED', message: expect.stringMatching(/has failed, and keeps .*JSON/) };
    expect(settled).toMatchObject([{ value: { context: { n: 1 } } }, { reason: failed }, { reason: failed }]);
    await expect(instance.request(add)).rejects.toMatchObject({ code: 'CONFLICT' });
  });

  test('rejects when the instance ends first, unless orStart passes the event on', async () => {
    const { instance } = await start();
    const { id } = await instance.snapshot();
    const [last, lost, ...passed] = await Promise.allSettled([
      instance.request({ type: 'end' }),
      instance.request(add),
      instance.request(add, { orStart: null }),
      instance.request({ type: 'unknown' }, { orStart: null }),
    ]);
    expect(last).toMatchObject({ value: { id, status: 'completed' } });
    expect(lost).toMatchObject({
      reason: { code: 'ALREADY_ENDED', message: expect.stringContaining('is completed') },
    });
    expect(passed).toMatchObject([
      { value: { value: 'idle', context: { n: 1 } } },
      { reason: { code: 'INVALID' } },
    ]);
  });

  test('rejects when the instance is cancelled', async () => {
    const { instance, fleet, pass } = await start();
    await fleet.pause('type:counter');
    const requested = expect(instance.request(add)).rejects.toThrow(
      'is cancelled, and has not taken message 2',
    );
    await pass(3_000);
    await instance.cancel();
    await requested;
  });

  test('stores an event once under an idempotency key', async () => {
    const { instance } = await start();
    await instance.request(add, { idempotencyKey: 'k' });
    expect((await instance.request(add, { idempotencyKey: 'k' })).context).toEqual({ n: 1 });
  });

  test('ends at its timeout, its signal or the close of the client, and leaves the event stored', async () => {
    const { instance, remote, fleet, other, pass } = await start();
    await fleet.pause('type:counter');
    for (const timeoutMs of [200, 60_000])
      await expect(instance.request(add, { timeoutMs })).rejects.toMatchObject({ code: 'TIMEOUT' });
    const abort = new AbortController();
    const aborted = expect(instance.request(add, { signal: abort.signal })).rejects.toThrow('enough');
    const closed = expect(instance.request(add)).rejects.toMatchObject({ code: 'CLOSED' });
    await pass(2_000);
    abort.abort(new Error('enough'));
    await expect(instance.request(add, { signal: abort.signal })).rejects.toThrow('enough');
    await Promise.all([aborted, closed, fleet.close()]);
    await other.resume('type:counter');
    expect((await remote.request({ type: 'other' })).context).toEqual({ n: 4 });
  });

  test('names what is wrong with its arguments', async () => {
    const { instance, fleet } = await start({ isStarted: false });
    await expect(instance.request(add)).rejects.toMatchObject({ code: 'NOT_FOUND' });
    await expect(instance.request(add, { timeout: 1 } as never)).rejects.toThrow('did you mean timeoutMs?');
    await expect(instance.request('add' as never)).rejects.toThrow('event must be an object');
    await expect(fleet.named(strict, 'one').request({ type: 'x' } as never)).rejects.toThrow(
      'event.type does not',
    );
    expect(() => instance.subscribe({} as never)).toThrow('listener must be a function');
  });
});

describe('waitFor after send', () => {
  test.each([
    ['the same handle', {}],
    ['the same handle', { timeoutMs: 1_000 }],
    ['another handle', {}],
    ['the id', {}],
  ])('ignores the state before an event that was sent through %s, with %o', async (way, options) => {
    const { instance, fleet, sleep } = await start();
    const { id } = await instance.snapshot();
    await fleet.pause('type:counter');
    void sleep(400).then(() => fleet.resume('type:counter'));
    if (way === 'the id') await fleet.send(id, add);
    else await (way === 'another handle' ? fleet.named(counter, 'one') : instance).send(add);
    await instance.waitFor('idle', options);
    expect((await instance.snapshot()).context).toEqual({ n: 1 });
  });

  test('ignores a state that is stored after the send, but without the event', async () => {
    const simulation = simulateFleet({ seed: 1 });
    const slow = createMachine({
      initial: 'a',
      states: {
        a: { on: { go: { target: 'b', actions: (): unknown => simulation.sleep(100) } } },
        b: { on: { go: 'c' } },
        c: {},
      },
    });
    const type = defineMachine('slow', slow);
    await simulation.joinFleet({ id: 'ada', tasks: [type.handle()] });
    const instance = (await simulation.connectFleet()).named(type, 'one');
    await instance.send({ type: 'go' }, { orStart: null });
    await simulation.pass(50);
    await instance.send({ type: 'go' });
    await expect(instance.waitFor('b', { timeoutMs: 5_000 })).rejects.toMatchObject({ code: 'TIMEOUT' });
  });

  test("does not wait for other clients' events", async () => {
    const { instance, remote, fleet } = await start();
    await fleet.pause('type:counter');
    await remote.send({ type: 'work' });
    await expect(instance.waitFor('idle', { timeoutMs: 500 })).resolves.toBeUndefined();
  });

  test('throws if the instance fails in that state before it takes the event', async () => {
    const { instance } = await start();
    await instance.send({ type: 'boom' });
    await expect(instance.waitFor('idle')).rejects.toThrow(
      'is failed in state idle, before it took the latest event',
    );
  });

  test('accepts a final state that leaves the event unread', async () => {
    const { instance } = await start();
    await Promise.all([instance.send({ type: 'end' }), instance.send(add)]);
    await expect(instance.waitFor('done')).resolves.toBeUndefined();
  });

  test('waits for an event that the previous instance has passed on', async () => {
    const { instance, fleet, pass, sleep } = await start();
    await fleet.pause('type:counter');
    await instance.send(add, { orStart: null });
    await instance.cancel();
    await pass(10);
    void sleep(400).then(() => fleet.resume('type:counter'));
    await instance.waitFor('idle');
    expect((await instance.snapshot()).context).toEqual({ n: 1 });
  });
});

describe('subscribe', () => {
  test('gives the current snapshot, then each stored one, then completes', async () => {
    const { instance, remote, pass } = await start();
    const { seen, ends, counts } = recorded(instance);
    await pass(100);
    for (let i = 0; i < 20; i += 1) await remote.request(add);
    await pass(60_000);
    await remote.request({ type: 'end' });
    await pass(100);
    expect(counts()).toEqual([...upTo(20), 20]);
    expect(seen.at(-1)).toMatchObject({ value: 'done', status: 'completed', output: 20 });
    expect(ends).toEqual(['complete']);
    const late = recorded(instance);
    await pass(100);
    expect([late.seen, late.ends]).toEqual([seen.slice(-1), ['complete']]);
  });

  test('waits for a task to get the name, and writes nothing meanwhile', async () => {
    const { instance, remote, pass, agentOf } = await start({ isStarted: false });
    const { counts, ends } = recorded(instance);
    await pass(90_000);
    const sequenceOf = async (): Promise<number> => (await agentOf('ada').fleet.status()).sequence;
    const before = await sequenceOf();
    await pass(20_000);
    expect(await sequenceOf()).toBe(before);
    for (let i = 0; i < 2; i += 1) await remote.request(add, { orStart: null });
    await pass(100);
    expect([counts(), ends]).toEqual([[1, 2], []]);
  });

  test('reports a failure, and goes on after the retry', async () => {
    const { instance, remote, fleet, pass } = await start();
    const { seen, ends } = recorded(instance);
    const { id } = await remote.send({ type: 'boom' });
    await pass(1_000);
    expect(seen.at(-1)).toMatchObject({ status: 'failed', error: { name: 'SyntaxError' } });
    expect(ends).toMatchObject([{ code: 'ALREADY_ENDED' }]);
    await fleet.retry(id, { skip: true });
    await remote.request(add);
    await remote.cancel();
    await pass(100);
    expect(seen.slice(-3).map(({ status, context }) => [status, context.n])).toEqual([
      ['pending', 0],
      ['suspended', 1],
      ['cancelled', 1],
    ]);
    expect(ends.slice(1)).toEqual(['complete']);
  });

  test.each([
    ['misses nothing after a short stall', 2_000, upTo(5)],
    ['continues with the latest after a long stall', 60_000, [0, 1, 5]],
  ])('a slow subscriber %s', async (_, stallMs, expected) => {
    const { instance, remote, pass, world } = await start();
    const { counts } = recorded(instance);
    await pass(100);
    world.host('client-1').pause();
    for (let i = 0; i < 5; i += 1) await remote.request(add);
    await pass(stallMs);
    world.host('client-1').resume();
    await pass(10_000);
    expect(counts().filter((n) => n !== 1)).toEqual(expected.filter((n) => n !== 1));
  });

  test('continues with the latest after a reconnect, and repeats none', async () => {
    const { instance, remote, pass, world } = await start();
    const { counts } = recorded(instance);
    await pass(100);
    world.broker.restart(500);
    await pass(15_000);
    expect(counts()).toEqual([0]);
    world.host('client-1').cut();
    for (let i = 0; i < 3; i += 1) await remote.request(add);
    await pass(120_000);
    world.host('client-1').heal();
    await pass(10_000);
    await remote.request(add);
    await pass(100);
    expect(counts().filter((n) => n !== 1)).toEqual([0, 3, 4]);
  });

  test('survives a listener that throws, and stops at unsubscribe', async () => {
    const logged: unknown[] = [];
    const log = { ...silentLog, error: (_: object, text: string) => void logged.push(text) };
    const { instance, remote, pass } = await start({ log });
    const counts: number[] = [];
    const subscription = instance.subscribe(({ context }) => {
      if (counts.push(context.n) === 3) subscription.unsubscribe();
      throw new Error('broken');
    });
    await pass(100);
    for (let i = 0; i < 5; i += 1) await remote.request(add);
    await pass(10_000);
    expect(counts).toEqual([0, 1, 2]);
    expect(logged).toEqual(counts.map(() => 'a listener of an instance threw'));
  });

  test('ends with an error when the client closes', async () => {
    const { instance, fleet, pass } = await start();
    const { ends } = recorded(instance);
    await fleet.close();
    await pass(10);
    expect(ends).toMatchObject([{ code: 'CLOSED' }]);
  });

  test('lets a simulation skip idle time', async () => {
    const states = { a: { after: { [30 * 86_400_000]: 'b' } }, b: {} };
    const patient = defineMachine('patient', createMachine({ initial: 'a', states }));
    const { fleet, joinFleet } = await start();
    await joinFleet({ id: 'bob', tasks: [patient.handle()] });
    const instance = fleet.named(patient, 'one');
    const values: unknown[] = [];
    instance.subscribe(({ value }) => values.push(value));
    await fleet.submit(patient, null, { name: 'one' });
    await instance.waitFor('b');
    await instance.request({ type: 'other' });
    expect(values.slice(0, 2)).toEqual(['a', 'b']);
  });
});

test('snapshots have matches, hasTag and can, and are still plain data', async () => {
  const { instance } = await start();
  const idle = await instance.snapshot();
  expect([idle.matches('idle'), idle.hasTag('calm'), idle.hasTag('loud')]).toEqual([true, true, false]);
  expect(['work', 'spend', 'other'].map((type) => idle.can({ type }))).toEqual([true, false, false]);
  expect((await instance.request(add)).can({ type: 'spend' })).toBe(true);
  const busy = await instance.request({ type: 'work' });
  const states = ['busy', 'busy.hard', { busy: 'hard' }, 'idle'];
  expect(states.map((state) => busy.matches(state))).toEqual([true, true, true, false]);
  expect(['loud', 'hot', 'calm'].map((tag) => busy.hasTag(tag))).toEqual([true, true, false]);
  expect(structuredClone(busy)).toEqual(busy);
  const done = await instance.request({ type: 'end' });
  expect(done.can(add)).toBe(false);
  expect(await instance.snapshot()).toEqual(done);
});

test.each(seedsOf({ large: 3, small: 1 }))(
  'requests and subscribers ride out the deaths of leaders (seed %i)',
  async (seed) => {
    const { instance, remote, fleet, hostOf, pass, sleep } = await start({ agents: ['a', 'b', 'c'], seed });
    const { counts, ends } = recorded(remote);
    const answers: number[] = [];
    for (let i = 1; i <= 30; i += 1) {
      const { leader } = await fleet.status();
      if (i % 12 === 0) void sleep(seed * 2).then(() => hostOf(leader ?? '').crash());
      answers.push((await instance.request(add)).context.n);
    }
    await pass(10_000);
    expect(answers).toEqual(upTo(30).slice(1));
    expect(counts()).toEqual([...new Set(counts())].sort((a, b) => a - b));
    expect([counts().at(-1), ends]).toEqual([30, []]);
  },
);
