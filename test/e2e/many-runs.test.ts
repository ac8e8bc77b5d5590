/** An operator asks about many runs after a deployment. The orders that wait or have ended are warm in one fleet, and cold in another. */
import { setTimeout as delay } from 'node:timers/promises';
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { connectFleet, joinFleet, readDeployments } from '../../src/index.ts';
import { silentLog as log } from '../../src/runtime/messaging/log.ts';
import { conclave } from '../support/command.ts';
import { patientSettings as settings } from '../support/patient-settings.ts';
import { orderHandler, pay, placeOrders } from '../support/shop.ts';
import { until } from '../support/until.ts';
import { faultsOn } from './accessibility.ts';
import { hasNoBrowser, openInFleet, withVisitor } from './console-session.ts';
import { coldTasksAt } from './one-run-night.ts';

describe.skipIf(hasNoBrowser).each([
  ['warm', { coldAfterMs: 0 }],
  ['cold', { coldAfterMs: 1, warmBytes: 1 }],
])('many %s runs', (kind, cooling) => {
  const { open, fleet, call } = withVisitor(['--agents', '1'], cooling);
  let client, agent, hanging, release;
  const work = (step) => hanging ?? delay(step === 'check-fraud' ? 300 : 0);
  const deploy = async (version) => {
    await agent?.leave();
    const tasks = [orderHandler(version, work)];
    agent = await joinFleet({
      servers: fleet().servers,
      id: `shop_v${version}`,
      electable: false,
      handleSignals: false,
      slots: 20,
      settings,
      log,
      tasks,
    });
  };
  const reaches = (filter, total) =>
    until(async () => (await client.tasks({ type: 'order', ...filter })).total === total);

  beforeAll(async () => {
    client = await connectFleet({ servers: fleet().servers });
    await deploy(1);
    await placeOrders(client, 1, 8);
    await pay(client, [1, 2, 3, 4]);
    await reaches({ status: 'completed' }, 3);
    await reaches({ step: 'returns-#' }, 1);
    await reaches({ step: 'payment' }, 4);
    await deploy(2);
    await placeOrders(client, 9, 12);
    await pay(client, [6, 8, 10, 12]);
    await reaches({ status: 'open' }, 6);
    await reaches({ step: 'returns-#' }, 2);
    await reaches({ step: 'payment' }, 4);
    hanging = new Promise((resolve) => (release = resolve));
    await placeOrders(client, 13, 13);
    await client.submit({
      type: 'import',
      name: 'catalogue',
      payload: 'x'.repeat(2_000_000),
      delayMs: 86_400_000,
    });
    await until(async () => (await call('tasks?step=reserve-1&consistent=true')).total === 1);
    if (kind === 'cold') await until(async () => (await coldTasksAt(fleet().http)) >= 10);
    else expect(await coldTasksAt(fleet().http)).toBe(0);
    await until(async () => (await call('storage')).stream.max_bytes !== null);
  });
  afterAll(async () => {
    release?.(null);
    await agent?.leave();
    await client?.close();
  });

  const namesOn = (page: Page) => page.locator('td[data-area=name]').allTextContents();
  const cellOf = (page: Page, row: RegExp, head: string) =>
    page.getByRole('row', { name: row }).locator(`[data-head="${head}"]`).textContent();
  const openType = async (how?) => {
    const page = await open('', how);
    await page
      .getByRole('region', { name: 'Types' })
      .getByRole('link', { name: 'order', exact: true })
      .click();
    await page.getByRole('region', { name: 'Steps' }).waitFor();
    return page;
  };

  test('how many orders wait at each step, and which have waited longest', async () => {
    const page = await open();
    await page.getByRole('link', { name: '2 at returns-#' }).waitFor();
    await page.getByRole('link', { name: '4 at payment' }).click();
    await expect.poll(async () => (await namesOn(page)).slice(0, 2).sort()).toEqual(['order-5', 'order-7']);
    await page.getByRole('combobox', { name: 'Step' }).selectOption('returns-#');
    await expect
      .poll(() => page.locator('td[data-area=state]').allTextContents())
      .toEqual(['returns-3', 'returns-6']);
  });

  test('which step is slow, or fails', async () => {
    const page = await openType();
    await page.getByText('The most tries fail at charge.').waitFor();
    expect(await cellOf(page, /^charge/, 'Failed tries')).toBe('6 (43 %)');
    expect(await cellOf(page, /^check-fraud/, 'Took p50')).toMatch(/^[3-9]\d\d ms$| (s|min)$/);
    await page.getByRole('link', { name: '1 running at reserve-#' }).waitFor();
    expect(await faultsOn(page)).toEqual([]);
    await page.getByRole('link', { name: '2 failed at ship' }).click();
    await expect.poll(() => namesOn(page)).toEqual(['order-12', 'order-8']);
  });

  test('which runs belong to this customer, and what happened in each try of one', async () => {
    const page = await open();
    await page.getByRole('link', { name: '4 at payment' }).waitFor();
    await page.keyboard.press('/');
    await page.getByRole('dialog').locator('input').fill('customer:1');
    await page
      .getByRole('dialog')
      .getByText(/customer:1$/)
      .first()
      .click();
    await expect.poll(async () => (await namesOn(page)).sort()).toEqual(['order-1', 'order-11', 'order-6']);
    await page
      .getByRole('row', { name: /order-6/ })
      .locator('td[data-area=status]')
      .click();
    await page.getByRole('group', { name: 'Timeline' }).getByText('charge', { exact: true }).click();
    await expect
      .poll(() => page.getByRole('list', { name: 'Tries' }).getByRole('listitem').allTextContents())
      .toEqual([
        expect.stringMatching(/^Try 1 failed.*the bank is busy$/),
        expect.stringMatching(/^Try 2 completed/),
      ]);
  });

  test('which runs are on the old version, and what changed with the deployment', async () => {
    const page = await openType();
    await page
      .locator('.rail [aria-label*="order v2 deployed"], .rail [title*="order v2 deployed"]')
      .first()
      .waitFor();
    expect(await cellOf(page, /^Version 1/, 'Failure rate')).toBe('0 %');
    expect(await cellOf(page, /^Version 2/, 'Failure rate')).toBe('67 %');
    await page.getByRole('link', { name: '4 started on version 1' }).click();
    await page
      .getByRole('row', { name: /order-6/ })
      .getByText('1 → 2')
      .waitFor();
    await page.getByRole('combobox', { name: 'Version', exact: true }).selectOption('1');
    await expect.poll(() => namesOn(page)).toEqual(['order-3', 'order-5', 'order-7']);
  });

  test('what uses the storage, on a phone', async () => {
    const page = await open('', { viewport: { width: 390, height: 844 } });
    await openInFleet(page, 'Storage');
    await page
      .getByRole('region', { name: 'Value stream' })
      .getByText(/left until large payloads/)
      .waitFor();
    expect(await cellOf(page, /^import/, 'Value stream')).toBe('1.9 MiB');
    expect(await cellOf(page, /^order 13 tasks/, 'Mostly')).toBe('payloads');
    expect(await faultsOn(page)).toEqual([]);
    await page.getByRole('region', { name: 'Largest tasks' }).getByRole('link').first().click();
    await page
      .getByRole('heading', { name: /catalogue/ })
      .first()
      .waitFor();
  });

  test('the command, the SDK, the metrics and a past state give the same answers', async () => {
    const printed = async (...words: string[]) =>
      (await conclave([...words, '--servers', fleet().servers])).stdout;
    expect(await printed('type', 'order', '--on-version', '1')).toMatch(/payment +receive +2 /);
    expect(await printed('tasks', '--step', 'returns-#', '--on-version', '2')).toMatch(
      /order-6 .* returns-6 +1 → 2/,
    );
    expect(await printed('storage')).toMatch(/import +catalogue +scheduled .* 1\.9 MiB +payloads/);
    const metrics = await (await fetch(`${fleet().http}/metrics`)).text();
    expect(metrics).toContain('conclave_step_seconds_count{type="order",step="reserve-#"} 24');
    expect(metrics).toContain('conclave_step_retries_total{type="order",step="charge"} 6');
    expect(metrics).toContain('conclave_step_failures_total{type="order",step="ship"} 2');
    const { as_of: asOf, steps } = await call('types/order?on_version=1');
    expect((await call(`types/order?on_version=1&at=${asOf.sequence}`)).steps).toEqual(steps);
    expect((await call(`storage?at=${asOf.sequence}`)).largest[0].name).toBe('catalogue');
    expect(await printed('history', 'version.*')).toContain('order v2 deployed');
    const { sequence, at } = (await call('history')).moments.find((each) => each.kind === 'version.deployed');
    expect(await readDeployments({ servers: fleet().servers, log })).toEqual({
      deployments: [{ type: 'order', version: 2, previousVersion: 1, agent: 'shop_v2', sequence, at }],
      completeSince: null,
    });
  });
});
