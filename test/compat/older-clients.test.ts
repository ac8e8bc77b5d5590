/** A client, an agent and an MCP server of release 0.2.0 beside tasks that wait. */
import { Client } from '@modelcontextprotocol/client';
import { getDefaultEnvironment, StdioClientTransport } from '@modelcontextprotocol/client/stdio';
import { createRequire } from 'node:module';
import { expect, onTestFinished, test } from 'vitest';
import * as current from '../../src/index.ts';
import { workflowOf } from '../../src/runtime/agent/workflows/workflow-attempt.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { withServer } from '../support/nats-server.ts';
import { oldRelease } from '../support/old-release.ts';

const release = await oldRelease('0.2.0');
const server = withServer();

test.skipIf(release === null)('old clients can await a suspended task, but never run it', async () => {
  const old = createRequire(import.meta.url)(release?.index ?? '') as typeof current;
  const address = { servers: server().url, log: silentLog };
  const listen: current.Handler = (_, context) => {
    const attempt = workflowOf(context);
    const children = [{ key: 'k', task: { type: 'plain', name: 'child' } }];
    if (attempt.messages.length > 0) return attempt.messages[0];
    return attempt.suspend({ children }, { messages: ['go'], children: 'none' });
  };
  const leader = await current.joinFleet({ ...address, id: 'new', tasks: { listen } });
  const worker = await old.joinFleet({
    ...address,
    id: 'old',
    electable: false,
    tasks: { plain: () => 'from old' },
  });
  const assistant = new Client({ name: 'test', version: '1' });
  onTestFinished(async () => {
    await assistant.close();
    await worker.leave();
    await leader.leave();
  });
  const args = [release?.command ?? '', 'mcp', '--servers', server().url];
  await assistant.connect(
    new StdioClientTransport({ command: process.execPath, args, env: getDefaultEnvironment() }),
  );
  await assistant.listTools();
  const call = (name: string, given = {}) => assistant.callTool({ name, arguments: given });

  const task = await worker.fleet.submit({ type: 'listen' });
  const result = task.result();
  await expect.poll(() => task.status()).toBe('scheduled');
  await expect.poll(async () => (await leader.fleet.workflow(task.id)).messages.length).toBe(1);
  expect((await worker.fleet.tasks({ status: 'open' })).tasks).toMatchObject([{ id: task.id }]);
  expect((await worker.fleet.explain(task.id)).text).toContain('is suspended');
  expect((await worker.fleet.status()).tasks.byStatus).toMatchObject({ scheduled: 1 });
  expect((await leader.fleet.status()).tasks.byStatus).toMatchObject({ scheduled: 0, suspended: 1 });
  for (const tool of ['fleet_status', 'find_tasks'])
    expect(await call(tool)).not.toMatchObject({ isError: true });
  expect(await call('explain_task', { id: task.id })).not.toMatchObject({ isError: true });
  await leader.fleet.send(task.id, { type: 'go' });
  expect(await result).toMatchObject({ kind: 'child', result: 'from old' });

  const { id } = await leader.fleet.named('plain', 'one').send(1, { orStart: null });
  expect((await leader.fleet.explain(id)).text).toContain('must list durable under `features`');
});
