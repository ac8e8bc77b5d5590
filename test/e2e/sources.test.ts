/** Sources on the console's overview. */
import { connect } from 'nats';
import { describe, expect, test } from 'vitest';
import { defineSource } from '../../src/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { cleanUp } from '../support/clean-up.ts';
import { PATIENCE_MS } from '../support/until.ts';
import { faultsOn } from './accessibility.ts';
import { hasNoBrowser, withVisitor } from './console-session.ts';

describe.skipIf(hasNoBrowser)('sources in the console', () => {
  const { fleet, open, join } = withVisitor(['--agents', '1']);

  test('shows positions, lags and remedies, and pauses a source', async () => {
    const connection = await connect({ servers: fleet().servers });
    cleanUp(() => connection.close());
    const { streams } = await connection.jetstreamManager({ timeout: PATIENCE_MS });
    await streams.add({ name: 'METERS', subjects: ['meters'] });
    for (const text of ['1', '{', '3']) connection.publish('meters', text);
    const route = ({ json }) => [{ task: { type: 'bill', payload: json() } }];
    const sources = Object.entries({ readings: 'METERS', orders: 'ORDERS' }).map(([name, stream]) =>
      defineSource(name, { stream, route }).handle(),
    );
    await join({ id: 'reader', log: silentLog, tasks: [...sources, { type: 'bill', handler: () => null }] });

    const page = await open('#/');
    const row = page.getByRole('region', { name: 'Sources' }).getByRole('row', { name: /readings/ });
    const figures = async () => (await row.getByRole('cell').allTextContents()).slice(1, 4);
    await expect.poll(figures).toEqual(['reading', '3', '0']);
    await page.getByText('To fix: create the stream').waitFor();
    await page.getByRole('button', { name: 'Pause type:readings', exact: true }).click();
    await page.getByText('The source keeps its position').waitFor();
    await page.getByRole('button', { name: 'Confirm pause' }).click();
    await expect.poll(figures).toEqual(['paused', '3', '0']);
    connection.publish('meters', '4');
    await expect.poll(figures).toEqual(['paused', '3', '1']);
    expect(await faultsOn(page)).toEqual([]);
    await row.getByRole('link', { name: '1 refused messages of readings' }).click();
    await page.getByRole('main').getByText(/JSON/).first().waitFor();
  });

  test("a source's page has its position, since when it is behind, and what holds it up", async () => {
    const connection = await connect({ servers: fleet().servers });
    cleanUp(() => connection.close());
    const { streams } = await connection.jetstreamManager({ timeout: PATIENCE_MS });
    await streams.add({ name: 'SCANS', subjects: ['scans'], first_seq: 1_200_001, allow_rollup_hdrs: true });
    for (let i = 0; i < 1_500; i += 1) connection.publish('scans');
    const route = () => ({
      to: { type: 'scanner', name: 'gate-7', orStart: null },
      message: 'x'.repeat(30_000),
    });
    await join({
      id: 'scans',
      log: silentLog,
      tasks: [defineSource('scans', { stream: 'SCANS', route }).handle()],
    });

    const page = await open('#/');
    await page.getByRole('region', { name: 'Sources' }).getByRole('link', { name: 'scans' }).click();
    const panel = page.getByRole('complementary', { name: 'scans' });
    for (const text of [
      /^1,200,\d{3}$/,
      /^1,\d{3} messages$/,
      'Behind since',
      'by rollups',
      'messages or 4 MiB',
    ])
      await panel.getByText(text).waitFor();
    expect(await faultsOn(page)).toEqual([]);
    await panel.getByRole('link', { name: 'scanner gate-7' }).click();
    await page.getByRole('heading', { name: /gate-7/ }).waitFor();
  });
});
