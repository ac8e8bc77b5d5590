/**
 * A night with a killed leader, a broker outage, a type that fails for two reasons, a slow type and 10,000 ordinary events.
 * An operator answers each question of docs/guides/troubleshooting.md in at most three clicks, and with one command.
 */
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type { Page } from 'playwright-core';
import { describe, expect, test, vi } from 'vitest';
import { localTimeText } from '../../src/lib/parse/local-time.ts';
import { conclave, startConclave } from '../support/command.ts';
import { freePort } from '../support/free-port.ts';
import { withServer } from '../support/nats-server.ts';
import { PATIENCE_MS } from '../support/until.ts';
import { faultsOn } from './accessibility.ts';
import { hasNoBrowser, openInFleet, saysThat, withReader } from './console-session.ts';

const ZONE = 'Europe/Berlin';
/** Each is submitted, assigned and completed. */
const MAILS = 3_400;
const OUTAGE_MS = 3_000;

interface Status {
  readonly leader: string | null;
  readonly agents: { readonly alive: number; readonly dead: number };
  readonly tasks: { readonly by_status: object };
}

interface Night {
  readonly address: string;
  /** The leader that was killed, and when, as `18:36` in `ZONE`. */
  readonly victim: string;
  readonly killedAt: string;
  readonly reaches: (path: string, expected: object) => Promise<void>;
  /** The output of a command that succeeds. */
  readonly run: (...words: string[]) => Promise<string>;
}

describe.skipIf(hasNoBrowser)('on call', () => {
  const nats = withServer();
  const { open } = withReader();

  async function playNight(): Promise<Night> {
    const servers = ['--servers', nats().url];
    const module = join(import.meta.dirname, 'night-handlers.mjs');
    const agents = new Map(
      ['ada', 'bob', 'cyd'].map((id) => [
        id,
        startConclave(['agent', '--id', id, '--module', module, '--slots', '50', ...servers]),
      ]),
    );
    const port = String(await freePort());
    await startConclave(['serve', '--json', '--port', port, ...servers]).line(/"kind":"serving"/);
    const address = `http://127.0.0.1:${port}/`;
    const call = async (path: string, init?: RequestInit): Promise<unknown> => {
      const response = await fetch(`${address}coordination/${path}`, init);
      if (!response.ok) throw new Error(`${path}: ${response.status} ${await response.text()}`);
      return response.json();
    };
    const patience = { timeout: PATIENCE_MS, interval: 200 };
    const reaches = (path: string, expected: object): Promise<void> =>
      vi.waitFor(async () => expect(await call(path)).toMatchObject(expected), patience);
    const submit = (key: string, tasks: readonly object[]): Promise<unknown> => {
      const headers = { 'Content-Type': 'application/json', 'Idempotency-Key': key };
      return vi.waitFor(
        () => call('tasks', { method: 'POST', headers, body: JSON.stringify({ tasks }) }),
        patience,
      );
    };

    const victim = await vi.waitFor(async () => {
      const { leader, agents: counts } = (await call('status')) as Status;
      if (leader === null || counts.alive < 3) throw new Error('the fleet is not complete');
      return leader;
    }, patience);
    agents.get(victim)?.signal('SIGKILL');
    await reaches(`agents/${victim}`, { state: 'dead' });
    const killedAt = localTimeText(Date.now(), ZONE).slice(11, 16);

    await nats().kill('SIGKILL');
    await delay(OUTAGE_MS);
    await nats().restart();
    await reaches('history/events?kinds=broker.*&limit=1', {
      items: [{ line: { kind: 'broker.recovered' } }],
    });
    await reaches('status', { has_leader: true, agents: { alive: 2 } });

    const charges = Array.from({ length: 12 }, (_, i) => ({
      task_type: 'charge',
      payload: { order: 4_700 + i },
      max_retries: 0,
    }));
    await submit('orders', [{ task_type: 'render' }, ...charges]);
    await reaches('status', { tasks: { by_status: { failed: 12 } } });
    for (let i = 0; i < MAILS; i += 200)
      await submit(
        `mails-${i}`,
        Array.from({ length: 200 }, () => ({ task_type: 'mail' })),
      );
    await reaches('status', { tasks: { by_status: { completed: MAILS + 1 } } });

    const run = async (...words: string[]): Promise<string> => {
      const { exitCode, stdout, stderr } = await conclave([...words, ...servers], { env: { TZ: ZONE } });
      expect(exitCode, stderr).toBe(0);
      return stdout;
    };
    return { address, victim, killedAt, reaches, run };
  }

  test(
    'every question has an answer in the console and in one command',
    { timeout: 5 * PATIENCE_MS },
    async () => {
      const night = await playNight();
      await askCommands(night);
      const page = await open(night.address, { context: { timezoneId: ZONE } });
      await askAboutTypes(page);
      await askAboutFailures(page, night);
      await askAboutHistory(page, night);

      // The console has retried the other cause, and has paused another type.
      await night.run('pause', 'type:charge');
      await night.run('retry', '--error', 'declined', '--yes');
      await night.reaches('status', { tasks: { by_status: { failed: 0, pending: 3 } } });
    },
  );
});

async function askCommands({ run, victim, killedAt }: Night): Promise<void> {
  expect(await run('failures', '--since', '1h')).toMatch(/ECONNREFUSED[^]*declined/);
  expect(await run('failures', '--since', killedAt)).toContain('ECONNREFUSED');
  expect(await run('types')).toMatch(/^render .* \d+(\.\d)? s$/m);
  const [id = ''] = /\b[0-9A-Z]{26}\b/.exec(await run('tasks', '--search', '":4711')) ?? [];
  expect(await run('task', id)).toMatch(/calling the bank/);
  const around = await run('history', '--around', killedAt);
  expect(around).toContain(`${victim} is dead`);
  expect(around).toContain(`times are in ${ZONE}`);
  expect(await run('history', 'leader.*', 'agent.died')).toMatch(
    new RegExp(`${victim} leads[^]* leads[^]*${victim} is dead`),
  );
  expect(await run('history', '--downtime')).toMatch(/^downtime: .* NATS was down for \d+(\.\d)? (s|min)$/m);
}

async function askAboutTypes(page: Page): Promise<void> {
  const types = page.getByRole('region', { name: 'Types' });
  await expect
    .poll(() =>
      types
        .getByRole('row', { name: /^render/ })
        .locator('[data-head="Ran p95"]')
        .textContent(),
    )
    .toMatch(/\d s$/);
  await types.getByRole('link', { name: '12 failed tasks of charge' }).waitFor();
  await types.getByRole('button', { name: 'Pause type:mail' }).click();
  await page.getByRole('button', { name: 'Confirm pause' }).click();
  await saysThat(page, /partly paused/);
  await types.getByRole('button', { name: 'Resume type:mail' }).waitFor();
  expect(await faultsOn(page)).toEqual([]);
}

async function askAboutFailures(page: Page, { reaches }: Night): Promise<void> {
  await page.getByRole('link', { name: '12 failed tasks of charge' }).click();
  await page.getByRole('heading', { name: '12 failed tasks, 2 causes' }).waitFor();
  await page.getByRole('link', { name: /^9 charge connect ECONNREFUSED/ }).click();
  const example = page.getByRole('complementary', { name: 'charge' });
  await example.getByText(/at .*charge .*night-handlers\.mjs/).waitFor();
  await example.getByText('calling the bank').waitFor();
  expect(await faultsOn(page)).toEqual([]);

  await example.getByRole('button', { name: 'Retry these' }).click();
  await page.getByRole('button', { name: 'Retry 9 tasks' }).click();
  await page.getByRole('heading', { name: '3 failed tasks, 1 cause' }).waitFor();
  await reaches('status', { tasks: { by_status: { failed: 3, completed: MAILS + 10 } } });

  await find(page, '":4711', /charge/);
  await page.getByRole('complementary', { name: 'charge' }).getByText('4711').first().waitFor();
}

async function askAboutHistory(page: Page, { victim, killedAt }: Night): Promise<void> {
  const main = page.locator('main');
  const shows = (text: string | RegExp): Promise<void> => main.getByText(text).first().waitFor();
  await openInFleet(page, 'Events');
  await page.getByRole('link', { name: 'Incidents' }).click();
  for (const text of [`${victim} leads`, `${victim} is dead`, /NATS was down for/]) await shows(text);
  expect(await faultsOn(page)).toEqual([]);

  await openInFleet(page, 'Elections');
  await shows(/without a leader\. NATS was down for/);
  await page.getByRole('region', { name: 'NATS outages' }).waitFor();
  expect(await faultsOn(page)).toEqual([]);

  await find(page, killedAt, new RegExp(`^Events around .*${killedAt}`));
  for (const text of [ZONE, `${victim} is dead`]) await shows(text);

  await page.getByRole('link', { name: 'Overview' }).click();
  for (const text of ['9 tasks were retried', /^NATS was down for/]) await shows(text);
  const rail = page.getByRole('contentinfo', { name: 'Timeline' });
  await rail.getByRole('combobox', { name: 'Time range' }).selectOption({ label: 'Last 30 min' });
  for (const name of [`${victim} is dead`, 'NATS was down', 'type:mail was paused'])
    await rail.getByRole('link', { name }).first().waitFor();
}

async function find(page: Page, text: string, result: RegExp): Promise<void> {
  await page.getByRole('button', { name: /^Find a task/ }).click();
  await page.getByRole('combobox', { name: /^Find a task/ }).fill(text);
  await page.getByRole('listbox', { name: 'Results' }).getByRole('option', { name: result }).click();
}
