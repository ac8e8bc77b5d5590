/** Pages of release 0.6.0 on this HTTP server, and today's pages on that release's. */
import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { remoteActor } from '../../src/browser/index.ts';
import { formatFor } from '../../src/domain/base/format-table.ts';
import { defineActor, mintTaskToken } from '../../src/index.ts';
import { httpOptions, withSites } from '../http/site.ts';
import { oldRelease } from '../support/old-release.ts';
import { boardCode, cardsOf, follow } from './support.ts';

const release = await oldRelease('0.6.0');
const site = withSites();
const board = defineActor('board', { ...boardCode, version: 2 });

/** A server starts only beside a console, which is not built for earlier releases. So this copy of the release has an empty one. */
function indexWithConsole() {
  const [lib, folder] = [dirname(release.index), mkdtempSync(join(tmpdir(), 'conclave-older-'))];
  onTestFinished(() => rmSync(folder, { recursive: true }));
  cpSync(lib, join(folder, 'dist/lib'), { recursive: true });
  for (const name of ['node_modules', 'package.json'])
    symlinkSync(join(lib, '../..', name), join(folder, name));
  mkdirSync(join(folder, 'dist/console'));
  writeFileSync(join(folder, 'dist/console/index.html'), '');
  return join(folder, 'dist/lib/index.cjs');
}

describe.skipIf(release === null)('release 0.6.0', () => {
  const load = (file) => createRequire(release.index)(file);
  const start = () =>
    site({ agents: [{ id: 'ada', tasks: [board.handle()], settings: { formatMax: formatFor.callers } }] });

  async function usedPage(open, url, options = {}) {
    const grants = { url, type: board, name: 'plan', send: ['*'], context: ['cards'], start: {} };
    const page = open({ url, token: async () => (await mintTaskToken(grants)).token, ...options });
    const ends = follow(page);
    await page.call('set', { cards: cardsOf(10) });
    await expect.poll(() => page.getSnapshot().context.cards).toHaveLength(10);
    expect(await Promise.all([1, 2, 3].map((n) => page.call('add', n)))).toEqual([11, 12, 13]);
    await expect.poll(() => page.getSnapshot().context.cards).toEqual([...cardsOf(10), 1, 2, 3]);
    await page.call('close');
    return { page, ends };
  }

  test('its page calls and follows through this server', async () => {
    const { ends } = await usedPage(load('./browser.cjs').remoteActor, (await start()).http.url);
    await expect.poll(() => ends).toContain('complete');
  });

  test('its server mints for a definition, and serves a page that follows a name', async () => {
    const { servers, fleet, agents } = await start();
    const http = await load(indexWithConsole()).startHttpServer(httpOptions({ servers, fleet }));
    onTestFinished(() => http.close());
    const { page, ends } = await usedPage(remoteActor, http.url, { follow: 'name' });
    await expect.poll(() => page.getSnapshot().context).toEqual({});
    await agents[0].fleet.actor(board, 'plan').call('add', 'honey');
    await expect.poll(page.getSnapshot).toMatchObject({ context: { cards: ['honey'] }, connection: 'open' });
    expect(ends).toEqual([]);
  });
});
