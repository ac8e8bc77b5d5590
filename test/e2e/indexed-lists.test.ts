/** A type's indexed fields are columns and filters of its lists, and no list or bulk change leaves out a task in silence. */
import type { Page } from 'playwright-core';
import { describe, expect, test } from 'vitest';
import { defineActor, defineWorkflow } from '../../src/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { faultsOn } from './accessibility.ts';
import { hasNoBrowser, withVisitor } from './console-session.ts';

const charger = defineWorkflow('charger', {
  index: { site: ({ site }) => site, firmware: ({ firmware }) => firmware },
}).handle((_, { receive }) => receive('retire'));

const meter = defineActor('meter', {
  state: () => ({ kwh: 0 }),
  index: { kwh: ({ kwh }) => kwh },
  methods: { add: ({ state }, kwh: number) => (state.kwh += kwh) },
}).handle();

describe.skipIf(hasNoBrowser)('indexed fields', () => {
  const { open, call, join } = withVisitor(['--agents', '1']);
  const wide = { viewport: { width: 1440, height: 900 } };
  const expectNames = (page: Page, names: string[]) =>
    expect.poll(() => page.locator('tr:not(.leaves) td[data-area=name]').allTextContents()).toEqual(names);
  const filter = async (page: Page, field: string, text: string) => {
    await page.getByLabel(field, { exact: true }).fill(text);
    await page.keyboard.press('Enter');
  };

  test('filter a list, a bulk change and the past, and unindexed tasks are counted', async () => {
    await join({ id: 'depot', electable: false, log: silentLog, tasks: [charger] });
    const chargers = { c1: ['north', 1], c2: ['north', 2], c3: ['south', 1], broken: [{}, 1] };
    for (const [name, [site, firmware]] of Object.entries(chargers))
      await call('tasks', { task_type: 'charger', name, payload: { site, firmware } });
    const suspended = () => call('tasks?type=charger&status=suspended');
    await expect.poll(suspended).toMatchObject({ total: 4 });
    const { sequence } = (await suspended()).as_of;

    const page = await open('#/tasks?type=charger', wide);
    await page.getByRole('columnheader', { name: 'firmware' }).waitFor();
    await page.getByRole('row', { name: /c3/ }).getByRole('cell', { name: 'south' }).waitFor();
    await filter(page, 'site', 'north');
    await filter(page, 'firmware', '<2');
    await expectNames(page, ['c1']);
    await page.getByText('1 task has no current index').waitFor();
    expect(await faultsOn(page)).toEqual([]);

    await page.getByLabel('Select all').check();
    await page.getByRole('button', { name: 'Cancel 1 task' }).click();
    const dialog = page.getByRole('alertdialog');
    await dialog.getByText('The filter cannot judge 1 task').waitFor();
    await dialog.getByRole('button', { name: 'Skip 1 and cancel 1 task' }).click();
    await expect.poll(() => call('tasks?status=cancelled')).toMatchObject({ items: [{ name: 'c1' }] });

    await page.getByRole('link', { name: 'List the unindexed tasks' }).click();
    await expectNames(page, ['broken']);
    await page.getByText('broken', { exact: true }).click();
    await page.getByRole('region', { name: 'Index' }).getByText('index.site').waitFor();

    const past = await open(`?at=${sequence}#/tasks?type=charger&where.firmware=1`, wide);
    await expectNames(past, ['c1', 'c3']);
    await past.getByText('1 task has no current index').waitFor();
    await past.getByText('c3', { exact: true }).click();
    await past.getByRole('region', { name: 'Index' }).getByRole('link', { name: 'south' }).click();
    await expectNames(past, ['c3']);
  });

  test('filter the list of actors', async () => {
    await join({ id: 'grid', electable: false, log: silentLog, tasks: [meter] });
    for (const [name, argument] of Object.entries({ m1: 5, m2: 50 }))
      await call('tasks/calls', { task_type: 'meter', name, method: 'add', argument });
    const page = await open('#/actors', wide);
    await expectNames(page, ['m1', 'm2']);
    await filter(page, 'kwh', '>10');
    await expectNames(page, ['m2']);
    await page.getByRole('cell', { name: '50', exact: true }).waitFor();
  });
});
