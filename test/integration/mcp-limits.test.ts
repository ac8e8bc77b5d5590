/** `conclave mcp` with large answers, bad input, approvals, and a NATS server that starts late. */
import { StdioClientTransport } from '@modelcontextprotocol/client/stdio';
import { expect, onTestFinished, test } from 'vitest';
import { joinFleet } from '../../src/index.ts';
import { ANSWER_BYTES_MAX, withinBudget } from '../../src/mcp/budget.ts';
import { inputGuard, type Refused } from '../../src/mcp/input-guard.ts';
import { startPrivateServer } from '../../src/nats/server/private-server.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { program } from '../support/command.ts';
import { freePort } from '../support/free-port.ts';
import { assistantOn } from '../support/mcp-client.ts';

const bytesOf = (value: unknown): number => Buffer.byteLength(JSON.stringify(value));

test('a session that starts before NATS works once NATS is up', async () => {
  const port = await freePort();
  const servers = `nats://127.0.0.1:${port}`;
  const args = [
    program,
    'mcp',
    '--servers',
    servers,
    '--allow',
    'submit',
    '--allow',
    'vote',
    '--voter',
    'grace',
  ];
  const transport = new StdioClientTransport({ command: process.execPath, args });
  const { call, client, asked } = await assistantOn(transport, { revision: '2025-11-25', person: true });
  expect(await call('fleet_status')).toMatch(/^NO_NATS: /);

  const server = await startPrivateServer({ port, syncAlways: false });
  const report = { text: 'ä"\u0001'.repeat(10_000), verdict: 'DO-NOT-SHIP' };
  const agent = await joinFleet({
    servers,
    id: 'ada',
    log: silentLog,
    handleSignals: false,
    tasks: { research: () => report },
  });
  onTestFinished(async () => {
    await agent.leave();
    await server.stop();
  });

  // The payload is typed, and the rest of a long result can be read.
  const { tools } = await client.listTools();
  expect(tools.find(({ name }) => name === 'submit_task')?.inputSchema.properties).toMatchObject({
    payload: { anyOf: expect.arrayContaining([expect.objectContaining({ type: 'object' })]) },
  });
  const task = (await call('submit_task', { key: 'k', type: 'research', payload: report })) as object;
  expect(await call('wait_for_task', task)).toMatchObject({ result: { bytes: bytesOf(report) } });
  expect(bytesOf(await call('explain_task', task))).toBeLessThanOrEqual(ANSWER_BYTES_MAX);
  let text = '';
  for (let offset: number | null = 0; offset !== null;) {
    const part = (await call('read_value', { ...task, offset })) as {
      text: { untrusted: string };
      next_offset: number | null;
    };
    text += part.text.untrusted;
    offset = part.next_offset;
  }
  expect(JSON.parse(text)).toEqual(report);

  // Pages shrink to the budget, and skip nothing.
  await agent.fleet.submitMany(
    Array.from({ length: 100 }, () => ({ type: 'idle', target: 'x'.repeat(1_000) })),
  );
  const ids = new Set<string>();
  for (let cursor: string | null | undefined; cursor !== null;) {
    const page = (await call('find_tasks', { type: 'idle', limit: 500, cursor })) as {
      tasks: { id: string }[];
      next: string | null;
    };
    expect(bytesOf(page)).toBeLessThanOrEqual(ANSWER_BYTES_MAX);
    for (const { id } of page.tasks) ids.add(id);
    cursor = page.next;
  }
  expect(ids.size).toBe(100);
  expect(await call('find_tasks', { type: 'reserch' })).toMatchObject({
    warnings: [expect.stringContaining('did you mean research?')],
  });

  // An oversized message is refused, and the session continues.
  await expect(
    call('submit_task', { key: 'big', type: 'idle', payload: 'x'.repeat(12_000_000) }),
  ).rejects.toThrow('TOO_LARGE');

  const gated = await agent.fleet.submit({
    type: 'wipe',
    target: 'a\u202eb',
    payload: { disk: 1 },
    approval: { people: ['grace'] },
  });
  await call('vote', { proposal: (await agent.fleet.task(gated.id)).proposal, decision: 'approve' });
  expect(asked[0]).toContain(
    `\nTask: ${gated.id}\nType: wipe\nTarget: "a\\u202eb"\nPayload: {"disk":1}\nSubmitter: ada`,
  );
});

test('an answer with thousands of items is truncated to the size budget, and says so', () => {
  const names = Array.from({ length: 5_000 }, (_, i) => `type_${i}`);
  const status = {
    pauses: names.map((name) => ({ name })),
    tasks: { by_type: Object.fromEntries(names.map((name) => [name, 1])) },
  };
  expect(bytesOf(withinBudget(status))).toBeLessThanOrEqual(ANSWER_BYTES_MAX);
  expect(withinBudget(status)).toMatchObject({ truncated: expect.stringContaining('lists to 256 items') });
});

test.each([
  [`{"id":7,"params":${'['.repeat(400_000)}${']'.repeat(400_000)}}`, 'nested too deeply'],
  ['{"params":{"id":1234567890123456789},"jsonrpc":"2.0","id":7}', 'would arrive as'],
])('invalid input %# is refused under its request id, and the next line still works', (line, cause) => {
  const refused: Refused[] = [];
  const guard = inputGuard((reply) => refused.push(reply));
  guard.write(`${line}\n{"id":8}\n`);
  expect(refused).toMatchObject([{ id: 7, error: { message: expect.stringContaining(cause) } }]);
  expect(String(guard.read())).toBe('{"id":8}\n');
});
