/** A service is down, and the steps that call it are being retried. No task has failed, but each surface names the cause. */
import { StreamableHTTPClientTransport } from '@modelcontextprotocol/client';
import { describe, expect, onTestFinished, test } from 'vitest';
import { defineWorkflow } from '../../src/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { freePort } from '../support/free-port.ts';
import { assistantOn } from '../support/mcp-client.ts';
import { faultsOn } from './accessibility.ts';
import { hasNoBrowser, withVisitor } from './console-session.ts';

describe.skipIf(hasNoBrowser)('steps whose fetch meets a closed port', () => {
  const { fleet, open, call, join } = withVisitor(['--agents', '1']);

  test('show the address on the overview, in Failures, by search and to an assistant', async () => {
    const address = `127.0.0.1:${await freePort()}`;
    const order = defineWorkflow('order').handle((_, { step }) =>
      step('charge', () => fetch(`http://${address}/charges`).then(({ status }) => status)),
    );
    await join({ id: 'shop', electable: false, log: silentLog, tasks: [order] });
    for (const name of ['order-1', 'order-2', 'order-3']) await call('tasks', { task_type: 'order', name });

    const page = await open('#/failures');
    const group = page.getByRole('link', { name: new RegExp(`^3.*ECONNREFUSED ${address}.*being retried`) });
    await group.waitFor();
    await page.getByRole('heading', { name: 'No failed tasks, 3 being retried' }).waitFor();
    expect(await faultsOn(page)).toEqual([]);
    await group.click();
    await page.getByText('order-3').waitFor();

    const found = await open(`#/tasks?search=${address}`);
    await found.getByText('order-2').waitFor();

    // A step needs attention once it has kept failing for a minute.
    const overview = await open('');
    await overview.getByText(address).first().waitFor();

    const transport = new StreamableHTTPClientTransport(new URL('/mcp', fleet().http));
    const assistant = await assistantOn(transport, { revision: '2026-07-28' });
    onTestFinished(() => transport.close());
    expect(await assistant.call('list_failures', {})).toMatchObject({
      retrying: [{ count: 3, root_cause: { untrusted: { message: expect.stringContaining(address) } } }],
    });
  });
});
