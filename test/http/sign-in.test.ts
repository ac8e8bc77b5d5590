/** People whom a proxy has signed in, and the scope `vote`. `callers.test.ts` has the routes that each may use. */
import { StreamableHTTPClientTransport } from '@modelcontextprotocol/client';
import { once } from 'node:events';
import { get } from 'node:http';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { WebSocket } from 'ws';
import { makeToken } from '../../src/http/access/tokens.ts';
import { checkHttp } from '../../src/http/options.ts';
import { defineTask } from '../../src/index.ts';
import { assistantOn } from '../support/mcp-client.ts';
import { bearer, proxy, signedIn } from './proxy-users.ts';
import { problemLike, root, withSites } from './site.ts';

const SECRET = 'zq7secret';
const tokens = {
  vote: makeToken('vera', ['vote']),
  operate: makeToken('otto', ['operate']),
  both: makeToken('beth', ['operate', 'vote']),
  reader: makeToken('rita', ['read', 'vote']),
  admin: makeToken('adam', ['admin', 'vote']),
  all: makeToken('alma', ['read', 'operate', 'admin']),
};
const named = ['alice@example.com', 'a.b.', 'Zoë O’Neil|x+y', '山田 太郎', '名'.repeat(127)].map((name) =>
  makeToken(name, ['read']),
);
const refund = defineTask('refund', { approval: { people: ['vera'] } });
const ada = {
  id: 'ada',
  capabilities: ['fraud'],
  tasks: [refund.handle(() => SECRET)],
  vote: ({ type }) => {
    if (type === 'broken') throw new Error(SECRET);
    return { decision: 'approve', reason: SECRET };
  },
};
const start = withSites();
const common = start.shared(async () => {
  const entries = [...Object.values(tokens), ...named].map(({ entry }) => entry);
  const site = await start({ agents: [ada], http: { proxy, tokens: entries } });
  const { fleet } = site.agents[0];
  return {
    ...site,
    fleet,
    open: (input) => fleet.openProposal({ type: 'plan', timeoutMs: 600_000, ...input }),
    read: (headers, path = '', query = '') =>
      site.call(`${root}/consensus/proposals${path}?consistent=true${query}`, { headers }),
    cast: (headers, id, more) =>
      site.call(`${root}/consensus/proposals/${id}/ballots`, {
        headers,
        json: { decision: 'approve', ...more },
      }),
  };
});
const chief = signedIn('chief', 'root');
const { 'Conclave-Proxy-Secret': _secret, ...unproven } = chief;
const basic = (text) => ({ Authorization: `Basic ${btoa(text)}` });

async function responseTo(path, headers) {
  const [response] = await once(get(`${(await common()).http.url}${root}/${path}`, { headers }), 'response');
  return response.resume();
}

describe('the headers of a proxy', () => {
  test.each([
    ['the Basic password', { ...unproven, ...basic(`chief:${proxy.secret}`) }, 200],
    ['a Basic user with colons', { ...unproven, ...basic(`urn:user:7:${proxy.secret}`) }, 200],
    ["the header beside a person's own password", { ...chief, ...basic('chief:own') }, 200],
    ['no secret', unproven, 401],
    ['the secret as the Basic user', { ...unproven, ...basic(`${proxy.secret}:`) }, 401],
    ['a longer password', { ...unproven, ...basic(`chief:x${proxy.secret}`) }, 401],
    ['no name', { 'Conclave-Proxy-Secret': proxy.secret }, 401],
    ['a list of names', signedIn('cfo, intern', 'root'), 401],
    ['two lines of names', { ...chief, [proxy.userHeader]: ['cfo', 'intern'] }, 401],
    ['a name in Latin-1', { ...chief, [proxy.userHeader]: 'Zoë' }, 401],
    ['a name with an invisible character', signedIn('\uFEFFcfo', 'root'), 401],
    ['a page of a sibling domain', { ...chief, 'Sec-Fetch-Site': 'same-site' }, 401],
    ['two lines of groups', { ...chief, [proxy.groupsHeader]: ['staff', 'root'] }, 200],
    ['groups that only look alike', signedIn('x', 'Root,root\u00A0,root x,constructor,__proto__'), 403],
    ['60 KiB of groups', signedIn('x', `${'other,'.repeat(10_240)}root`), 200],
    ['66 KiB of groups', signedIn('x', `${'other,'.repeat(11_264)}root`), 431],
  ])('with %s', async (_, headers, status) => {
    expect((await responseTo('status', headers)).statusCode).toBe(status);
  });

  test('are UTF-8, and give the scopes of all groups', async () => {
    const headers = signedIn('Zoë 山田'.normalize('NFD'), 'staff ,,\tPrüfer Süd'.normalize('NFD'));
    const { body } = await (await common()).call(`${root}/session`, { headers });
    expect(body).toEqual({
      name: 'Zoë 山田',
      scopes: ['read', 'vote'],
      has_tokens: true,
      is_proxy_user: true,
    });
  });

  test('are needed on a server without tokens too', async () => {
    const Origin = 'https://ops.example';
    const { call, http } = await (await common()).another({ proxy, publicUrl: `${Origin}/conclave` });
    expect(await call(`${root}/status`)).toMatchObject(problemLike(401, 'UNAUTHENTICATED'));
    expect(
      (await fetch(`${http.url}/conclave?to=votes/1`, { redirect: 'manual' })).headers.get('Location'),
    ).toBe('/conclave/?to=votes/1');
    expect((await call(`/conclave${root}/status`, { headers: { ...chief, Origin } })).status).toBe(200);
  });
});

describe('other proxies', () => {
  const { userHeader, secret } = proxy;
  const serve = async (options) => {
    const { call } = await (await common()).another({ proxy: options });
    return {
      call,
      session: async (...who) => (await call(`${root}/session`, { headers: signedIn(...who) })).body,
    };
  };

  test('separate groups by another character, and a refusal shows the groups that were read', async () => {
    const { call, session } = await serve({
      ...proxy,
      groupsSeparator: '|',
      groups: { 'cn=a,dc=b': ['read'], root: ['admin'] },
    });
    expect((await session('x', 'other|cn=a,dc=b')).scopes).toEqual(['read']);
    const read = 'the proxy sent the groups "x,root", "y"';
    expect(await session('x', 'x,root|y')).toMatchObject({ scopes: [], groups_read: read });
    const { body } = await call(`${root}/status`, { headers: signedIn('x', 'x,root|y') });
    expect(body.detail).toBe(`x lacks the scope read; ${read}`);
    expect((await session('x', 'other|'.repeat(5_000))).groups_read).toMatch(/^.{1,300} and 4980 more$/);
  });

  test('put a prefix before names, send no groups, and give scopes by name and to everyone', async () => {
    const { call, session } = await serve({
      userHeader,
      secret,
      userPrefix: 'idp:',
      people: { Ada: ['admin'] },
      everyone: ['vote'],
    });
    expect(await session('idp:Ada')).toMatchObject({ name: 'Ada', scopes: ['admin', 'vote'] });
    for (const name of ['ada', 'constructor'])
      expect((await session(`idp:${name}`, 'root')).scopes).toEqual(['vote']);
    for (const name of ['Ada', 'elseAda', 'IDP:Ada', 'idp:', 'idp:idp:Ada'])
      expect(await call(`${root}/status`, { headers: signedIn(name) })).toMatchObject(
        problemLike(401, 'UNAUTHENTICATED'),
      );
  });

  test('fold only A to Z, also in people, and never in groups', async () => {
    const { session } = await serve({ ...proxy, foldCase: true, people: { Kate: ['read'], zoë: ['read'] } });
    expect(await session('kATE', 'ROOT')).toMatchObject({ name: 'kate', scopes: ['read'], folds_case: true });
    expect(await session('ZOË')).toMatchObject({ name: 'zoË', scopes: [] });
    expect(await session('\u212Aate')).toMatchObject({ name: null, scopes: [] });
  });

  test("a folded name finds a proposal's spelling, and casts one ballot however often it is listed", async () => {
    const { open, fleet } = await common();
    const { call } = await serve({ userHeader, secret, foldCase: true, everyone: ['vote'] });
    const [id, other] = [await open({ people: ['Fay', 'FAY'] }), await open({ people: ['Fay'] })];
    await open({ people: ['Faye'] });
    const headers = signedIn('fAY');
    const cast = (proposal, voter) =>
      call(`${root}/consensus/proposals/${proposal}/ballots`, {
        headers,
        json: { decision: 'approve', voter },
      });
    const awaiting = async () =>
      (await call(`${root}/consensus/proposals?inbox=true&consistent=true`, { headers })).body.statistics
        .awaiting_caller;
    expect(await awaiting()).toBe(2);
    for (const voter of [undefined, 'FAY']) expect((await cast(id, voter)).body.voter).toBe('Fay');
    expect((await cast(id, 'Faye')).status).toBe(403);
    expect((await cast(other)).status).toBe(201);
    expect(await awaiting()).toBe(0);
    expect(await fleet.proposal(id)).toMatchObject({ status: 'open', people: { awaited: ['FAY'] } });
    const { body } = await call(`${root}/consensus/proposals?consistent=true`, { headers });
    expect(body.items.map((each) => each.proposal_id)).toEqual([id, other]);
  });

  test('a folded name confirms and votes over MCP', async () => {
    const { open, fleet, another } = await common();
    const { http } = await another({
      proxy: { userHeader, secret, foldCase: true, everyone: ['read', 'vote'] },
    });
    const proposal = await open({ people: ['Max'] });
    const transport = () =>
      new StreamableHTTPClientTransport(new URL('/mcp', http.url), {
        requestInit: { headers: signedIn('MAX') },
      });
    for (const [person, status] of [
      [false, 'open'],
      [true, 'approved'],
    ]) {
      const { client } = await assistantOn(transport(), { revision: '2026-07-28', person });
      await client.callTool({ name: 'vote', arguments: { proposal, decision: 'approve' } });
      expect(await fleet.proposal(proposal)).toMatchObject({ status });
    }
  });
});

test.each([
  [{ secret: 'short' }, 'secret'],
  [{ secret: `${proxy.secret}\n` }, 'secret'],
  [{ secret: undefined }, 'secret'],
  [{ userHeader: 'X User' }, 'userHeader'],
  [{ userHeader: 'Conclave-Proxy-Secret' }, 'userHeader'],
  [{ groupsHeader: undefined }, 'groupsHeader'],
  [{ groups: ['staff'] }, 'groups'],
  [{ groups: { staff: ['write'] } }, 'groups.staff'],
  [{ groups: { 'cn=a,dc=b': ['vote'] } }, 'groups.cn=a,dc=b'],
  [{ group: {} }, 'group'],
  [{ groups: undefined }, 'groups'],
  [{ groupsSeparator: '' }, 'groupsSeparator'],
  [{ groupsSeparator: '|', groups: { 'a|b': ['vote'] } }, 'groups.a|b'],
  [{ userPrefix: 1 }, 'userPrefix'],
  [{ foldCase: 'yes' }, 'foldCase'],
  [{ people: { 'idp:ada': ['read'] } }, 'people.idp:ada'],
  [{ people: { ada: 'read' } }, 'people.ada'],
  [{ everyone: ['vote', 'operate'] }, 'everyone'],
  [{ everyone: ['admin'] }, 'everyone'],
])('the option proxy refuses %j', (change, field) => {
  expect(() => checkHttp({ host: '0.0.0.0', proxy: { ...proxy, ...change } })).toThrow(
    expect.objectContaining({
      code: 'INVALID',
      fields: [expect.objectContaining({ field: `proxy.${field}` })],
    }),
  );
});

test('a token of any valid name logs in', async () => {
  const { call } = await common();
  for (const { token, entry } of named) {
    const [Cookie] = (await call(`${root}/session`, { json: { token } })).headers
      .get('Set-Cookie')
      .split(';');
    expect((await call(`${root}/session`, { headers: { Cookie } })).body.name).toBe(entry.name);
  }
});

test("a person's streams end after five minutes, and a token's do not", async () => {
  const { http, fleet } = await common();
  const { id } = await fleet.submit({ type: 'unhandled' });
  const timers = vi.spyOn(globalThis, 'setTimeout');
  onTestFinished(() => timers.mockRestore());
  const [own, other] = [chief, bearer(tokens.all)].map(
    (headers) => new WebSocket(`${http.url.replace('http', 'ws')}${root}/live`, { headers }),
  );
  onTestFinished(() => other.terminate());
  await Promise.all([once(own, 'open'), once(other, 'open')]);
  const stream = await responseTo(`tasks/${id}/output?consistent=true`, chief);
  const ended = Promise.all([once(own, 'close'), once(stream, 'error')]);
  // The fleet in this process has timers of that length too.
  const due = timers.mock.calls.filter(([run, ms]) => ms > 270_000 && ms <= 300_000 && /destroy/.test(run));
  expect(due).toHaveLength(2);
  for (const [run] of due) run();
  await ended;
  expect(other.readyState).toBe(WebSocket.OPEN);
});

describe('a ballot', () => {
  test('is cast for another person or for a seat by nobody', async () => {
    const { open, cast, fleet, call } = await common();
    const id = await open({ people: ['cfo'], agents: true });
    const panel = await open({ panel: ['legal'] });
    for (const headers of [chief, bearer(tokens.admin), bearer(tokens.vote), bearer(tokens.operate)])
      expect(await cast(headers, id, { voter: 'cfo' })).toMatchObject(problemLike(403, 'FORBIDDEN'));
    expect((await cast(bearer(tokens.all), id, { voter: 'cfo' })).status).toBe(403);
    for (const headers of [bearer(tokens.all), signedIn('legal', 'staff')])
      expect((await cast(headers, panel, { voter: 'legal' })).body.code).toBe('NOT_A_VOTER');
    expect((await fleet.proposal(id)).people.ballots).toEqual([]);
    const json = { proposal_type: 'plan', proposer: 'cfo' };
    expect((await call(`${root}/consensus/propose`, { headers: chief, json })).status).toBe(403);
  });

  test('counts beside a panel with vote or operate, and the history names its person', async () => {
    const { open, cast, fleet, call } = await common();
    const id = await open({ people: ['zoë@example.com', 'vera', 'otto'], panel: ['fraud'], data: SECRET });
    for (const headers of [signedIn('zoë@example.com', 'staff'), bearer(tokens.vote), bearer(tokens.operate)])
      expect(await cast(headers, id)).toMatchObject({
        status: 201,
        text: expect.not.stringContaining(SECRET),
      });
    await expect.poll(() => fleet.proposal(id)).toMatchObject({ status: 'approved' });
    const task = await fleet.submit({ type: 'unhandled' });
    await call(`${root}/tasks/${task.id}`, {
      method: 'DELETE',
      headers: signedIn('olga@example.com', 'ops'),
    });
    const { text } = await call(`${root}/entries`, { headers: chief });
    for (const name of ['zoë@example.com', 'olga@example.com']) expect(text).toContain(name);
  });

  test('is the only write that read and vote allow over MCP', async () => {
    const { open, http, fleet } = await common();
    const proposal = await open({ people: ['rita'] });
    const transport = new StreamableHTTPClientTransport(new URL('/mcp', http.url), {
      requestInit: { headers: bearer(tokens.reader) },
    });
    const { client, call } = await assistantOn(transport, { revision: '2026-07-28', person: true });
    const { tools } = await client.listTools();
    expect(tools.filter((each) => !each.annotations.readOnlyHint)).toMatchObject([{ name: 'vote' }]);
    await call('vote', { proposal, decision: 'approve' });
    expect(await fleet.proposal(proposal)).toMatchObject({ status: 'approved' });
  });
});

describe('without read', () => {
  test.each(['overview?about=vera', 'drain-forecast?agents=ada', 'tasks?tried_on=ada'])(
    'nobody gets %s',
    async (path) => {
      for (const token of [tokens.vote, tokens.both, tokens.admin])
        expect((await responseTo(path, bearer(token))).statusCode).toBe(403);
      expect((await responseTo(path, bearer(tokens.reader))).statusCode).toBe(200);
    },
  );

  test('a voter finds and counts only the proposals that name it, and not in the past', async () => {
    const { open, read } = await common();
    const headers = signedIn('paula', 'staff');
    const first = await open({ people: ['paula', 'bob'], data: 1 });
    const others = [await open({ people: ['Paula'], proposer: 'paula' }), await open({ panel: ['paula'] })];
    const second = await open({ people: ['paula'], data: 2 });
    const { body } = await read(headers, '', '&limit=1');
    expect(body).toMatchObject({ items: [{ proposal_id: first, data: 1 }], total: 2 });
    expect(body.statistics.by_status).toEqual({
      open: 2,
      approved: 0,
      rejected: 0,
      expired: 0,
      withdrawn: 0,
    });
    expect((await read(headers, '', `&cursor=${String(body.next_cursor)}`)).body).toMatchObject({
      items: [{ proposal_id: second }],
      next_cursor: null,
    });
    expect((await read(headers, `/${second}`)).body.data).toBe(2);
    for (const id of others)
      expect(await read(headers, `/${id}`)).toMatchObject(problemLike(404, 'NOT_FOUND'));
    for (const path of ['', `/${first}`]) expect((await read(headers, path, '&at=1')).status).toBe(403);
    expect((await read(headers, '', '&voter=bob')).status).toBe(400);
    // The agent of this name is in the electorate.
    expect((await read(signedIn('ada', 'staff'))).body).toMatchObject({ items: [], total: 0 });
  });

  test.each([10, 400_000])(
    'a voter reads a payload of %i characters, and never the result',
    async (length) => {
      const { fleet, read, cast } = await common();
      const [headers, payload] = [bearer(tokens.vote), 'x'.repeat(length)];
      const task = await fleet.submit({ type: 'refund', payload });
      await expect.poll(() => fleet.task(task.id)).toMatchObject({ status: 'awaiting_approval' });
      const { proposal_id: id } = (await read(headers)).body.items.find((each) => each.task === task.id);
      const whole = { payload, as_of: expect.anything() };
      expect((await read(headers, `/${id}/payload`)).body).toEqual(whole);
      expect((await read(bearer(tokens.both), `/${id}/payload`)).status).toBe(404);
      await cast(headers, id);
      expect(await task.result()).toBe(SECRET);
      expect((await read(headers, `/${id}/payload`)).body).toEqual(whole);
    },
  );

  test.each([{ panel: ['fraud'] }, { agents: true }])(
    "a voter does not see an agent's error with %j",
    async (deciders) => {
      const { open, read } = await common();
      const id = await open({ type: 'broken', people: ['eric'], ...deciders });
      await expect.poll(async () => (await read(chief, `/${id}`)).text).toContain(SECRET);
      for (const path of ['', `/${id}`]) {
        const { text } = await read(signedIn('eric', 'staff'), path);
        expect(text).toContain('the voter has failed');
        expect(text).not.toContain(SECRET);
      }
    },
  );

  test.each(['operate', 'both'])("a proposer (%s) learns only the status of a panel's vote", async (kind) => {
    const { call } = await common();
    const json = { proposal_type: 'plan', panel: ['fraud'] };
    const { body } = await call(`${root}/consensus/propose?wait=true`, {
      headers: bearer(tokens[kind]),
      json,
    });
    expect(Object.keys(body).toSorted()).toEqual(['as_of', 'proposal_id', 'proposer', 'status']);
    expect(body.status).toBe('approved');
  });
});

describe('the inbox', () => {
  const site = start.shared(async () => {
    const tasks = [defineTask('payout').handle(() => null)];
    const made = await start({ agents: [{ ...ada, tasks }], http: { proxy } });
    const { fleet } = made.agents[0];
    const open = (description, minutes, people) =>
      fleet.openProposal({ type: 'plan', description, people, timeoutMs: minutes * 60_000 });
    const answered = await open('answered', 10, ['ina', 'bob']);
    await fleet.vote({ proposal: answered, person: 'ina', decision: 'approve' });
    await open('late', 50, ['ina']);
    await open(SECRET, 5, ['bob']);
    await open('soon', 20, ['ina']);
    await fleet.vote({ proposal: await open('over', 1, ['ina']), person: 'ina', decision: 'reject' });
    await fleet.vote({ proposal: await open(SECRET, 1, ['bob']), person: 'bob', decision: 'reject' });
    const approval = { description: 'task', people: ['ina'], panel: ['nobody'], timeoutMs: 30 * 60_000 };
    await fleet.submit({ type: 'payout', name: SECRET, approval });
    const list = (groups, query) =>
      made.call(`${root}/consensus/proposals${query}consistent=true`, { headers: signedIn('ina', groups) });
    return { list };
  });
  const titlesIn = ({ body }) => body.items.map(({ description }) => description);

  test.each([
    ['staff', ['soon', 'task', 'late', 'answered']],
    ['root', ['soon', 'task', 'late', SECRET, 'answered']],
  ])('pages by deadline, first through what awaits a caller of %s', async (groups, titles) => {
    const { list } = await site();
    const pages = [await list(groups, '?inbox=true&limit=2&')];
    while (pages.at(-1).body.next_cursor !== null)
      pages.push(await list(groups, `?inbox=true&limit=2&cursor=${String(pages.at(-1).body.next_cursor)}&`));
    expect(pages.flatMap(titlesIn)).toEqual(titles);
    expect(pages.flatMap(({ body }) => body.items.map((each) => each.awaits_caller))).toEqual(
      titles.map((_, index) => index < 3),
    );
    expect(pages[0].body).toMatchObject({ total: titles.length, statistics: { awaiting_caller: 3 } });
  });

  test('leaves the default order, and lists decided proposals apart', async () => {
    const { list } = await site();
    expect(titlesIn(await list('staff', '?'))).toEqual(['answered', 'late', 'soon', 'over', 'task']);
    const decided = await list('staff', '?status=decided&');
    expect([titlesIn(decided), decided.body.total]).toEqual([['over'], 1]);
  });

  test("tells a task's name and whether a seat has an agent only to a caller with read", async () => {
    const { list } = await site();
    const { proposal_id: id } = (await list('staff', '?order=newest&')).body.items[0];
    for (const query of ['?', '?inbox=true&', `/${id}?`]) {
      const [ofVoter, ofReader] = await Promise.all(['staff', 'root'].map((groups) => list(groups, query)));
      expect(ofVoter.status).toBe(200);
      expect(JSON.stringify(ofVoter.body)).not.toMatch(new RegExp(`${SECRET}|has_agent`));
      expect(JSON.stringify(ofReader.body)).toContain(`"task_name":"${SECRET}"`);
      expect(JSON.stringify(ofReader.body)).toContain('"has_agent":false');
    }
  });

  test.each([
    ['status=approved', 'status'],
    ['order=newest', 'order'],
    ['cursor=o01M8343K10ZWZFWX0000000003', 'cursor'],
    ['caller=bob', 'caller'],
    ['mayReadFleet=true', 'mayReadFleet'],
  ])('refuses %s', async (parameter, field) => {
    const { status, body } = await (await site()).list('staff', `?inbox=true&${parameter}&`);
    expect([status, body.errors[0].field]).toEqual([400, field]);
  });
});

test('a retry over HTTP asks again, alone and in bulk, and tells a caller without read no more than a count', async () => {
  const { fleet, call } = await common();
  const approval = { people: ['vera'], timeoutMs: 1 };
  const tasks = await fleet.submitMany([1, 2].map(() => ({ type: 'lapsed', approval })));
  await Promise.all(tasks.map((each) => each.outcome()));
  const retry = (token, path, json) => call(`${root}/tasks/${path}`, { headers: bearer(token), json });
  const inBulk = { task_type: 'lapsed', dry_run: true };
  expect((await retry(tokens.all, 'retry', inBulk)).body).toMatchObject({ count: 0, expired_votes: 2 });
  expect((await retry(tokens.operate, 'retry', inBulk)).body).not.toHaveProperty('expired_votes');
  expect((await retry(tokens.all, 'retry', { ...inBulk, ask_again: true })).body.count).toBe(2);
  const path = `${tasks[0].id}/retry`;
  expect((await retry(tokens.all, path, {})).body.detail).toContain('askAgain');
  expect((await retry(tokens.vote, path, { ask_again: true })).status).toBe(403);
  const { proposal: expired } = await fleet.task(tasks[0].id);
  expect((await retry(tokens.all, path, { ask_again: true })).status).toBe(200);
  expect((await fleet.task(tasks[0].id)).proposal).not.toBe(expired);
});
