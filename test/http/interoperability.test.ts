/** The HTTP server as other programs meet it: browsers of other origins, proxies, nginx and promtool. */
import { execa } from 'execa';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { WebSocket } from 'ws';
import { makeToken } from '../../src/http/access/tokens.ts';
import { isMissing, pathOf, startNginx } from '../support/http-tools.ts';
import { PATIENCE_MS } from '../support/until.ts';
import { root, withSites } from './site.ts';

const site = withSites();
const common = site.shared(() => site({ agents: [{ id: 'ada' }] }));

test('CORS allows the methods and headers of every route', async () => {
  const Origin = 'https://app.example';
  const { call } = await (await common()).another({ origins: [Origin] });
  const { headers } = await call('/mcp', {
    method: 'OPTIONS',
    headers: { Origin, 'Access-Control-Request-Method': 'PUT' },
  });
  expect(headers.get('Access-Control-Allow-Methods')).toContain('PUT');
  for (const name of ['traceparent', 'MCP-Protocol-Version', 'Idempotency-Key', 'Min-Sequence'])
    expect(headers.get('Access-Control-Allow-Headers')).toContain(name);
});

test('a quoted idempotency key is the bare key, also if it was stored with its quotes', async () => {
  const { call } = await common();
  const submit = async (key: string) =>
    (await call(`${root}/tasks`, { json: { task_type: 'scan' }, headers: { 'Idempotency-Key': key } })).body;
  const { task_id: id } = await submit('"k"');
  expect([await submit('k'), await submit('"k"')]).toMatchObject([{ task_id: id }, { task_id: id }]);
  // The body's key is stored verbatim. Another request under it is a conflict.
  await call(`${root}/tasks`, { json: { task_type: 'other', idempotency_key: '"old"' } });
  expect([await submit('"old"'), await submit('old')]).toMatchObject([
    { code: 'CONFLICT' },
    { code: 'CONFLICT' },
  ]);
});

test("a proxy's Basic header leaves the session alone, and a rewritten Host is explained", async () => {
  const { token, entry } = makeToken('olga', ['read']);
  const { call } = await (await common()).another({ tokens: [entry] });
  const Cookie =
    (await call(`${root}/session`, { json: { token } })).headers.get('Set-Cookie')?.split(';')[0] ?? '';
  const status = (headers: Record<string, string>) =>
    call(`${root}/status`, { headers: { Cookie, ...headers } });
  expect((await status({ Authorization: 'Basic YTpi' })).status).toBe(200);
  expect((await status({ Authorization: 'Bearer wrong' })).status).toBe(401);
  const Origin = 'https://ops.example';
  expect((await status({ Origin })).body['detail']).toContain('--public-url');
  const script = /assets\/[^"]+\.js/.exec((await call('/')).text)?.[0] ?? '';
  expect((await call(`/${script}`, { headers: { Origin } })).status).toBe(200);
});

test.skipIf(isMissing('nginx'))(
  'the nginx example carries WebSockets, which are not timed as requests',
  async () => {
    const { token, entry } = makeToken('olga', ['read']);
    const { http, call } = await (await common()).another({ tokens: [entry] });
    const example = readFileSync('infra/nginx/conclave.conf', 'utf8');
    const socketPath = startNginx(example.replace(/proxy_pass .*;/, `proxy_pass ${http.url};`));
    const headers = {
      Authorization: `Bearer ${token}`,
      Host: 'ops.example:8443',
      Origin: 'https://ops.example:8443',
    };
    const firstMessage = async (): Promise<string> => {
      const socket = new WebSocket(`ws+unix:${socketPath}:${root}/live`, { headers });
      const [data] = (await once(socket, 'message')) as [Buffer];
      socket.close();
      await once(socket, 'close');
      return data.toString();
    };
    await expect.poll(firstMessage, { timeout: PATIENCE_MS }).toContain('"kind"');
    const { text } = await call('/metrics', { headers: { Authorization: headers.Authorization } });
    expect(text).toContain('conclave_http_request_seconds');
    expect(text).not.toContain(`${root}/live`);
  },
);

test.skipIf(isMissing('promtool'))('promtool reports only the released lag gauge', async () => {
  const { call } = await common();
  await call(`${root}/tasks`, { json: { task_type: 'email.send' } });
  const input = (await call('/metrics')).text;
  const { stderr } = await execa(pathOf('promtool'), ['check', 'metrics'], { input, reject: false });
  expect(stderr).toMatch(/^(conclave_process_loop_lag_seconds .*"quantile" label\n?)+$/);
});
