/** The Model Context Protocol at `/mcp` of an HTTP server: what its tokens let a model do, in both revisions of the protocol. */
import { StreamableHTTPClientTransport } from '@modelcontextprotocol/client';
import { describe, expect, test } from 'vitest';
import { assistantOn, revisions, type Assistant, type Revision } from '../support/mcp-client.ts';
import { rawExchange, requestText } from './fuzz-raw.ts';
import { made, withGuardedSite, type TokenName } from './guarded-site.ts';
import { root } from './site.ts';

const site = withGuardedSite();

interface How {
  readonly revision: Revision;
  /** None: on the server that asks for no tokens. */
  readonly as?: TokenName;
  readonly person?: boolean;
}

function assistant({ revision, as, person }: How): Promise<Assistant> {
  const { open, guarded } = site();
  const headers = as === undefined ? {} : { Authorization: `Bearer ${made[as].token}` };
  const url = new URL('/mcp', (as === undefined ? open : guarded).url);
  return assistantOn(new StreamableHTTPClientTransport(url, { requestInit: { headers } }), {
    revision,
    ...(person === undefined ? {} : { person }),
  });
}

describe.each(revisions)('a client of revision %s', (revision) => {
  test('offers only read tools without a token or with a read-only token', async () => {
    for (const how of [{ revision }, { revision, as: 'read' }] as const) {
      const { toolNames, call } = await assistant(how);
      for (const name of toolNames) expect(name).toMatch(/^(fleet_status$|list_|find_|explain_|read_|wait_)/);
      expect(await call('fleet_status')).toMatchObject({ fleet: 'guarded', leader: 'ada' });
    }
  });

  test('is promised no changes of the lists', async () => {
    const { tools, resources } = (await assistant({ revision })).client.getServerCapabilities();
    expect([tools.listChanged, resources.listChanged]).toEqual([false, false]);
  });

  test('is told when its key repeats that of another conversation', async () => {
    const { id } = await site().agent.fleet.submit({ type: 'echo', delayMs: 3_600_000 });
    const [first, second] = await Promise.all([1, 2].map(() => assistant({ revision, as: 'all' })));
    for (const [tool, given] of [
      ['submit_task', { type: 'echo' }],
      ['submit_task', { type: 'echo', to_each: true }],
      ['propose', { type: 'plan' }],
      ['send_message', { id, message: 'hello' }],
    ]) {
      const request = { ...given, key: JSON.stringify([revision, tool, given]) };
      const answer = await first.call(tool, request);
      expect(answer).not.toHaveProperty('is_repeat');
      expect(await second.call(tool, request)).toEqual({ ...answer, is_repeat: true });
    }
  });

  test('reads the status as a resource', async () => {
    const { client } = await assistant({ revision, as: 'read' });
    const { contents } = await client.readResource({ uri: 'conclave://status' });
    expect(JSON.parse((contents[0] as { text: string }).text)).toMatchObject({
      fleet: 'guarded',
      leader: 'ada',
    });
  });

  test('writes under the name of a token with the operate scope', async () => {
    const { fleet } = site().agent;
    const { call } = await assistant({ revision, as: 'all' });
    const task = { key: revision, type: 'echo', payload: { host: 'a' } };
    const first = (await call('submit_task', task)) as { readonly id: string };
    expect(await call('submit_task', task)).toEqual({ ...first, is_repeat: true });
    expect(await call('wait_for_task', first)).toMatchObject({ result: { untrusted: { host: 'a' } } });
    const each = { ...task, key: `each-${revision}`, to_each: true, backoff: { first_ms: 5 } };
    const { ids } = (await call('submit_task', each)) as { readonly ids: readonly string[] };
    expect(await call('explain_task', { id: ids[0] })).toMatchObject({
      for_agent: 'ada',
      backoff: { first_ms: 5 },
    });
    const proposal = await fleet.openProposal({ type: 'plan', people: ['alan'] });
    expect(await call('vote', { proposal, decision: 'approve' })).toMatch(/^NOT_A_VOTER: linus /);
  });
});

test('a cancellation passes `cleanup` on to the leader, which refuses it beside `force`', async () => {
  const { agent, open } = site();
  const { id } = await agent.fleet.submit({ type: 'echo', delayMs: 3_600_000 });
  const { call } = await assistant({ revision: '2026-07-28', as: 'all', person: true });
  expect(await call('cancel_task', { id, force: true, cleanup: true })).toMatch(/^INVALID: .*cleanup/);
  const tasks = new URL(`${root}/tasks`, open.url).href;
  const body = JSON.stringify({ ids: [id], force: true, cleanup: true });
  const responses = [
    await fetch(`${tasks}/${id}?force=true&cleanup=true`, { method: 'DELETE' }),
    await fetch(`${tasks}/cancel`, { method: 'POST', headers: { 'Content-Type': 'application/json' }, body }),
  ];
  for (const each of responses) expect(await each.text()).toContain('cannot be combined with');
  expect(await call('cancel_task', { id, cleanup: true })).toEqual({ id, status: 'cancelled' });
});

test('a person is asked before a task is cancelled; a client that cannot ask is refused', async () => {
  const { fleet } = site().agent;
  const { id } = await fleet.submit({ type: 'echo', delayMs: 3_600_000 });
  // Nothing is kept between two requests, and clients of this revision are asked in the middle of one.
  const older = await assistant({ revision: '2025-11-25', as: 'all', person: true });
  expect(await older.call('cancel_task', { id })).toMatch(/^FORBIDDEN: .* protocol revision 2026-07-28$/);
  const unable = await assistant({ revision: '2026-07-28', as: 'all' });
  expect(await unable.call('cancel_task', { id })).toMatch(/^FORBIDDEN: .* does not support elicitation$/);
  const unwilling = await assistant({ revision: '2026-07-28', as: 'all', person: false });
  expect(await unwilling.call('cancel_task', { id })).toMatch(/^FORBIDDEN: the person declined$/);
  expect((await fleet.task(id)).status).toBe('scheduled');
  const willing = await assistant({ revision: '2026-07-28', as: 'all', person: true });
  expect(await willing.call('cancel_task', { id })).toEqual({ id, status: 'cancelled' });
  expect(willing.asked).toHaveLength(1);
});

test('refuses a missing token when tokens are configured, and foreign hosts and origins', async () => {
  const json = { jsonrpc: '2.0', id: 1, method: 'tools/list' };
  const headers = { Accept: 'application/json, text/event-stream' };
  expect(await site().statusOf('/mcp', { json, headers })).toBe(401);
  expect(await site().statusOf('/mcp', { json, headers, as: 'operate' })).toBe(403);
  const { open } = site();
  expect(await site().statusOf('/mcp', { json, headers, on: open })).toBe(200);
  const elsewhere = { ...headers, Origin: 'https://evil.example' };
  expect(await site().statusOf('/mcp', { json, headers: elsewhere, on: open })).toBe(403);
  const rebound = requestText({ line: 'POST /mcp HTTP/1.1', host: 'evil.example' });
  expect(await rawExchange(open.url, rebound)).toMatch(/^HTTP\/1\.1 403 /);
});

const accept = { Accept: 'application/json, text/event-stream' };

test.each([
  ['no token, whose body is not parsed', { json: '{' }, 401, 'UNAUTHENTICATED', -32_000],
  ['a token without the scope', { json: { id: 1 }, as: 'operate' }, 403, 'FORBIDDEN', -32_000],
  ['a body that is no JSON', { json: '{', as: 'read' }, 400, 'INVALID', -32_700],
  ['another method', { method: 'PUT', as: 'all' }, 405, 'METHOD_NOT_ALLOWED', -32_000],
])('the error for %s is a problem document and a JSON-RPC error', async (_, how, status, code, rpcCode) => {
  const answer = await site().call('/mcp', { headers: accept, ...how });
  const error = { code: rpcCode, message: answer.body.detail };
  expect(answer).toMatchObject({ status, body: { status, code, jsonrpc: '2.0', error, id: null } });
  expect((await site().call('/nowhere', how)).body).not.toHaveProperty('jsonrpc');
});

describe('a stream', () => {
  /** Resolves once the stream is open, and `text` is all that it will have sent. */
  async function waiting(delayMs = 3_600_000) {
    const server = await site().start({ tokens: [made.read.entry] });
    const { id } = await site().agent.fleet.submit({ type: 'echo', delayMs });
    const params = { name: 'wait_for_task', arguments: { id } };
    const response = await fetch(new URL('/mcp', server.url), {
      method: 'POST',
      headers: { ...accept, Authorization: `Bearer ${made.read.token}`, 'Content-Type': 'application/json' },
      // The answer to the ping sends the headers.
      body: JSON.stringify([
        { jsonrpc: '2.0', id: 1, method: 'tools/call', params },
        { jsonrpc: '2.0', id: 2, method: 'ping' },
      ]),
    });
    return { server, response, text: response.text() };
  }

  test('ends with its token', async () => {
    const { server, text, response } = await waiting();
    expect(response.headers.get('connection')).toBe('close');
    server.setTokens([]);
    // A stream that went on would have the task's status after the tool's wait.
    expect(await text.catch(String)).not.toContain('scheduled');
  });

  test("has the task's outcome if that comes within the grace period of a shutdown", async () => {
    const { server, text } = await waiting(2_000);
    await server.close();
    expect(await text).toContain('"status":"completed"');
  });
});
