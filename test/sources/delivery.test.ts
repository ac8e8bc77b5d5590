/** Each message of a stream has its effects once, and in order. */
import { expect, test } from 'vitest';
import { defineActor, defineTask, defineWorkflow } from '../../src/index.ts';
import { simulateFleet } from '../../src/simulation/index.ts';
import { eager } from '../archive/support/fleet.ts';
import { device, range, readings, sourceSite, toDevice } from './support/source-site.ts';

test.each([1, 2])('under faults, each message has its effects once and in order (seed %i)', async (seed) => {
  const sim = simulateFleet({ seed });
  const stream = sim.stream('DEVICES');
  const route = (message) => {
    if (message.json() % 50 === 0)
      return [...toDevice(message), { to: { type: 'nobody', name: 'x' }, message: 1 }];
    return [...toDevice(message), { task: { type: 'note', payload: message.json() } }];
  };
  const tasks = [readings({ route, subjects: ['dev.*'] }).handle(), device.handle()];
  for (const id of ['ada', 'bob', 'cas']) await sim.joinFleet({ id, tasks, settings: { maxRetries: 100 } });
  const all = range(1, 300);
  for (const n of all)
    sim.world.after(Math.floor(n / 5) * 600, () => {
      stream.publish(`dev.${n % 3}`, n);
      if (n % 7 === 0) stream.publish('other', n);
    });
  await sim.trouble({ forMs: 40_000 });
  await sim.pass(60_000);
  const fleet = await sim.connectFleet();
  const routed = all.filter((n) => n % 50 !== 0);
  for (const i of [0, 1, 2])
    expect((await fleet.actor(device, `dev.${i}`).state()).got).toEqual(routed.filter((n) => n % 3 === i));
  expect((await fleet.tasks({ type: 'note' })).total).toBe(routed.length);
  expect((await fleet.tasks({ type: 'readings:refused' })).total).toBe(6);
  expect(sim.report().problems).toEqual([]);
});

test('a commit has up to 200 messages, an idle stream writes nothing, and other subjects write once a minute', async () => {
  const site = await sourceSite();
  site.publish(range(1, 450));
  await site.reader({ subjects: ['dev.*', 'dev.a'], route: () => null });
  await site.reaches(450);
  const positions = () => site.events('source.advanced').map(({ position }) => position);
  expect(positions()).toEqual([0, 200, 400, 450]);
  await site.pass(5_000);
  const { length } = site.entries;
  await site.pass(70_000);
  expect(site.entries).toHaveLength(length);
  for (const n of range(1, 50)) {
    site.publish([n], 'other');
    await site.pass(1_000);
  }
  await site.reaches(500);
  expect(positions().slice(4)).toEqual([451, 500]);
  expect(site.reading().lag).toBe(0);
});

test('what a message causes does not depend on its batch', async () => {
  const site = await sourceSite();
  const task = (name) => ({ task: { type: 'order', name, payload: 'submitted' } });
  const send = (name, more) => ({ to: { type: 'order', name, ...more }, message: { type: 'paid' } });
  site.publish([
    [send('a')],
    [task('a')],
    [send('b', { orStart: 'sent' })],
    [task('b')],
    [task('c'), send('c')],
  ]);
  await site.reader({ route: ({ json }) => json() });
  await site.reaches(5);
  expect(
    site
      .ofType('order')
      .map(({ spec, durable }) => [
        spec.options.name,
        JSON.parse(spec.payload),
        durable?.sent ?? 0,
        spec.priority,
      ]),
  ).toEqual([
    ['a', 'submitted', 0, 5],
    ['b', 'sent', 1, 5],
    ['c', 'submitted', 1, 5],
  ]);
  expect(site.source().refused).toBe(1);
  expect(site.task().durable.mailbox.size).toBe(0);
});

test('step keys and uuids survive a restore and another task of the source', async () => {
  const keys = [];
  const pay = ({ step, uuid }) => {
    const id = uuid('receipt');
    return step('pay', ({ key }) => void keys.push(key, id));
  };
  const order = defineWorkflow('order');
  const account = defineActor('account', { state: () => ({}), methods: { pay } });
  const route = ({ sequence }) => [
    { task: order.task(null) },
    { task: order.task(null) },
    { to: { type: account, name: 'a' }, message: { type: 'pay' } },
    { to: { type: order, name: `n${sequence}`, orStart: null }, message: { type: 'go' } },
  ];
  const run = async ({ name }, context) => {
    if (name !== undefined) await context.receive('go');
    await pay(context);
  };
  const tasks = [readings({ route }).handle(), order.handle(run), account.handle()];
  const sim = simulateFleet({ seed: 1 });
  const stream = sim.stream('DEVICES');
  await sim.joinFleet({ id: 'ada', tasks });
  await sim.pass(1_000);
  const backup = sim.world.ledger('default').backUp();
  for (const n of range(1, 3)) {
    stream.publish('dev.a', n);
    await sim.pass(1_000);
  }
  const before = keys.splice(0).sort();
  expect(new Set(before).size).toBe(24);
  sim.hostOf('ada').crash();
  await sim.pass(1_000);
  backup.restore({ hold: true });
  // The task of the backup must not read, so this agent lacks the source.
  const { fleet } = await sim.joinFleet({ id: 'bob' });
  await sim.pass(30_000);
  await fleet.cancel((await fleet.tasks({ type: 'readings' })).tasks[0].id);
  await sim.joinFleet({ id: 'cas', tasks });
  await sim.pass(5_000);
  expect([(await fleet.tasks({ type: 'order', status: 'pending' })).total, keys]).toEqual([9, []]);
  await fleet.resume('*');
  await sim.pass(10_000);
  expect(keys.sort()).toEqual(before);
  expect(sim.report().problems).toEqual([]);
});

test.each([false, true])(
  'tasks and calls carry the trace of their message (baggage: %s)',
  async (baggage) => {
    const seen = [];
    const site = await sourceSite();
    const probe = defineActor('probe', { state: () => ({}), methods: { look: () => null } });
    const around = (work, run) => {
      if (work.kind === 'call' || work.name === 'note') seen.push(work.carried);
      return run();
    };
    await site.join('worker', {
      electable: false,
      around: [around],
      tasks: [probe.handle(), defineTask('note').handle(() => null)],
    });
    const route = () => [
      { task: { type: 'note' } },
      { to: { type: probe, name: 'p' }, message: { type: 'look' } },
    ];
    await site.reader({ route }, { baggage });
    const traceparent = `00-${'a'.repeat(32)}-${'b'.repeat(16)}-01`;
    const stream = site.stream('DEVICES');
    stream.publish('dev.a', 1, {
      headers: { Traceparent: traceparent, 'sentry-trace': 's', baggage: 'a=b', Authorization: 'x' },
    });
    await site.until(() => seen.length === 2);
    stream.publish('dev.a', 2, { headers: { traceparent: 'wrong', b3: 'x'.repeat(3_000) } });
    await site.until(() => seen.length === 4);
    const trace = { traceparent, 'sentry-trace': 's', ...(baggage && { baggage: 'a=b' }) };
    expect(seen).toEqual([trace, trace, {}, {}]);
  },
);

test('large messages, exact values and versions reach their tasks', async () => {
  const got = [];
  const order = defineWorkflow('order', { version: 2 });
  const site = await sourceSite({
    tasks: [order.handle(({ payload }) => void got.push([payload.text.length, payload.at]))],
  });
  const sizes = [100_000, ...range(7_000, 7_010)];
  site.publish(sizes.map((size) => 'x'.repeat(size)));
  await site.reader({ route: ({ text }) => ({ task: order.task({ text: text(), at: new Date(5) }) }) });
  await site.until(() => got.length === sizes.length);
  expect(new Map(got)).toEqual(new Map(sizes.map((size) => [size, new Date(5)])));
  expect(site.ofType('order')[0].spec.options.minVersion).toBe(2);
});

test('a running source does not keep a simulation from skipping time', async () => {
  const sim = simulateFleet({ seed: 1 });
  const order = defineWorkflow('order');
  sim.stream('DEVICES').publish('dev.a');
  const month = 30 * 86_400_000;
  const source = readings({ route: () => ({ task: order.task(null) }) });
  const { fleet } = await sim.joinFleet({
    id: 'ada',
    tasks: [source.handle(), order.handle((_, { sleep }) => sleep('wait', month))],
  });
  await sim.pass(month + 60_000);
  expect((await fleet.tasks({ type: 'order' })).tasks).toMatchObject([{ status: 'completed' }]);
});

test('archived runs count for `once` and as ended recipients, and an archived task does not keep its source from starting', async () => {
  const order = defineTask('order');
  const site = await sourceSite({ settings: eager, tasks: [order.handle(() => null)] });
  const route = ({ json }) =>
    json().to === undefined
      ? { task: order.task(null, { name: json().name, once: true }) }
      : { ...json(), message: 1 };
  site.publish([{ name: 'a' }, { name: 'b' }]);
  await site.reader({ route });
  await site.reaches(2);
  await site.fleet.cancel(site.source().task);
  await site.until(() => site.state.tasks.size === 0);
  const orders = () =>
    site.events('task.submitted').flatMap(({ task }) => (task.type === 'order' ? task : []));
  site.publish([{ name: 'a' }, { to: orders()[1].id }, { name: 'c' }]);
  await site.reader({ route }, { id: 'second' });
  await site.reaches(5);
  expect(orders().map(({ options }) => options.name)).toEqual(['a', 'b', 'c']);
  expect(site.ofType('readings:refused')).toMatchObject([{ error: { code: 'ALREADY_ENDED' } }]);
});
