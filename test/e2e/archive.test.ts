/** The console in a fleet whose runs are all archived. */
import { describe, expect, test } from 'vitest';
import { joinFleet } from '../../src/index.ts';
import { eager } from '../archive/support/fleet.ts';
import { handlers, purchased } from '../archive/support/records.ts';
import { agentOptions } from '../http/site.ts';
import { cleanUp } from '../support/clean-up.ts';
import { conclave, startConclave } from '../support/command.ts';
import { freePort } from '../support/free-port.ts';
import { withServer } from '../support/nats-server.ts';
import { until } from '../support/until.ts';
import { faultsOn } from './accessibility.ts';
import { hasNoBrowser, patientWords, withReader } from './console-session.ts';

describe.skipIf(hasNoBrowser)('the archive in the console', () => {
  const nats = withServer();
  const { open } = withReader();

  test('lists archived runs, finds one by its name or id, and shows its steps and its child', async () => {
    const agent = await joinFleet(
      agentOptions({ servers: nats().url, id: 'ada', tasks: handlers, settings: eager }),
    );
    cleanUp(() => agent.leave());
    const runs = [];
    for (let number = 1041; number < 1045; number += 1)
      runs.push(await purchased(agent.fleet, `order-${number}`));
    await until(async () => (await agent.fleet.tasks()).archivedRuns === 8);
    const search = async (...words) =>
      (await conclave(['tasks', '--search', '1043', ...words, '--servers', nats().url])).stdout;
    expect(await search()).toContain('the archive may have it: conclave tasks --archived --search 1043');
    expect(await search('--status', 'failed')).not.toContain('may have it');
    const port = await freePort();
    await startConclave([
      'serve',
      '--json',
      '--servers',
      nats().url,
      '--port',
      String(port),
      ...patientWords(),
    ]).line(/"kind":"serving"/);

    const page = await open(`http://127.0.0.1:${port}/#/tasks?status=all`);
    await page.getByRole('link', { name: 'Archived 8' }).waitFor();
    await page.getByRole('link', { name: 'Search the archive' }).click();
    await page.getByText('order-1044').waitFor();
    expect(await faultsOn(page)).toEqual([]);
    for (const [text, { name }] of [
      [runs[0].name, runs[0]],
      [runs[1].id, runs[1]],
    ]) {
      await page.keyboard.press('/');
      await page.getByRole('dialog').getByRole('combobox').fill(text);
      await page.getByRole('option', { name }).click();
      await page.getByRole('heading', { name }).waitFor();
      await page.getByText('charge', { exact: true }).first().waitFor();
      await page.getByText('ship', { exact: true }).first().waitFor();
    }

    await page.keyboard.press('/');
    await page.getByRole('dialog').getByRole('combobox').fill('1043');
    await page.getByRole('option', { name: 'Search the archive' }).click();
    await page.getByText('order-1043').waitFor();

    await page.goto(
      `http://127.0.0.1:${port}/?at=${(await agent.fleet.status()).sequence}#/tasks?status=archived`,
    );
    await page.getByRole('link', { name: 'Archived 8' }).waitFor();
    await page.getByText('A view of the past only counts the archived runs.').waitFor();
  });
});
