/**
 * An operator comes in the morning: sees what needs attention, finds a run by its name, lists runs by their state, and asks about one
 * run. Here all runs are in memory; `one-run.test.ts` asks about runs that are in the value stream.
 */
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { conclave } from '../support/command.ts';
import { faultsOn } from './accessibility.ts';
import { hasNoBrowser, withVisitor } from './console-session.ts';
import { coldTasksAt, playNight, type Night } from './one-run-night.ts';
import { askAboutOneRun } from './one-run-questions.ts';

describe.skipIf(hasNoBrowser)('finding runs', () => {
  const visitor = withVisitor(['--agents', '1'], { coldAfterMs: 86_400_000 });
  const { open, fleet, call } = visitor;
  let night: Night;
  beforeAll(async () => {
    night = await playNight(fleet().servers);
    await call('tasks', { task_type: 'echo', group: 'tenant:acme' });
  });
  afterAll(() => night.close());
  const namesOn = (page: Page) => page.locator('td[data-area=name]').allTextContents();

  test('the overview opens with a sentence about the failures, then lists them, and then the types in one table', async () => {
    const page = await open();
    const attention = page.getByRole('region', { name: 'Needs attention' });
    await attention.getByRole('link', { name: 'payout-eu failed' }).waitFor();
    await attention.getByText('amount must be positive').waitFor();
    const orders = page.getByRole('region', { name: 'Types' }).getByRole('row', { name: /^order/ });
    await orders.getByRole('link', { name: '299', exact: true }).waitFor();
    expect(await page.getByRole('table').count()).toBe(1);
    const sentence = page.getByRole('heading', { name: /^\d+ tasks? ha(s|ve) failed.* the fleet is/ });
    const tops = await Promise.all([sentence, attention, orders].map((each) => each.boundingBox()));
    expect(tops.map((box) => box?.y)).toEqual(tops.map((box) => box?.y ?? 0).sort((a, b) => a - b));
    expect(await faultsOn(page)).toEqual([]);
    await attention.getByRole('link', { name: 'Schedule nightly-report failed' }).click();
    await page
      .getByRole('complementary', { name: 'nightly-report' })
      .getByRole('link', { name: 'failed' })
      .waitFor();
  });

  test.each([
    ['order-17', 'order, shipping.inTransit', () => `#/tasks/${night.ids['order-17']}`],
    ['nightly', 'schedule', () => '#/schedules/nightly-report'],
    ['payo', 'type', () => '#/tasks?type=payout&status=all'],
    ['tenant:acme', 'group', () => '#/tasks?group=tenant%3Aacme&status=all'],
  ])('Find offers %s first', async (text, kind, address) => {
    const page = await open();
    await page.getByRole('button', { name: /^Find a task/ }).click();
    await page.getByRole('combobox', { name: /^Find a task/ }).fill(text);
    await page.getByRole('option', { selected: true }).getByText(kind, { exact: true }).waitFor();
    await page.keyboard.press('Enter');
    await expect.poll(() => new URL(page.url()).hash).toBe(address());
  });

  test('one click lists the instances that have been in a state longest, and the list sorts by name', async () => {
    const page = await open('', { viewport: { width: 1440, height: 900 }, colorScheme: 'dark' });
    await page.getByRole('link', { name: /longest in a state of order/ }).click();
    const { tasks } = await night.client.tasks({ type: 'order', status: 'open', sort: 'entered', limit: 5 });
    await expect.poll(async () => (await namesOn(page)).slice(0, 5)).toEqual(tasks.map(({ name }) => name));
    expect(await faultsOn(page)).toEqual([]);
    await page.getByRole('button', { name: 'Name', exact: true }).click();
    await expect
      .poll(async () => (await namesOn(page)).slice(0, 3))
      .toEqual(['order-1', 'order-10', 'order-100']);
    await page.locator('.scroller').evaluate((scroller) => scroller.scrollTo(0, 2_000));
    const [head, scroller] = await Promise.all(
      ['thead', '.scroller'].map((each) => page.locator(each).boundingBox()),
    );
    expect(head?.y).toBe(scroller?.y);
    await page.getByRole('combobox', { name: 'State', exact: true }).selectOption('shipping');
    await expect.poll(() => namesOn(page)).toEqual(['order-17']);
    await page.getByRole('combobox', { name: 'Time in state' }).selectOption('24h');
    await page.getByText('No matching tasks.').waitFor();
  });

  test('a custom time range follows the address after Back', async () => {
    const page = await open('#/tasks?since=2026-03-01T11:40:00Z', { context: { timezoneId: 'UTC' } });
    const from = page.getByLabel('From');
    await from.waitFor();
    await page.evaluate("location.hash = '#/tasks?since=2026-03-01T11:45:00Z'");
    await from.fill('2026-03-01T11:50');
    await page.goBack();
    await expect.poll(() => from.inputValue()).toBe('2026-03-01T11:40');
  });

  test('a phone shows every tab, and folds the filters', async () => {
    const page = await open('#/tasks?search=order-1', { viewport: { width: 390, height: 844 } });
    await page.getByText('order-1', { exact: true }).waitFor();
    for (const tab of await page.getByRole('navigation', { name: 'Views' }).getByRole('link').all()) {
      const { x = 0, width = Infinity } = (await tab.boundingBox()) ?? {};
      expect(x + width).toBeLessThanOrEqual(390);
    }
    const type = page.getByRole('combobox', { name: 'Type' });
    expect(await type.isVisible()).toBe(false);
    await page.getByRole('button', { name: 'Filters' }).click();
    await type.waitFor();
    expect(await faultsOn(page)).toEqual([]);
  });

  test('the command takes a name for an id, and says when a job last ran', async () => {
    const printed = async (...words: string[]) =>
      (await conclave([...words, '--servers', fleet().servers])).stdout;
    expect(await printed('task', 'order-17')).toContain(night.ids['order-17']);
    expect(await printed('tasks', '--state', 'shipping.inTransit', '--sort', 'entered')).toMatch(
      /order-17 +shipping\.inTransit +\d/,
    );
    expect(await printed('schedules')).toMatch(/nightly-report .* failed .* ago/);
  });

  describe('one run that is warm', () => {
    askAboutOneRun(visitor, () => night);

    test('no run has left memory', async () => {
      expect(await coldTasksAt(fleet().http)).toBe(0);
    });
  });
});
