/**
 * A console session: a real browser and a server, shared by the tests of a file. Any browser error, or any problem that
 * `watch-page.mjs` detects, fails the current test.
 */
import { join } from 'node:path';
import {
  chromium,
  type Browser,
  type BrowserContext,
  type BrowserContextOptions,
  type Page,
  type ViewportSize,
} from 'playwright-core';
import { afterAll, afterEach, beforeAll, expect } from 'vitest';
import type { JoinOptions } from '../../src/index.ts';
import { browserPath } from '../support/browser.ts';
import { startConclave, withUp, type Running, type UpDocument } from '../support/command.ts';
import { PATIENCE_MS } from '../support/until.ts';
import { patientSettings } from '../support/patient-settings.ts';

const executablePath = browserPath();
/** For `describe.skipIf`. */
export const hasNoBrowser = executablePath === null;
if (hasNoBrowser) process.stdout.write('SKIPPED: there is no Chromium; `make e2e` gets one where it can\n');

/**
 * Most of what a page costs is compiling the console and the accessibility checker. So pages of one site share a process, which keeps
 * compiled code, and V8 does not optimise code that a test is soon done with.
 */
const browserFlags = [
  '--disable-gpu',
  '--process-per-site',
  '--js-flags=--no-turbofan --no-maglev --single-threaded-gc --min-semi-space-size=32',
];

export function launchBrowser(): Promise<Browser> {
  return chromium.launch({ executablePath: executablePath ?? '', args: browserFlags });
}

type Settings = Readonly<Record<string, number>>;

const patientWrites = ['--set', `http.timeoutMs=${PATIENCE_MS}`];

/** Arguments of `conclave up` with which a slow machine causes no election, no death and no refused write. */
export function patientWords(more: Settings = {}): string[] {
  const settings = Object.entries({ ...patientSettings, ...more });
  return [...settings.flatMap(([name, value]) => ['--set', `settings.${name}=${value}`]), ...patientWrites];
}

export interface PageOptions extends Pick<BrowserContextOptions, 'colorScheme' | 'reducedMotion'> {
  readonly viewport?: ViewportSize;
  /** Gives the page a browser context of its own, with these options and without cookies. That takes a new process. */
  readonly context?: BrowserContextOptions;
}

/** A browser without a fleet. */
export interface Reader {
  readonly open: (address: string, how?: PageOptions) => Promise<Page>;
  /** Allows matching browser errors in this test. */
  readonly excuse: (serverError: RegExp) => void;
  /** Allows one browser error that ends with this text. */
  readonly excuseOnce: (ending: string) => void;
}

/** A browser on a fleet's console. */
export interface Visitor extends Reader {
  readonly fleet: () => UpDocument;
  /** `address` is a route such as `#/tasks`, or the full URL of another server. */
  readonly open: (address?: string, how?: PageOptions) => Promise<Page>;
  /** Sends an API request from outside the browser. Throws if it is refused. */
  readonly call: <Answer>(path: string, body?: object) => Promise<Answer>;
  /** `conclave serve` of this fleet, until the test ends. */
  readonly serve: (port: number, words?: readonly string[]) => Promise<Running>;
  /** An agent of this process, which leaves after the test. */
  readonly join: (agent: Pick<JoinOptions, 'id' | 'capabilities' | 'tasks'>) => Promise<void>;
}

/** Call it in a describe. */
export function withReader(): Reader {
  const pages: Page[] = [];
  let complaints: string[] = [];
  let excused: RegExp[] = [];
  let excusedOnce: string[] = [];
  let browser: Browser | undefined;
  let shared: BrowserContext | undefined;

  beforeAll(async () => {
    browser = await launchBrowser();
  });
  afterAll(() => browser?.close());
  afterEach(async () => {
    // The pages close first, so that all they report counts against this test, and not the next.
    await Promise.all(pages.splice(0).map((page) => page.close()));
    const heard = complaints.filter((serverError) => !excused.some((each) => each.test(serverError)));
    for (const ending of excusedOnce) {
      const at = heard.findIndex((each) => each.endsWith(ending));
      if (at >= 0) heard.splice(at, 1);
    }
    [complaints, excused, excusedOnce] = [[], [], []];
    expect(heard).toEqual([]);
  });

  return {
    open: async (address, { context, viewport, ...media } = {}) => {
      if (browser === undefined) throw new Error('withReader(): there are pages inside tests only');
      const within =
        context === undefined
          ? (shared ??= await sharedContext(browser, address))
          : await browser.newContext(context);
      const page = await within.newPage();
      page.setDefaultTimeout(PATIENCE_MS);
      pages.push(page);
      if (viewport !== undefined) await page.setViewportSize(viewport);
      await page.emulateMedia(media);
      page.on('pageerror', (error) => complaints.push(error.message));
      page.on('console', (message) => {
        const isComplaint = message.type() === 'error' || message.type() === 'warning';
        if (isComplaint) complaints.push(`${message.text()} ${message.location().url}`);
      });
      await page.addInitScript({ path: join(import.meta.dirname, 'watch-page.mjs') });
      const answer = await page.goto(address);
      expect(answer?.headers()['content-security-policy']).toContain("default-src 'none'");
      return page;
    },
    excuse: (serverError) => {
      excused.push(serverError);
    },
    excuseOnce: (ending) => {
      excusedOnce.push(ending);
    },
  };
}

/** A context with one idle page on the site of `address`, which keeps the site's process alive between tests. */
async function sharedContext(browser: Browser, address: string): Promise<BrowserContext> {
  const context = await browser.newContext();
  const idle = await context.newPage();
  await idle.goto(new URL('/healthz', address).href, { timeout: PATIENCE_MS });
  return context;
}

/** Call it in a describe. `words` are the arguments of `conclave up`. */
export function withVisitor(words: readonly string[], settings: Settings = {}): Visitor {
  const fleet = withUp([...words, ...patientWords(settings)]);
  const reader = withReader();
  const leaving: (() => Promise<unknown>)[] = [];
  afterEach(async () => {
    await Promise.all(leaving.splice(0).map((leave) => leave()));
  });

  return {
    ...reader,
    fleet: () => fleet().document,
    open: (address = '', how) => reader.open(new URL(address, `${fleet().document.http}/`).href, how),
    call: async <Answer>(path: string, body?: object) => {
      const response = await fetch(`${fleet().document.http}/coordination/${path}`, {
        ...(body === undefined ? {} : { method: 'POST', body: JSON.stringify(body) }),
        headers: { 'Content-Type': 'application/json' },
      });
      if (!response.ok) throw new Error(`${path}: ${response.status} ${await response.text()}`);
      return (await response.json()) as Answer;
    },
    serve: async (port, words = []) => {
      const server = startConclave([
        'serve',
        '--json',
        ...['--servers', fleet().document.servers, '--port', String(port)],
        ...patientWrites,
        ...words,
      ]);
      await server.line(/"kind":"serving"/);
      return server;
    },
    join: async (agent) => {
      // Imported lazily, because it is slow to load.
      const { joinFleet } = await import('../../src/index.ts');
      const { servers } = fleet().document;
      const joined = await joinFleet({ servers, handleSignals: false, settings: patientSettings, ...agent });
      leaving.push(() => joined.leave());
    },
  };
}

/** Waits for the page's screen reader announcement, which every view has. */
export function saysThat(page: Page, text: RegExp): Promise<void> {
  return page.locator('[aria-live=polite]', { hasText: text }).waitFor({ state: 'attached' });
}

/** Opens a page of the tab Fleet, with two clicks. */
export async function openInFleet(page: Page, name: string): Promise<void> {
  await page.getByRole('navigation', { name: 'Views' }).getByRole('link', { name: 'Fleet' }).click();
  await page.getByRole('navigation', { name: 'Fleet' }).getByRole('link', { name }).click();
}
