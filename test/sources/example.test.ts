/** examples/devices as it is built, fed by the real `nats` command. */
import { execa } from 'execa';
import { connect } from 'nats';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { contactStream, sensor, sweep, sweepHandler } from '../../examples/devices/last-contact.ts';
import { connectFleet, joinFleet } from '../../src/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { answerOf, startConclave } from '../support/command.ts';
import { root } from '../support/docs.ts';
import { natsCommandFolder } from '../support/nats-command.ts';
import { withServer } from '../support/nats-server.ts';

const server = withServer();
const folder = await natsCommandFolder();
if (folder === null) process.stdout.write('SKIPPED: the example of devices needs the nats command\n');

test.skipIf(folder === null)('each charger has its machine, through a bad message and a kill', async () => {
  const { url } = server();
  const start = () =>
    startConclave([], { program: join(root, 'dist/examples/devices/agent.js'), env: { NATS_URL: url } });
  const publish = (subject, data) =>
    execa(join(folder, 'nats'), [
      '--no-context',
      '--server',
      url,
      'pub',
      `chargers.${subject}`,
      JSON.stringify(data),
    ]);
  const ask = (...words) => answerOf([...words, '--servers', url, '--fleet', 'devices']);

  const first = start();
  await first.line(/^reading the stream/);
  for (const firmware of [1, 'new']) await publish('c1.heartbeat', { site: 'north', firmware });
  await publish('c1.fault', { code: 'E1' });
  await first.line(/^c1: work.faulted$/);
  first.signal('SIGKILL');
  await first.ended;

  await publish('c1.cleared', {});
  await publish('c2.fault', { code: 'E2' });
  await start().line(/^c2: a technician is on the way for E2$/);
  await expect
    .poll(() => ask('snapshot', '--type', 'charger', '--name', 'c1'))
    .toMatchObject({ value: { work: 'idle' }, context: { firmware: 1 } });
  expect(await ask('status')).toMatchObject({ sources: [{ position: 5, refused: 1 }] });
});

test('a sweep tells only the sensors that have fallen silent or are back', async () => {
  const options = { servers: server().url, fleet: 'sensors', log: silentLog };
  const connection = await connect({ servers: server().url });
  onTestFinished(() => connection.close());
  await (await connection.jetstreamManager()).streams.add(contactStream);
  const leader = await joinFleet({ ...options, id: 'ada', handleSignals: false, tasks: [sensor.handle()] });
  onTestFinished(() => leader.leave());
  const fleet = await connectFleet(options);
  onTestFinished(() => fleet.close());
  /** With a negative silence every sensor is silent, so that no test waits for a time. */
  const swept = async (silenceMs) => {
    const tasks = [sweepHandler(fleet, connection, silenceMs)];
    const worker = await joinFleet({ ...options, id: 'bob', electable: false, handleSignals: false, tasks });
    const { changed } = await (await fleet.submit(sweep, null)).result();
    await worker.leave();
    return changed;
  };
  const offline = async () => (await fleet.countTasks({ type: sensor, state: 'offline' })).total;
  const HOUR = 3_600_000;

  expect(await swept(HOUR)).toBe(0);
  for (const name of ['a', 'b', 'a', 'c', 'a']) await connection.jetstream().publish(`contacts.${name}`, '');
  expect(await swept(HOUR)).toBe(0);
  expect(await swept(-HOUR)).toBe(3);
  await expect.poll(offline).toBe(3);
  expect(await swept(-HOUR)).toBe(0);
  expect(await swept(HOUR)).toBe(3);
  await expect.poll(offline).toBe(0);
});
