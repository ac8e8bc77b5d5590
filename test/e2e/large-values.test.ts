/** The console shows a large value by its preview, and fetches it only on request. */
import { describe, expect, test } from 'vitest';
import { hasNoBrowser, withVisitor } from './console-session.ts';

describe.skipIf(hasNoBrowser)('a task with large values', () => {
  const { open, call, join } = withVisitor(['--agents', '1']);

  test('shows their start and their size, with a link to the whole', async () => {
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
});
