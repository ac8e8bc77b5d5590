/** Tasks that wait, over a real broker: through HTTP, the command, MCP and the metrics. */
import { StreamableHTTPClientTransport } from '@modelcontextprotocol/client';
import { expect, test } from 'vitest';
import { createMachine, sendTo } from 'xstate';
import { makeToken } from '../../src/http/access/tokens.ts';
import type { Fleet, Handler, HttpServerOptions } from '../../src/index.ts';
import { defineMachine, named } from '../../src/machines/index.ts';
import { ANSWER_BYTES_MAX } from '../../src/mcp/budget.ts';
import { conclave } from '../support/command.ts';
import { assistantOn } from '../support/mcp-client.ts';
import { until } from '../support/until.ts';
import { root, withSites } from './site.ts';

const site = withSites();

async function start(http: Partial<HttpServerOptions> = {}) {
  let runs = 0;
  const tasks: Record<string, Handler> = {
    scan: ({ payload }) => payload,
    inbox: async ({ payload }, { receive }) => [payload, await receive('closed', { type: 'closed' })],
    region: (_task, { call }) => call('deep', { type: 'inbox' }),
    triage: async (_task, { step, call }) => {
      await step('plan', () => ({ hosts: 'h'.repeat(300) }));
      await call(
        'scan',
        Array.from({ length: 12 }, (_, payload) => ({ type: 'scan', payload })),
      );
      return call('region', { type: 'region' });
    },
    picky: async (_task, { step, receive }) => {
      const run = await step('count', () => (runs += 1));
      if ((await receive('next')) === 'bad') throw new Error('bad message');
      return run;
    },
  };
  const here = await site({ agents: [{ id: 'ada', slots: 8, tasks }], http });
  const fleet = here.agents[0]?.fleet as Fleet;
  const run = (...words: string[]) => conclave([...words, '--servers', here.servers, '--fleet', here.fleet]);
  const suspendedTriage = async () => {
    const task = await fleet.submit({ type: 'triage' });
    await until(async () => (await fleet.tasks({ status: 'suspended' })).total === 3);
    return task;
  };
  return { ...here, fleet, run, suspendedTriage };
}

test('a task that a message starts belongs to the trace of the request', async () => {
  const { call, fleet } = await start();
  const traceparent = `00-${'a'.repeat(32)}-${'b'.repeat(16)}-01`;
  const json = { task_type: 'inbox', name: 'traced', message: 1, or_start: {} };
  const { body } = await call(`${root}/tasks/messages`, { json, headers: { traceparent } });
  expect(await fleet.task(String(body['task_id']))).toMatchObject({ traceparent });
});

test('a message by name starts its task once, and the metrics count the wait', async () => {
  const { call, fleet } = await start();
  const path = `${root}/tasks/messages`;
  const json = { task_type: 'inbox', name: 'a/b c', message: { type: 'note' } };
  const missing = await call(path, { json });
  expect([missing.status, missing.body['detail']]).toEqual([404, expect.stringContaining('with or_start')]);
  const wrong = await call(path, { json: { ...json, message: undefined, or_start: { max_retries: -1 } } });
  expect(wrong.body['errors']).toMatchObject([{ field: 'message' }, { field: 'or_start.max_retries' }]);

  const first = {
    json: { ...json, or_start: { payload: { camelCase: 1 }, max_retries: 7 } },
    headers: { 'Idempotency-Key': 'k' },
  };
  const { status, body } = await call(path, first);
  expect([status, body]).toMatchObject([201, { number: 1, is_started: true }]);
  expect((await call(path, first)).body).toMatchObject({ task_id: body['task_id'], number: 1 });
  const task = fleet.handle(String(body['task_id']));
  await until(async () => (await task.status()) === 'suspended');
  expect((await fleet.task(task.id)).maxRetries).toBe(7);
  expect((await call(`${root}/overview?consistent=true`)).body['work']).toMatchObject([
    { suspended: 1, why: '1 suspended' },
  ]);
  expect((await call('/metrics')).text).toMatch(/^conclave_tasks\{.*status="suspended".*\} 1$/m);

  await call(path, { json: { ...json, message: { type: 'closed' } } });
  expect(await task.result()).toEqual([{ camelCase: 1 }, { type: 'closed' }]);
  await call(`${root}/status?consistent=true`);
  const { text } = await call('/metrics');
  expect(text).toMatch(/^conclave_task_suspensions_total\S* 1$/m);
  expect(text).toMatch(/^conclave_task_wakeups_total\{.*cause="message".*\} 1$/m);
  expect(text).toMatch(/^conclave_task_messages_total\S* 2$/m);
});

test('the metrics count dropped and delayed messages between instances', async () => {
  const entry = [{ conclave$$to: { id: 'gone' } }, named('inbox', 'late')].map((to) =>
    sendTo(to as never, { type: 'hello' }),
  );
  const sender = defineMachine('sender', createMachine({ entry }));
  const { call, agents } = await site({
    agents: [{ id: 'ada', tasks: { sender: sender.handle().handler } }],
  });
  await agents[0]?.fleet.submit(sender);
  await until(async () => /^conclave_task_messages_delayed\S* 1$/m.test((await call('/metrics')).text));
  expect((await call('/metrics')).text).toMatch(
    /^conclave_task_messages_dropped_total\{.*cause="ended".*\} 1$/m,
  );
});

test('a retry can discard the steps, or the first unread message', async () => {
  const { call, fleet, run } = await start();
  const ways = [
    (id: string) => call(`${root}/tasks/${id}/retry`, { json: { fresh: true, skip: true } }),
    (id: string) => run('retry', id, '--fresh', '--skip'),
  ];
  for (const [index, retry] of ways.entries()) {
    const task = await fleet.submit({ type: 'picky', maxRetries: 0 });
    await Promise.all([task.send('bad'), task.send('good')]);
    expect((await task.outcome()).status).toBe('failed');
    await retry(task.id);
    expect(await fleet.handle(task.id).result()).toBe(2 * index + 2);
  }
  expect((await run('retry', '--all', '--fresh')).stderr).toContain('applies to one task');
});

test('the command sends, and shows steps, descendants and unread messages', async () => {
  const { fleet, run, suspendedTriage } = await start();
  const { id } = await suspendedTriage();
  const sent = await run('send', id, '--message', '{"type":"\\u001b[2J"}');
  expect(sent.stdout).toMatch(/^message 13 is stored for task \w+\n$/);
  const { stdout } = await run('task', id);
  expect(stdout).toMatch(/^wakes +when its child \w+ ends$/m);
  expect(stdout).toMatch(/^plan +step +done .* \{"hosts":"h+…$/m);
  expect(stdout).toMatch(/^scan +call +done .* 12 tasks\nregion +call +waiting /m);
  expect(stdout).toMatch(/^├─ scan +12 completed\n│ {2}├─ scan\[0\] +scan +\w+ +completed$/m);
  expect(stdout).toMatch(
    /^│ {2}└─ 2 more .*\n└─ region .*\n {3}└─ deep +inbox +\w+ +suspended: waits at closed/m,
  );
  expect(stdout).toMatch(/^13 +\\u001b\[2J /m);

  const byName = ['send', '--type', 'inbox', '--name', 'n', '--message', '{"type":"closed"}'];
  expect((await run(...byName)).stderr).toContain('send with --or-start');
  expect((await run(...byName, '--or-start', 'null')).stdout).toContain('which it started');
  expect(await fleet.named('inbox', 'n').result()).toEqual([null, { type: 'closed' }]);
});

test('null on the command line is null, not an empty string', async () => {
  const { fleet, run } = await start();
  const { stdout } = await run('submit', 'scan', '--payload', 'null');
  expect((await fleet.task(stdout.trim())).payload).toBeNull();
});

test('MCP outlines a workflow, reads a whole step, and sends a message once', async () => {
  const { token, entry } = makeToken('grace', ['read', 'operate']);
  const { http, suspendedTriage } = await start({ tokens: [entry] });
  const requestInit = { headers: { Authorization: `Bearer ${token}` } };
  const transport = new StreamableHTTPClientTransport(new URL('/mcp', http.url), { requestInit });
  const { call } = await assistantOn(transport, { revision: '2025-11-25' });
  const { id } = await suspendedTriage();
  const letter = { key: 'k', id, message: 'x'.repeat(50_000) };
  expect(await call('send_message', letter)).toEqual({ id, number: 13, is_started: false });
  expect(await call('send_message', letter)).toMatchObject({ number: 13 });
  const explained = await call('explain_task', { id });
  expect(JSON.stringify(explained).length).toBeLessThan(ANSWER_BYTES_MAX / 4);
  expect(explained).toMatchObject({
    workflow: {
      steps: [
        { name: { untrusted: 'plan' }, state: 'done' },
        { summary: { untrusted: '12 tasks' } },
        { state: 'waiting' },
      ],
      unread: { untrusted: [expect.stringMatching(/^"x+…$/)] },
      children_by_status: { completed: 12, suspended: 1 },
    },
  });
  expect(await call('read_value', { of: 'step', id, field: 'plan' })).toMatchObject({
    text: { untrusted: JSON.stringify({ hosts: 'h'.repeat(300) }) },
  });
});

test("MCP and the command name a workflow's children", async () => {
  const tasks = { parent: (_task, { call }) => call('first', { type: 'unhandled', name: 'order-17' }) };
  const { http, agents, servers, fleet } = await site({ agents: [{ id: 'ada', tasks }] });
  const { id } = await agents[0].fleet.submit({ type: 'parent' });
  await until(async () => (await agents[0].fleet.task(id)).status === 'suspended');
  const { call } = await assistantOn(new StreamableHTTPClientTransport(new URL('/mcp', http.url)), {
    revision: '2025-11-25',
  });
  expect(await call('explain_task', { id })).toMatchObject({
    workflow: { children: [{ name: { untrusted: 'order-17' } }] },
  });
  expect((await conclave(['task', id, '--servers', servers, '--fleet', fleet])).stdout).toMatch(
    /first +unhandled order-17 /,
  );
});
