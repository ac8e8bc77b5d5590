/** A task's output over a real broker: as server-sent events, through MCP, and from the command. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { StreamableHTTPClientTransport } from '@modelcontextprotocol/client';
import { expect, onTestFinished, test } from 'vitest';
import { makeToken } from '../../src/http/access/tokens.ts';
import { DoNotRetry, type Fleet, type Handler, type HttpServerOptions } from '../../src/index.ts';
import { conclave, startConclave } from '../support/command.ts';
import { assistantOn } from '../support/mcp-client.ts';
import { allEvents, eventsOf } from './server-sent-events.ts';
import { root, withSites } from './site.ts';

const site = withSites();

const largeValues = ['short ', '€'.repeat(20_000), '\u0001'.repeat(10_000), { rows: 'x'.repeat(40_000) }];

/** `gated` writes, waits for `open`, and writes again, so only one test can use it. `flaky` fails once. */
async function start(http: Partial<HttpServerOptions> = {}) {
  let open = (): void => undefined;
  const gate = new Promise<void>((resolve) => (open = resolve));
  const gated: Handler = async (_task, { write }) => {
    write('one\n\nline');
    await gate;
    write({ camelCase: 2 });
  };
  const flaky: Handler = ({ attempt }, { write, log }) => {
    write('Hello');
    log('half', { attempt });
    if (attempt === 1) throw new Error('broken');
    write(', \u001b[2Jworld');
    return 7;
  };
  const long: Handler = (_task, { write }) => {
    for (let i = 0; i < 5_000; i += 1) write(`${i} `);
  };
  const large: Handler = (_task, { write }) => {
    for (const value of largeValues) write(value);
  };
  const family: Handler = async ({ payload }, { write, call, continueAsNew }) => {
    if (payload === null) return continueAsNew(await call('child', { type: 'flaky' }));
    write('continued');
    throw new DoNotRetry('enough');
  };
  const here = await site({
    agents: [{ id: 'ada', tasks: { gated, flaky, long, large, family } }],
    http,
  });
  const fleet = here.agents[0]?.fleet as Fleet;
  const submit = async (type: string): Promise<string> => (await fleet.submit({ type })).id;
  const get = (id: string, init: RequestInit = {}, { url } = here.http, query = '') =>
    fetch(`${url}${root}/tasks/${id}/output?consistent=true${query}`, init);
  return { here, open, submit, get, address: ['--servers', here.servers, '--fleet', here.fleet] };
}

const common = site.shared(start);

test('a stream that its server ends at shutdown is resumed on another', async () => {
  const { here, open, submit, get } = await common();
  const [id, other] = [await submit('gated'), await here.another()];
  const response = await get(id, {}, other.http);
  expect(response.headers.get('content-type')).toBe('text/event-stream');
  const events = eventsOf(response);
  expect((await events.next()).value).toMatchObject({
    id: '1-1',
    event: 'value',
    data: { value: 'one\n\nline' },
  });
  expect(await allEvents(await get(id, {}, here.http, '&follow=false'))).toMatchObject([
    { id: '1-1' },
    { event: 'end' },
  ]);
  await other.http.close();
  expect((await events.next()).done).toBe(true);
  open();
  expect(await allEvents(await get(id, { headers: { 'Last-Event-ID': '1-1' } }))).toMatchObject([
    { id: '1-2', data: { value: { camelCase: 2 } } },
    { event: 'end', data: { status: 'completed' } },
  ]);
});

test('a stream includes children and successors, and is resumed among them', async () => {
  const { here, submit, get } = await common();
  const id = await submit('family');
  const query = '&chain=true&descendants=true';
  const events = await allEvents(await get(id, {}, here.http, query));
  const values = (some: typeof events) => some.flatMap(({ data }) => data.value ?? []).sort();
  expect(values(events)).toEqual([', \u001b[2Jworld', 'Hello', 'Hello', 'continued']);
  expect(events.at(-1)).toMatchObject({ event: 'end', data: { status: 'failed' } });
  const rest = await allEvents(
    await get(id, { headers: { 'Last-Event-ID': events[0].id } }, here.http, query),
  );
  expect(values(rest)).toEqual(values(events.slice(1)));
  expect((await get(id, {}, here.http, `&after=${events[0].id}`)).status).toBe(400);
});

test('bad requests are refused before the stream begins, and HEAD has no body', async () => {
  const { submit, get, here } = await common();
  const id = await submit('nobody');
  expect((await get('unknown')).status).toBe(404);
  expect((await get(id, {}, here.http, '&after=x')).status).toBe(400);
  expect((await get(id, { headers: { 'Last-Event-ID': 'x' } })).status).toBe(400);
  expect((await get(id, { method: 'HEAD' })).status).toBe(200);
});

test('a stream ends with its token', async () => {
  const { token, entry } = makeToken('grace', ['read']);
  const { submit, get, here } = await start({ tokens: [entry] });
  const response = await get(await submit('nobody'), { headers: { authorization: `Bearer ${token}` } });
  expect(response.status).toBe(200);
  here.http.setTokens([]);
  expect(await allEvents(response).catch(() => [])).toEqual([]);
});

test('MCP reads output in pages, as untrusted text', async () => {
  const { here, submit } = await common();
  const transport = new StreamableHTTPClientTransport(new URL('/mcp', here.http.url));
  const { call } = await assistantOn(transport, { revision: '2025-11-25' });
  const id = await submit('long');
  await call('wait_for_task', { id });
  let [text, page] = ['', { output: [{ data: { untrusted: '' } }], next_cursor: '1-0', has_more: true }];
  while (page.has_more) {
    page = (await call('read_output', { id, after: page.next_cursor })) as typeof page;
    expect(page.output).toHaveLength(1);
    text += page.output[0]?.data.untrusted;
  }
  expect(text).toBe(Array.from({ length: 5_000 }, (_, i) => `${i} `).join(''));
});

test('MCP reads a value of more than 16 KiB in parts', async () => {
  const { here, submit } = await common();
  const transport = new StreamableHTTPClientTransport(new URL('/mcp', here.http.url));
  const { call } = await assistantOn(transport, { revision: '2025-11-25' });
  const id = await submit('large');
  await call('wait_for_task', { id });
  let [text, page] = ['', { output: [{ data: { untrusted: '' } }], next_cursor: '1-0', has_more: true }];
  while (page.has_more) {
    page = (await call('read_output', { id, after: page.next_cursor })) as typeof page;
    text += page.output.map(({ data }) => data.untrusted).join('');
  }
  expect(text).toBe(
    largeValues.map((each) => (typeof each === 'string' ? each : JSON.stringify(each))).join(''),
  );
});

test('`submit --follow` prints escaped output and the result, and `output` the same pieces', async () => {
  const { address } = await common();
  const { stdout, stderr, exitCode } = await conclave(['submit', 'flaky', '--follow', ...address]);
  expect([exitCode, stdout.trimEnd()]).toEqual([0, 'Hello\nHello, \\u001b[2Jworld\n7']);
  expect(stderr).toMatch(/log: half \{"attempt":1\}\nrestart: .* attempt 1 .*\nlog: half \{"attempt":2\}/);
  const id = /task (\w+) submitted/.exec(stderr)?.[1] ?? '';
  const later = await conclave(['output', id, '--after', '1-2', '--json', ...address]);
  const kinds = later.stdout.match(/(?<="kind":")\w+/g);
  expect(kinds).toEqual(['restart', 'value', 'log', 'value']);
});

test("a program's standard error is its log, and `task` shows the stored end", async () => {
  const { address } = await common();
  const folder = mkdtempSync(join(tmpdir(), 'conclave-output-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const path = join(folder, 'job.sh');
  writeFileSync(path, '#!/bin/sh\necho "progress 0.5" >&2\necho "disk is full" >&2\nexit 65', {
    mode: 0o755,
  });
  startConclave(['agent', '--id', 'bob', '--run', `job=${path}`, ...address]);
  const { stderr, exitCode } = await conclave(['submit', 'job', '--follow', ...address]);
  expect([exitCode, stderr.match(/^log: .*/gm)]).toEqual([1, ['log: disk is full']]);
  const id = /task (\w+) submitted/.exec(stderr)?.[1] ?? '';
  expect((await conclave(['task', id, ...address])).stdout).toContain(
    'end of the log of attempt 1\n  disk is full',
  );
});
