/** What the command and the console say about an order whose refund has failed. */
import { describe, expect, test } from 'vitest';
import { joinFleet } from '../../src/index.ts';
import { refundingShop } from '../hooks/support/refunding-shop.ts';
import { agentOptions } from '../http/site.ts';
import { cleanUp } from '../support/clean-up.ts';
import { conclave, startConclave } from '../support/command.ts';
import { freePort } from '../support/free-port.ts';
import { withServer } from '../support/nats-server.ts';
import { until } from '../support/until.ts';
import { hasNoBrowser, patientWords, withReader } from './console-session.ts';

describe.skipIf(hasNoBrowser)('a failed run with a hook', () => {
  const nats = withServer();
  const { open } = withReader();

  test('shows the hook, the tenant and the payment, and its retries warn', async () => {
    const { tasks } = refundingShop(['ship', 'refund']);
    const agent = await joinFleet(agentOptions({ servers: nats().url, id: 'ada', tasks }));
    cleanUp(() => agent.leave());
    const { id } = await agent.fleet.submit({
      type: 'order',
      name: 'order-1',
      payload: 'in a child',
      carried: { tenantId: 'acme' },
    });
    await until(async () => (await agent.fleet.task(id)).failureHook?.status === 'failed');
    const servers = ['--servers', nats().url];
    const { stdout } = await conclave(['task', id, ...servers]);
    for (const line of [/^failure hook +failed/m, /^carried +tenantId=acme/m, /^charge +call +done/m])
      expect(stdout).toMatch(line);
    const { stderr } = await conclave(['retry', '--all', '--dry-run', '--despite-hook', ...servers]);
    expect(stderr).toMatch(/do not run again: charge\n.*leaves out/);

    const port = await freePort();
    await startConclave(['serve', '--json', ...servers, '--port', String(port), ...patientWords()]).line(
      /"kind":"serving"/,
    );
    const page = await open(`http://127.0.0.1:${port}/#/tasks/${id}`);
    await page.locator('.run-facts').getByText('tenantId=acme').waitFor();
    await page.locator('.run-facts').getByRole('link', { name: 'failed' }).waitFor();
    await page.getByRole('button', { name: 'Retry', exact: true }).click();
    await page.getByText('do not run again: charge.').waitFor();
    await page.getByText('--despite-hook').waitFor();
    await page.getByRole('button', { name: 'Leave it' }).click();
    await page.goto(`http://127.0.0.1:${port}/#/tasks?status=failed`);
    await page.getByRole('checkbox').first().click();
    await page.getByRole('button', { name: 'Retry', exact: true }).click();
    await page.getByText('This leaves out 1 task whose work a failure hook may undo').waitFor();
  });
});
