/** A server without tokens behind a reverse proxy. */
import { request } from 'node:http';
import { expect, test } from 'vitest';
import { makeToken } from '../../src/http/access/tokens.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { root, withSites, type Site } from './site.ts';

const open = withSites();
const common = open.shared(() => open({ agents: [{ id: 'a' }] }));
const publicUrl = 'https://ops.example.org/conclave';
const forwarded = { 'X-Forwarded-For': '203.0.113.7' };

function submit(site: Site, headers: Readonly<Record<string, string>> = {}): ReturnType<Site['call']> {
  return site.call(`${root}/tasks`, { json: { task_type: 'x' }, headers });
}

/** `fetch` does not let a caller set `Host`. */
function statusWithHost({ http }: Site, host: string): Promise<number | undefined> {
  return new Promise((resolve, reject) => {
    const options = { headers: { host }, agent: false };
    request(`${http.url}${root}/status`, options, (answer) => resolve(answer.resume().statusCode))
      .on('error', reject)
      .end();
  });
}

test('a forwarded request is refused, names the option, and stores nothing', async () => {
  const site = await common();
  const total = async () => (await site.call(`${root}/tasks?consistent=true`)).body['total'];
  const before = await total();
  const names = ['Forwarded', 'Via', 'X-Forwarded-For', 'X-Forwarded-Proto', 'X-Real-IP', 'CF-Connecting-IP'];
  for (const name of names) {
    const { status, body } = await submit(site, { [name]: '203.0.113.7' });
    expect([name, status]).toEqual([name, 403]);
    expect(body['detail']).toContain('--tokens');
  }
  expect((await site.call(`${root}/tasks`, { headers: forwarded })).status).toBe(403);
  expect(await total()).toBe(before);
  expect((await submit(site)).status).toBe(201);
});

test('with a public address that is not local, every request is refused and the log says why', async () => {
  const errors: string[] = [];
  const log = { ...silentLog, error: (_: object, message: string) => void errors.push(message) };
  const site = await (await common()).another({ publicUrl, log });
  for (const { status, body } of [await submit(site), await site.call('/readyz'), await site.call('/')]) {
    expect(status).toBe(403);
    expect(body['detail']).toContain('http.proxy');
  }
  expect(errors).toEqual([expect.stringContaining('http.proxy')]);
  const local = await site.another({ publicUrl: 'http://localhost:3000/conclave' });
  expect((await submit(local)).status).toBe(201);
});

test('a foreign host is refused, and no option makes a proxy trusted without sign-in', async () => {
  const site = await common();
  expect(await statusWithHost(site, 'ops.example.org')).toBe(403);
  await expect(site.another({ publicUrl, proxyAuthenticates: true })).rejects.toMatchObject({
    code: 'INVALID',
    fields: [{ field: 'proxyAuthenticates' }],
  });
});

test('with tokens, a forwarded request needs a token', async () => {
  const { token, entry } = makeToken('ci', ['read', 'operate']);
  const http = { publicUrl, tokens: [entry] };
  const site = await (await common()).another(http);
  expect((await submit(site, forwarded)).status).toBe(401);
  expect((await submit(site, { ...forwarded, Authorization: `Bearer ${token}` })).status).toBe(201);
});
