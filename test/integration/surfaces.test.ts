/** One short case on a real server for each way to reach a fleet besides the SDK. */
import { StdioClientTransport } from '@modelcontextprotocol/client/stdio';
import { beforeEach, expect, onTestFinished, test } from 'vitest';
import { startHttpServer } from '../../src/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { answerOf, conclave, program } from '../support/command.ts';
import { withFleets } from '../support/fleets.ts';
import { assistantOn } from '../support/mcp-client.ts';
import { withServer } from '../support/nats-server.ts';

const server = withServer();
const { join, freshName } = withFleets(server);
let fleet = '';
const here = (...words: string[]): string[] => [...words, '--servers', server().url, '--fleet', fleet];

beforeEach(async () => {
  fleet = freshName();
  await join({ fleet, id: 'ada', tasks: { double: ({ payload }) => 2 * Number(payload) } });
});

test('the HTTP API submits a task and shows its result, and the metrics count it', async () => {
  const http = await startHttpServer({ servers: server().url, fleet, port: 0, log: silentLog });
  onTestFinished(() => http.close());
  const created = await fetch(`${http.url}/coordination/tasks`, {
    method: 'POST',
    headers: { 'Content-Type': 'application/json' },
    body: JSON.stringify({ task_type: 'double', payload: 21 }),
  });
  expect(created.status).toBe(201);
  const { task_id: id } = (await created.json()) as { task_id: string };
  await expect
    .poll(async () => (await fetch(`${http.url}/coordination/tasks/${id}`)).json())
    .toMatchObject({ status: 'completed', result: 42 });
  expect(await (await fetch(`${http.url}/metrics`)).text()).toMatch(
    /^conclave_tasks\{.*status="completed".*\} 1$/m,
  );
});

test('the command submits a task, lists it, and verifies the ledger', async () => {
  expect(await conclave(here('submit', 'double', '--payload', '21', '--wait'))).toMatchObject({
    exitCode: 0,
    stdout: '42\n',
  });
  expect((await conclave(here('tasks'))).stdout).toMatch(/^\w{26} +double +completed/m);
  expect(await answerOf(here('verify'))).toMatchObject({ ok: true, problems: [] });
});

test('an AI assistant submits a task over MCP, and waits for its result', async () => {
  const args = [program, ...here('mcp', '--allow', 'submit=double')];
  const env = { NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'] };
  const transport = new StdioClientTransport({ command: process.execPath, args, env });
  const { call } = await assistantOn(transport, { revision: '2025-11-25' });
  const task = (await call('submit_task', { key: 'once', type: 'double', payload: 21 })) as object;
  expect(await call('wait_for_task', task)).toMatchObject({ status: 'completed', result: { untrusted: 42 } });
});
