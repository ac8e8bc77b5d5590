/** The program of docs/guides/browser.md, as printed but for its ports, with the built package and in a real browser. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { execa } from 'execa';
import { rolldown } from 'rolldown';
import { describe, expect, onTestFinished, test } from 'vitest';
import { withUp } from '../support/command.ts';
import { root, textOf } from '../support/docs.ts';
import { freePort } from '../support/free-port.ts';
import { stepsOf } from '../support/tutorial.ts';
import { PATIENCE_MS } from '../support/until.ts';
import { hasNoBrowser, launchBrowser, patientWords } from './console-session.ts';
import { defineActor, joinFleet, mintTaskToken } from '../../src/index.ts';
import { agentOptions } from '../http/site.ts';
import { createServer } from 'node:http';
import { once } from 'node:events';

const port = await freePort();
const origin = `http://127.0.0.1:${port}`;

function project(): string {
  const folder = mkdtempSync(join(tmpdir(), 'conclave-order-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  writeFileSync(join(folder, 'package.json'), '{"type":"module"}');
  mkdirSync(join(folder, 'node_modules'));
  symlinkSync(root, join(folder, 'node_modules/conclave'));
  for (const name of ['xstate', '@xstate', 'react', 'react-dom', '@types'])
    symlinkSync(join(root, 'node_modules', name), join(folder, 'node_modules', name));
  return folder;
}

async function bundle(input: string): Promise<string> {
  const bundler = await rolldown({ input, platform: 'browser', transform: { jsx: 'react-jsx' } });
  const { output } = await bundler.generate({ format: 'iife', minify: true });
  await bundler.close();
  return output[0].code;
}

/** Checks the types of `page.tsx`, and bundles it. */
async function checkedPage(folder: string): Promise<string> {
  const tsc = join(root, 'node_modules/typescript-native/bin/tsc');
  const flags = '--strict --noEmit --skipLibCheck --jsx react-jsx --module nodenext --types node';
  // Against the sources, since `make e2e` builds no declarations.
  const sources =
    '--customConditions conclave-source --allowImportingTsExtensions --exactOptionalPropertyTypes --noUncheckedIndexedAccess';
  await execa(tsc, `${flags} ${sources} page.tsx`.split(' '), { cwd: folder });
  return bundle(join(folder, 'page.tsx'));
}

test('the client is a few kilobytes, and imports nothing', async () => {
  expect(readFileSync(join(root, 'dist/lib/browser.js'), 'utf8')).not.toMatch(/\bimport\b|\brequire\(/);
  const entry = join(project(), 'entry.js');
  writeFileSync(
    entry,
    "import { remoteActor } from 'conclave/browser'; globalThis.remoteActor = remoteActor;",
  );
  expect(gzipSync(await bundle(entry)).length).toBeLessThan(7_424);
});

describe.skipIf(hasNoBrowser)('the page of the guide', () => {
  const up = withUp(['--agents', '1', '--cors', origin, ...patientWords()]);

  test('moves an order through useSelector, across a reload and an outage', async () => {
    const { http, servers } = up().document;
    const folder = project();
    for (const step of stepsOf(textOf('docs/guides/browser.md').split('## What a token')[0])) {
      if (step.kind !== 'save') continue;
      const text = step.text
        .replace('nats://127.0.0.1:4222', servers)
        .replace('listen(3000', `listen(${port}`)
        .replace('http://127.0.0.1:8200', http);
      writeFileSync(join(folder, step.file), text);
    }
    writeFileSync(join(folder, 'page.js'), await checkedPage(folder));
    const backend = execa(process.execPath, ['backend.ts'], {
      cwd: folder,
      reject: false,
      stderr: 'inherit',
    });
    onTestFinished(async () => {
      backend.kill('SIGKILL');
      await backend;
    });
    await expect.poll(async () => (await fetch(origin)).ok).toBe(true);

    const browser = await launchBrowser();
    onTestFinished(() => browser.close());
    const page = await browser.newPage();
    page.setDefaultTimeout(PATIENCE_MS);
    const errors: string[] = [];
    page.on('pageerror', ({ message }) => errors.push(message));
    const shows = (text: string) => page.getByText(text, { exact: true }).waitFor();
    const button = (name: string) => page.getByRole('button', { name });

    await page.goto(origin);
    await shows('new, items: 0');
    expect(await button('Pay').isDisabled()).toBe(true);
    await button('Add').dblclick();
    await shows('cart, items: 2');
    await page.reload();
    await shows('cart, items: 2');

    await page.context().setOffline(true);
    await Promise.all([page.waitForEvent('requestfailed'), button('Add').click()]);
    await page.context().setOffline(false);
    await button('Pay').click();
    await shows('shipped, items: 3');
    expect(await button('Pay').isDisabled()).toBe(true);
    expect(errors).toEqual([]);
  });

  test('calls an actor, and follows its state with useSelector', async () => {
    const { http: url, servers } = up().document;
    const definition = `defineActor('account', { state: () => ({ balance: 0 }), methods: { deposit: (_, amount: number) => amount } })`;
    const account = defineActor('account', {
      state: () => ({ balance: 0 }),
      methods: { deposit: ({ state }, amount) => (state.balance += amount) },
    });
    const bank = await joinFleet(
      agentOptions({ servers, id: 'bank', electable: false, tasks: [account.handle()] }),
    );
    onTestFinished(() => bank.leave());
    const grants = { send: ['deposit'], context: ['balance'], start: {}, once: false };
    const { token } = await mintTaskToken({ url, type: 'account', name: 'alice', ...grants });
    const folder = project();
    writeFileSync(
      join(folder, 'account.ts'),
      `import { defineActor } from 'conclave'; export const account = ${definition};`,
    );
    writeFileSync(
      join(folder, 'page.tsx'),
      `import { useSelector } from '@xstate/react';
      import { remoteActor } from 'conclave/browser';
      import { createRoot } from 'react-dom/client';
      import type { account } from './account.js';
      const [url, token] = ['${url}', () => '${token}'];
      ${/^const alice = [^`]*/m.exec(textOf('docs/guides/browser.md'))[0]}
      const onClick = async () => (document.title = String(await deposit()));
      createRoot(document.getElementById('root')!).render(<><Balance /><button onClick={onClick}>Deposit</button></>);`,
    );
    const script = await checkedPage(folder);
    const html = '<!doctype html><div id=root></div><script src=/page.js></script>';
    const backend = createServer((request, response) => response.end(request.url === '/' ? html : script));
    await once(backend.listen(port, '127.0.0.1'), 'listening');
    onTestFinished(() => void backend.close());
    const browser = await launchBrowser();
    onTestFinished(() => browser.close());
    const page = await browser.newPage();
    page.setDefaultTimeout(PATIENCE_MS);
    await page.goto(origin);
    await page.getByText('0', { exact: true }).waitFor();
    await page.getByRole('button').click();
    await expect.poll(() => page.title()).toBe('50');
    await bank.fleet.actor(account, 'alice').call('deposit', 7);
    await page.getByText('57', { exact: true }).waitFor();
  });
});
