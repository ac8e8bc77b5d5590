/** The console while the fleet's leader or the console's own server fails. `bench/console-fail-over.ts` measures how soon it shows the next leader. */
import type { Page } from 'playwright-core';
import { describe, expect, test } from 'vitest';
import { freePort } from '../support/free-port.ts';
import { probingSettings } from '../support/patient-settings.ts';
import { faultsOn } from './accessibility.ts';
import { hasNoBrowser, openInFleet, saysThat, withVisitor } from './console-session.ts';

describe.skipIf(hasNoBrowser)('the console during outages', () => {
  // When all agents are gone, only their silence tells the server that nobody leads.
  const { fleet, open, call, serve, excuse } = withVisitor(['--agents', '2'], probingSettings);

  test('shows the age of its data while the server is down, and misses nothing afterwards', async () => {
    const port = await freePort();
    const server = await serve(port);
    const waiting = { task_type: 'echo', required_capabilities: ['time_travel'] };
    const task = { ...waiting, target: 'before' };
    const { task_id: id } = await call<{ readonly task_id: string }>('tasks', task);
    const page = await open(`http://127.0.0.1:${port}/#/tasks/${id}`);
    const events = await open(`http://127.0.0.1:${port}/#/events`);
    const cancel = page.getByRole('button', { name: 'Cancel' });
    const event = (target: string): Promise<void> =>
      events.getByText(`echo ${target} was submitted`).first().waitFor();
    let loads = 0;
    for (const each of [page, events]) each.on('load', () => (loads += 1));
    await event('before');
    await expect.poll(() => cancel.isEnabled()).toBe(true);

    server.signal('SIGSTOP');
    for (const each of [page, events])
      await each.getByRole('status').getByText('No connection for').waitFor();
    expect(await cancel.isEnabled()).toBe(false);
    await page.getByRole('table').getByText('before').waitFor();
    await event('before');
    expect(await faultsOn(page)).toEqual([]);

    excuse(/ERR_(CONNECTION_(REFUSED|RESET)|SOCKET_NOT_CONNECTED)/);
    server.signal('SIGKILL');
    for (const target of ['one', 'two', 'three']) await call('tasks', { ...waiting, target });
    // A server that has just started answers reads with 503 until it has read the ledger, and the pages ask again.
    excuse(new RegExp(`status of 503 .*:${port}/coordination/`));
    await serve(port);
    await cancel.and(page.getByRole('button', { disabled: false })).waitFor();
    for (const target of ['before', 'one', 'two', 'three']) await event(target);
    expect(loads).toBe(0);
  });

  test('shows the next leader; the time rail returns to the dead one, and Esc to the present', async () => {
    const { leader, agents } = fleet();
    const page = await open('#/fleet');
    await saysThat(page, new RegExp(`${leader} leads`));
    let loads = 0;
    page.on('load', () => (loads += 1));

    for (const { id, pid } of agents) if (id === leader) process.kill(pid, 'SIGKILL');
    const anotherLeads = new RegExp(`(?!${leader})agent_\\d leads`);
    await saysThat(page, anotherLeads);

    await page
      .getByRole('contentinfo', { name: 'Timeline' })
      .getByText(/took over$/)
      .waitFor({ state: 'attached' });
    await dragBackTo(page, leader);
    await page.getByRole('heading', { name: `${leader} led` }).waitFor();
    await page.getByRole('status').getByText('Viewing the past').waitFor();
    expect(await page.locator('main').getByRole('button', { disabled: false }).count()).toBe(0);
    await openInFleet(page, 'Elections');
    await page.getByRole('button', { name: 'Start an election', disabled: true }).waitFor();

    await page.keyboard.press('Escape');
    await page.getByRole('heading', { name: anotherLeads }).waitFor();
    await page.getByRole('button', { name: 'Start an election', disabled: false }).waitFor();

    for (const { id, pid } of agents) if (id !== leader) process.kill(pid, 'SIGKILL');
    await page.getByRole('heading', { name: 'No leader' }).waitFor();
    expect(await faultsOn(page)).toEqual([]);
    expect(loads).toBe(0);
  });
});

/** With the handle of the time rail, to the beginning of the term: there it snaps to the moment. */
async function dragBackTo(page: Page, leader: string): Promise<void> {
  const rail = page.getByRole('contentinfo', { name: 'Timeline' });
  const term = await rail
    .getByTitle(new RegExp(`^Term \\d+: ${leader}$`))
    .last()
    .boundingBox();
  const handle = await rail.getByRole('slider').boundingBox();
  if (term === null || handle === null) throw new Error('the time rail has no such term, or no handle');
  const y = handle.y + handle.height / 2;
  await page.mouse.move(handle.x + 1, y);
  await page.mouse.down();
  await page.mouse.move(term.x + 1, y, { steps: 5 });
  await page.mouse.up();
}
