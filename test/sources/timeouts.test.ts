/** A message that was published in time beats a timeout. */
import { expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { agentFeatures } from '../../src/domain/formats/agent-features.ts';
import { defineActor, defineSource, defineWorkflow } from '../../src/index.ts';
import { defineMachine, eventTime } from '../../src/machines/index.ts';
import { silentLog as log } from '../../src/runtime/messaging/log.ts';
import { simulateFleet } from '../../src/simulation/index.ts';
import { eagerlyCold } from '../archive/support/eager.ts';
import { smallSettings } from '../simulation/support/value-fleet.ts';
import { range, readings, sourceSite } from './support/source-site.ts';

const MINUTE = 60_000;
const order = defineWorkflow('order');
const orders = defineSource('orders', {
  stream: 'ORDERS',
  route: ({ subject }) => {
    const [, name, type] = subject.split('.');
    return type === 'placed'
      ? { task: order.task(null, { name }) }
      : { to: { type: order, name }, message: { type } };
  },
});

const byTimeout = ({ receive }) => receive('payment', { type: 'paid', timeoutMs: 15 * MINUTE });
const byAccept = ({ accept }) => accept('payment', { type: 'paid', timeoutMs: 15 * MINUTE });
const bySleep = ({ receive, sleep }) =>
  Promise.race([receive('payment', { type: 'paid' }), sleep('deadline', 15 * MINUTE).then(() => null)]);

/** The orders a and b wait for their payments. The source has sent a message to their type. */
async function shop(paymentOf = byTimeout) {
  const sim = simulateFleet({ seed: 1 });
  const publish = (subject) => sim.stream('ORDERS').publish(subject, '');
  const effects = [];
  const handler = order.handle(async ({ name }, context) => {
    const effect = (await paymentOf(context, sim)) === null ? 'cancel' : 'ship';
    await context.step(effect, () => void effects.push(`${effect} ${name}`));
  });
  const join = async (id) =>
    (await sim.joinFleet({ id, tasks: [orders.handle(), handler], slots: 4, log })).fleet;
  for (const subject of ['a.placed', 'b.placed', 'b.seen']) publish(`orders.${subject}`);
  const fleet = await join('ada');
  await sim.pass(5_000);
  return { ...sim, publish, effects, join, fleet };
}

test('a source reads during the hold after a restore, so its messages come before their timeouts', async () => {
  const { world, publish, pass, hostOf, join, effects, report } = await shop();
  const backup = world.ledger('default').backUp();
  publish('orders.a.paid');
  await pass(5_000);
  expect(effects.splice(0)).toEqual(['ship a']);
  hostOf('ada').crash();
  await pass(20 * MINUTE);
  backup.restore({ hold: true });
  const fleet = await join('bob');
  await pass(MINUTE);
  expect(await fleet.status()).toMatchObject({
    reasons: [expect.stringContaining('let the sources catch up'), 'ada is dead'],
    sources: [{ state: 'reading', position: 4, lag: 0 }],
  });
  await fleet.pause('type:orders');
  publish('orders.c.placed');
  await pass(20_000);
  expect([effects, (await fleet.status()).sources]).toMatchObject([[], [{ state: 'paused', position: 4 }]]);
  await fleet.resume('*');
  await pass(5_000);
  expect([effects.sort(), report().problems]).toEqual([['cancel b', 'ship a'], []]);
});

test.each([
  ['the timeout of a receive', 'a pause', byTimeout],
  ['the timeout of a receive', 'an outage', byTimeout],
  ['the timeout of an accept', 'a pause', byAccept],
  ['a sleep beside a receive', 'a pause', bySleep],
])(
  '%s loses against a payment in time, and wins against a late one, after %s',
  async (_, delay, paymentOf) => {
    const { fleet, publish, pass, hostOf, join, effects } = await shop(paymentOf);
    if (delay === 'a pause') await fleet.pause('type:orders');
    else hostOf('ada').crash();
    publish('orders.a.paid');
    await pass(16 * MINUTE);
    publish('orders.b.paid');
    await pass(1_000);
    await (delay === 'a pause' ? fleet.resume('type:orders') : join('bob'));
    await pass(MINUTE);
    expect(effects.sort()).toEqual(['cancel b', 'ship a']);
  },
);

test("a client's late message waits behind a held timeout, and hides no message that was published in time", async () => {
  const { fleet, publish, pass, effects } = await shop(bySleep);
  await fleet.pause('type:orders');
  publish('orders.a.paid');
  await pass(16 * MINUTE);
  for (const name of ['a', 'b']) await fleet.named(order, name).send({ type: 'paid' });
  await pass(5_000);
  expect(effects).toEqual([]);
  await fleet.resume('type:orders');
  await pass(5_000);
  expect(effects.sort()).toEqual(['cancel b', 'ship a']);
});

test.each([false, true])('a timeout beside a running step waits too (paused: %s)', async (isPaused) => {
  const ends = [];
  const { fleet, publish, pass } = await shop(async ({ receive, step }, { sleep }) => {
    const work = step('work', () => sleep(50_000));
    ends.push((await receive('payment', { type: 'paid', timeoutMs: 10_000 }))?.type ?? 'timeout');
    return work;
  });
  if (isPaused) await fleet.pause('type:orders');
  await pass(2_000);
  if (isPaused) publish('orders.a.paid');
  await pass(4_000);
  expect(ends).toEqual(isPaused ? [] : ['timeout', 'timeout']);
  if (!isPaused) return;
  await fleet.resume('type:orders');
  await pass(4_000);
  expect(ends.sort()).toEqual(['paid', 'timeout']);
});

test('a short sleep that is held gives up its slot', async () => {
  const { fleet, pass } = await shop(async ({ receive, sleep }) => {
    await receive('start', { type: 'start' });
    return Promise.race([receive('payment', { type: 'paid' }), sleep('moment', 50)]);
  });
  await fleet.pause('type:orders');
  await fleet.named(order, 'a').send({ type: 'start' });
  await pass(3_000);
  expect(await fleet.named(order, 'a').status()).toBe('suspended');
  await fleet.resume('type:orders');
  await pass(3_000);
  expect(await fleet.named(order, 'a').status()).toBe('completed');
});

test('a sleep without an open receive, and a cancellation, wait for no source', async () => {
  const napping = await shop(({ sleep }) => sleep('nap', MINUTE));
  await napping.fleet.pause('type:orders');
  await napping.pass(MINUTE);
  expect(napping.effects.sort()).toEqual(['ship a', 'ship b']);

  const { fleet, pass, effects } = await shop();
  await fleet.pause('type:orders');
  await pass(16 * MINUTE);
  await fleet.named(order, 'a').cancel();
  await pass(5_000);
  expect([await fleet.named(order, 'a').status(), effects]).toEqual(['cancelled', []]);
});

/** The charger `c` is online, and goes offline after three silent minutes. `seen` has its states, with their times in seconds. */
async function chargers(options = {}) {
  const seen = [];
  let since;
  const note = (state) => () =>
    void seen.push(`${state} ${Math.round((eventTime() - (since ??= eventTime())) / 1_000)}`);
  const machine = createMachine({
    initial: 'online',
    on: {
      beat: '.online',
      plug: { actions: note('plug') },
      note: { actions: ({ event }) => note(event.text)() },
    },
    states: {
      online: { after: { [3 * MINUTE]: 'offline' } },
      offline: { entry: note('offline'), exit: note('online') },
    },
    entry: note('start'),
  });
  const charger = defineMachine('charger', machine);
  const site = await sourceSite({ tasks: [charger.handle()], ...options });
  const route = ({ subject, json }) =>
    subject === 'other' ? null : { to: { type: charger, name: subject, orStart: {} }, message: json() };
  const read = (more = {}, id = 'reader') => site.reader({ route, ...more }, { id });
  const beat = (name = 'c') => site.publish([{ type: 'beat' }], name);
  const agent = await read();
  site.stream('DEVICES');
  await site.reaches(0);
  const startedAt = site.world.now;
  const at = (seconds) => site.pass(startedAt + seconds * 1_000 - site.world.now);
  beat();
  await at(1);
  const named = (name) => site.fleet.named(charger, name);
  return { ...site, seen, read, beat, agent, at, named, c: named('c') };
}

test('a machine that catches up sets and clears its delays as it would have live, and later events wait behind them', async () => {
  const { agent, at, beat, c, read, seen } = await chargers();
  await agent.leave();
  for (const seconds of [120, 400]) {
    await at(seconds);
    beat();
  }
  await at(450);
  await c.send({ type: 'plug' });
  await at(700);
  expect(seen).toEqual(['start 0']);
  await read();
  await at(705);
  expect(seen).toEqual(['start 0', 'offline 300', 'online 400', 'plug 450', 'offline 580']);
});

test("an instance's later events wait behind its reminder", async () => {
  const { agent, at, c, publish, read, seen } = await chargers();
  await c.send({ type: 'note', text: 'reminder' }, { delayMs: 99_000 });
  await agent.leave();
  await at(90);
  publish([{ type: 'note', text: 'in time' }], 'c');
  await at(110);
  publish([{ type: 'note', text: 'late' }], 'c');
  await at(120);
  await c.send({ type: 'plug' });
  await at(130);
  expect(seen).toEqual(['start 0']);
  await read();
  await at(135);
  expect(seen).toEqual(['start 0', 'in time 90', 'reminder 100', 'late 110', 'plug 120']);
});

test('a late message that recalls an instance waits behind its reminder', async () => {
  const { agent, at, beat, named, publish, read, seen, state } = await chargers({ settings: eagerlyCold });
  await at(100);
  beat('d');
  await at(101);
  await named('d').send({ type: 'note', text: 'reminder' }, { delayMs: 159_000 });
  await agent.leave();
  await at(270);
  publish([{ type: 'note', text: 'late' }], 'd');
  await at(275);
  expect([...state.tasks.values()].flatMap(({ spec }) => spec.options?.name ?? [])).toEqual(['c']);
  await read();
  await at(279);
  expect(seen.slice(2).filter((each) => each !== 'offline 180')).toEqual(['reminder 260', 'late 270']);
});

test('an instance that a late message starts begins at the time of that message', async () => {
  const { agent, at, beat, read, seen } = await chargers();
  await agent.leave();
  await at(60);
  beat('d');
  await at(300);
  await read();
  await at(305);
  expect(seen.sort()).toEqual(['offline 180', 'offline 240', 'start 0', 'start 60']);
});

test('after a seek, old messages count from the seek, and so raise no old alarms', async () => {
  const { at, beat, fleet, seen } = await chargers();
  await at(300);
  beat();
  await at(360);
  await fleet.seekSource('readings', 'first');
  await at(600);
  expect(seen).toEqual(['start 0', 'offline 180', 'online 300', 'offline 540']);
});

test('a source that has caught up writes only when a timer is due, and delays that by less than a second', async () => {
  const { at, entries, events, seen } = await chargers();
  await at(120);
  const advances = events('source.advanced').length;
  await at(179.9);
  expect([seen, events('source.advanced').length]).toEqual([['start 0'], advances]);
  await at(181);
  expect(seen).toEqual(['start 0', 'offline 180']);
  await at(300);
  expect(events('source.advanced')).toHaveLength(advances + 1);
  expect(entries.flatMap((each) => each.events).filter(({ type }) => type === 'task.woken')).toHaveLength(1);
});

test.each([
  ['paused', ({ fleet }) => fleet.pause('type:readings')],
  ['unassigned', ({ agent }) => agent.leave()],
  ['stopped', ({ fleet, source }) => fleet.cancel(source().task)],
])(
  "a minute's hold by a source that is %s is degraded, and its removal ends the wait",
  async (state, stop) => {
    const site = await chargers();
    const held = async () =>
      (await site.fleet.status()).reasons.filter((each) => each.includes('holds 1 timer'));
    await stop(site);
    await site.at(230);
    expect(await held()).toEqual([]);
    expect((await site.fleet.explain(site.ofType('charger')[0].spec.id)).text).toMatch(
      new RegExp(`source \`readings\`.* ${state},`),
    );
    await site.at(250);
    expect([await held(), site.seen]).toEqual([[expect.stringContaining('`readings`')], ['start 0']]);
    await site.fleet.removeSource('readings');
    await site.at(252);
    expect([await held(), site.seen]).toEqual([[], ['start 0', 'offline 180']]);
  },
);

test("a new version inherits the former one's types until it has caught up", async () => {
  const site = await chargers();
  const { agent, at, beat, fleet, read, seen, source } = site;
  await agent.leave();
  await at(100);
  // They fill the first commits of the new version.
  site.publish(range(1, 2_000), 'other');
  await at(120);
  beat();
  await at(240);
  const second = await read({ version: 2 }, 'second');
  await at(245);
  expect([seen, source().feeds]).toEqual([['start 0'], [{ type: 'charger', version: 2 }]]);
  await second.leave();
  await read({ version: 3, route: () => null }, 'third');
  await at(250);
  await fleet.pause('type:readings');
  await at(302);
  expect(seen).toEqual(['start 0', 'offline 300']);
});

test('agents without the feature hold no timer, and get no backdated event', async ({ onTestFinished }) => {
  const { at, beat, fleet, seen } = await chargers();
  const features = agentFeatures as string[];
  const index = features.indexOf('streamTimes');
  features.splice(index, 1);
  onTestFinished(() => void features.splice(index, 0, 'streamTimes'));
  await fleet.pause('type:readings');
  await at(100);
  beat();
  await at(200);
  await fleet.resume('type:readings');
  await at(300);
  expect(seen).toEqual(['start 0', 'offline 180', expect.stringMatching(/^online 20\d$/)]);
});

test('instances stay in the archive while their timers would only wait for a source', async () => {
  const { agent, at, beat, read, seen, state } = await chargers({ settings: eagerlyCold });
  await at(30);
  beat('d');
  await at(60);
  await agent.leave();
  await at(240);
  expect([...state.tasks.values()].flatMap(({ spec }) => spec.options?.name ?? [])).toEqual(['c']);
  await read();
  await at(245);
  expect(seen).toEqual(['start 0', 'start 30', 'offline 180', 'offline 210']);
});

test('a reminder waits for the message that replaces it', async () => {
  const watch = defineActor('watch', {
    state: () => ({ alarms: 0 }),
    methods: {
      beat: ({ reminders }) => reminders.set('alarm', { delayMs: MINUTE }),
      alarm: ({ state }) => void (state.alarms += 1),
    },
  });
  const site = await sourceSite({ tasks: [watch.handle()] });
  const route = () => ({ to: { type: watch, name: 'w' }, message: { type: 'beat' } });
  const agent = await site.reader({ route });
  site.publish([1]);
  await site.pass(30_000);
  await agent.leave();
  site.publish([2]);
  await site.pass(MINUTE);
  await site.reader({ route });
  await site.pass(30_000);
  expect(await site.fleet.actor(watch, 'w').state()).toEqual({ alarms: 0 });
  await site.pass(32_000);
  expect(await site.fleet.actor(watch, 'w').state()).toEqual({ alarms: 1 });
});

test('no timer waits for a source that lacks room in the fleet', async () => {
  const ended = new Set();
  const over = { type: 'final', entry: ({ self }) => void ended.add(self.id) } as const;
  const session = defineMachine(
    'session',
    createMachine({ initial: 'open', states: { open: { after: { [MINUTE]: 'over' } }, over } }),
  );
  const site = await sourceSite({ tasks: [session.handle()], settings: { tasksMax: 20, endedTasksMax: 5 } });
  site.publish(range(1, 40));
  await site.reader({
    route: ({ text }) => ({ to: { type: session, name: text(), orStart: {} }, message: { type: 'click' } }),
  });
  await site.pass(6 * MINUTE);
  expect(ended.size).toBe(40);
});

test.each([
  ['behind its task', {}, {}, 200],
  ['in the value stream', { payloadBytesMax: 65_536 }, smallSettings, 80],
])('no timer waits for a source that lacks room %s', async (_, broker, settings, count) => {
  const padding = 'x'.repeat(30_000);
  const sim = simulateFleet({ seed: 1, ...broker });
  let isTimedOut = false;
  const handler = order.handle(async (__, { receive }) => {
    isTimedOut = (await receive('payment', { type: 'paid', timeoutMs: MINUTE })) === null;
    await receive('rest', { type: 'paid' });
  });
  const route = ({ text }) => ({
    to: { type: order, name: 'a', orStart: null },
    message: { type: 'note', text: text() + padding },
  });
  for (const n of range(1, count)) sim.stream('DEVICES').publish('note', n);
  const { fleet } = await sim.joinFleet({
    id: 'ada',
    tasks: [handler, readings({ route }).handle()],
    settings,
    log,
  });
  await sim.pass(MINUTE + 10_000);
  expect((await fleet.status()).sources[0].position).toBeLessThan(count);
  expect(isTimedOut).toBe(true);
});
