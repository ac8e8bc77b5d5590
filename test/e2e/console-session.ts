/**
 * Somebody at the page: a real browser, over a fleet of real processes or another server, one of each for all tests of a file.
 * Whatever the browser complains about fails the test that was at it, and so does what `watch-page.mjs` sees.
 */
import { join } from 'node:path';
import {
  chromium,
  type Browser,
  type BrowserContext,
  type BrowserContextOptions,
  type Page,
} from 'playwright-core';
import { afterAll, afterEach, beforeAll, expect } from 'vitest';
import type { JoinOptions } from '../../src/index.ts';
import { browserPath } from '../support/browser.ts';
import { startConclave, withUp, type Running, type UpDocument } from '../support/command.ts';
import { PATIENCE_MS } from '../support/until.ts';

const executablePath = browserPath();
/** For `describe.skipIf`. */
export const hasNoBrowser = executablePath === null;
if (hasNoBrowser) process.stdout.write('SKIPPED: there is no Chromium; `make e2e` gets one where it can\n');

/** At a browser. */
export interface Reader {
  /** `how`: a browser of its own, as the page finds it. */
  readonly open: (address: string, how?: BrowserContextOptions) => Promise<Page>;
  /** What the browser may complain about in this test. */
  readonly excuse: (serverError: RegExp) => void;
}

/** At the page of a fleet. */
export interface Visitor extends Reader {
  readonly fleet: () => UpDocument;
  /** `address`: as `#/tasks`; or a whole one, of another server. */
  readonly open: (address?: string, how?: BrowserContextOptions) => Promise<Page>;
  /** A request of somebody else than the one at the page. Throws what is refused. */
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
  let browser: Browser | undefined;
  /** Shared by all pages that ask for nothing special: they share a process of the browser. */
  let context: BrowserContext | undefined;

  beforeAll(async () => {
    browser = await chromium.launch({ executablePath: executablePath ?? '', args: ['--disable-gpu'] });
  });
  afterAll(() => browser?.close());
  afterEach(async () => {
    const heard = complaints.filter((serverError) => !excused.some((each) => each.test(serverError)));
    [complaints, excused] = [[], []];
    await Promise.all(pages.splice(0).map((page) => page.close()));
    expect(heard).toEqual([]);
  });

  return {
    open: async (address, how) => {
      if (browser === undefined) throw new Error('withReader(): there are pages inside tests only');
      context ??= await browser.newContext();
      const page = await (how === undefined ? context : await browser.newContext(how)).newPage();
      page.setDefaultTimeout(PATIENCE_MS);
      pages.push(page);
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
  };
}

/** Call it in a describe; `words`: of `conclave up`. */
export function withVisitor(words: readonly string[] = []): Visitor {
  const fleet = withUp(words);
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
        ...words,
      ]);
      await server.line(/"kind":"serving"/);
      return server;
    },
    join: async (agent) => {
      // Only who needs it waits until all of this is loaded.
      const { joinFleet } = await import('../../src/index.ts');
      const { servers } = fleet().document;
      const joined = await joinFleet({ servers, handleSignals: false, ...agent });
      leaving.push(() => joined.leave());
    },
  };
}

/** What the page tells those who listen to it, on every view. */
export function saysThat(page: Page, text: RegExp): Promise<void> {
  return page.locator('[aria-live=polite]', { hasText: text }).waitFor({ state: 'attached' });
}
