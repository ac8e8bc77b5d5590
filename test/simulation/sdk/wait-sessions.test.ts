/** The leader pushes what a client waits for. A lost message, an election or a reconnect costs time, and never a result. */
import { describe, expect, test, vi } from 'vitest';
import { assign, createMachine } from 'xstate';
import { defineTask } from '../../../src/index.ts';
import { defineMachine } from '../../../src/machines/index.ts';
import { simulateFleet } from '../../../src/simulation/index.ts';
import { decode, encode } from '../../../src/wire/encoding/codec.ts';
import { seedsOf } from '../../support/sample.ts';

const counter = defineMachine(
  'counter',
  createMachine({
    context: { n: 0 },
    initial: 'idle',
    on: { add: { actions: assign({ n: ({ context }) => context.n + 1 }) } },
    states: { idle: { on: { blink: 'lit', stop: 'stopped' } }, lit: { after: { 100: 'idle' } }, stopped: {} },
  }),
);
const add = { type: 'add' };
const times = (count: number): number[] => Array.from({ length: count }, (_, i) => i);

async function start({ agents = ['ada'], seed = 1, settings = {}, machine = counter } = {}) {
  const simulation = simulateFleet({ seed, patienceMs: 300_000, skipsIdleTime: false });
  const { world } = simulation;
  const echo = defineTask('echo').handle(({ payload }) => payload);
  for (const id of agents)
    await simulation.joinFleet({ id, slots: 50, settings, tasks: [echo, machine.handle()] });
  const fleet = await simulation.connectFleet();
  const other = await simulation.connectFleet();
  await fleet.status();
  /** The first client's requests and the replies to them, each with the last token of the request's subject. */
  const traffic = [];
  const subjects = new Map();
  const network = { loses: (_message) => false };
  const route = world.broker.publish.bind(world.broker);
  vi.spyOn(world.broker, 'publish').mockImplementation((link, message) => {
    const { subject, replyTo, data, headers } = message;
    const isRequest = link.process.hostId === 'client-1';
    if (isRequest) subjects.set(replyTo, subject.split('.').at(-1));
    const on = subjects.get(isRequest ? replyTo : subject);
    if (on !== undefined) traffic.push({ on, isRequest, ...decode(data, headers) });
    if (on === undefined || !network.loses(traffic.at(-1))) route(link, message);
  });
  const loseNext = (matches): void => {
    network.loses = (message) => {
      if (matches(message)) network.loses = () => false;
      return matches(message);
    };
  };
  const { bus } = world.host('raw').ports('default');
  /** Resolves with the reply to a request in JSON, or with null if there is none. */
  const ask = (subject: string, body: object, headers = {}) =>
    simulation.settled(
      new Promise((resolve) => {
        const request = { subject: `conclave.default.api.${subject}`, data: encode(body, 'json'), headers };
        bus.request({ ...request, timeoutMs: 2_000 }, (reply) =>
          resolve(reply.kind === 'reply' ? decode(reply.data, reply.headers) : null),
        );
      }),
    );
  return { ...simulation, fleet, other, traffic, network, loseNext, ask };
}

const isPush = ({ results = [] }): boolean => results.length > 0;

test('the requests of one turn are one message, and their snapshots come only on the subject for reads', async () => {
  const { fleet, traffic, pass } = await start();
  // Requests are batched once the client knows that its leader takes batches.
  await fleet.named(counter, 'first').request(add, { orStart: null });
  await pass(100);
  traffic.length = 0;
  const requests = times(20).map((i) => fleet.named(counter, `c${i}`).request(add, { orStart: null }));
  expect((await Promise.all(requests)).map(({ context }) => context.n)).toEqual(times(20).fill(1));
  const onSend = traffic.filter(({ on }) => on === 'send');
  expect(onSend.map(({ messages, receipts }) => (messages ?? receipts).length)).toEqual([20, 20]);
  expect(JSON.stringify(onSend)).not.toContain('idle');
  expect(traffic.filter(isPush)).toMatchObject([{ on: 'workflow', numbers: { length: 20 } }]);
});

test('a request that is refused leaves the others of its batch alone', async () => {
  const { fleet } = await start();
  await fleet.named(counter, 'first').request(add, { orStart: null });
  const settled = await Promise.allSettled([
    fleet.named(counter, 'nobody').request(add),
    fleet.named(counter, 'one').request(add, { orStart: null }),
  ]);
  expect(settled).toMatchObject([{ reason: { code: 'NOT_FOUND' } }, { value: { context: { n: 1 } } }]);
});

test('an invalid or unknown id fails only its own wait', async () => {
  const { fleet } = await start();
  for (const [id, code] of [
    ['x'.repeat(100), 'INVALID'],
    ['nope', 'NOT_FOUND'],
  ]) {
    const task = await fleet.submit({ type: 'echo', payload: 7, delayMs: 100 });
    const settled = await Promise.allSettled([fleet.handle(id).result(), task.result()]);
    expect(settled).toMatchObject([{ reason: { code } }, { value: 7 }]);
  }
});

test('each wait is sent once, and once more after an election', async () => {
  const { fleet, other, traffic, pass } = await start({ agents: ['ada', 'bob'] });
  const added = (): number => traffic.flatMap(({ waits = [] }) => waits).length;
  await other.pause('type:echo');
  const tasks = await fleet.submitMany(times(30).map((payload) => ({ type: 'echo', payload })));
  const results = Promise.all(tasks.map((task) => task.result()));
  await pass(10_000);
  expect(added()).toBe(30);
  await other.elect();
  await other.resume('type:echo');
  expect(await results).toEqual(times(30));
  expect(added()).toBe(60);
});

test('retention keeps a task until its client has the outcome, and no longer', async () => {
  const { fleet, other, network, pass } = await start({ settings: { endedTasksMs: 10 } });
  const task = await fleet.submit({ type: 'echo', payload: 'kept', delayMs: 100 });
  network.loses = isPush;
  const result = task.result();
  await pass(5_000);
  expect(await other.task(task.id)).toMatchObject({ status: 'completed' });
  network.loses = () => false;
  expect(await result).toBe('kept');
  await pass(2_000);
  await expect(other.task(task.id)).rejects.toMatchObject({ code: 'NOT_FOUND' });
});

test('a wait that is given up gets no push', async () => {
  const { fleet, traffic, pass } = await start();
  const [dropped, kept] = await fleet.submitMany(
    [4_000, 6_000].map((delayMs) => ({ type: 'echo', delayMs })),
  );
  const abort = new AbortController();
  const settled = Promise.allSettled([dropped.result({ signal: abort.signal }), kept.result()]);
  await pass(100);
  abort.abort();
  await settled;
  expect(traffic.flatMap(({ results = [] }) => results)).toMatchObject([{ id: kept.id }]);
});

test('a lost push is repeated with the same snapshot, although the instance has moved on', async () => {
  const { fleet, loseNext, traffic } = await start();
  loseNext(isPush);
  const instance = fleet.named(counter, 'one');
  expect((await instance.request({ type: 'blink' }, { orStart: null })).value).toBe('lit');
  expect(traffic.filter(isPush)).toHaveLength(2);
  expect((await instance.snapshot()).value).toBe('idle');
});

test('no snapshot is pushed before its entry is committed', async () => {
  let hold = () => undefined;
  const machine = defineMachine('held', createMachine({ on: { go: { actions: () => hold() } } }));
  const { fleet, world, traffic, pass } = await start({ machine });
  const ledger = world.ledger('default');
  hold = () => ledger.holdNextAppend('ada');
  const requested = fleet.named(machine, 'one').request({ type: 'go' }, { orStart: null });
  await pass(200);
  expect(traffic.filter(isPush)).toEqual([]);
  ledger.releaseHeld();
  await requested;
});

describe('waitFor', () => {
  test('after a send reads nothing, and sees a state that was left before the wait reached the leader', async () => {
    const { fleet, loseNext, traffic } = await start();
    const instance = fleet.named(counter, 'one');
    await instance.request(add, { orStart: null });
    await instance.send({ type: 'blink' });
    loseNext(({ waits = [] }) => waits.length > 0);
    await instance.waitFor('lit', { timeoutMs: 20_000 });
    expect(traffic.filter(({ value }) => value === 'machine')).toEqual([]);
    expect((await instance.snapshot()).value).toBe('idle');
  });

  test('after a send works for a client that may only send and hear events', async () => {
    const { fleet, network } = await start();
    const instance = fleet.named(counter, 'one');
    network.loses = ({ on }) => on === 'workflow';
    await instance.send({ type: 'stop' }, { orStart: null });
    await expect(instance.waitFor('stopped', { timeoutMs: 5_000 })).resolves.toBeUndefined();
  });

  test('does not see a state that was left before it was called', async () => {
    const { fleet, pass } = await start();
    const instance = fleet.named(counter, 'one');
    await instance.send({ type: 'blink' }, { orStart: null });
    await pass(500);
    await expect(instance.waitFor('lit', { timeoutMs: 500 })).rejects.toMatchObject({ code: 'TIMEOUT' });
  });

  test('finds a state beyond those that a save reports', async () => {
    const region = { initial: 'off', states: { off: { after: { 500: 'on' } }, on: {} } };
    const states = Object.fromEntries(times(65).map((i) => [`r${i}`, i === 64 ? region : {}]));
    const machine = defineMachine('wide', createMachine({ type: 'parallel', states }));
    const instance = (await start({ machine })).fleet.named(machine, 'one');
    await instance.send(add, { orStart: null });
    await expect(instance.waitFor('r64.on', { timeoutMs: 20_000 })).resolves.toBeUndefined();
  });
});

describe('on the wire', () => {
  const session = 'a-session';

  test('a late copy of an answered request takes no result', async () => {
    const { fleet, ask } = await start();
    const { id } = await fleet.submit({ type: 'echo', payload: 7, delayMs: 4_000 });
    const first = { session, request: 1, numbers: [5], waits: [{ id }] };
    expect(await ask('outcomes', first)).toMatchObject({ results: [] });
    expect(await ask('outcomes', { session, request: 2 })).toMatchObject({ results: [] });
    expect(await ask('outcomes', first)).toBeNull();
    // The name of a session gives no access to it through another subject.
    expect(await ask('workflow', { session, request: 3 })).toMatchObject({ results: [] });
    expect(await ask('outcomes', { session, request: 3 })).toMatchObject({
      numbers: [5],
      results: [{ result: 7 }],
    });
  });

  test("a result that exceeds the client's max_payload is refused alone", async () => {
    const { fleet, ask } = await start();
    const tasks = await fleet.submitMany(
      ['x'.repeat(50_000), 'small'].map((payload) => ({ type: 'echo', payload })),
    );
    await Promise.all(tasks.map((task) => task.result()));
    const small = { 'Conclave-Max-Payload': '20000' };
    const waits = tasks.map(({ id }) => ({ id }));
    expect(await ask('outcomes', { session, request: 1, numbers: [1, 2], waits }, small)).toMatchObject({
      refusals: [{ number: 1, code: 'TOO_LARGE' }],
    });
    expect(await ask('outcomes', { session, request: 2 }, small)).toMatchObject({
      results: [{ result: 'small' }],
    });
  });

  test('errors name the field', async () => {
    const { ask } = await start();
    const waits = [{ type: 'counter', name: 'one', states: ['lit'] }];
    expect(await ask('workflow', { session, request: 1, waits })).toMatchObject({
      fields: [{ field: 'numbers' }],
    });
    expect(await ask('workflow', { session, request: 2, numbers: [1], waits })).toMatchObject({
      refusals: [{ number: 1, code: 'INVALID', fields: [{ field: 'states' }] }],
    });
  });

  test('long polls for an instance are served beside sessions', async () => {
    const { fleet, ask } = await start();
    const address = { type: 'counter', name: 'one' };
    const { cursor: after, snapshots } = await ask('workflow', { ...address, waitMs: 100 });
    expect(snapshots).toEqual([]);
    await fleet.pause('type:counter');
    const { id } = await ask('send', { ...address, message: add, orStart: {}, isFollowed: true, key: 'k' });
    expect(await ask('workflow', { sent: 'k', waitMs: 0 })).toEqual({ id, number: 1, status: 'waiting' });
    expect(await ask('workflow', { sent: 'other', waitMs: 0 })).toMatchObject({ code: 'NOT_FOUND' });
    await fleet.resume('type:counter');
    const snapshot = { state: { snapshot: { context: { n: 1 } } } };
    expect(await ask('workflow', { id, message: 1, waitMs: 1_000 })).toMatchObject({
      status: 'read',
      snapshot,
    });
    expect(await ask('workflow', { id, after, waitMs: 1_000 })).toMatchObject({
      isCurrent: false,
      snapshots: [snapshot],
    });
  });
});

test.each(seedsOf({ large: 6, small: 2 }))(
  'every wait gets its result through lost and repeated messages, elections and reconnects (seed %i)',
  async (seed) => {
    const { connectFleet, other, world, sleep, pass } = await start({ agents: ['a', 'b', 'c'], seed });
    const fleet = await connectFleet({ timeoutMs: 120_000 });
    const lasting = { maxRetries: 100 };
    world.setFaults({ drop: 0.1, duplicate: 0.1, reorder: 0.1, delay: 0.01 });
    // An election whose reply is lost has still taken place.
    for (const ms of [1_000, 9_000]) void sleep(ms).then(() => other.elect().catch(() => undefined));
    void sleep(5_000).then(() => world.broker.restart(300));
    const seen = times(4).map((): number[] => []);
    await Promise.all(
      seen.map(async (counts, lane) => {
        const instance = fleet.named(counter, `c${lane}`);
        instance.subscribe(({ context }) => counts.push(context.n));
        for (const i of times(8)) {
          expect((await instance.request(add, { orStart: null, startOptions: lasting })).context.n).toBe(
            i + 1,
          );
          const task = await fleet.submit({ type: 'echo', payload: [lane, i], delayMs: 300, ...lasting });
          expect(await task.result()).toEqual([lane, i]);
        }
        await instance.send({ type: 'stop' });
        await instance.waitFor('stopped');
      }),
    );
    world.setFaults({});
    await pass(15_000);
    for (const counts of seen) expect([counts, counts.at(-1)]).toEqual([counts.toSorted((a, b) => a - b), 8]);
  },
);
