/** Access control: tokens and scopes, and without tokens, only local clients and no foreign pages. */
import { request } from 'node:http';
import { expect, test } from 'vitest';
import { makeToken, type Scope } from '../../src/http/access/tokens.ts';
import { problemLike, root, withSites, type Called, type CallOptions, type Site } from './site.ts';
import { holdWallClock } from './wall-clock.ts';

const open = withSites();
const tasks = `${root}/tasks`;

interface Guarded extends Site {
  /** Calls with the token of that name. */
  readonly as: (name: string, path: string, options?: CallOptions) => Promise<Called>;
}

const unguarded = open.shared(open);
const guarded = open.shared(async (): Promise<Guarded> => {
  const people: Readonly<Record<string, readonly Scope[]>> = {
    reader: ['read'],
    grace: ['read', 'operate'],
    root: ['read', 'operate', 'admin'],
  };
  const made = Object.entries(people).map(([name, scopes]) => makeToken(name, scopes));
  const site = await open({
    agents: [{ id: 'ada', vote: () => 'approve' }],
    http: { tokens: made.map(({ entry }) => entry), host: '127.0.0.1' },
  });
  const secrets = new Map(made.map(({ token, entry }) => [entry.name, token]));
  return {
    ...site,
    as: (name, path, options = {}) =>
      site.call(path, {
        ...options,
        headers: { ...options.headers, Authorization: `Bearer ${secrets.get(name) ?? name}` },
      }),
  };
});

test('with tokens configured, only open routes work without a valid token', async () => {
  const { call, as } = await guarded();
  for (const answer of [
    await call(tasks),
    await as('wrong', tasks),
    await call('/metrics'),
    await call('/nothing'),
  ]) {
    expect(answer).toMatchObject(problemLike(401, 'UNAUTHENTICATED'));
    expect(answer.headers.get('WWW-Authenticate')).toBe('Bearer realm="conclave"');
  }
  for (const path of ['/healthz', '/readyz', '/docs', '/docs/static/swagger-ui.css', '/openapi.json']) {
    expect((await call(path)).status, path).toBe(200);
  }
});

test.each<[where: string, call: CallOptions]>([
  ['header', { json: { task_type: 'scan' }, headers: { 'Idempotency-Key': 'nightly' } }],
  ['task', { json: { task_type: 'scan', idempotency_key: 'weekly' } }],
  ['header, and very long', { json: { task_type: 'scan' }, headers: { 'Idempotency-Key': 'n'.repeat(255) } }],
])('an idempotency key is scoped to its sender: in the %s', async (_, call) => {
  const { as } = await guarded();
  const idFor = async (name: string): Promise<unknown> => (await as(name, tasks, call)).body['task_id'];
  const first = await idFor('grace');
  expect(await idFor('root')).not.toBe(first);
  expect(await idFor('grace')).toBe(first);
});

test('a key conflict quotes the key as it was sent', async () => {
  const { as } = await guarded();
  const headers = { 'Idempotency-Key': 'one two' };
  await as('grace', tasks, { json: { task_type: 'scan' }, headers });
  const other = await as('grace', tasks, { json: { task_type: 'probe' }, headers });
  expect(other).toMatchObject({
    status: 409,
    body: { detail: expect.stringContaining('one two') as string },
  });
});

test('a token may do only what its scopes permit', async () => {
  const { as } = await guarded();
  const json = { task_type: 'scan' };
  const post = { method: 'POST' };
  const expected: readonly (readonly [string, string, CallOptions, number])[] = [
    ['reader', tasks, {}, 200],
    ['reader', '/metrics', {}, 200],
    ['reader', tasks, { json }, 403],
    ['reader', `${tasks}/x`, { method: 'DELETE' }, 403],
    ['reader', `${root}/consensus/propose`, { json: { proposal_type: 'x' } }, 403],
    ['reader', `${root}/election/trigger`, post, 403],
    ['grace', tasks, { json }, 201],
    ['grace', `${root}/consensus/propose`, { json: { proposal_type: 'x' } }, 201],
    ['grace', `${root}/election/trigger`, post, 403],
    ['grace', `${root}/agents/ada/drain`, post, 403],
    ['root', `${root}/agents/ada/drain`, post, 200],
    ['root', `${root}/agents/ada/resume`, post, 200],
    ['grace', `${root}/agents/nobody`, { method: 'DELETE' }, 403],
    ['root', `${root}/agents/nobody`, { method: 'DELETE' }, 404],
    ['root', `${root}/election/trigger`, post, 200],
  ];
  for (const [who, path, options, status] of expected) {
    const answer = await as(who, path, options);
    expect.soft(answer.status, `${who} ${path}`).toBe(status);
    if (status === 403) expect.soft(answer).toMatchObject(problemLike(403, 'FORBIDDEN'));
  }
});

test('a token votes and proposes under its own name', async () => {
  const { as } = await guarded();
  const json = { proposal_type: 'x', people: ['grace', 'hopper'], timeout_seconds: 600 };
  const opened = await as('grace', `${root}/consensus/propose`, { json });
  expect(opened).toMatchObject({ status: 201, body: { proposer: 'grace' } });
  const ballots = `${root}/consensus/proposals/${String(opened.body['proposal_id'])}/ballots`;
  const decision = 'approve';
  expect(await as('grace', ballots, { json: { voter: 'hopper', decision } })).toMatchObject(
    problemLike(403, 'FORBIDDEN'),
  );
  expect(await as('grace', ballots, { json: { decision } })).toMatchObject({
    status: 201,
    body: { voter: 'grace' },
  });
  const posing = { ...json, proposer: 'root' };
  expect(await as('grace', `${root}/consensus/propose`, { json: posing })).toMatchObject(
    problemLike(403, 'FORBIDDEN'),
  );
});

test("no other token can act for a person, not even an admin's", async () => {
  const { as } = await guarded();
  const json = { task_type: 'wipe', approval: { people: ['grace', 'hopper'], timeout_seconds: 600 } };
  const { body: task } = await as('root', tasks, { json });
  const proposal = `${root}/consensus/proposals/${String(task['proposal'])}`;
  const decision = 'reject';
  // An admin votes as each of two people, and one of them as the other.
  for (const [who, voter] of [
    ['root', 'grace'],
    ['root', 'hopper'],
    ['grace', 'hopper'],
  ] as const)
    expect(await as(who, `${proposal}/ballots`, { json: { voter, decision } })).toMatchObject(
      problemLike(403, 'FORBIDDEN'),
    );
  expect(await as('root', `${proposal}/ballots`, { json: { decision } })).toMatchObject(
    problemLike(403, 'NOT_A_VOTER'),
  );
  expect(await as('grace', proposal)).toMatchObject({
    body: {
      status: 'open',
      people: { names: ['grace', 'hopper'], approve: 0, awaited: ['grace', 'hopper'] },
    },
  });
  expect(await as('grace', `${proposal}/ballots`, { json: { decision } })).toMatchObject({
    status: 201,
    body: { voter: 'grace', decision },
  });
  expect(await as('grace', proposal)).toMatchObject({
    body: { status: 'rejected', people: { awaited: [] } },
  });
});

/** With a Host header that fetch would not send. */
function statusWithHost(site: Site, host: string): Promise<number> {
  return new Promise((resolve, reject) => {
    request({ host: '127.0.0.1', port: site.http.port, path: tasks, headers: { host } }, (answer) => {
      answer.resume();
      resolve(answer.statusCode ?? 0);
    })
      .on('error', reject)
      .end();
  });
}

test('without tokens, a foreign Host header is refused to prevent DNS rebinding', async () => {
  const site = await unguarded();
  const { port } = site.http;
  for (const host of [`localhost:${port}`, `127.0.0.1:${port}`, `[::1]:${port}`, 'localhost', 'LOCALHOST.']) {
    expect.soft(await statusWithHost(site, host), host).toBe(200);
  }
  for (const host of [
    'evil.example',
    `localhost.evil.example:${port}`,
    '127.0.0.1.evil.example',
    '10.0.0.1',
  ]) {
    expect.soft(await statusWithHost(site, host), host).toBe(403);
  }
});

test('cross-origin requests are refused, and same-origin requests are allowed', async () => {
  const site = await unguarded();
  const from = (origin: string) => site.call(tasks, { headers: { Origin: origin } });
  expect((await from(site.http.url)).status).toBe(200);
  for (const origin of [
    'https://evil.example',
    'null',
    `http://127.0.0.1:${site.http.port + 1}`,
    'http://localhost',
  ]) {
    expect(await from(origin), origin).toMatchObject(problemLike(403, 'FORBIDDEN'));
  }
  const preflight = { Origin: 'https://evil.example', 'Access-Control-Request-Method': 'POST' };
  const asked = await site.call(tasks, { method: 'OPTIONS', headers: preflight });
  expect(asked.status).toBe(403);
  expect(asked.headers.get('Access-Control-Allow-Origin')).toBeNull();
});

test('an allowed origin may call and gets CORS headers', async () => {
  const friend = 'https://ops.example.org';
  const site = await (await guarded()).another({ origins: [friend] });
  const asked = await site.call(tasks, {
    method: 'OPTIONS',
    headers: {
      Origin: friend,
      'Access-Control-Request-Method': 'POST',
      'Access-Control-Request-Headers': 'content-type,idempotency-key',
    },
  });
  expect(asked.status).toBe(204);
  expect(asked.headers.get('Access-Control-Allow-Origin')).toBe(friend);
  const made = await site.call(tasks, { json: { task_type: 'scan' }, headers: { Origin: friend } });
  expect(made.status).toBe(201);
  expect(made.headers.get('Access-Control-Allow-Origin')).toBe(friend);
  expect(made.headers.get('Access-Control-Expose-Headers')).toContain('Conclave-Sequence');
  const other = await site.call(tasks, { headers: { Origin: 'https://evil.example' } });
  expect(other).toMatchObject(problemLike(403, 'FORBIDDEN'));
});

test('token guessing is counted and throttled, and valid tokens keep working', async () => {
  const { token, entry } = makeToken('root', ['read']);
  const { call } = await open({ http: { tokens: [entry], requestsPerSecond: 20 } });
  holdWallClock();
  const guesses = await Promise.all(
    Array.from({ length: 50 }, (_, i) => call(tasks, { headers: { Authorization: `Bearer guess-${i}` } })),
  );
  const told = guesses.filter(({ status }) => status === 429);
  expect(guesses.every(({ status }) => status === 401 || status === 429)).toBe(true);
  expect(told).toHaveLength(30);
  expect(told[0]?.headers.get('Retry-After')).toMatch(/^\d+$/);
  expect((await call(tasks, { headers: { Authorization: `Bearer ${token}` } })).status).toBe(200);
});
