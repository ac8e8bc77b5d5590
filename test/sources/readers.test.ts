/** One suite for the port `StreamReader`: in the simulation, and on a real server over each kind of connection. */
import { connect as connect3 } from '@nats-io/transport-node';
import { connect } from 'nats';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { joinFleet } from '../../src/index.ts';
import { toMsgHdrs } from '../../src/nats/bus/headers.ts';
import { openNatsPorts } from '../../src/nats/ports.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { SimulatedWorld } from '../../src/simulation/index.ts';
import { simulatedReader } from '../../src/simulation/stream-reader.ts';
import { UserStreams } from '../../src/simulation/user-streams.ts';
import { withServer } from '../support/nats-server.ts';
import { until } from '../support/until.ts';
import { device, range, readings } from './support/source-site.ts';
import { checkSources } from '../../src/cli/doctor/check-fleet.ts';

const server = withServer();
let ports, client2, client3, manager;
let streams = 0;

beforeAll(async () => {
  const servers = server().url;
  ports = await openNatsPorts({ servers, fleet: 'default', role: 'agent', id: 'ada', log: silentLog });
  [client2, client3] = [await connect({ servers }), await connect3({ servers, inboxPrefix: 'own' })];
  manager = await client2.jetstreamManager({ timeout: 60_000 });
});
afterAll(() => Promise.all([ports, client2, client3].map((each) => each.close())));

/** Subjects begin with the stream's name. */
async function onNats({ onTestFinished }, connection, filters: string[] = []) {
  const name = `S${++streams}`;
  const reader = await ports.openStream({
    stream: name,
    subjects: filters.map((each) => `${name}.${each}`),
    connection,
  });
  onTestFinished(() => reader.close());
  const js = client2.jetstream({ timeout: 60_000 });
  return {
    name,
    reader,
    settle: (promise) => promise,
    create: (config) => manager.streams.add({ name, subjects: [`${name}.>`], storage: 'memory', ...config }),
    publish: (subject, text = '', headers = {}) =>
      js.publish(`${name}.${subject}`, text, { headers: toMsgHdrs(headers) }),
    trim: (upTo) => manager.streams.purge(name, { seq: upTo + 1 }),
    remove: () => manager.streams.delete(name),
  };
}

async function simulated(_, filters: string[] = []) {
  const world = new SimulatedWorld({ seed: 1 });
  const [all, host] = [new UserStreams(world), world.host('ada')];
  const reader = simulatedReader(all, host, host.ports('default'), {
    stream: 'S',
    subjects: filters.map((each) => `S.${each}`),
  });
  await world.advance(100);
  return {
    name: 'S',
    reader,
    settle: (promise) => {
      world.track(promise);
      return world.settle(promise);
    },
    create: () => all.open('S'),
    publish: (subject, text, headers) => all.open('S').publish(`S.${subject}`, text, { headers }),
    trim: (upTo) => all.open('S').trim(upTo),
    remove: () => all.open('S').delete(),
  };
}

/** On a slow machine, any call may time out. */
async function ask({ reader, settle }, method, argument) {
  for (;;) {
    const answer = await settle(reader[method](argument));
    if (answer.cause !== 'unavailable') return answer;
  }
}

async function sequencesOf(site, after, last) {
  const sequences = [];
  for (let scanned = after; scanned < last;) {
    const batch = await ask(site, 'read', scanned);
    sequences.push(...batch.messages.map(({ sequence }) => sequence));
    ({ scanned } = batch);
  }
  return sequences;
}

describe.concurrent.each([
  ['the simulation', simulated],
  ["the agent's connection", (context, filters) => onNats(context, undefined, filters)],
  ['client 2', (context, filters) => onNats(context, client2, filters)],
  ['client 3', (context, filters) => onNats(context, client3, filters)],
])('%s', (_, open) => {
  test('describes a missing, an empty, a trimmed and a replaced stream', async (context) => {
    const site = await open(context);
    for (const method of ['describe', 'read', 'count', 'lastBefore'])
      expect(await ask(site, method, 0)).toMatchObject({ cause: 'missing' });
    await site.create();
    const { created, subjects = [`${site.name}.>`], ...empty } = await ask(site, 'describe');
    expect(subjects).toEqual([`${site.name}.>`]);
    expect(empty).toEqual({
      kind: 'stream',
      first: 1,
      last: 0,
      retention: 'limits',
      now: expect.any(Number),
    });
    for (const subject of ['a', 'b', 'c']) await site.publish(subject);
    await site.trim(2);
    expect(await ask(site, 'describe')).toMatchObject({ created, first: 3, last: 3 });
    expect(await sequencesOf(site, 0, 3)).toEqual([3]);
    await site.trim(3);
    expect(await ask(site, 'describe')).toMatchObject({ first: 4, last: 3 });
    await site.remove();
    await site.create();
    for (const subject of ['a', 'b', 'c', 'd']) await site.publish(subject);
    expect(await ask(site, 'read', 3)).toMatchObject({ scanned: 4, isContinued: false });
    expect((await ask(site, 'describe')).created).not.toBe(created);
  });

  test('gives a whole message, and the same one again', async (context) => {
    const site = await open(context);
    await site.create();
    await site.publish('a', 'é', { Tenant: 'acme' });
    const { messages } = await ask(site, 'read', 0);
    expect(messages).toMatchObject([{ subject: `${site.name}.a`, sequence: 1, headers: { Tenant: 'acme' } }]);
    expect([Buffer.from(messages[0].data).toString(), String(messages[0].time).length]).toEqual(['é', 13]);
    expect(await ask(site, 'read', 0)).toMatchObject({ messages, isContinued: false });
    expect([await ask(site, 'lastBefore', 3_600_000), await ask(site, 'lastBefore', -1)]).toEqual([0, 1]);
  });

  test('counts and reads what matches, and says how far nothing does', async (context) => {
    const site = await open(context, ['a.*', 'b.>']);
    await site.create();
    for (const subject of ['a.1', 'a.1.2', 'b.1.2', 'b', 'c']) await site.publish(subject);
    expect(await ask(site, 'count', 0)).toBe(2);
    expect(await sequencesOf(site, 0, 5)).toEqual([1, 3]);
  });

  test('a hurried read ends without a message, and says how far nothing matches', async (context) => {
    const site = await open(context, ['a']);
    await site.create();
    await site.publish('b');
    const read = site.reader.read(1);
    site.reader.hurry();
    await site.settle(read);
    await site.publish('b');
    site.reader.hurry();
    expect(await sequencesOf(site, 1, 2)).toEqual([]);
  });

  test('reads a long stream in order, and a close ends a read that waits', async (context) => {
    const site = await open(context);
    await site.create();
    await Promise.all(range(1, 1_100).map(() => site.publish('a')));
    expect(await sequencesOf(site, 0, 1_100)).toEqual(range(1, 1_100));
    const waiting = site.reader.read(1_100);
    site.reader.close();
    expect(await site.settle(waiting)).toMatchObject({ kind: 'trouble' });
  });
});

describe.concurrent('on a real server', () => {
  test('a delivery that is lost on its way is read again', async (context) => {
    const lost = new Set(['2', '4']);
    const connection = await connect({ servers: server().url });
    context.onTestFinished(() => connection.close());
    const subscribe = connection.subscribe.bind(connection);
    connection.subscribe = (subject, { callback }) =>
      subscribe(subject, {
        callback: (error, message) => lost.delete(message.string()) || callback(error, message),
      });
    const site = await onNats(context, connection);
    await site.create();
    for (const n of range(1, 4)) await site.publish('a', String(n));
    expect([await sequencesOf(site, 0, 4), lost.size]).toEqual([[1, 2, 3, 4], 0]);
  });

  test('it keeps to the limits of a stream, reads more bytes than one pull has, and leaves no consumer', async (context) => {
    const site = await onNats(context);
    await site.create({ max_consumers: 1, consumer_limits: { inactive_threshold: 20e9 } });
    for (const n of range(1, 6)) await site.publish('a', String(n).repeat(1_000_000));
    await ask(site, 'describe');
    expect(await sequencesOf(site, 0, 6)).toEqual(range(1, 6));
    site.reader.close();
    await until(async () => (await manager.streams.info(site.name)).state.consumer_count === 0);
  });

  test('a source warns of a filter that cannot match, and leaves an agent whose connection has closed', async (context) => {
    const site = await onNats(context);
    await site.create();
    const connection = await connect({ servers: server().url });
    const source = readings({ stream: site.name, subjects: [`${site.name}.a`, 'typo.*'], route: () => [] });
    const join = async (id, way) => {
      const agent = await joinFleet({
        servers: server().url,
        fleet: 'closed',
        id,
        tasks: [source.handle(way)],
        log: silentLog,
        handleSignals: false,
      });
      context.onTestFinished(() => agent.leave());
      return agent.fleet;
    };
    const fleet = await join('ada', { connection });
    const view = async () => (await fleet.status()).sources[0];
    await until(async () => (await view()).warnings !== undefined);
    expect(checkSources({ status: { value: await fleet.status() } })).toMatchObject([
      { verdict: 'warning', found: expect.stringMatching(/can match \W?typo\.\*\W?:/) },
    ]);
    await join('bob');
    await connection.close();
    await site.publish('a');
    await until(async () => (await view()).position === 1);
    expect(await view()).toMatchObject({ agent: 'bob', state: 'reading' });
  });

  test('a source leaves a work queue alone, and reads the stream that replaces it', async (context) => {
    const site = await onNats(context);
    await site.create({ retention: 'workqueue' });
    await site.publish('a', '1');
    const warnings = [];
    const log = { ...silentLog, warn: (_, text) => warnings.push(text), child: () => log };
    const tasks = [readings({ stream: site.name, from: 'new' }).handle(), device.handle()];
    const agent = await joinFleet({ servers: server().url, id: 'ada', tasks, log, handleSignals: false });
    context.onTestFinished(() => agent.leave());
    await until(() => warnings.some((text) => text.includes('has workqueue retention')));
    expect((await manager.streams.info(site.name)).state).toMatchObject({ messages: 1, consumer_count: 0 });
    await site.remove();
    await site.create();
    for (const n of ['2', '3']) await site.publish('a', n);
    const actor = agent.fleet.actor(device, `${site.name}.a`);
    await until(async () => (await actor.state()).got.includes(3));
    expect((await actor.state()).got).toEqual([2, 3]);
  });
});
