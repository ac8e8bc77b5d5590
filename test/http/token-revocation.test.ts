/** A token that is revoked at runtime stops working, and its connections are closed. */
import { mkdtemp, rename, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { makeToken, type TokenEntry } from '../../src/http/access/tokens.ts';
import { mintTaskToken } from '../../src/index.ts';
import { startConclave } from '../support/command.ts';
import { Listener } from '../support/event-server.ts';
import { freePort } from '../support/free-port.ts';
import { until } from '../support/until.ts';
import { root, withSites } from './site.ts';

const site = withSites();
const lost = makeToken('grace', ['read']);
const kept = makeToken('ada', ['read']);

const bearer = (token: string): Record<string, string> => ({ authorization: `Bearer ${token}` });
const statusFor = async (url: string, token: string): Promise<number> =>
  (await fetch(`${url}${root}/status`, { headers: bearer(token) })).status;
const listen = (url: string, headers: Record<string, string>): Listener =>
  new Listener(`${url.replace(/^http/, 'ws')}${root}/events?since=0`, { headers });

test('replacing tokens at runtime closes only the WebSockets of revoked tokens', async () => {
  const { http, call } = await site({
    agents: [{ id: 'ada', tasks: { scan: () => 'clean' } }],
    http: { tokens: [lost.entry, kept.entry] },
  });
  const logIn = await call(`${root}/session`, { json: { token: lost.token }, headers: { Origin: http.url } });
  const cookie = logIn.headers.get('Set-Cookie')?.split(';')[0] ?? '';
  const [program, browser, other] = [
    listen(http.url, bearer(lost.token)),
    listen(http.url, { cookie, origin: http.url }),
    listen(http.url, bearer(kept.token)),
  ] as const;
  await Promise.all([program, browser, other].map((each) => each.until(({ heard }) => heard.length > 0)));

  const worker = makeToken('ci', ['read', 'operate']);
  http.setTokens([kept.entry, worker.entry]);
  await Promise.all([program.ended, browser.ended]);
  expect(await statusFor(http.url, lost.token)).toBe(401);
  expect((await call(`${root}/status`, { headers: { cookie } })).status).toBe(401);
  const submitted = await call(`${root}/tasks`, {
    json: { task_type: 'scan' },
    headers: bearer(worker.token),
  });
  expect(submitted.status).toBe(201);
  await other.untilKind('task.completed');
});

test('reduced scopes apply at once, invalid entries are ignored, and an empty list admits nobody', async () => {
  const { http } = await site({ http: { tokens: [lost.entry] } });
  const wrong = [{ ...kept.entry, sha256: 'x' }];
  expect(() => {
    http.setTokens(wrong);
  }).toThrow('tokens.0.sha256 must be 64 hexadecimal digits');
  expect(await statusFor(http.url, lost.token)).toBe(200);
  http.setTokens([{ ...lost.entry, scopes: ['operate'] }]);
  expect(await statusFor(http.url, lost.token)).toBe(403);
  http.setTokens([]);
  expect(await statusFor(http.url, lost.token)).toBe(401);
  const open = await site();
  expect(() => {
    open.http.setTokens([kept.entry]);
  }).toThrow('started without tokens');
});

test('`serve` reloads its token file when it changes', async () => {
  const { servers, fleet } = await site({ agents: [{ id: 'ada' }] });
  const folder = await mkdtemp(join(tmpdir(), 'conclave-tokens-'));
  const file = join(folder, 'tokens.json');
  const write = (entries: readonly TokenEntry[]): Promise<void> =>
    writeFile(file, JSON.stringify({ tokens: entries }));
  await write([lost.entry, kept.entry]);
  const where = [
    '--servers',
    servers,
    '--fleet',
    fleet,
    '--port',
    String(await freePort()),
    '--tokens',
    file,
  ];
  const serve = startConclave(['serve', '--json', ...where]);
  const { url } = JSON.parse(await serve.line(/"kind":"serving"/)) as { readonly url: string };
  const listener = listen(url, bearer(lost.token));
  await listener.until(({ heard }) => heard.length > 0);

  await write([kept.entry]);
  await listener.ended;
  expect([await statusFor(url, lost.token), await statusFor(url, kept.token)]).toEqual([401, 200]);

  await writeFile(file, '{"tokens":[{');
  await until(() => serve.said().includes('cannot reload the token file'));
  expect(await statusFor(url, kept.token)).toBe(200);

  // As editors and Kubernetes do it: another file takes the place of the first.
  await writeFile(`${file}.new`, JSON.stringify({ tokens: [lost.entry] }));
  await rename(`${file}.new`, file);
  await until(async () => (await statusFor(url, lost.token)) === 200);
  expect(await statusFor(url, kept.token)).toBe(401);
  serve.signal('SIGINT');
  expect((await serve.ended).exitCode).toBe(0);
  await rm(folder, { recursive: true });
});

test('`serve` reloads its signing keys, and keeps them if the file is unusable', async () => {
  const { servers, fleet } = await site({ agents: [{ id: 'ada' }] });
  const folder = await mkdtemp(join(tmpdir(), 'conclave-keys-'));
  onTestFinished(() => rm(folder, { recursive: true }));
  const file = join(folder, 'signing-keys');
  await writeFile(file, `# since May\r\n${'a'.repeat(32)}\r\n`);
  const where = ['--servers', servers, '--fleet', fleet, '--port', String(await freePort())];
  const serve = startConclave(['serve', '--json', ...where, '--signing-keys', file]);
  const { url } = JSON.parse(await serve.line(/"kind":"serving"/)) as { readonly url: string };
  const { token } = await mintTaskToken({ url, id: 'any' });

  await writeFile(file, '');
  await until(() => serve.said().includes('cannot reload the signing key file'));
  expect(await statusFor(url, token)).toBe(403);
  await writeFile(file, 'b'.repeat(32));
  await until(async () => (await statusFor(url, token)) === 401);
  serve.signal('SIGINT');
  await serve.ended;
});
