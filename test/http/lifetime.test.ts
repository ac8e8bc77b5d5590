/** Successors, cleanups and `once`, over a real broker: through HTTP, the command and MCP. */
import { StreamableHTTPClientTransport } from '@modelcontextprotocol/client';
import { expect, test } from 'vitest';
import { makeToken } from '../../src/http/access/tokens.ts';
import type { Fleet, HttpServerOptions } from '../../src/index.ts';
import { conclave } from '../support/command.ts';
import { lifetimeHandlers } from '../support/lifetime-handlers.ts';
import { assistantOn } from '../support/mcp-client.ts';
import { until } from '../support/until.ts';
import { root, withSites } from './site.ts';

const site = withSites();

async function start(http: Partial<HttpServerOptions> = {}) {
  const here = await site({ agents: [{ id: 'ada', tasks: lifetimeHandlers }], http });
  const fleet = here.agents[0]?.fleet as Fleet;
  const run = (...words: string[]) => conclave([...words, '--servers', here.servers, '--fleet', here.fleet]);
  const rented = async (): Promise<string> => {
    const task = await fleet.submit({ type: 'rent' });
    await until(async () => (await task.status()) === 'suspended');
    return task.id;
  };
  const continued = async (): Promise<string> => {
    const task = await fleet.submit({ type: 'countdown', payload: 2 });
    await task.result();
    return task.id;
  };
  return { ...here, fleet, run, rented, continued };
}

const common = site.shared(start);

test("over HTTP, a predecessor's id returns the last successor's result, and force ends a cleanup", async () => {
  const { call, rented, continued } = await common();
  const first = await continued();
  expect((await call(`${root}/tasks/${first}?consistent=true`)).body).toMatchObject({ result: 'liftoff' });
  expect((await call(`${root}/tasks/${first}?exact=true`)).body).toMatchObject({
    task_id: first,
    successor: expect.any(String),
  });

  const path = `${root}/tasks/${await rented()}`;
  expect(await call(path, { method: 'DELETE' })).toMatchObject({
    status: 202,
    body: { cleanup: { is_expiry: false } },
  });
  expect((await call(`${path}?force=soon`, { method: 'DELETE' })).body['errors']).toMatchObject([
    { field: 'force' },
  ]);
  expect(await call(`${path}?force=true`, { method: 'DELETE' })).toMatchObject({
    status: 200,
    body: { status: 'cancelled' },
  });
});

test('the option once prevents a second task, over HTTP and in the command', async () => {
  const { call, run, fleet } = await common();
  const json = { task_type: 'countdown', name: 'n', message: 1, or_start: { payload: 0 }, once: true };
  expect((await call(`${root}/tasks/messages`, { json })).status).toBe(201);
  await fleet.named('countdown', 'n').result();
  expect(await call(`${root}/tasks/messages`, { json })).toMatchObject({
    status: 409,
    body: { code: 'ALREADY_ENDED' },
  });
  const again = await run(
    'send',
    '--type',
    'countdown',
    '--name',
    'n',
    '--message',
    '1',
    '--or-start',
    '0',
    '--once',
  );
  expect(again).toMatchObject({ exitCode: 1, stderr: expect.stringContaining('is completed') });
});

test('the command names the successor, says that a task is cleaning up, and forces its end', async () => {
  const { run, rented, continued } = await common();
  expect((await run('task', await continued())).stdout).toMatch(/^continued by +\w{26}$/m);
  const id = await rented();
  expect((await run('cancel', id)).stdout).toContain('is cleaning up; --force ends it now');
  expect((await run('task', id)).stdout).toMatch(/^cleaning up +cancelled .*; ends within/m);
  expect((await run('cancel', id, '--force')).stdout).toContain('is cancelled');
});

test("an MCP client gets the last successor's result, and skipping a cleanup needs a person's confirmation", async () => {
  const { token, entry } = makeToken('grace', ['read', 'operate']);
  const { http, rented, continued } = await start({ tokens: [entry] });
  const requestInit = { headers: { Authorization: `Bearer ${token}` } };
  const transport = new StreamableHTTPClientTransport(new URL('/mcp', http.url), { requestInit });
  const { call, asked } = await assistantOn(transport, { revision: '2026-07-28', person: true });
  const first = await continued();
  for (const tool of ['wait_for_task', 'explain_task'])
    expect(await call(tool, { id: first })).toMatchObject({ result: { untrusted: 'liftoff' } });
  expect(await call('cancel_task', { id: await rented(), force: true })).toMatchObject({
    status: 'cancelled',
  });
  expect(asked).toEqual([expect.stringContaining('at once, without its cleanup?')]);
});
