/** The audit log's lines. `callers.test.ts` checks that every route gives one for a refusal. */
import { request } from 'node:http';
import { expect, test, vi } from 'vitest';
import { makeToken } from '../../src/http/access/tokens.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { bearer, proxy, signedIn } from './proxy-users.ts';
import { root, withSites } from './site.ts';

const SECRET = 'zq7secret';
const ci = makeToken('ci', ['read', 'operate']);
const olga = signedIn('olga@example.com', `root,${SECRET}`);
const lines = [];
const options = {
  proxy,
  tokens: [ci.entry],
  signingKeys: ['k'.repeat(32)],
  audit: { info: (line) => lines.push(line) },
};
const start = withSites();
const shared = start.shared(() => start({ agents: [{ id: 'ada' }], http: options }));

async function common() {
  const site = await shared();
  lines.length = 0;
  return site;
}

function expectLines(expected) {
  expect(lines).toMatchObject(expected);
  for (const secret of [SECRET, proxy.secret, ci.token]) expect(JSON.stringify(lines)).not.toContain(secret);
}

test('a write has who, what, its target and its outcome, and a read has no line', async () => {
  const { call } = await common();
  const headers = { ...olga, 'Idempotency-Key': SECRET, 'X-Request-Id': SECRET };
  const json = {
    task_type: 'payout',
    target: SECRET,
    payload: { name: SECRET },
    approval: { people: ['cfo'] },
  };
  const { task_id, proposal } = (await call(`${root}/tasks?x=${SECRET}`, { headers, json })).body;
  await call(`${root}/tasks/${String(task_id)}`, { headers });
  for (const name of ['intern', 'cfo'])
    await call(`${root}/consensus/proposals/${String(proposal)}/ballots`, {
      headers: signedIn(name, 'staff'),
      json: { voter: 'cfo', decision: 'approve', reason: SECRET },
    });
  await call(`${root}/tasks/cancel`, { headers: bearer(ci), json: { ids: [task_id] } });
  await call(`${root}/session`, { json: { token: ci.token } });
  const ballot = {
    action: 'castBallot',
    target: { proposal_id: proposal, voter: 'cfo', decision: 'approve' },
  };
  expectLines([
    {
      who: 'olga@example.com',
      via: 'proxy',
      address: '127.0.0.1',
      action: 'createTask',
      method: 'POST',
      path: `${root}/tasks`,
      target: { task_type: 'payout', task_id },
      status: 201,
      outcome: 'ok',
    },
    { ...ballot, who: 'intern', status: 403, outcome: 'FORBIDDEN' },
    { ...ballot, who: 'cfo', outcome: 'ok' },
    { who: 'ci', via: 'token', action: 'cancelTasks', target: { ids: [task_id], count: 1 } },
    { who: 'ci', action: 'logIn', outcome: 'ok' },
  ]);
});

test.each([
  [
    'a name without the secret',
    '/status',
    { headers: { [proxy.userHeader]: SECRET } },
    null,
    'UNAUTHENTICATED',
  ],
  ['a wrong login', '/session', { json: { token: SECRET } }, null, 'UNAUTHENTICATED'],
  ['another origin', '/status', { headers: { Origin: `https://${SECRET}.example` } }, null, 'FORBIDDEN'],
  ['a bad query', `/tasks?${SECRET}=1`, { headers: bearer(ci) }, 'ci', 'INVALID'],
  ['an unknown route', `/nothing?${SECRET}`, { headers: bearer(ci) }, 'ci', 'NOT_FOUND'],
  ['a malformed URL', `/tasks/%zz?${SECRET}`, {}, null, 'INVALID'],
  ['too many headers', '/status', { headers: { Cookie: SECRET.repeat(7_500) } }, null, 'HEADERS_TOO_LARGE'],
])('%s gives one line', async (_, path, how, who, outcome) => {
  const { status } = await (await common()).call(root + path, how);
  expectLines([{ who, status, outcome }]);
});

test('a write is logged although its client has hung up', async () => {
  const { http, agents } = await common();
  const sent = request(`${http.url}${root}/consensus/propose?wait=true`, {
    method: 'POST',
    headers: { ...olga, 'Content-Type': 'application/json' },
  });
  sent.on('error', () => undefined).end(JSON.stringify({ proposal_type: 'left', people: ['cfo'] }));
  const find = async () => (await agents[0].fleet.proposals()).proposals.find(({ type }) => type === 'left');
  await expect.poll(find).toBeDefined();
  sent.destroy();
  await expect.poll(() => lines).toHaveLength(1);
  expectLines([{ address: '127.0.0.1', target: { proposal_id: (await find()).id }, outcome: 'ok' }]);
});

test("a page's batch has the status of each call", async () => {
  const { call, agents } = await common();
  const { id } = await agents[0].fleet.submit({ type: 'order' });
  const minted = await call(`${root}/task-tokens`, {
    headers: bearer(ci),
    json: { task_id: id, send: ['pay'] },
  });
  const batch = ['pay', 'refund'].map((type) => ({
    route: 'messages',
    key: type,
    message: { type, card: SECRET },
  }));
  await call(`${root}/tasks/${id}/calls`, { headers: bearer(minted.body), json: { batch } });
  expectLines([
    { action: 'mintTaskToken' },
    { who: 'ci', via: 'task-token', target: { task_id: id }, statuses: [201, 403] },
  ]);
  expect(JSON.stringify(lines)).not.toContain(minted.body.token);
});

test('over MCP, only the tools that write have a line, with their own outcome', async () => {
  const { call } = await common();
  const use = (headers, name, given) =>
    call('/mcp', {
      headers: { ...headers, Accept: 'application/json, text/event-stream' },
      json: { jsonrpc: '2.0', id: 1, method: 'tools/call', params: { name, arguments: given } },
    });
  await use(olga, 'fleet_status', {});
  await use(olga, 'submit_task', { type: 'scan', payload: SECRET, key: `${SECRET}-2` });
  await use(olga, 'send_message', { id: 'nothing', message: SECRET, key: 'k' });
  await use(signedIn('rita', 'Prüfer Süd'), 'submit_task', { type: 'scan', key: 'k' });
  await expect.poll(() => lines).toHaveLength(3);
  expectLines([
    {
      who: 'olga@example.com',
      action: 'mcp.submit_task',
      target: { ids: [expect.any(String)] },
      outcome: 'ok',
    },
    { action: 'mcp.send_message', outcome: 'NOT_FOUND' },
    { who: 'rita', action: 'mcp.submit_task', outcome: 'NOT_RUN' },
  ]);
});

test('refusals for a rate are summed, and none is lost at the shutdown', async () => {
  const { call, http } = await (await common()).another({ ...options, requestsPerSecond: 1 });
  const flood = async () => {
    const answers = await Promise.all(
      Array.from({ length: 30 }, () => call(`${root}/session`, { headers: olga })),
    );
    return answers.filter(({ status }) => status === 429).length;
  };
  const summed = () => lines.reduce((sum, { count }) => sum + count, 0);
  let refused = await flood();
  await expect.poll(summed).toBe(refused);
  refused += await flood();
  await http.close();
  expect(summed()).toBe(refused);
  expect(lines.length).toBeLessThan(refused);
  expect(lines[0]).toMatchObject({ who: 'olga@example.com', status: 429, outcome: 'LIMIT_REACHED' });
});

test("true uses the server's logger, whose failure does not fail a write", async () => {
  const error = vi.fn();
  const info = (_, message) => {
    if (message === 'audit') throw new Error('the disk is full');
  };
  const { call } = await (await common()).another({ audit: true, log: { ...silentLog, info, error } });
  expect((await call(`${root}/tasks`, { json: { task_type: 'scan' } })).status).toBe(201);
  expect(error.mock.calls).toMatchObject([
    [{ line: { who: null, action: 'createTask' } }, expect.any(String)],
  ]);
});
