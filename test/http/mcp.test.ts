/** The Model Context Protocol at `/mcp` of an HTTP server: what its tokens let a model do, in both revisions of the protocol. */
import { StreamableHTTPClientTransport } from '@modelcontextprotocol/client';
import { describe, expect, test } from 'vitest';
import { assistantOn, revisions, type Assistant, type Revision } from '../support/mcp-client.ts';
import { rawExchange, requestText } from './fuzz-raw.ts';
import { made, withGuardedSite, type TokenName } from './guarded-site.ts';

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
    expect(await call('submit_task', task)).toEqual(first);
    expect(await call('wait_for_task', first)).toMatchObject({ result: { untrusted: { host: 'a' } } });
    const each = { ...task, key: `each-${revision}`, to_each: true, backoff: { first_ms: 5 } };
    const { ids } = (await call('submit_task', each)) as { readonly ids: readonly string[] };
    expect(await call('explain_task', { id: ids[0] })).toMatchObject({
      for_agent: 'ada',
      backoff: { first_ms: 5 },
    });
    const proposal = await fleet.openProposal({ type: 'plan', voters: ['linus', 'alan'], quorum: 1 });
    await call('vote', { proposal, decision: 'approve' });
    const { ballots } = await fleet.proposal(proposal);
    expect(ballots).toContainEqual(expect.objectContaining({ voter: 'linus', decision: 'approve' }));
  });
});

test('a person is asked before a task is cancelled; a client that cannot ask is refused', async () => {
  const { fleet } = site().agent;
  const { id } = await fleet.submit({ type: 'echo', delayMs: 3_600_000 });
  // Nothing is kept between two requests, and clients of this revision are asked in the middle of one.
  const older = await assistant({ revision: '2025-11-25', as: 'all', person: true });
  expect(await older.call('cancel_task', { id })).toMatch(/^FORBIDDEN: .* does not support elicitation$/);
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
