/** examples/next-shop with the packed package: built by Next.js in each way that it can, and used in a real browser. */
import { execa } from 'execa';
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { connectFleet, joinFleet } from '../../src/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { faultsOn } from '../e2e/accessibility.ts';
import { hasNoBrowser, launchBrowser, patientWords } from '../e2e/console-session.ts';
import { withUp } from '../support/command.ts';
import { root, textOf } from '../support/docs.ts';
import { freePort } from '../support/free-port.ts';
import { installPackage } from '../support/packed-package.ts';
import { probingSettings } from '../support/patient-settings.ts';
import { PATIENCE_MS } from '../support/until.ts';

const [port, closedPort] = [await freePort(), await freePort()];
const origin = `http://127.0.0.1:${port}`;
const cwd = mkdtempSync(join(tmpdir(), 'conclave-next-'));
afterAll(() => rmSync(cwd, { recursive: true, force: true }));

const next = join(cwd, 'node_modules/next/dist/bin/next');
/** Next.js reports nothing and looks for no newer release of itself, and there is no NATS. */
const offline = {
  NEXT_TELEMETRY_DISABLED: '1',
  NEXT_IGNORE_INCORRECT_LOCKFILE: '1',
  npm_config_registry: `http://127.0.0.1:${closedPort}`,
  NATS_URL: `nats://127.0.0.1:${closedPort}`,
  NODE_ENV: undefined,
  NO_COLOR: '1',
};

function edit(file: string, from: string | RegExp, to: string): void {
  const text = readFileSync(join(cwd, file), 'utf8');
  expect(text).toMatch(from);
  writeFileSync(join(cwd, file), text.replace(from, to));
}

function configure(config: object): void {
  const more = JSON.stringify({
    ...config,
    agentRules: false,
    experimental: { agentUpgrade: false, cpus: 1 },
  });
  const own = textOf('examples/next-shop/next.config.ts').replace('export default config;', '');
  writeFileSync(join(cwd, 'next.config.ts'), `${own}export default { ...config, ...${more} };`);
}

async function build(config: object, flags: readonly string[] = []): Promise<void> {
  configure(config);
  const { all } = await execa(process.execPath, [next, 'build', ...flags], { cwd, env: offline, all: true });
  expect(all).not.toMatch(/warning|NO_NATS/i);
}

describe.skipIf(hasNoBrowser)('the shop', { timeout: 8 * PATIENCE_MS }, () => {
  const up = withUp(['--agents', '1', '--cors', origin, ...patientWords(probingSettings)]);

  beforeAll(async () => {
    cpSync(join(root, 'examples/next-shop'), cwd, { recursive: true });
    const { dependencies, devDependencies } = JSON.parse(textOf('examples/next-shop/package.json'));
    const packages = Object.entries({ ...dependencies, ...devDependencies }).map((each) => each.join('@'));
    await installPackage(cwd, packages);
    for (const file of ['shop/fleet.ts', 'app/actions.ts']) edit(file, /10_000/g, String(PATIENCE_MS));
  });

  async function serve(command: 'start' | 'dev') {
    const { servers, http } = up().document;
    const env = { ...offline, NATS_URL: servers, CONCLAVE_HTTP_URL: http, NEXT_MANUAL_SIG_HANDLE: 'true' };
    const words = [next, command, '--hostname', '127.0.0.1', '--port', String(port)];
    // `next dev` starts a child, so the signal goes to a group.
    const child = execa(process.execPath, words, { cwd, env, reject: false, detached: true, all: true });
    let isRunning = true;
    const ended = child.finally(() => (isRunning = false));
    const stop = async (signal: NodeJS.Signals): Promise<string> => {
      if (isRunning) process.kill(-child.pid!, signal);
      return (await ended).all;
    };
    onTestFinished(async ({ task }) => {
      const output = await stop('SIGKILL');
      if (task.result?.state === 'fail') process.stdout.write(output);
    });
    await expect.poll(async () => (await fetch(origin)).status).toBe(200);
    return stop;
  }

  /** Opens tabs that share their cookies and their six connections. */
  async function visitor(name: string) {
    const browser = await launchBrowser();
    onTestFinished(() => browser.close());
    const context = await browser.newContext();
    context.setDefaultTimeout(PATIENCE_MS);
    const errors: string[] = [];
    context.on('weberror', (each) => errors.push(each.error().message));
    const open = async (address = origin): Promise<Page> => {
      const page = await context.newPage();
      await page.goto(address);
      return page;
    };
    const first = await open();
    await first.getByLabel('Your name').fill(name);
    // The cart asks for its stream once the page can take clicks.
    await Promise.all([first.waitForResponse(/snapshots.*task_type=cart/), press(first, 'Enter')]);
    return { first, open, errors };
  }

  const press = (page: Page, name: string | RegExp) => page.getByRole('button', { name }).click();
  const shows = (pages: Page[], text: string) =>
    Promise.all(pages.map((page) => page.getByText(text, { exact: true }).waitFor()));

  async function say(page: Page, text: string): Promise<void> {
    await page.getByLabel('Your message').fill(text);
    await press(page, 'Send');
  }

  /** The action shows this text only if the error of the method is still a `TooMany`. */
  async function askForTwoTeapots(page: Page): Promise<void> {
    await press(page, 'Add Cast-iron teapot');
    await shows([page], '1 × Cast-iron teapot');
    await press(page, 'Add Cast-iron teapot');
    await shows([page], 'Cast-iron teapot: at most 1 per order.');
  }

  test('takes two tabs through a checkout, while its server is killed', async () => {
    await build({});
    const stop = await serve('start');
    const { first, open, errors } = await visitor('Ada');
    const second = await open();
    const tabs = [first, second];
    await askForTwoTeapots(first);
    await press(first, 'Add Green tea');
    await shows(tabs, '1 × Green tea');
    await say(first, '<b>Hello</b>');
    await shows(tabs, '<b>Hello</b>');
    expect(await faultsOn(first)).toEqual([]);

    await press(first, /^Check out/);
    await shows([second], 'Your cart is empty.');
    await first.waitForURL(/orders/);
    await second.goto(first.url());
    await shows(tabs, 'Ordered Cast-iron teapot, Green tea for €48.50.');
    await first.getByLabel('Test card').fill('1111');
    await press(first, 'Pay');
    await shows(tabs, 'The card was declined.');
    expect(await faultsOn(first)).toEqual([]);

    const before = await stop('SIGKILL');
    // The fleet stores the payment, although nobody can take it now.
    await Promise.all([
      second.waitForResponse(
        (each) => each.url().includes('/messages') && each.request().method() === 'POST',
      ),
      press(second, 'Pay'),
    ]);
    await say(first, 'Is anybody there?');
    const stopAgain = await serve('start');
    await shows(tabs, 'Shipped.');
    await second.reload();
    await shows(tabs, 'Shipped.');
    for (const tab of tabs)
      expect(
        await tab.getByRole('region', { name: 'Order' }).getByRole('listitem').allTextContents(),
      ).toEqual([
        'Ordered Cast-iron teapot, Green tea for €48.50.',
        'The card was declined.',
        'Paid. We are packing your parcel.',
        'Shipped.',
      ]);

    const stranger = await visitor('Bob');
    await shows([stranger.first], 'Is anybody there?');
    await say(stranger.first, 'Yes');
    for (const page of [...tabs, stranger.first])
      await expect
        .poll(() => page.getByRole('log').locator('p').allTextContents())
        .toEqual(['Ada <b>Hello</b>', 'Ada Is anybody there?', 'Bob Yes']);
    await shows([await stranger.open(first.url())], 'You have no such order.');

    const output = before + (await stopAgain('SIGTERM'));
    expect(output.match(/charged \d+|shipped/g)).toEqual(['charged 4850', 'shipped']);
    const fleet = await connectFleet({ servers: up().document.servers, timeoutMs: PATIENCE_MS });
    onTestFinished(() => fleet.close());
    expect(await fleet.agent('shop')).toMatchObject({ state: 'left' });
    expect([...errors, ...stranger.errors]).toEqual([]);
  });

  test('exits if it starts before NATS, and does not stay up to answer with errors', async () => {
    await build({ typescript: { ignoreBuildErrors: true } });
    const words = [next, 'start', '--hostname', '127.0.0.1', '--port', String(port)];
    const options = { cwd, env: offline, reject: false, all: true, timeout: PATIENCE_MS } as const;
    const { exitCode, all } = await execa(process.execPath, words, options);
    expect(all).toContain('NO_NATS');
    expect(exitCode).toBe(1);
  });

  test.each([
    ['Turbopack, with the package bundled', [], []],
    ['webpack, with the package bundled', ['--webpack'], []],
    ['webpack, with the package external', ['--webpack'], ['conclave']],
  ])('runs when built by %s', async (_, flags, serverExternalPackages) => {
    await build({ serverExternalPackages, typescript: { ignoreBuildErrors: true } }, flags);
    await serve('start');
    const { first, errors } = await visitor('Ada');
    await askForTwoTeapots(first);
    expect(errors).toEqual([]);
  });

  test('runs an edited method under `next dev`, and keeps its id from another process', async () => {
    configure({});
    await serve('dev');
    const { first } = await visitor('Ada');
    await askForTwoTeapots(first);
    edit('shop/handlers.ts', 'at most', 'no more than');
    await expect
      .poll(async () => {
        await press(first, 'Add Cast-iron teapot');
        return first.getByText('Cast-iron teapot: no more than 1 per order.').count();
      })
      .toBe(1);
    // Next.js imports the modules of a page with a parameter in a second process too.
    await press(first, /^Check out/);
    await shows([first], 'Ordered Cast-iron teapot for €42.00.');
    const options = { servers: up().document.servers, log: silentLog, handleSignals: false };
    await expect(joinFleet({ ...options, id: 'shop' })).rejects.toMatchObject({ code: 'ID_TAKEN' });
  });
});
