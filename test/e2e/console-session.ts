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

/** A browser without a fleet. */
export interface Reader {
  /** `how` opens a separate browser context with these options. */
  readonly open: (address: string, how?: BrowserContextOptions) => Promise<Page>;
  /** Allows matching browser errors in this test. */
  readonly excuse: (serverError: RegExp) => void;
}

/** A browser on a fleet's console. */
export interface Visitor extends Reader {
  readonly fleet: () => UpDocument;
  /** `address` is a route such as `#/tasks`, or the full URL of another server. */
  readonly open: (address?: string, how?: BrowserContextOptions) => Promise<Page>;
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
  let browser: Browser | undefined;
  /** Pages without special options share one context, and so one browser process. */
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

/** Call it in a describe. `words` are the arguments of `conclave up`. */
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
      // Imported lazily, because it is slow to load.
      const { joinFleet } = await import('../../src/index.ts');
      const { servers } = fleet().document;
      const joined = await joinFleet({ servers, handleSignals: false, ...agent });
      leaving.push(() => joined.leave());
    },
  };
}

/** Waits for the page's screen reader announcement, which every view has. */
export function saysThat(page: Page, text: RegExp): Promise<void> {
  return page.locator('[aria-live=polite]', { hasText: text }).waitFor({ state: 'attached' });
}
