/** The console's files, served by an in-process server that runs from the sources and serves the built page. */
import { expect, test } from 'vitest';
import { withSites } from './site.ts';

const open = withSites();

test('a server that runs from the sources shows the built page', async () => {
  const { call } = await open({ agents: [] });
  const { text } = await call('/');
  const [, script = ''] = /<script type="module"[^>]* src="\.?([^"]+)"/.exec(text) ?? [];
  expect((await call(script)).headers.get('content-type')).toMatch(/javascript/);
});

test('opening the page starts the history worker thread', async () => {
  const { call } = await open({ agents: [] });
  const threads = (): number =>
    process.getActiveResourcesInfo().filter((resource) => resource === 'MessagePort').length;
  const before = threads();
  await call('/');
  expect(threads()).toBe(before + 1);
});
