/** Everyday work in the browser: logging in, submitting, voting, cancelling, and finding out why a task waits. */
import { writeFile } from 'node:fs/promises';
import { join as pathOf } from 'node:path';
import type { Locator, Page } from 'playwright-core';
import { describe, expect, test } from 'vitest';
import { makeToken } from '../../src/http/access/tokens.ts';
import type { Handler } from '../../src/index.ts';
import { freePort } from '../support/free-port.ts';
import { faultsOn } from './accessibility.ts';
import { hasNoBrowser, openInFleet, saysThat, withVisitor } from './console-session.ts';

interface Listed {
  readonly statistics: { readonly by_status: Readonly<Record<string, number>> };
}

describe.skipIf(hasNoBrowser)('everyday work in the console', () => {
  const { fleet, open, call, join, serve, excuse, excuseOnce } = withVisitor(['--agents', '1'], {
    // No vote may expire while a slow browser gets to it.
    proposalTimeoutMs: 3_600_000,
  });

  const submit = async (task: object): Promise<string> =>
    (await call<{ readonly task_id: string }>('tasks', task)).task_id;

  test('opens every view of a new fleet without errors', async () => {
    const page = await open();
    await saysThat(page, /healthy, agent_\d leads/);
    for (const [row, views] of [
      ['Views', ['Tasks', 'Actors', 'Machines', 'Failures', 'Schedules', 'Overview', 'Fleet']],
      [
        'Fleet',
        ['Agents', 'Elections', 'Votes', 'Limits', 'Events', 'Storage', 'Settings', 'Protocol', 'Map'],
      ],
    ] as const) {
      const tabs = page.getByRole('navigation', { name: row });
      expect(await tabs.getByRole('link').count()).toBe(views.length);
      for (const view of views) {
        await tabs.getByRole('link', { name: view }).click();
        await tabs.locator(`[aria-current=page]`, { hasText: view }).waitFor();
        await page.locator('main h1').first().waitFor({ state: 'attached' });
        await expect.poll(() => page.locator('.loading').count()).toBe(0);
        expect(await faultsOn(page), view).toEqual([]);
      }
    }
  });

  test('has an address and a shortcut for each view', async () => {
    const page = await open();
    await saysThat(page, /agent_\d leads/);
    const current = () =>
      expect.poll(async () =>
        (await page.locator('[aria-current=page]').allInnerTexts()).join().replaceAll(/[\s\d]/g, ''),
      );
    for (const [address, key, tabs] of [
      ['tasks', 't', 'Tasks'],
      ['failures', 'f', 'Failures'],
      ['agents', 'a', 'Fleet,Agents'],
      ['schedules', 's', 'Schedules'],
      ['limits', 'l', 'Fleet,Limits'],
      ['votes', 'v', 'Fleet,Votes'],
      ['elections', 'e', 'Fleet,Elections'],
      ['events', 'h', 'Fleet,Events'],
      ['machines', 'm', 'Machines'],
      ['actors', 'c', 'Actors'],
      ['fleet', 'p', 'Fleet,Map'],
      ['storage', null, 'Fleet,Storage'],
      ['machines/election', null, 'Fleet,Protocol'],
      ['limits/.pause', null, 'Fleet,Limits'],
      ['types/echo', null, 'Tasks'],
    ] as const) {
      await page.evaluate(`location.hash = '#/${address}'`);
      await current().toBe(tabs);
      if (key === null) continue;
      for (const each of ['g', 'o']) await page.keyboard.press(each);
      await current().toBe('Overview');
      for (const each of ['g', key]) await page.keyboard.press(each);
      await current().toBe(tabs);
    }
  });

  test('starts each view at its top on a phone', async () => {
    const page = await open('#/fleet', { viewport: { width: 390, height: 300 } });
    await saysThat(page, /agent_\d leads/);
    const main = page.getByRole('main');
    const scroll = (box: Element): number => {
      box.scrollTo({ top: 50 });
      return box.scrollTop;
    };
    await expect.poll(() => main.evaluate(scroll)).toBe(50);
    await page.getByRole('link', { name: 'Overview' }).click();
    await page.locator('.verdict').waitFor();
    expect(await main.evaluate((box) => box.scrollTop)).toBe(0);
  });

  test('draws an identifier as it is written', async () => {
    await submit({ task_type: 'echo', target: 'ch_1900x9->a' });
    const page = await open('#/tasks?status=all');
    const target = page.getByText('ch_1900x9->a');
    await target.waitFor();
    await page.evaluate('document.fonts.ready');
    // A ligature or an alternate would have another width than the same letters without them.
    const widths = await target.evaluate((element) => {
      const before = element.getBoundingClientRect().width;
      element.style.fontFeatureSettings = '"calt" 0, "liga" 0';
      return new Set([before, element.getBoundingClientRect().width]).size;
    });
    expect(widths).toBe(1);
  });

  test('submits a task from a form and shows it complete', async () => {
    const page = await open('#/tasks');
    await page.getByRole('link', { name: 'New task' }).click();
    const form = page.getByRole('complementary', { name: 'New task' });
    await form.getByRole('combobox', { name: 'Type' }).fill('echo');
    await form.getByRole('textbox', { name: 'Payload' }).fill('{"said":"in a browser"}');
    await form.getByRole('button', { name: 'Submit the task' }).click();
    const task = page.getByRole('complementary', { name: 'echo' });
    await task.getByText('completed').first().waitFor();
    await task.getByRole('heading', { name: 'Result' }).waitFor();
  });

  test('shows live output once, the log of a failed attempt, and what the past lacks', async () => {
    const gates = Array.from({ length: 2 }, () => {
      let open = (): void => undefined;
      return { passed: new Promise<void>((resolve) => (open = resolve)), open: () => open() };
    });
    const answer: Handler = async ({ attempt }, { write, log }) => {
      write(attempt === 1 ? 'A first <b>draft</b>' : 'The final ');
      log('asked the model', { attempt });
      await gates[attempt - 1]?.passed;
      if (attempt === 1) throw new Error('the connection was reset');
      write('answer');
    };
    await join({ id: 'writer', tasks: { answer } });
    const id = await submit({ task_type: 'answer', backoff: { first_ms: 1 } });
    const page = await open(`#/tasks/${id}`);
    const output = page.getByRole('group', { name: 'Output' });
    await output.getByText('A first <b>draft</b>').waitFor();
    gates[0]?.open();
    await output.getByText('The final').waitFor();
    const { as_of: then } = await call<{ readonly as_of: { readonly sequence: number } }>(`tasks/${id}`);
    gates[1]?.open();
    await output.getByText('The final answer', { exact: true }).waitFor();
    await page.getByRole('group', { name: 'Log of attempt 1' }).getByText('{"attempt":1}').waitFor();
    await page.getByRole('list', { name: 'Tries' }).getByText('the connection was reset').waitFor();
    expect(await faultsOn(page)).toEqual([]);
    const past = await open(`?at=${then.sequence}#/tasks/${id}`);
    await past.getByText('Output is not shown').waitFor();
    await past.getByRole('group', { name: 'Log of attempt 1' }).getByText('asked the model').waitFor();
  });

  test('does not change a form while the user is typing in it', async () => {
    await submit({ task_type: 'echo', target: 'older' });
    const page = await open('#/tasks');
    let answer = (): void => undefined;
    const held = new Promise<void>((resolve) => (answer = resolve));
    const latest = /tasks\?type=echo/;
    await page.route(latest, async (route) => {
      await held;
      await route.continue();
    });
    await page.getByRole('link', { name: 'New task' }).click();
    const form = page.getByRole('complementary', { name: 'New task' });
    await form.locator('option[value=echo]').waitFor({ state: 'attached' });
    await form.getByRole('combobox', { name: 'Type' }).fill('echo');
    const target = form.getByRole('textbox', { name: 'Target' });
    await target.focus();
    const told = page.waitForResponse(latest);
    answer();
    await (await told).finished();
    await target.pressSequentially('by-hand');
    expect(await target.inputValue()).toBe('by-hand');
  });

  test("accepts a named person's ballot, and the waiting task runs", async () => {
    const approval = { description: 'Cut db-07 off the network', people: ['ada'] };
    const id = await submit({ task_type: 'echo', target: 'db-07', approval });
    const page = await open(`#/tasks/${id}`);
    const task = page.getByRole('complementary', { name: 'echo db-07' });
    await task.getByText('waiting for: ada').waitFor();
    await task.getByRole('link', { name: 'View the vote' }).click();
    await page.getByRole('heading', { name: 'Cut db-07 off the network' }).waitFor();
    await page.getByText('voting as ada').waitFor();
    await page.getByRole('button', { name: 'Approve ends the vote: approved' }).click();
    await page.getByRole('button', { name: 'Confirm approval' }).click();
    await page.getByRole('row', { name: /approve ada/ }).waitFor();
    await page.getByRole('complementary').getByRole('link', { name: 'echo db-07' }).click();
    await task.getByText('completed').first().waitFor();
  });

  test('cancels exactly fifty waiting tasks with one confirmation', async () => {
    const lost = { task_type: 'scan', required_capabilities: ['time_travel'] };
    const wave = Array.from({ length: 50 }, (_, index) => ({ ...lost, target: `wave-${index}` }));
    await call('tasks', { tasks: [...wave, { ...lost, target: 'harbour' }] });
    const page = await open('#/tasks');
    await page.getByRole('searchbox', { name: 'Find' }).fill('wave');
    await page.getByRole('checkbox', { name: 'Select all 50' }).check();
    await page.getByRole('button', { name: 'Cancel 50 tasks' }).click();
    const question = page.getByRole('alertdialog', { name: 'Cancel 50 tasks?' });
    await question.getByText('50 waiting tasks will be cancelled immediately').waitFor();
    expect(await question.locator(':focus').textContent()).toContain('Keep the tasks');
    await question.getByRole('button', { name: 'Cancel 50 tasks' }).click();
    await question.waitFor({ state: 'detached' });
    // The timeline also gets a link about the cancellation.
    await page.getByRole('navigation', { name: 'Status' }).getByRole('link', { name: 'Cancelled' }).click();
    await page.getByRole('checkbox', { name: 'Select all 50' }).waitFor();
    const { statistics } = await call<Listed>('tasks');
    expect(statistics.by_status).toMatchObject({ cancelled: 50, pending: 1 });
  });

  test('shows a pause and who can resume it, resumes it, and lists both events', async () => {
    const pause = { method: 'PUT', body: '{"reason":"a new rule set"}' };
    const headers = { 'Content-Type': 'application/json' };
    await fetch(`${fleet().http}/coordination/pauses/type:echo`, { ...pause, headers });
    await submit({ task_type: 'echo', target: 'held back' });
    const page = await open('#/tasks');
    await page.getByRole('row', { name: /held back .*type:echo is paused/ }).click();
    await page.getByRole('complementary').getByRole('button', { name: 'Resume type:echo' }).waitFor();
    await page.getByRole('link', { name: 'Overview' }).click();
    await page.getByRole('listitem').filter({ hasText: 'a new rule set' }).getByRole('button').click();
    await page.getByRole('alertdialog', { name: 'Resume type:echo?' }).getByText('Confirm resume').click();
    await page.getByRole('heading', { name: 'Paused', exact: true }).waitFor({ state: 'detached' });
    await openInFleet(page, 'Events');
    await page.getByRole('row', { name: /type:echo was resumed/ }).waitFor();
    await page.getByRole('row', { name: /type:echo was paused a new rule set/ }).waitFor();
  });

  test('pauses a type, resumes it, and runs a schedule now', async () => {
    await fetch(`${fleet().http}/coordination/schedules/yearly`, {
      method: 'PUT',
      headers: { 'Content-Type': 'application/json' },
      body: JSON.stringify({ every_ms: 31_536_000_000, task: { task_type: 'echo' } }),
    });
    const page = await open('#/limits');
    await page.getByRole('link', { name: 'Pause work' }).click();
    await page.getByRole('combobox', { name: 'Name' }).fill('echo');
    await page.getByRole('button', { name: 'Pause', exact: true }).click();
    await saysThat(page, /partly paused/);

    await submit({ task_type: 'echo', target: 'not a tenant' });
    const held = await submit({ task_type: 'echo', target: 'paused order', group: 'tenant:acme' });
    await page.getByRole('link', { name: 'type:echo', exact: true }).click();
    await page.getByRole('row', { name: /not a tenant/ }).waitFor();
    await page.getByRole('combobox', { name: 'Group' }).fill('tenant:*');
    await page.keyboard.press('Enter');
    await page.getByRole('row', { name: /not a tenant/ }).waitFor({ state: 'detached' });
    await page.getByRole('row', { name: /paused order .*type:echo is paused/ }).waitFor();

    await openInFleet(page, 'Limits');
    await page.getByRole('button', { name: 'Resume type:echo' }).click();
    await page.getByRole('button', { name: 'Confirm resume' }).click();
    await expect.poll(() => call(`tasks/${held}`)).toMatchObject({ status: 'completed' });

    await page.getByRole('link', { name: 'Schedules', exact: true }).click();
    await page
      .getByRole('main')
      .getByRole('link', { name: /yearly/ })
      .click();
    await page.getByText('echo, every 365 d').waitFor();
    await page.getByRole('button', { name: 'Run now' }).click();
    await page.getByRole('alertdialog', { name: 'Run yearly now?' }).getByText('Submit the task').click();
    await page
      .getByRole('complementary', { name: 'yearly' })
      .getByRole('link', { name: 'completed' })
      .waitFor();
    expect(await call('schedules/yearly')).toMatchObject({ runs: [{ is_manual: true }] });
  });

  test('explains why a task waits, and the suggested fix releases it and updates its statechart', async () => {
    const needs = ['malware_analysis'];
    // The sample agents give up a type that another agent offers, and later tests need their `echo`.
    const id = await submit({ task_type: 'sleep', target: 'invoice.exe', required_capabilities: needs });
    const page = await open(`#/tasks/${id}`);
    const task = page.getByRole('complementary', { name: 'sleep invoice.exe' });
    await task.getByText('pending: no agent has malware_analysis').waitFor();
    await task.getByRole('row', { name: /agent_1 .*give it malware_analysis/ }).waitFor();

    await page.goto(`${page.url().split('#')[0] ?? ''}#/machines/task?of=${id}`);
    const standsIn = (state: string): Promise<void> =>
      page.getByRole('img', { name: `The statechart task, in state ${state}` }).waitFor();
    await standsIn('waiting.pending');
    let end = (): void => undefined;
    const isOver = new Promise<void>((resolve) => (end = resolve));
    await join({ id: 'analyst', capabilities: needs, tasks: { sleep: () => isOver } });
    await standsIn('active.running');
    end();
    await standsIn('completed');
  });

  test('is fully usable by keyboard, with focus always visible', async () => {
    const approval = { description: 'Isolate web-02', people: ['bob'] };
    const waits = { task_type: 'scan', target: 'malware.zip', required_capabilities: ['malware_analysis'] };
    // The form begins like the latest task of its type: that one asks for nothing.
    await call('tasks', { tasks: [{ task_type: 'scan', approval }, waits, { task_type: 'echo' }] });
    const page = await open();
    await saysThat(page, /agent_\d leads/);
    const { keyboard } = page;
    const press = async (...keys: readonly string[]): Promise<void> => {
      for (const key of keys) await keyboard.press(key);
    };
    const button = (name: string | RegExp): Locator => page.getByRole('button', { name });

    await press('g', 't');
    await tabTo(page, page.getByRole('link', { name: 'New task' }));
    await press('Enter');
    await page.getByRole('combobox', { name: 'Type' }).and(page.locator(':focus')).waitFor();
    await keyboard.type('echo');
    await press('Tab');
    await keyboard.type('by-hand');
    await press('Enter');
    const task = page.getByRole('complementary', { name: 'echo by-hand' });
    await task.getByText('completed').first().waitFor();
    await press('Escape');
    await task.waitFor({ state: 'detached' });

    await press('/');
    await keyboard.type('malware');
    await page.getByRole('option', { name: /scan malware.zip/ }).waitFor();
    await press('Enter');
    const waiting = page.getByRole('complementary', { name: 'scan malware.zip' });
    await waiting.getByText('Why is it waiting?').waitFor();
    await tabTo(page, waiting.getByRole('button', { name: 'Close' }));
    await press('Enter');
    await waiting.waitFor({ state: 'detached' });

    const row = page.getByRole('row', { name: /malware.zip/ });
    await row.waitFor();
    await press('End', 'x');
    await row.getByRole('checkbox', { checked: true }).waitFor();
    await tabTo(page, button('Cancel 1 task'));
    await press('Enter');
    await page.getByRole('alertdialog', { name: 'Cancel 1 task?' }).waitFor();
    await press('Shift+Tab', 'Enter');
    await row.waitFor({ state: 'detached' });

    await press('g', 'v');
    await tabTo(page, button(/Approve/));
    await press('Enter');
    await page.getByRole('alertdialog', { name: 'Approve scan?' }).waitFor();
    await press('Shift+Tab', 'Enter');
    await page.getByRole('row', { name: /approve bob/ }).waitFor();

    await tabTo(page, page.getByRole('slider', { name: 'Point in time' }));
    await press('ArrowLeft');
    await page.getByText('Viewing the past').waitFor();
    await press('Escape');
    await page.getByText('Viewing the past').waitFor({ state: 'detached' });
  });

  test('approves the task under the pointer when a second approval arrives, and escapes its target', async () => {
    const port = await freePort();
    const joan = makeToken('joan', ['read', 'operate']);
    const file = pathOf(fleet().server.dir, 'approver.json');
    await writeFile(file, JSON.stringify({ tokens: [joan.entry] }));
    await serve(port, ['--tokens', file]);
    const approval = { description: 'Routine', people: ['joan'] };
    const first = await submit({
      task_type: 'echo',
      target: 'invoice_\u202Efdp.exe',
      payload: { size: 1 },
      approval,
    });
    const page = await open(`http://127.0.0.1:${port}/#/tasks/100%`, { context: {} });
    excuse(/status of 40[04]/);
    await page.getByLabel('Token').fill(joan.token);
    await page.getByRole('button', { name: 'Open the console' }).click();
    await page.getByRole('link', { name: 'Overview' }).click();
    await page.getByRole('definition').getByText('invoice_\\u202efdp.exe').waitFor();
    await page.getByRole('button', { name: 'Approve' }).hover();
    const second = await submit({ task_type: 'echo', target: 'wipe_disk', approval });
    await page.getByRole('definition').getByText('wipe_disk').waitFor();
    await page.mouse.down();
    await page.mouse.up();
    const question = page.getByRole('alertdialog', {
      name: 'Approve echo invoice_\\u202efdp.exe · size: 1?',
    });
    await question.waitFor();
    const { proposal } = await call<{ readonly proposal: string }>(`tasks/${first}`);
    const { proposer } = await call<{ readonly proposer: string }>(`consensus/proposals/${proposal}`);
    expect(await question.getByRole('definition').allTextContents()).toEqual([
      'echo',
      'invoice_\\u202efdp.exe',
    ]);
    await question.getByText(proposer === 'client' ? 'Proposed at' : `Proposed by ${proposer}`).waitFor();
    await question.getByRole('button', { name: 'Confirm approval' }).click();
    await expect.poll(() => call(`tasks/${first}`)).toMatchObject({ status: 'completed' });
    expect(await call(`tasks/${second}`)).toMatchObject({ status: 'awaiting_approval' });

    await page.getByRole('heading', { level: 1 }).hover();
    await page.getByRole('definition').getByText('invoice_').waitFor({ state: 'detached' });
    await page.getByRole('button', { name: 'Reject' }).click();
    await page
      .getByRole('alertdialog', { name: 'Reject echo wipe_disk?' })
      .getByText('Confirm rejection')
      .click();
    await expect.poll(() => call(`tasks/${second}`)).not.toMatchObject({ status: 'awaiting_approval' });
  });

  test('keeps Retry in view beside a long target, and shows and copies values unchanged', async () => {
    await join({ id: 'breaker', tasks: { checksum: () => Promise.reject(new Error('mismatch')) } });
    const payload = { id: 2 ** 53, big: 1.5e300, name: 'שלום 12' };
    const id = await submit({ task_type: 'checksum', target: 'f'.repeat(64), payload, max_retries: 0 });
    const page = await open(`#/tasks/${id}`);
    const panel = page.getByRole('complementary');
    const retry = await panel.getByRole('button', { name: 'Retry' }).boundingBox();
    expect((retry?.x ?? Infinity) + (retry?.width ?? 0)).toBeLessThanOrEqual(page.viewportSize()?.width ?? 0);
    expect(await page.evaluate('wide()')).toEqual([]);

    await panel.locator('pre', { hasText: '"big"' }).selectText();
    await page.keyboard.press('ControlOrMeta+C');
    await page.getByRole('link', { name: 'New task' }).click();
    const field = page.getByRole('textbox', { name: 'Payload' });
    await field.press('ControlOrMeta+V');
    expect(JSON.parse(await field.inputValue())).toEqual(payload);
  });

  test('lists tasks and votes without their values, and loads those of the open one', async () => {
    // The list of votes reads the first 400 characters, to say what each is about.
    const data = { lead: 'x'.repeat(400), note: 'only in the open vote' };
    await submit({ task_type: 'echo', payload: data, approval: { people: ['ada'] } });
    const page = await open();
    for (const [view, list] of [
      ['Tasks', /\/tasks\?/],
      ['Votes', /\/proposals\?/],
    ] as const) {
      const listed = page.waitForResponse(list);
      if (view === 'Votes') await openInFleet(page, view);
      else await page.getByRole('navigation', { name: 'Views' }).getByRole('link', { name: view }).click();
      const text = await (await listed).text();
      expect(text).toContain('_preview');
      expect(text).not.toContain(data.note);
    }
    await page.getByRole('navigation', { name: 'Votes' }).getByText('lead: xxx').click();
    await page.getByRole('article').getByText(data.note).waitFor();
  });

  test('asks for a login once, also behind a proxy, and offers only what the token permits', async () => {
    const port = await freePort();
    const url = `http://127.0.0.1:${port}/ops`;
    const [reader, grace] = [makeToken('reader', ['read']), makeToken('grace', ['read', 'operate'])];
    const file = pathOf(fleet().server.dir, 'tokens.json');
    await writeFile(file, JSON.stringify({ tokens: [reader.entry, grace.entry] }));
    await serve(port, ['--tokens', file, '--public-url', url]);
    const waiting = { task_type: 'echo', target: 'guarded', required_capabilities: ['time_travel'] };
    const { task_id: id } = await call<{ readonly task_id: string }>('tasks', waiting);

    const page = await open(`${url}/#/tasks/${id}`);
    const logIn = async (token: string): Promise<void> => {
      await page.getByLabel('Token').fill(token);
      await page.getByRole('button', { name: 'Open the console' }).click();
    };
    await page.getByRole('heading', { name: 'Log in' }).waitFor();
    expect(await faultsOn(page)).toEqual([]);
    excuseOnce(`401 (Unauthorized) ${url}/coordination/session`);
    await logIn('conclave_guess');
    await page.getByRole('alert').getByText('unknown token').waitFor();
    await logIn(reader.token);
    await saysThat(page, /agent_1 leads/);
    const cancel = page.getByRole('button', { name: 'Cancel' });
    expect(await cancel.getAttribute('title')).toBe('Requires a token with the operate scope');
    expect(await cancel.isEnabled()).toBe(false);
    await openInFleet(page, 'Limits');
    await page.getByRole('link', { name: 'Pause work' }).click();
    const pause = page.getByRole('button', { name: 'Pause', exact: true, disabled: true });
    expect(await pause.getAttribute('title')).toBe('Requires a token with the admin scope');
    await page.goto(`${url}/#/tasks/${id}`);

    // Logging out clears the cookie and then reloads the page. Only a read that the old page sends in between may be refused.
    let isLoggingOut = false;
    page.on('response', (response) => {
      if (isLoggingOut && response.status() === 401 && response.request().method() === 'GET')
        excuseOnce(`401 (Unauthorized) ${response.url()}`);
    });
    await page.reload();
    const logOut = page.getByRole('button', { name: 'Log out reader' });
    await logOut.waitFor();
    page.once('domcontentloaded', () => (isLoggingOut = false));
    const address = page.url();
    isLoggingOut = true;
    await logOut.click();
    await logIn(grace.token);
    await page.getByRole('button', { name: 'Log out grace' }).waitFor();
    expect(new URL(page.url()).hash).toBe('#/overview');
    await page.goto(address);
    await cancel.click();
    await page.getByRole('button', { name: 'Cancel the task' }).click();
    await page.getByRole('complementary', { name: 'echo guarded' }).getByText('cancelled').first().waitFor();
  });
});

/** More than the page has places for the focus. */
const TABS_MAX = 100;

async function tabTo(page: Page, target: Locator): Promise<void> {
  await target.waitFor();
  for (let tabs = 0; tabs < TABS_MAX; tabs += 1) {
    if ((await target.and(page.locator(':focus')).count()) > 0) return;
    await page.keyboard.press('Tab');
  }
  throw new Error(`Tab does not lead to ${String(target)}`);
}
