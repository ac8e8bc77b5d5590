/** On a real server: a source stops waiting for its wider version before its stream drops an unread message. */
import { connect, StorageType } from 'nats';
import { expect, test, vi } from 'vitest';
import { defineSource, joinFleet } from '../../src/index.ts';
import { traitsOf } from '../../src/nats/sources/stream-traits.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { LimitWatch } from '../../src/sdk/sources/limit-watch.ts';
import { withServer } from '../support/nats-server.ts';
import { PATIENCE_MS, patiently } from '../support/until.ts';

const server = withServer();
const HOUR_NANOS = 3_600e9;

/**
 * A fleet whose source has lost version 2, on a stream with this configuration that has 20 small messages, all of them read. `publish` uses
 * the subject that only version 2 reads, unless it is given another.
 */
async function waiting(name, config, options, { onTestFinished }) {
  const connection = await connect({ servers: server().url });
  const agents = [];
  onTestFinished(async () => {
    for (const agent of agents.reverse()) await agent.leave();
    await connection.close();
  });
  const { streams } = await connection.jetstreamManager({ timeout: PATIENCE_MS });
  await streams.add({ name, subjects: [`${name}.*`], storage: StorageType.Memory });
  const publish = async (count, bytes = 1, subject = 'b') => {
    for (let i = 0; i < count; i += 1)
      await connection.request(`${name}.${subject}`, Buffer.alloc(bytes), { timeout: PATIENCE_MS });
  };
  const join = async (id, version, subject) => {
    const subjects = [`${name}.${subject}`];
    const source = defineSource('readings', { stream: name, version, subjects, route: () => [], ...options });
    const agent = await joinFleet({
      servers: server().url,
      fleet: name,
      id,
      electable: version === 1,
      tasks: [source.handle()],
      log: silentLog,
      handleSignals: false,
      timeoutMs: PATIENCE_MS,
    });
    agents.push(agent);
    return agent;
  };
  await publish(20, 1, 'a');
  const { fleet } = await join('old', 1, 'a');
  const shows = (expected) =>
    vi.waitFor(async () => expect((await fleet.status()).sources).toMatchObject([expected]), patiently);
  await shows({ position: 20 });
  const canary = await join('canary', 2, '*');
  await shows({ agent: 'canary', lag: 0 });
  await streams.update(name, config);
  await canary.leave();
  await shows({ agent: 'old', warnings: warned('version 2 have left') });
  return { fleet, publish, shows };
}

const warned = (text) =>
  expect.arrayContaining([expect.objectContaining({ text: expect.stringContaining(text) })]);
const nearLimit = warned('the stream is near a limit');

test.concurrent('the former version reads up to an added subject, and past it once the wait ends', async (context) => {
  const { fleet, publish, shows } = await waiting('mixed', {}, {}, context);
  await publish(3, 1, 'a');
  await publish(1);
  await publish(2, 1, 'a');
  await shows({ state: 'waiting', awaitedVersion: 2, position: 23, lag: 3 });
  await fleet.remove('canary');
  await shows({ state: 'reading', position: 26, lag: 0, missed: [{ version: 2, first: 24, last: 26 }] });
});

test.concurrent.for([
  ['messages', { max_msgs: 20 }, 1],
  ['subject', { max_msgs_per_subject: 20 }, 1],
  ['bytes', { max_bytes: 200_000 }, 10_000],
])('the wait ends at half of the limit on %s', async ([name, config, bytes], context) => {
  const { publish, shows } = await waiting(name, config, {}, context);
  await publish(8, bytes);
  await shows({ state: 'waiting', position: 20, lag: 8 });
  await publish(3, bytes);
  await publish(1, 1, 'a');
  await shows({ position: 32, missed: [{ version: 2, first: 21, last: 32 }], warnings: nearLimit });
});

test.concurrent('the wait ends when an unread message grows old', async (context) => {
  // With `skip`, the source also goes on if the machine is too slow to read the message in time.
  const { publish, shows } = await waiting(
    'age',
    { max_age: 6e9, duplicate_window: 1e9 },
    { gaps: 'skip' },
    context,
  );
  await publish(1);
  await shows({ position: 21, warnings: nearLimit });
});

test.concurrent.for([
  ['far', { max_age: HOUR_NANOS, max_msgs: 1_000, max_bytes: 1_000_000 }, {}],
  ['refusing', { max_msgs: 50, discard: 'new' }, {}],
  ['bucket', { max_msgs_per_subject: 30 }, { gaps: 'skip' }],
])('the wait goes on in the stream %s', async ([name, config, options], context) => {
  const { publish, shows } = await waiting(name, config, options, context);
  await publish(28);
  await shows({ state: 'waiting', position: 20, lag: 28 });
  await publish(1);
  await shows({ state: 'waiting', position: 20, lag: 29 });
});

test('an unread message counts as old at half of the maximum age, which takes few requests to find', async () => {
  const stream = { first: 1, last: 2, ...traitsOf({ config: { max_age: 80e9 }, state: { messages: 2 } }) };
  let [now, requests] = [0, 0];
  const lastBefore = async (ageMs) => {
    requests += 1;
    return now >= ageMs ? 2 : 1;
  };
  const watch = new LimitWatch({ gaps: 'stop', scanned: 1, now: () => now, lastBefore });
  while (now < 80_000 && !(await watch.isNearLimit(stream))) now += 250;
  expect([now, requests]).toEqual([40_000, 5]);
});
