/** An operator finds a task that waits for a version which was rolled back, and lowers it. */
import { describe, expect, test } from 'vitest';
import { defineTask } from '../../src/index.ts';
import { faultsOn } from './accessibility.ts';
import { hasNoBrowser, withVisitor } from './console-session.ts';

describe.skipIf(hasNoBrowser)('the task panel after a rollback', () => {
  const { open, call, join } = withVisitor(['--agents', '1']);

  test('names the missing version, and lowers it', async () => {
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
});
