/** An operator follows a workflow on its page, goes to a child and back, sends a message, and looks at the past. */
import { describe, expect, test } from 'vitest';
import { DoNotRetry, type Handler } from '../../src/index.ts';
import { lifetimeHandlers } from '../support/lifetime-handlers.ts';
import { faultsOn } from './accessibility.ts';
import { hasNoBrowser, withVisitor } from './console-session.ts';

const triage: Handler = async (_task, { step, call, receive }) => {
  await step('plan', () => ({ hosts: 3 }));
  const scans = [0, 1, 2].map((payload) => ({
    type: 'probe',
    payload,
    maxRetries: 0,
    requiredCapabilities: ['soc'],
  }));
  await call('scan', scans, { settled: true });
  return receive('closed', { type: 'closed' });
};

const probe: Handler = ({ payload }) => {
  if (payload === 1) throw new Error('no route to host');
};

describe.skipIf(hasNoBrowser)('the page of a workflow', () => {
  const { open, call, join, excuse } = withVisitor(['--agents', '1']);

  test('shows steps, children and messages, now and in the past', async () => {
    await join({ id: 'soc', capabilities: ['soc'], tasks: { triage, probe } });
    const task = { task_type: 'triage', required_capabilities: ['soc'] };
    const { task_id: id } = await call<{ readonly task_id: string }>('tasks', task);
    const page = await open(`#/tasks/${id}`);
    const main = page.getByRole('main');
    await main.getByText('A message of type closed', { exact: true }).waitFor();
    const { as_of: waiting } = await call<{ readonly as_of: { readonly sequence: number } }>(
      `tasks/${id}/messages`,
      { message: { type: 'note' } },
    );
    const panel = page.getByRole('complementary');
    await main.getByText('unread message').click();
    await panel.locator('pre', { hasText: 'note' }).waitFor();
    await main.getByText('plan', { exact: true }).click();
    await panel.locator('pre', { hasText: 'hosts' }).waitFor();
    expect(await faultsOn(page)).toEqual([]);

    await main.getByText('scan[1]').click();
    await panel.getByText('no route to host').first().waitFor();
    await panel.getByRole('link', { name: 'Open probe' }).click();
    await panel.getByRole('link', { name: 'View the parent' }).click();
    await main.getByRole('button', { name: 'Send the message' }).click();
    await main.getByRole('heading', { name: 'Result' }).waitFor();

    const past = await open(`?at=${waiting.sequence}#/tasks/${id}`);
    await past.getByRole('heading', { name: 'Waited for' }).waitFor();
    expect(await past.getByRole('button', { name: 'Send the message' }).count()).toBe(0);
  });

  test('shows a stored failure, the tries of a step, and waits side by side', async () => {
    const saga: Handler = async (_task, { step, sleep, receive }) => {
      await step('charge', () => 'paid');
      const ship = () => Promise.reject(new Error('503 from the "carrier"'));
      await step('ship', ship, { retries: 2, backoff: { firstMs: 50 } }).catch(() =>
        step('refund', () => 'refunded'),
      );
      await Promise.race([receive('answer'), sleep('limit', 3_600_000)]);
    };
    await join({ id: 'shop', capabilities: ['shop'], tasks: { saga } });
    const task = { task_type: 'saga', required_capabilities: ['shop'] };
    const { task_id: id } = await call<{ readonly task_id: string }>('tasks', task);
    const page = await open(`#/tasks/${id}`);
    const steps = page.getByRole('group', { name: 'Timeline' });
    await steps.getByText('limit', { exact: true }).waitFor();
    const names = await steps.locator('.what b').allTextContents();
    expect(names).toEqual(['saga', 'charge', 'ship', 'try 1', 'try 2', 'try 3', 'refund', 'answer', 'limit']);
    await steps.getByText('3 tries: 503 from the "carrier"').waitFor();
    await steps.getByText('ship', { exact: true }).click();
    const tries = page.getByRole('list', { name: 'Tries' });
    await expect.poll(() => tries.getByText('503 from').count()).toBe(3);
  });

  test('retries without the message on which the run has failed, after asking', async () => {
    const payment: Handler = async (_task, { receive }) => {
      const { amount } = await receive('paid');
      if (amount < 0) throw new DoNotRetry('the amount is negative');
      return `booked ${amount}`;
    };
    await join({ id: 'till', capabilities: ['till'], tasks: { payment } });
    const task = { task_type: 'payment', required_capabilities: ['till'] };
    const { task_id: id } = await call<{ readonly task_id: string }>('tasks', task);
    await call(`tasks/${id}/messages`, { message: { amount: -5 } });
    const page = await open(`#/tasks/${id}`);
    const [main, dialog] = [page.getByRole('main'), page.locator('dialog.ask')];
    await main.getByRole('button', { name: 'Retry without message 1' }).click();
    await dialog.getByText(`conclave retry ${id} --skip`).waitFor();
    expect(await faultsOn(page)).toEqual([]);
    await dialog.getByRole('button', { name: 'Retry', exact: true }).click();
    await main.getByText('Send it a message').waitFor();
    await call(`tasks/${id}/messages`, { message: { amount: 5 } });
    await main.getByText('booked 5').first().waitFor();
  });

  test('names the step that is running', async () => {
    let finish = (): void => undefined;
    const stuck: Handler = async (_task, { step }) => {
      await step('load-invoices', () => 41);
      await step('transfer-money', () => new Promise<void>((resolve) => (finish = resolve)));
    };
    await join({ id: 'bank', capabilities: ['bank'], tasks: { stuck } });
    const task = { task_type: 'stuck', required_capabilities: ['bank'] };
    const { task_id: id } = await call<{ readonly task_id: string }>('tasks', task);
    const page = await open(`#/tasks/${id}`);
    const panel = page.getByRole('main');
    await panel.getByText('in step transfer-money').waitFor();
    expect(await faultsOn(page)).toEqual([]);
    finish();
    await panel.getByText('in step transfer-money').waitFor({ state: 'detached' });
  });

  test('deletes the selected ended tasks after asking', async () => {
    for (const target of ['one', 'two']) await call('tasks', { task_type: 'draft', target });
    await call('tasks/cancel', { task_type: 'draft' });
    const page = await open('#/tasks?status=cancelled&type=draft');
    await page.getByRole('checkbox', { name: 'Select all 2' }).check();
    await page.getByRole('button', { name: 'Delete', exact: true }).click();
    await page.getByRole('alertdialog').getByRole('button', { name: 'Delete 2 tasks' }).click();
    await expect.poll(() => call('tasks?type=draft')).toMatchObject({ total: 0 });
  });

  test('deletes an ended run after asking', async () => {
    await join({ id: 'clerk', capabilities: ['note'], tasks: { note: () => 'noted' } });
    const task = { task_type: 'note', name: 'n-1', required_capabilities: ['note'] };
    const { task_id: id } = await call<{ readonly task_id: string }>('tasks', task);
    const page = await open(`#/tasks/${id}`);
    const panel = page.getByRole('complementary');
    await panel.getByRole('button', { name: 'Delete' }).click();
    // A refresh of the panel may reach the server after the deletion, and before its reply has closed the panel.
    excuse(new RegExp(`status of 404 .*/tasks/${id}`));
    await page.getByRole('alertdialog').getByRole('button', { name: 'Delete the task' }).click();
    await panel.waitFor({ state: 'detached' });
    expect(await call('tasks?name=n-1')).toMatchObject({ total: 0 });
  });

  test('links a task to its successor, and forces the end of a cleanup', async () => {
    await join({ id: 'keeper', capabilities: ['keep'], tasks: lifetimeHandlers });
    const submit = async (task: object): Promise<string> =>
      (await call<{ readonly task_id: string }>('tasks', { ...task, required_capabilities: ['keep'] }))
        .task_id;
    const first = await open(`#/tasks/${await submit({ task_type: 'countdown', payload: 1 })}`);
    await first.getByRole('link', { name: 'View the successor' }).waitFor();
    await first.getByRole('link', { name: 'View the successor' }).click();
    await first.getByRole('main').getByText('liftoff').waitFor();

    const page = await open(`#/tasks/${await submit({ task_type: 'rent' })}`);
    const panel = page.getByRole('main');
    await panel.getByRole('heading', { name: 'Waits for' }).waitFor();
    await panel.getByRole('button', { name: 'Cancel', exact: true }).click();
    await page.getByRole('button', { name: 'Cancel the task' }).click();
    await panel.getByText('cleaning up after its cancellation').waitFor();
    expect(await faultsOn(page)).toEqual([]);
    await panel.getByRole('button', { name: 'Force cancel' }).click();
    await page.getByRole('button', { name: 'End it now' }).click();
    await panel.locator('.title p', { hasText: /^\s*cancelled\s*$/ }).waitFor();
  });
});
