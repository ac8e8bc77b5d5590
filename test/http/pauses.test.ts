/** An operator pauses a type of task and resumes it: over HTTP, with the command, from the SDK and with plain NATS. */
import { connect } from 'nats';
import { expect, test } from 'vitest';
import { connectFleet } from '../../src/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { makeToken } from '../../src/http/access/tokens.ts';
import { conclave } from '../support/command.ts';
import { problemLike, root, withSites } from './site.ts';
import { PATIENCE_MS } from '../support/until.ts';

const open = withSites();
const agents = [{ id: 'ada', tasks: { scan: () => 'done' } }];

test('paused work waits, reports the pause, and continues when resumed', async () => {
  const grace = makeToken('grace', ['read', 'operate', 'admin']);
  const { call, fleet, servers } = await open({ agents, http: { tokens: [grace.entry] } });
  const headers = { Authorization: `Bearer ${grace.token}` };
  const json = { reason: 'a new rule set' };
  expect(await call(`${root}/pauses/type:scan`, { method: 'PUT', json, headers })).toMatchObject({
    status: 200,
    body: { name: 'type:scan' },
  });
  const client = await connectFleet({ servers, fleet, log: silentLog });
  const task = await client.submit({ type: 'scan' });
  expect(await client.status()).toMatchObject({
    pauses: [{ name: 'type:scan', by: 'grace', reason: 'a new rule set' }],
  });
  const { text } = await client.explain(task.id);
  expect(text).toMatch(
    /^waits: type:scan was paused by grace .+ ago: a new rule set; to go on: conclave resume --fleet \w+ 'type:scan'/,
  );
  const shown = await conclave(['status', '--servers', servers, '--fleet', fleet]);
  expect(shown.stdout).toMatch(/paused +type:scan, since .+ by grace: a new rule set/);
  expect((await client.task(task.id)).status).toBe('pending');
  expect(await call(`${root}/pauses/type:scan`, { method: 'DELETE', headers })).toMatchObject({
    status: 200,
  });
  expect(await task.result()).toBe('done');
  expect(await call(`${root}/pauses/type:scan`, { method: 'DELETE', headers })).toMatchObject(
    problemLike(404, 'NOT_FOUND'),
  );
  await client.close();
});

test('the command, the SDK and plain NATS create the same pause', async () => {
  const { fleet, servers } = await open({ agents });
  const where = ['--servers', servers, '--fleet', fleet];
  const paused = await conclave(['pause', 'type:scan', '--reason', 'a new disk', ...where]);
  expect(paused, paused.stderr).toMatchObject({ exitCode: 0, stdout: 'type:scan is paused\n' });
  const client = await connectFleet({ servers, fleet, log: silentLog });
  await client.pause('*');
  const nc = await connect({ servers });
  const answer = await nc.request(`conclave.${fleet}.api.pause`, '{"id":"capability:gpu"}', {
    timeout: PATIENCE_MS,
  });
  expect(answer.json()).toEqual({ id: 'capability:gpu' });
  expect((await client.status()).pauses.map(({ name }) => name)).toEqual([
    'type:scan',
    '*',
    'capability:gpu',
  ]);
  expect(await conclave(['resume', '*', ...where])).toMatchObject({ exitCode: 0 });
  await expect(client.pause('tenant:')).rejects.toMatchObject({
    code: 'INVALID',
    fields: [{ field: 'id' }],
  });
  await nc.close();
  await client.close();
});

test('the command says what is still paused after a resume', async () => {
  const { fleet, servers } = await open({ agents });
  const resume = async (...words: string[]) =>
    (await conclave(['resume', ...words, '--servers', servers, '--fleet', fleet])).stdout;
  const client = await connectFleet({ servers, fleet, log: silentLog });
  for (const name of ['type:scan', 'capability:gpu', 'tenant:acme', '*']) await client.pause(name);
  expect(await resume('tenant:acme')).toBe(
    'the pause of tenant:acme is lifted; still paused: all work, type:scan, capability:gpu\n',
  );
  expect(await resume('*')).toBe(
    'the pause of all work is lifted; still paused: type:scan, capability:gpu\n',
  );
  expect(JSON.parse(await resume('capability:gpu', '--json'))).toEqual({
    id: 'capability:gpu',
    state: 'alive',
    stillPaused: ['type:scan'],
  });
  expect(await resume('type:scan')).toBe('type:scan is resumed\n');
  await client.pause('*');
  expect(await resume('*')).toBe('all work is resumed\n');
  await client.close();
});
