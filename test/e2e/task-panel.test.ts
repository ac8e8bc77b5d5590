/** The panel of one task, for a version that was rolled back and for large values. */
import { describe, expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { defineTask, defineWorkflow, DoNotRetry } from '../../src/index.ts';
import { defineMachine } from '../../src/machines/index.ts';
import { changedOrder } from '../support/changed-order.ts';
import { faultsOn } from './accessibility.ts';
import { hasNoBrowser, withVisitor } from './console-session.ts';

describe.skipIf(hasNoBrowser)('the task panel', () => {
  const { open, call, join } = withVisitor(['--agents', '1']);

  test('names the version that is missing after a rollback, and lowers it', async () => {
    const tasks = [defineTask('order', { version: 2 }).handle(() => 'done')];
    await join({ id: 'shop', capabilities: ['shop'], tasks });
    const task = { task_type: 'order', required_capabilities: ['shop'], min_version: 3 };
    const { task_id: id } = await call<{ readonly task_id: string }>('tasks', task);
    const page = await open(`#/tasks/${id}`);
    const panel = page.getByRole('complementary');
    await panel
      .getByText(/needs version 3/)
      .first()
      .waitFor();
    expect(await faultsOn(page)).toEqual([]);
    await panel.getByRole('button', { name: 'Lower to version 2' }).click();
    await page.getByRole('alertdialog').getByRole('button', { name: 'Lower to version 2' }).click();
    await panel.getByRole('heading', { name: 'Result' }).waitFor();
  });

  test('lists a diverged task, and shows where it left its records and the remedies', async () => {
    const { code, tasks } = changedOrder();
    await join({ id: 'store', capabilities: ['store'], tasks });
    const task = { task_type: 'order', name: 'order-1041', required_capabilities: ['store'] };
    const { task_id: id } = await call<{ readonly task_id: string }>('tasks', task);
    await expect.poll(() => call(`tasks/${id}`)).toMatchObject({ status: 'suspended' });
    code.isNew = true;
    await call(`tasks/${id}/messages`, { message: 1 });
    const page = await open('#/tasks');
    await page.getByLabel('Divergence').selectOption('Only diverged');
    const row = page.getByText('the replay did not reach step label: sleep label began instead');
    await row.waitFor();
    await row.click();
    await page.getByText(`conclave retry ${id} --from label`).waitFor();
    expect(await faultsOn(page)).toEqual([]);
    await page.getByRole('button', { name: 'Retry', exact: true }).waitFor();
  });

  test('names the steps of an unfinished run, and finishes it', async () => {
    const released: string[] = [];
    const busy = Object.assign(new Error('too many requests'), { status: 429 });
    const trip = defineWorkflow('trip').handle(async (_, { step }) => {
      await step('book-car', () => Promise.reject(new DoNotRetry('sold out'))).catch(() => undefined);
      await step('release-hotel', () => void released.push('hotel'));
      await step(
        'release-flight',
        ({ attempt }) => (attempt === 1 ? Promise.reject(busy) : released.push('flight')),
        { backoff: { firstMs: 3_600_000 } },
      );
    });
    await join({ id: 'travel', capabilities: ['travel'], tasks: [trip] });
    const task = { task_type: 'trip', name: 'trip-7', required_capabilities: ['travel'] };
    const { task_id: id } = await call<{ readonly task_id: string }>('tasks', task);
    await expect.poll(() => call(`tasks/${id}`)).toMatchObject({ status: 'suspended' });
    const page = await open(`#/tasks/${id}`);
    await page.getByRole('button', { name: 'Cancel', exact: true }).click();
    await page.getByRole('alertdialog').getByRole('button', { name: 'Cancel the task' }).click();
    await page.getByText('cancelled, and unfinished at release-flight').waitFor();
    expect(await faultsOn(page)).toEqual([]);
    await page.getByRole('button', { name: 'Finish', exact: true }).click();
    await page.getByRole('alertdialog').getByRole('button', { name: 'Finish it' }).click();
    await expect.poll(() => released).toEqual(['hotel', 'flight']);
  });

  test('leaves the list room for its reasons, and the time in a state says from when it counts', async () => {
    const { task_id: id } = await call<{ task_id: string }>('tasks', { task_type: 'absent', name: 'late' });
    const page = await open(`#/tasks/${id}?sort=entered`, { viewport: { width: 1_360, height: 900 } });
    const reasons = await page.getByRole('columnheader', { name: 'Agent or reason' }).boundingBox();
    expect(reasons?.width).toBeGreaterThan(240);
    const hint = await page.getByRole('button', { name: /In state$/ }).getAttribute('title');
    expect(hint).toContain('counts from its submission');
  });

  test('shows the context of a machine that has no child states', async () => {
    const tally = defineMachine('tally', createMachine({ context: { votes: 17 }, on: { vote: {} } }));
    await join({ id: 'teller', capabilities: ['teller'], tasks: [tally.handle()] });
    const { task_id: id } = await call<{ task_id: string }>('tasks', {
      task_type: 'tally',
      required_capabilities: ['teller'],
    });
    await expect
      .poll(() => call(`tasks/${id}`))
      .toMatchObject({ status: 'suspended', waiting: { kind: 'machine' } });
    const page = await open(`#/tasks/${id}`);
    await page.getByRole('link', { name: 'Chart and history' }).waitFor();
    await page.getByText('votes').first().waitFor();
    expect(await faultsOn(page)).toEqual([]);
  });

  test('shows the start and the size of a large value, with a link to the whole', async () => {
    await join({ id: 'reader', tasks: { summarise: ({ payload }) => ({ of: payload }) } });
    const payload = { url: 'https://example.org/report', page: 'A long page of text. '.repeat(20_000) };
    const { task_id: id } = await call<{ task_id: string }>('tasks', { task_type: 'summarise', payload });
    const page = await open(`#/tasks/${id}`);
    const links = page.getByRole('link', { name: /^show the full value \(420,0\d\d bytes\)$/ });
    await expect.poll(() => links.count()).toBe(2);
    expect(await page.locator('pre').last().textContent()).toMatch(/^\{"url":"https:.{100,300} … show/);
    const whole = await page.request.get(
      new URL((await links.first().getAttribute('href'))!, page.url()).href,
    );
    expect((await whole.json()).result.of.page).toHaveLength(420_000);
  });

  test('Retry starts a daemon that is in its backoff', async () => {
    const poll = ({ attempt }) => (attempt === 1 ? Promise.reject(new Error('offline')) : 'done');
    await join({ id: 'poller', capabilities: ['poller'], tasks: { poll } });
    const { task_id: id } = await call<{ task_id: string }>('tasks', {
      task_type: 'poll',
      required_capabilities: ['poller'],
      daemon: true,
      backoff: { first_ms: 600_000 },
    });
    await expect.poll(() => call(`tasks/${id}`)).toMatchObject({ status: 'scheduled' });
    const panel = (await open(`#/tasks/${id}`)).getByRole('complementary');
    await panel.getByRole('button', { name: 'Retry now' }).click();
    await panel.getByRole('heading', { name: 'Result' }).waitFor();
  });

  test('the list ends the pauses of the selected tasks', async () => {
    const probe = ({ attempt }) => (attempt === 1 ? Promise.reject(new Error('offline')) : 'done');
    await join({ id: 'prober', capabilities: ['prober'], tasks: { probe } });
    const { task_id: id } = await call<{ task_id: string }>('tasks', {
      task_type: 'probe',
      required_capabilities: ['prober'],
      daemon: true,
      backoff: { first_ms: 600_000 },
    });
    await expect.poll(() => call(`tasks/${id}`)).toMatchObject({ can_retry_now: true });
    const page = await open('#/tasks?type=probe');
    await page.getByRole('checkbox').nth(1).check();
    await page.getByRole('button', { name: 'Retry now' }).click();
    await page.getByRole('button', { name: 'Retry 1 task now' }).click();
    await expect.poll(() => call(`tasks/${id}`)).toMatchObject({ status: 'completed' });
  });

  test("an agent's panel names its tasks and warns before a drain, and a type's page repeats its attention", async () => {
    const watch = ({ payload }, { signal }) => {
      if (payload === 'fails') throw new Error('the lens is covered');
      return new Promise((resolve) => signal.addEventListener('abort', resolve));
    };
    await join({ id: 'box', capabilities: ['camera'], tasks: { watch } });
    const task = { task_type: 'watch', required_capabilities: ['camera'] };
    await call('tasks', { ...task, name: 'yard', payload: 'fails', max_retries: 0 });
    await call('tasks', { ...task, name: 'gate', daemon: true });
    const page = await open('#/agents/box');
    const panel = page.getByRole('complementary');
    for (const text of [
      'watch gate',
      'Latest failure: watch yard',
      'the lens is covered',
      'Self-reported health',
    ])
      await panel.getByText(text).first().waitFor();
    await panel.getByRole('button', { name: 'Drain' }).click();
    for (const text of ['1 daemon stops at once: gate', 'It will find no slot'])
      await page.getByRole('alertdialog').getByText(text).waitFor();
    await page.keyboard.press('Escape');
    await page.evaluate("location.hash = '#/types/watch'");
    await page.getByRole('region', { name: 'Needs attention' }).getByText('yard failed').waitFor();
    expect(await faultsOn(page)).toEqual([]);
  });
});
