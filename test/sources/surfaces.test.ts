/** A source in the command, the HTTP status, the metrics and plain NATS requests, on a real server. */
import { connect } from 'nats';
import { expect, test } from 'vitest';
import { defineSource } from '../../src/index.ts';
import { root, withSites } from '../http/site.ts';
import { cleanUp } from '../support/clean-up.ts';
import { conclave } from '../support/command.ts';
import { PATIENCE_MS, until } from '../support/until.ts';

const open = withSites();

/** The source has read two messages. */
async function site(stream: string) {
  const readings = defineSource('readings', { stream, route: () => [{ task: { type: 'work' } }] });
  const { servers, fleet, call } = await open({ agents: [{ id: 'ada', tasks: [readings.handle()] }] });
  const connection = await connect({ servers });
  cleanUp(() => connection.close());
  const patient = { timeout: PATIENCE_MS };
  await (await connection.jetstreamManager(patient)).streams.add({ name: stream, subjects: [stream] });
  const publish = () => connection.jetstream(patient).publish(stream);
  const ask = async (subject, body) =>
    (await connection.request(`conclave.${fleet}.api.${subject}`, JSON.stringify(body), patient)).json();
  const worked = (total) => until(async () => (await ask('tasks', { type: 'work' })).total === total);
  await Promise.all([publish(), publish(), worked(2)]);
  const run = (line) => conclave([...line.split(' '), '--servers', servers, '--fleet', fleet]);
  return { call, publish, ask, worked, run };
}

test('every surface shows the position and the lag, and the command seeks and removes', async () => {
  const { call, publish, worked, run } = await site('METERS');
  const printed = async (line) => (await run(line)).stdout;
  expect(await run('pause type:readings')).toMatchObject({ exitCode: 0, stderr: '' });
  await publish();
  await expect
    .poll(async () => (await call(`${root}/status`)).body['sources'])
    .toMatchObject([{ state: 'paused', position: 2, lag: 1 }]);
  const { text } = await call('/metrics');
  expect(text).toMatch(/^conclave_source_position\{.*source="readings".*\} 2$/m);
  expect(text).toMatch(/^conclave_source_lag_messages\{.*source="readings".*\} 1$/m);
  for (const line of ['status', 'explain readings'])
    await expect.poll(() => printed(line)).toContain('paused, at sequence 2 of METERS, 1 message behind');

  for (const line of ['seek readings', 'seek readings 0', 'seek readings last', 'remove readings 1'])
    expect(await run(`source ${line}`)).toMatchObject({
      exitCode: 2,
      stderr: expect.stringContaining('position'),
    });
  expect(await printed('source seek readings 2 --reason again')).toBe(
    'source readings continues with sequence 2\n',
  );
  await run('resume type:readings');
  await worked(4);
  expect(await run('source remove readings')).toMatchObject({
    stdout: 'source readings is removed\n',
    stderr: expect.stringContaining('an agent still has'),
  });
  await expect.poll(async () => (await call('/metrics')).text).not.toContain('source="readings"');
});

test('a seek that is sent again is not applied again', async () => {
  const { ask, worked } = await site('AGAIN');
  const seek = { source: 'readings', to: 1, key: '0CS2O0VqXVbxr67ricwHn1' };
  await ask('remove', seek);
  await worked(4);
  const [{ task }] = (await ask('status', {})).sources;
  expect(await ask('remove', seek)).toMatchObject({ source: 'readings' });
  expect(await ask('remove', { source: 'readings' })).toMatchObject({
    code: 'INVALID',
    fields: [{ field: 'to' }],
  });
  expect((await ask('status', {})).sources).toMatchObject([{ task, position: 2 }]);
  expect((await ask('tasks', { type: 'work' })).total).toBe(4);
});
