/** Machines with `cleanupMs` and `cancelEvent`. */
import { expect, test } from 'vitest';
import { assign, createMachine, fromCallback, fromPromise, sendTo, setup } from 'xstate';
import { Cancelled, defineWorkflow, DoNotRetry, type TaskHandler } from '../../src/index.ts';
import { defineMachine, fromTask } from '../../src/machines/index.ts';
import { simulateFleet } from '../../src/simulation/index.ts';
import { lenient } from '../support/lenient.ts';

const HOUR = 3_600_000;
const graceful = { cleanupMs: HOUR, cancelEvent: { type: 'cancel' } };
const slow = defineWorkflow('slow', lenient);

async function fleetWith(...tasks: TaskHandler[]) {
  const simulation = simulateFleet({ seed: 1 });
  const waits = slow.handle((_, { sleep }) => sleep('work', 60_000).then(() => 'worked'));
  await simulation.joinFleet({ id: 'ada', slots: 4, tasks: [waits, ...tasks] });
  return { ...simulation, fleet: await simulation.connectFleet() };
}

/** Uses something until it is cancelled, and then releases it in a promise. */
function rental(options: object = graceful, using: object = {}) {
  const log: string[] = [];
  const note = (text: string) => () => void log.push(text);
  const machine = setup({
    actors: { slow: fromTask(slow), release: fromPromise(async () => note('released')()) },
  }).createMachine({
    initial: 'using',
    states: {
      using: {
        on: { use: { actions: note('used') }, cancel: { target: 'releasing', actions: note('cancelled') } },
        ...using,
      },
      releasing: { invoke: { src: 'release', onDone: 'settling' } },
      settling: { after: { 5_000: 'done' }, on: { cancel: { actions: note('cancelled again') } } },
      done: { type: 'final', entry: note('done') },
    },
  });
  return { type: defineMachine('rental', machine, options), log };
}

test('a cancellation reaches the machine once, after earlier events, and the task ends as cancelled', async () => {
  const { type, log } = rental();
  const { fleet, pass } = await fleetWith(type.handle());
  const task = await fleet.submit(type);
  await pass(1_000);
  await fleet.pause('type:rental');
  await task.send({ type: 'use' });
  expect(await task.cancel()).toBe('cancelling');
  await pass(10);
  await task.send({ type: 'use' });
  await fleet.resume('type:rental');
  await pass(1_000);
  expect(await task.cancel()).toBe('cancelling');
  expect((await task.outcome()).status).toBe('cancelled');
  expect(log).toEqual(['used', 'cancelled', 'released', 'done']);
});

test('cancelling a failed instance names the retry after which it cleans up', async () => {
  const refused = fromPromise(() => Promise.reject(new DoNotRetry('refused')));
  const { type, log } = rental(graceful, { invoke: { src: refused } });
  const { fleet, pass } = await fleetWith(type.handle());
  const task = await fleet.submit(type);
  expect((await task.outcome()).status).toBe('failed');
  await expect(task.cancel()).rejects.toMatchObject({
    code: 'ALREADY_ENDED',
    message: expect.stringContaining('--skip'),
  });
  await fleet.retry(task.id, { skip: true });
  expect(await task.cancel()).toBe('cancelling');
  await pass(10_000);
  expect([(await fleet.task(task.id)).status, log]).toEqual(['cancelled', ['cancelled', 'released', 'done']]);
});

test('cancelEvent needs no cleanupMs', async () => {
  const { type, log } = rental({ cancelEvent: 'cancel' });
  const { fleet, pass } = await fleetWith(type.handle());
  const task = await fleet.submit(type);
  await pass(1_000);
  await task.cancel();
  expect([(await task.outcome()).status, log]).toEqual(['cancelled', ['cancelled', 'released', 'done']]);
});

const paying = defineMachine(
  'paying',
  setup({ actors: { charge: fromPromise(async () => 'charged') } }).createMachine({
    initial: 'open',
    states: {
      open: { on: { pay: 'charging' } },
      charging: { invoke: { src: 'charge', onDone: 'paid' } },
      paid: {},
    },
  }),
);

test.each([1_000, 24 * HOUR])(
  'without cancelEvent, an instance that began a promise %d ms ago needs force',
  async (ms) => {
    const { fleet, pass } = await fleetWith(paying.handle());
    const [first, second, unpaid] = await fleet.submitMany(paying, [null, null, null]);
    for (const each of [first, second]) await each.send({ type: 'pay' });
    await pass(ms);
    const counts = { count: 1, skipped: 2, skippedInstances: 2 };
    for (const dryRun of [true, false])
      expect(await fleet.cancelMany({ type: 'paying' }, { dryRun })).toMatchObject(counts);
    expect([await unpaid.status(), await first.status()]).toEqual(['cancelled', 'suspended']);
    await expect(first.cancel()).rejects.toMatchObject({
      code: 'CONFLICT',
      message: expect.stringMatching(/`cancelEvent`.*`force`/),
    });
    expect(await first.cancel({ force: true })).toBe('cancelled');
    expect((await fleet.cancelMany({ type: 'paying' }, { force: true })).count).toBe(1);
  },
);

test('the cancellation of a parent ends such an instance, and the step cancel needs force', async () => {
  const parent = defineWorkflow('parent').handle((_, { call }) =>
    call('pay', paying.task(null, { name: 'p' })),
  );
  const other = defineWorkflow('other').handle((_, { cancel }) =>
    cancel('stop', { type: 'paying', name: 'p' }).catch((error: unknown) => (error as { code: string }).code),
  );
  const { fleet, pass } = await fleetWith(paying.handle(), parent, other);
  const task = await fleet.submit({ type: 'parent' });
  await pass(1_000);
  await fleet.named(paying, 'p').send({ type: 'pay' });
  await pass(1_000);
  expect(await (await fleet.submit({ type: 'other' })).result()).toBe('CONFLICT');
  await task.cancel();
  await task.outcome();
  expect((await fleet.tasks({ type: 'paying', status: 'cancelled' })).total).toBe(1);
});

test('an ignored cancelEvent comes again in each state that has a transition for it, until one takes it', async () => {
  const log: string[] = [];
  const refund = { target: 'done', actions: () => void log.push('refunded') };
  const machine = createMachine({
    initial: 'charging',
    states: {
      charging: { after: { 5_000: 'checking' } },
      checking: { after: { 5_000: 'paid' }, on: { cancel: { guard: () => false } } },
      paid: { after: { 5_000: { actions: () => void log.push('shipped') } }, on: { cancel: refund } },
      done: { type: 'final' },
    },
  });
  const type = defineMachine('order', machine, graceful);
  const { fleet, pass } = await fleetWith(type.handle());
  const task = await fleet.submit(type);
  await pass(1_000);
  await task.cancel();
  expect([(await task.outcome()).status, log]).toEqual(['cancelled', ['refunded']]);
});

test('an expiry does the same, and the task fails with EXPIRED', async () => {
  const { type, log } = rental({ cleanupMs: HOUR, cancelEvent: 'cancel' });
  const { fleet } = await fleetWith(type.handle());
  const task = await fleet.submit(type, undefined, { expiresMs: 10_000 });
  expect(await task.outcome()).toMatchObject({ status: 'failed', error: { code: 'EXPIRED' } });
  expect(log).toEqual(['cancelled', 'released', 'done']);
});

test.each(['entry', 'after'])(
  'a cancellation that arrives during an %s action is taken after it',
  async (place) => {
    let pause: () => Promise<void> = () => Promise.resolve();
    const actions = () => pause();
    const { type, log } = rental(
      graceful,
      place === 'entry' ? { entry: actions } : { after: { 1_000: { actions } } },
    );
    const { fleet, pass, sleep } = await fleetWith(type.handle());
    pause = () => sleep(5_000);
    const task = await fleet.submit(type);
    await pass(3_000);
    expect(await task.status()).toBe('running');
    await task.cancel();
    await task.outcome();
    expect(log).toEqual(['cancelled', 'released', 'done']);
  },
);

test('a machine that does not finish ends after cleanupMs, or at a forced cancel', async () => {
  const type = defineMachine(
    'deaf',
    createMachine({ on: { cancel: { actions: () => undefined } } }),
    graceful,
  );
  const { fleet, pass } = await fleetWith(type.handle());
  const [late, forced] = await fleet.submitMany(type, [undefined, undefined]);
  await pass(1_000);
  await Promise.all([late!.cancel(), forced!.cancel()]);
  await pass(HOUR / 2);
  expect([await late!.status(), await forced!.cancel({ force: true })]).toEqual(['suspended', 'cancelled']);
  await pass(HOUR);
  expect(await late!.status()).toBe('cancelled');
  expect((await fleet.task(late!.id)).attempts.length).toBeLessThan(4);
});

test('child tasks are cancelled, unless they are not cancellable, and promises and callbacks run on', async () => {
  const record = (name: string) => ({
    actions: assign(({ event }: any) => ({
      [name]: event.error instanceof Cancelled ? 'Cancelled' : (event.output ?? event.type),
    })),
  });
  const invoke = (id: string, src: string) => ({ id, src, onDone: record(id), onError: record(id) });
  let pause: () => Promise<string> = () => Promise.resolve('');
  const machine = setup({
    actors: {
      slow: fromTask(slow),
      promise: fromPromise(() => pause()),
      echo: fromCallback(({ receive, sendBack }) => receive(() => sendBack({ type: 'pong' }))),
    },
  }).createMachine({
    context: {},
    invoke: [
      invoke('handled', 'slow'),
      { id: 'unhandled', src: 'slow' },
      invoke('kept', 'slow'),
      invoke('promise', 'promise'),
      { id: 'echo', src: 'echo' },
    ],
    on: { cancel: { actions: sendTo('echo', { type: 'ping' }) }, pong: record('echo') },
  } as any);
  const type = defineMachine('busy', machine, { ...graceful, actors: { kept: { cancellable: false } } });
  const { fleet, pass, sleep } = await fleetWith(type.handle());
  pause = () => sleep(20_000).then(() => 'resolved');
  const task = await fleet.submit(type, undefined, { name: 'a' });
  await pass(5_000);
  await task.cancel();
  await pass(120_000);
  expect(await fleet.named(type, 'a').snapshot()).toMatchObject({
    status: 'suspended',
    context: { handled: 'Cancelled', kept: 'worked', promise: 'resolved', echo: 'pong' },
  });
  const { tasks } = await fleet.tasks({ type: 'slow' });
  expect(tasks.map(({ status }) => status)).toEqual(['cancelled', 'cancelled', 'completed']);
});

test('an instance that its parent stops cleans up', async () => {
  const { type, log } = rental();
  const parent = defineMachine(
    'parent',
    createMachine({
      initial: 'a',
      states: { a: { invoke: { src: fromTask(type) }, after: { 2_000: 'b' } }, b: { type: 'final' } },
    }),
  );
  const { fleet, pass } = await fleetWith(type.handle(), parent.handle());
  await (await fleet.submit(parent)).result();
  await pass(10_000);
  expect(log).toEqual(['cancelled', 'released', 'done']);
});

test('the cleanup continues on another agent, without a second event', async () => {
  const { type, log } = rental();
  const { fleet, pass, joinFleet, agentOf } = await fleetWith(type.handle());
  const task = await fleet.submit(type);
  await pass(1_000);
  await task.cancel();
  await pass(1_000);
  await agentOf('ada').leave();
  await joinFleet({ id: 'bob', tasks: [type.handle()] });
  expect((await task.outcome()).status).toBe('cancelled');
  expect(log).toEqual(['cancelled', 'released', 'done']);
});

test('a promise that earlier code started without the options gets Cancelled', async () => {
  const machine = createMachine({
    context: {} as { error?: unknown },
    invoke: {
      src: fromPromise(() => new Promise(() => undefined)),
      onError: { actions: assign({ error: ({ event }) => event.error }) },
    },
    on: { cancel: {} },
    initial: 'open',
    states: {
      open: { on: { look: { guard: ({ context }) => context.error instanceof Cancelled, target: 'told' } } },
      told: {},
    },
  });
  const [before, after] = [defineMachine('thing', machine), defineMachine('thing', machine, graceful)];
  const { fleet, pass, joinFleet } = await fleetWith(before.handle());
  const instance = fleet.named(after, 'a');
  await instance.request({ type: 'look' }, { orStart: {} });
  await pass(1_000);
  await fleet.drain('ada');
  await joinFleet({ id: 'bob', tasks: [after.handle()] });
  await instance.request({ type: 'look' });
  await instance.cancel();
  await pass(1_000);
  expect((await instance.request({ type: 'look' })).value).toBe('told');
});

test('a machine without the options is cancelled at once', async () => {
  const { type, log } = rental({});
  const { fleet, pass } = await fleetWith(type.handle());
  const task = await fleet.submit(type);
  await pass(1_000);
  expect([await task.cancel(), log]).toEqual(['cancelled', []]);
});

test.each([
  [{ cleanupMs: HOUR }, 'cleanupMs requires cancelEvent'],
  [{ ...graceful, cleanupMs: 0 }, 'cleanupMs must be a number'],
  [{ ...graceful, cancelEvent: 'cancle' }, 'no state has a transition for cancle'],
  [{ ...graceful, cancelEvent: { type: 'xstate.stop' } }, 'cancelEvent must be an event'],
  [{ ...graceful, actors: { slow: { maxRetries: 1 } } }, 'actors.slow'],
])('rejects %j', (options, message) => {
  expect(() => rental(options)).toThrow(message);
});
