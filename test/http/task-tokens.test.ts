/** Tokens for one task. Routes and MCP tools are taken from the server's own tables, so a new one is covered without a change here. */
import { StreamableHTTPClientTransport } from '@modelcontextprotocol/client';
import { describe, expect, test } from 'vitest';
import { assign, createMachine } from 'xstate';
import { SNAPSHOT_STREAMS_MAX, VISITOR_OPEN_REQUESTS_MAX } from '../../src/http/requests/limits.ts';
import { makeToken } from '../../src/http/access/tokens.ts';
import { defineTask, defineWorkflow, mintTaskToken, startHttpServer } from '../../src/index.ts';
import { defineMachine, named } from '../../src/machines/index.ts';
import { assistantOn } from '../support/mcp-client.ts';
import { notingRoutes, upgradeStatus } from './guarded-site.ts';
import { allEvents, eventsOf } from './server-sent-events.ts';
import { problemLike, root, withSites } from './site.ts';
import { holdWallClock } from './wall-clock.ts';
import { lenient } from '../support/lenient.ts';

const SECRET = 'zq7secret';
const [KEY, NEXT_KEY] = ['k'.repeat(32), 'n'.repeat(32)];
const backend = makeToken('shop', ['read', 'operate']);
const reader = makeToken('reader', ['read']);
const tokens = [backend.entry, reader.entry];

const order = defineMachine(
  'order',
  createMachine({
    context: ({ input }) => ({ total: 0, input, peer: named('order', SECRET) }),
    initial: 'open',
    states: {
      open: {
        on: {
          add: { actions: assign({ total: ({ context }) => context.total + 1 }) },
          boom: { actions: () => JSON.parse(SECRET) },
          pay: 'paid',
        },
      },
      paid: { type: 'final' },
    },
  }),
  { defaults: { maxRetries: 0 } },
);
const child = defineTask('child').handle((_, { write }) => {
  write(SECRET);
  throw new Error(SECRET);
});
const parent = defineWorkflow('parent', lenient).handle(async (_, { step, write, log, call }) => {
  await step('greet', () => {
    log(SECRET);
    write('hello');
  });
  return call('child', { type: 'child', maxRetries: 0 });
});
const endless = defineWorkflow('endless', lenient).handle(async (_, { receive, continueAsNew }) => {
  await receive('next');
  return continueAsNew(null);
});

const site = withSites();
const bearer = (token) => ({ Authorization: `Bearer ${token}` });
const add = { type: 'add' };

const guarding = { tokens, signingKeys: [KEY] };
const common = site.shared(() =>
  site({
    agents: [{ id: 'ada', tasks: [order.handle(), child, parent, endless], slots: 10 }],
    http: guarding,
  }),
);
let starts = 0;

/**
 * The tests share a fleet, and each gets two names of its own in it: `own` and `other`. A test that changes its server, or needs
 * other options, passes `http` and gets a server of its own.
 */
async function start(http?) {
  const shared = await common();
  const here = http === undefined ? shared : await shared.another({ ...guarding, ...http });
  const { url } = here.http;
  const { fleet } = here.agents[0];
  starts += 1;
  const [own, other] = ['own', 'other'].map((name) => ({ type: 'order', name: `${name}-${starts}` }));
  const address = { task_type: 'order', name: own.name };
  const mint = async (grants) => (await mintTaskToken({ url, token: backend.token, ...grants })).token;
  const call = (token, path, json?, headers = {}) =>
    here.call(`${root}/tasks${path}`, { json, headers: { ...bearer(token), ...headers } });
  const stream = (token, path = `/snapshots?task_type=order&name=${own.name}`) =>
    fetch(`${url}${root}/tasks${path}`, { headers: bearer(token) });
  /** Resolves when the server knows everything that the fleet has stored. */
  const caughtUp = () => call(backend.token, '?consistent=true&limit=1');
  const begin = async ({ name }) => {
    const { id } = await fleet.named(order, name).request(add, { orStart: SECRET });
    await caughtUp();
    return id;
  };
  return { here, url, fleet, own, other, address, mint, call, stream, caughtUp, begin };
}

/** The claims of one token with the signature of another. */
function altered(token, claims) {
  const [prefix, header, payload, signature] = token.split('.');
  const changed = { ...JSON.parse(Buffer.from(payload, 'base64url').toString()), ...claims };
  return [prefix, header, Buffer.from(JSON.stringify(changed)).toString('base64url'), signature].join('.');
}

/** Whether a cut stream is an error depends on the version of Node. */
const closingOf = (response) => response.text().catch(() => '');

async function expiredToken({ mint, call }, grants) {
  const token = await mint({ ...grants, ttlMs: 1_000 });
  holdWallClock(Date.now() + 2_000);
  expect((await call(token, '')).body.detail).toBe('the task token has expired');
  return token;
}

/** Every route that accepts a task token. */
const accepting = [
  'GET /coordination/tasks/:task_id',
  ...['/coordination/tasks', '/coordination/tasks/:task_id'].flatMap((path) => [
    ...['output', 'snapshots', 'turns', 'state'].map((last) => `GET ${path}/${last}`),
    ...['messages', 'requests', 'calls'].map((last) => `POST ${path}/${last}`),
  ]),
];

describe.each([
  ['with tokens', {}],
  ['without tokens', { tokens: undefined, signingKeys: undefined }],
])('a server %s', (_, http) => {
  test('lets a task token use only the listed routes, for its own task, while it is valid', async () => {
    await common();
    const { result: started, routes } = await notingRoutes(() => start(http));
    const { url, own, mint, begin, fleet } = started;
    const mine = { name: own.name, id: await begin(own) };
    const other = { name: started.other.name, id: await begin(started.other) };
    const grants = { send: ['add'], context: ['total'], descendants: true };
    const [byName, byId] = [await mint({ ...own, ...grants }), await mint({ id: mine.id, ...grants })];
    const expired = await expiredToken(started, { ...own, ...grants });

    const statusOf = async (method, path, token, { id, name }) => {
      const byAddress = path.includes(':task_id') ? {} : { task_type: 'order', name };
      const isRead = method === 'GET' || method === 'HEAD';
      const target = path.replace(':task_id', id).replaceAll(/:\w+|\*/g, name);
      const response = await fetch(
        `${url}${target}?${new URLSearchParams(isRead ? byAddress : {}).toString()}`,
        {
          method,
          headers: { ...bearer(token), 'Content-Type': 'application/json' },
          body: isRead
            ? undefined
            : JSON.stringify({
                ...byAddress,
                ...(path.endsWith('/calls') ? { method: 'add' } : { message: add }),
              }),
        },
      );
      if (response.headers.get('Content-Type')?.includes('event-stream')) await response.body?.cancel();
      else expect.soft(await response.text(), path).not.toMatch(new RegExp(`${SECRET}|${other.id}`));
      return response.ok ? 'ok' : response.status;
    };
    const guarded = routes.filter(
      (route) => route.config?.scope !== 'open' && !route.url.startsWith('/docs'),
    );
    const all = guarded.flatMap((route) => [route.method].flat().map((method) => [method, route.url]));
    expect(all.map((each) => each.join(' '))).toEqual(expect.arrayContaining(accepting));
    const check = async ([method, path]) => {
      const isAccepting = accepting.includes(`${method.replace('HEAD', 'GET')} ${path}`);
      const cases = {
        'own by name': [byName, mine, isAccepting ? 'ok' : 403],
        'own by id': [byId, mine, isAccepting && path.includes(':task_id') ? 'ok' : 403],
        'other by name': [byName, other, 403],
        'other by id': [byId, other, 403],
        expired: [expired, mine, 401],
        altered: [altered(byName, { name: other.name }), other, 401],
      };
      await Promise.all(
        Object.entries(cases).map(async ([title, [token, task, expected]]) => {
          expect
            .soft(await statusOf(method, path, token, task), `${method} ${path}, ${title}`)
            .toBe(expected);
        }),
      );
    };
    // A few at a time, because each refusal of another id takes a second.
    while (all.length > 0) await Promise.all(all.splice(0, 10).map(check));
    expect((await fleet.named(order, other.name).snapshot()).context.total).toBe(1);
    for (const path of ['events', 'live', 'recent'])
      expect(await upgradeStatus(started.here.http, bearer(byName), `${root}/${path}`)).toBe(403);
  });
});

test('no MCP tool accepts a task token, and it cannot log in or name its minter', async () => {
  const started = await start();
  const { here, url, own, other, mint, begin } = started;
  const ids = [await begin(own), await begin(other)];
  const token = await mint({ ...own, send: ['*'] });
  const refusals = [
    [token, 403],
    [await expiredToken(started, own), 401],
    [altered(token, { name: other.name }), 401],
  ];
  const requestInit = { headers: bearer(backend.token) };
  const transport = new StreamableHTTPClientTransport(new URL('/mcp', url), { requestInit });
  const { tools } = await (await assistantOn(transport, { revision: '2025-11-25' })).client.listTools();
  expect(tools.length).toBeGreaterThan(5);
  for (const { name } of tools)
    for (const [each, status] of refusals)
      for (const id of ids) {
        const json = { jsonrpc: '2.0', id: 1, method: 'tools/call', params: { name, arguments: { id } } };
        const headers = { ...bearer(each), Accept: 'application/json, text/event-stream' };
        expect([name, (await here.call('/mcp', { json, headers })).status]).toEqual([name, status]);
      }
  expect((await here.call(`${root}/session`, { json: { token } })).status).toBe(401);
  const who = await here.call(`${root}/session`, { headers: bearer(token) });
  expect(who.body).toMatchObject({ name: null, scopes: [] });
});

test('a token is refused after any change, and by another fleet', async () => {
  const { mint, call, begin, own } = await start();
  const path = `/${await begin(own)}`;
  const token = await mint(own);
  const [prefix, header, payload] = token.split('.');
  const none = { ...JSON.parse(Buffer.from(header, 'base64url').toString()), alg: 'none' };
  const spareBits = token.slice(0, -1) + String.fromCodePoint(token.codePointAt(token.length - 1) + 1);
  const unsigned = `${prefix}.${Buffer.from(JSON.stringify(none)).toString('base64url')}.${payload}.`;
  for (const each of [spareBits, unsigned, altered(token, { context: true }), `${prefix}.`, `${token}A`])
    expect(await call(each, path)).toMatchObject(problemLike(401, 'UNAUTHENTICATED'));
  expect((await call(token, path)).status).toBe(200);
  const foreign = await site({ http: guarding });
  expect((await foreign.call(`${root}/tasks${path}`, { headers: bearer(token) })).status).toBe(401);
});

test('the context is a grant, and never shows the address of another task', async () => {
  const { mint, call, stream, begin, own, address } = await start();
  await begin(own);
  const contexts = [
    [undefined, null],
    [['input', 'absent'], { input: SECRET }],
    [true, { total: 1, input: SECRET, peer: null }],
  ];
  for (const [context, expected] of contexts) {
    const token = await mint({ ...own, context, send: ['look'] });
    const { body } = await call(token, '/requests', { ...address, message: { type: 'look' } });
    expect([body.value, body.context]).toEqual(['open', expected]);
    const events = eventsOf(await stream(token));
    expect((await events.next()).value.data.context).toEqual(expected);
    await events.return();
  }
});

test('logs, errors, the payload, children and the parent stay hidden', async () => {
  const { fleet, mint, call, stream } = await start();
  const task = await fleet.submit({ type: 'parent', payload: SECRET, target: SECRET, maxRetries: 0 });
  await task.outcome();
  const [{ id: childId }] = (await fleet.tasks({ type: 'child', order: 'newest' })).tasks;
  const token = await mint({ id: task.id });
  const { body } = await call(token, `/${task.id}?consistent=true`);
  expect(body).toEqual({
    task_id: task.id,
    task_type: 'parent',
    status: 'failed',
    error: { name: 'Error', message: 'the task has failed' },
    progress: null,
    submitted_at: expect.any(Number),
    ended_at: expect.any(Number),
    as_of: expect.any(Object),
  });
  const kindsWith = async (each) =>
    (await allEvents(await stream(each, `/${task.id}/output`))).map(({ event }) => event);
  expect(await kindsWith(backend.token)).toEqual(['log', 'value', 'end']);
  expect(await kindsWith(token)).toEqual(['value', 'end']);
  expect((await call(await mint({ id: childId }), `/${childId}`)).text).not.toContain(task.id);

  const [existing, missing] = await Promise.all([call(token, `/${childId}`), call(token, '/nothing')]);
  expect(existing).toMatchObject(problemLike(403, 'FORBIDDEN'));
  expect({ ...missing.body, request_id: '' }).toEqual({ ...existing.body, request_id: '' });
  expect(await call(token, `/${task.id}?at=1`)).toMatchObject(problemLike(403, 'FORBIDDEN'));
});

test("a name's token reads the output of an earlier holder until that is deleted", async () => {
  const { fleet, own, mint, stream, caughtUp } = await start();
  const holder = { type: 'child', name: own.name };
  const { id } = await (await fleet.submit({ ...holder, maxRetries: 0 })).outcome();
  await fleet.submit({ ...holder, replaces: true, delayMs: 3_600_000 });
  await caughtUp();
  const token = await mint(holder);
  expect(await (await stream(token, `/${id}/output`)).text()).toContain(SECRET);
  await fleet.delete(id);
  await caughtUp();
  expect((await stream(token, `/${id}/output`)).status).toBe(403);
});

test('the output of descendants is a grant, which includes neither their logs nor their state', async () => {
  const { fleet, mint, call, stream, caughtUp } = await start();
  const task = await fleet.submit({ type: 'parent', maxRetries: 0 });
  await task.outcome();
  await caughtUp();
  const path = `/${task.id}/output?descendants=true&chain=true`;
  expect(await call(await mint({ id: task.id }), path)).toMatchObject(problemLike(403, 'FORBIDDEN'));
  const token = await mint({ id: task.id, descendants: true });
  const events = await allEvents(await stream(token, path));
  expect(events.map(({ event, data }) => data.value ?? event).toSorted()).toEqual(['end', 'hello', SECRET]);
  const { task: childId } = events.find(({ data }) => data.value === SECRET).data;
  expect((await call(token, `/${String(childId)}`)).status).toBe(403);
});

test("the text of an instance's failure reaches neither a request nor a stream", async () => {
  const { mint, call, stream, begin, own, address } = await start();
  await begin(own);
  const token = await mint({ ...own, send: ['boom'] });
  const failed = await call(token, '/requests', { ...address, message: { type: 'boom' } });
  expect(failed).toMatchObject(problemLike(409, 'ALREADY_ENDED'));
  const events = eventsOf(await stream(token));
  const { data } = (await events.next()).value;
  await events.return();
  expect(data.status).toBe('failed');
  expect(failed.text + JSON.stringify(data)).not.toContain(SECRET);
});

test('a token sends only the granted types, within its size, and without references or options', async () => {
  const { url, fleet, mint, call, begin, own, address } = await start();
  const id = await begin(own);
  const token = await mint({ ...own, send: ['add', 'note:*', 'x*'], messageBytes: 100 });
  const sent = async (body, by = token) => (await call(by, '/messages', { ...address, ...body })).status;
  const padded = (bytes) => ({
    ...add,
    text: 'a'.repeat(bytes - JSON.stringify({ ...add, text: '' }).length),
  });
  const cases = [
    [{ message: padded(100) }, 201],
    [{ message: { type: 'note:7' } }, 201],
    [{ message: padded(101) }, 413],
    [{ message: padded(10_000) }, 413],
    [{ message: { type: 'pay' } }, 403],
    [{ message: { type: 'xstate.route', to: '#paid' } }, 403],
    [{ message: 'add' }, 403],
    [{ message: { ...add, to: [{ conclave$$to: { id: 'other' } }] } }, 403],
    [{ message: add, or_start: { payload: 1 } }, 403],
    [{ message: add, min_version: 9 }, 403],
  ];
  for (const [body, status] of cases) expect([body, await sent(body)]).toEqual([body, status]);
  expect(await sent({ message: add }, await mint(own))).toBe(403);
  const chunked = await fetch(`${url}${root}/tasks/${id}/messages`, {
    method: 'POST',
    headers: { ...bearer(token), 'Content-Type': 'application/json' },
    body: new Blob([JSON.stringify({ message: add }), ' '.repeat(10_000)]).stream(),
    duplex: 'half',
  });
  expect(chunked.status).toBe(413);
  expect((await fleet.named(order, own.name).request({ type: 'look' })).context.total).toBe(2);
});

test('a token may be granted messages of megabytes', async () => {
  const { mint, call, begin, own, address } = await start();
  await begin(own);
  const token = await mint({ ...own, send: ['add'], context: ['total'], messageBytes: 6_000_000 });
  const message = { ...add, file: 'a'.repeat(5_000_000) };
  expect((await call(token, '/requests', { ...address, message })).body.context).toEqual({ total: 2 });
});

test('starting is a grant, with the payload and options that the backend chose', async () => {
  const { fleet, mint, call, own, address } = await start();
  const request = async (grants, type) =>
    call(await mint({ ...own, send: ['*'], ...grants }), '/requests', { ...address, message: { type } });
  expect(await request({}, 'add')).toMatchObject(problemLike(404, 'NOT_FOUND'));
  const grant = { start: { payload: { maxRetries: 7 }, maxRetries: 5 } };
  const { body } = await request(grant, 'pay');
  expect(await fleet.task(body.task_id)).toMatchObject({ status: 'completed', ...grant.start });
  expect(await request(grant, 'add')).toMatchObject(problemLike(409, 'ALREADY_ENDED'));
  expect((await request({ ...grant, once: false }, 'add')).body.value).toBe('open');
});

test('idempotency keys are shared by the tokens of one task, and by nobody else', async () => {
  const { mint, call, begin, own, other } = await start();
  const ids = [await begin(own), await begin(other)];
  const numberWith = async (token, id) =>
    (await call(token, `/${id}/messages`, { message: add }, { 'Idempotency-Key': 'k' })).body.number;
  const sendTo = async (id, ttlMs?) => numberWith(await mint({ id, send: ['add'], ttlMs }), id);
  expect([await sendTo(ids[0]), await sendTo(ids[0], 60_000), await sendTo(ids[1])]).toEqual([2, 2, 2]);
  expect(await numberWith(backend.token, ids[0])).toBe(3);
});

test('a token for an id follows its task through continueAsNew', async () => {
  const { fleet, mint, call, caughtUp } = await start();
  const { id } = await fleet.submit({ type: 'endless' });
  await caughtUp();
  const token = await mint({ id, send: ['next'] });
  await call(token, `/${id}/messages`, { message: { type: 'next' } });
  const latest = async () => String((await call(token, `/${id}`)).body.task_id);
  await expect.poll(latest).not.toBe(id);
  expect((await call(token, `/${await latest()}/messages`, { message: { type: 'next' } })).status).toBe(201);
});

test('servers share a key that can be rotated, and removing it closes the streams of its tokens', async () => {
  const { here, mint, call, stream, begin, own } = await start({});
  const path = `/${await begin(own)}`;
  const second = await here.another({ tokens, signingKeys: [KEY, NEXT_KEY] });
  const old = await mint(own);
  const closed = closingOf(await stream(old));
  here.http.setSigningKeys([NEXT_KEY, KEY]);
  const fresh = await mint(own);
  for (const token of [old, fresh])
    for (const server of [here, second])
      expect((await server.call(`${root}/tasks${path}`, { headers: bearer(token) })).status).toBe(200);
  here.http.setSigningKeys([NEXT_KEY]);
  await closed;
  expect([(await call(old, path)).status, (await call(fresh, path)).status]).toEqual([401, 200]);
  expect(() => here.http.setSigningKeys(['short'])).toThrow(/signingKeys.0 must have at least 32/);
});

test.each([
  ['removing', [reader.entry]],
  ['rotating', [makeToken('shop', ['read', 'operate']).entry, reader.entry]],
  ['narrowing', [{ ...backend.entry, scopes: ['read'] }, reader.entry]],
])('%s the minting token revokes its task tokens and closes their streams', async (_, next) => {
  const { here, mint, call, stream, begin, own } = await start({});
  const path = `/${await begin(own)}`;
  const [revoked, kept] = [await mint(own), await mint({ ...own, token: reader.token })];
  const closed = closingOf(await stream(revoked));
  here.http.setTokens(next);
  await closed;
  expect([(await call(revoked, path)).status, (await call(kept, path)).status]).toEqual([401, 200]);
});

test('a stream is closed when its token expires', async () => {
  const { mint, stream, own } = await start();
  const mintedAt = Math.floor(Date.now() / 1_000) * 1_000;
  holdWallClock(mintedAt);
  const token = await mint({ ...own, ttlMs: 1_000 });
  // The token is valid however late the request arrives, and its stream has 100 ms left. It can be cut before its headers are sent.
  holdWallClock(mintedAt + 900);
  const response = await stream(token).catch(() => null);
  expect(response?.status ?? 200).toBe(200);
  if (response !== null) await closingOf(response);
  holdWallClock(mintedAt + 1_000);
  expect((await stream(token)).status).toBe(401);
});

test('only an allowed origin may use a token', async () => {
  const origin = 'https://shop.example.org';
  const { mint, call, begin, own } = await start({ origins: [origin] });
  const path = `/${await begin(own)}`;
  const token = await mint(own);
  for (const [each, status] of [
    [token, 200],
    [`${token}A`, 401],
  ]) {
    const answer = await call(each, path, undefined, { Origin: origin });
    expect([answer.status, answer.headers.get('Access-Control-Allow-Origin')]).toEqual([status, origin]);
  }
  expect((await call(token, path, undefined, { Origin: 'https://other.example.org' })).status).toBe(403);
});

test('the tokens of one task share a rate limit, which spares other tasks and the backend', async () => {
  const { mint, call, begin, own, other } = await start({ taskRequestsPerSecond: 1 });
  const [mine, theirs] = [`/${await begin(own)}`, `/${await begin(other)}`];
  const minted = await Promise.all([1, 2, 3, 4, 5, 6].map((i) => mint({ ...own, ttlMs: i * 600_000 })));
  holdWallClock();
  const answers = await Promise.all(minted.map((each) => call(each, mine)));
  expect(answers.map(({ status }) => status).toSorted((a, b) => a - b)).toEqual([
    200, 429, 429, 429, 429, 429,
  ]);
  expect((await call(await mint(other), theirs)).status).toBe(200);
  expect((await call(backend.token, mine)).status).toBe(200);
});

test("a visitor above its rate uses up none of its task's, and can still open a stream", async () => {
  const limits = { visitorRequestsPerSecond: 1, taskRequestsPerSecond: 2 };
  const { mint, call, stream, begin, own } = await start(limits);
  const path = `/${await begin(own)}`;
  holdWallClock();
  // Equal grants, minted in the same second.
  const [greedy, second, third] = await Promise.all([mint(own), mint(own), mint(own)]);
  const bodies = [];
  for (const token of [greedy, greedy, greedy, second, third]) bodies.push((await call(token, path)).body);
  const details = bodies.map(({ detail }) => detail);
  const ofVisitor = 'rate limit exceeded: at most 1 requests per second per visitor';
  const ofTask = 'rate limit exceeded: at most 2 requests per second for this task';
  expect(details).toEqual([undefined, ofVisitor, ofVisitor, undefined, ofTask]);
  expect(bodies.map(({ reason }) => reason)).toEqual([undefined, 'rate', 'rate', undefined, 'rate']);
  expect((await stream(greedy)).status).toBe(200);
});

test('a visitor holds a bounded number of streams, which keep neither it from calling nor others from following', async () => {
  const { mint, call, stream, own, address } = await start();
  const grants = { ...own, send: ['add'], start: {} };
  const token = await mint(grants);
  const open = await Promise.all(Array.from({ length: VISITOR_OPEN_REQUESTS_MAX }, () => stream(token)));
  expect(new Set(open.map(({ status }) => status))).toEqual(new Set([200]));
  expect((await (await stream(token)).json()).detail).toBe(
    'this visitor has reached its limit of 32 open streams',
  );
  expect((await call(token, '/messages', { ...address, message: add })).status).toBe(201);
  expect((await stream(await mint(grants))).status).toBe(200);
  await open[0].body.cancel();
  await expect.poll(async () => (await stream(token)).status).toBe(200);
});

test("a task takes only its share of a server's streams", async () => {
  const { here, mint, call, stream, own, other, address } = await start({
    taskStreamShare: 2.5 / SNAPSHOT_STREAMS_MAX,
  });
  const open = [await stream(await mint(own)), await stream(await mint(own))];
  const late = await mint({ ...own, send: ['add'], start: {} });
  const refused = await stream(late);
  expect(refused.status).toBe(429);
  expect(await refused.json()).toMatchObject({
    detail: 'this task has too many listeners: the limit is 2 streams of snapshots on each server',
  });
  expect((await call(late, '/messages', { ...address, message: add })).status).toBe(201);
  expect((await stream(await mint(other), `/snapshots?task_type=order&name=${other.name}`)).status).toBe(200);
  expect((await stream(backend.token)).status).toBe(200);
  await open[0].body.cancel();
  await expect.poll(async () => (await stream(late)).status).toBe(200);
  await expect(startHttpServer({ servers: here.servers, taskStreamShare: 2 })).rejects.toThrow(
    'taskStreamShare must be above 0 and at most 1',
  );
});

test('minting names a bad option, and grants no more than the minter has', async () => {
  const { here, mint, own } = await start();
  const sending = { ...own, send: ['add'] };
  const refusals = [
    [{}, 'INVALID', /task_type is required/],
    [{ type: 'order' }, 'INVALID', /name is required/],
    [{ ...own, id: 'a' }, 'INVALID', /task_id cannot be combined/],
    [{ ...own, ttlMs: 86_400_001 }, 'INVALID', /ttlMs/],
    [{ ...own, sends: [] }, 'INVALID', /did you mean send/],
    [{ ...own, start: {} }, 'INVALID', /start needs a name and send/],
    [{ ...own, once: true }, 'INVALID', /once needs start/],
    [{ ...sending, start: { prority: 1 } }, 'INVALID', /start.prority/],
    [{ ...sending, start: { payload: 'a'.repeat(5_000) } }, 'TOO_LARGE', /limit is 6144/],
    [{ ...sending, token: reader.token }, 'FORBIDDEN', /scope operate/],
    [{ ...own, token: await mint(own) }, 'FORBIDDEN', /may not use this route/],
    [{ ...own, token: 'unknown' }, 'FORBIDDEN', /valid token/],
    [{ ...own, url: 'localhost:8200' }, 'INVALID', /url must be/],
    [{ ...own, url: (await here.another({ tokens })).http.url }, 'CONFLICT', /no signing key/],
  ];
  for (const [options, code, message] of refusals)
    await expect.soft(mint(options)).rejects.toMatchObject({ code, message: expect.stringMatching(message) });
  const starting = startHttpServer({ servers: here.servers, signingKeys: KEY });
  await expect(starting).rejects.toThrow('signingKeys must be a list');
});
