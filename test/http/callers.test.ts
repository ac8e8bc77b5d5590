/** Every route of the server, with every kind of caller. A route that the table does not name must be a read that needs `read`. */
import { request } from 'node:http';
import { expect, test } from 'vitest';
import { makeToken } from '../../src/http/access/tokens.ts';
import { notingRoutes, upgradeStatus } from './guarded-site.ts';
import { bearer, proxy, signedIn } from './proxy-users.ts';
import { root, withSites } from './site.ts';

/** What admits a caller, any one being enough, and the routes by `operationId` or URL. */
const table = {
  open: 'whoAmI logIn logOut isAlive isReady',
  read: '/mcp',
  mint: 'mintTaskToken',
  'read vote': 'listProposals getProposal getProposalPayload',
  'read submit page': 'getTask',
  'operate submit': 'createTask',
  'read page': `getTaskOutput getTaskOutputByName getChatTurns getChatTurnsByName getSnapshots getSnapshotsByName getActorState
    getActorStateByName`,
  operate: `cancelTask retryTask deleteTask cancelTasks retryTasks deleteTasks cancelReminder cancelReminderByName propose
    setSchedule removeSchedule runSchedule sendToTasks`,
  'operate vote': 'castBallot',
  'operate send page': 'sendMessage sendMessageByName requestSnapshot requestSnapshotByName',
  'operate call page': 'callActor callActorByName',
  admin:
    'triggerElection pauseWork resumeWork setLimit removeLimit drainAgent retireAgent resumeAgent removeAgent removeType resetSetting lowerVersion',
};
const needs = new Map(
  Object.entries(table).flatMap(([need, ids]) => ids.split(/\s+/).map((id) => [id, need])),
);
const isFile = (url) => /^\/($|docs|assets\/|openapi\.json|index\.html|[\w-]+\.(svg|txt))/.test(url);

const tokens = Object.fromEntries(
  ['read', 'operate', 'admin', 'vote'].map((scope) => [scope, makeToken(`${scope}@example.com`, [scope])]),
);
for (const grant of ['send', 'call', 'submit']) {
  const { token, entry } = makeToken(grant, []);
  tokens[grant] = { token, entry: { ...entry, [grant]: ['order'] } };
}
const member = makeToken('member', []);
const voter = makeToken('voting member', ['vote']);
tokens.member = { ...member, entry: { ...member.entry, scopes: ['admin'], teams: ['oncall', 'root'] } };
tokens.votingMember = { ...voter, entry: { ...voter.entry, teams: ['oncall', 'root'] } };
const SHOP = 'https://shop.example';
const chief = signedIn('chief', 'root');

/** The caller's headers, and what it has. Null: it is not authenticated. */
const callers = [
  ['nobody', () => ({}), null],
  ['an unknown token', () => bearer({ token: 'unknown' }), null],
  ['a token with read', () => bearer(tokens.read), ['read', 'mint']],
  ...['operate', 'admin', 'vote', 'send', 'call', 'submit'].map((each) => [
    `a token with ${each}`,
    () => bearer(tokens[each]),
    [each],
  ]),
  // A team gives no scope, even if a group of the proxy has its name.
  ['a token with admin and teams', () => bearer(tokens.member), ['admin']],
  ['a token with vote and teams', () => bearer(tokens.votingMember), ['vote']],
  ['a task token', ({ page }) => bearer(page), ['page']],
  ['a cookie', ({ Cookie }) => ({ Cookie }), ['read', 'mint']],
  ['a cookie from another origin', ({ Cookie }) => ({ Cookie, Origin: SHOP }), null],
  ['a person without a group', () => signedIn('guest'), []],
  ['a person with only a team', () => signedIn('alice', 'oncall'), []],
  ['a person with vote and a team', () => signedIn('alice', 'staff,oncall'), ['vote']],
  ['a person with vote', () => signedIn('alice', 'staff'), ['vote']],
  ['a person with read', () => signedIn('alice', 'Prüfer Süd'), ['read']],
  ['a person with operate', () => signedIn('alice', 'ops'), ['operate']],
  ['a person with every scope', () => chief, ['read', 'operate', 'admin']],
  ['a person with a cookie', ({ Cookie }) => ({ ...signedIn('alice', 'staff'), Cookie }), ['vote']],
  ['a person with a token', () => ({ ...chief, ...bearer(tokens.vote) }), ['vote']],
  ['a person with a task token', ({ page }) => ({ ...chief, ...bearer(page) }), ['page']],
  ['a person with an unknown token', () => ({ ...chief, ...bearer({ token: 'unknown' }) }), null],
  ['a person from an origin that CORS allows', () => ({ ...chief, Origin: SHOP }), null],
  ['a person with a wrong secret', () => ({ ...chief, 'Conclave-Proxy-Secret': 'wrong' }), null],
  ['the proxy with a cookie and no name', ({ Cookie }) => ({ ...signedIn('', 'root'), Cookie }), null],
];

const start = withSites();
const common = start.shared(async () => {
  const lines = [];
  const http = {
    proxy,
    tokens: Object.values(tokens).map(({ entry }) => entry),
    origins: [SHOP],
    signingKeys: ['k'.repeat(32)],
    audit: { info: (line) => lines.push(line) },
  };
  const { result: site, routes } = await notingRoutes(() => start({ agents: [{ id: 'ada' }], http }));
  const login = await site.call(`${root}/session`, { json: { token: tokens.read.token } });
  const minted = await site.call(`${root}/task-tokens`, {
    json: { task_id: 'nothing' },
    headers: bearer(tokens.read),
  });
  return { site, routes, lines, Cookie: login.headers.get('Set-Cookie').split(';')[0], page: minted.body };
});

/** The input is invalid, and is validated after the caller. So an admitted request changes nothing, and waits for nothing. */
function statusOf(site, { url, method, id }, headers) {
  const isRead = method === 'GET' || method === 'HEAD';
  const body = isRead ? '' : id === 'mintTaskToken' ? '{"task_id":"nothing"}' : '{';
  const address = `${site.http.url}${url.replaceAll(/:\w+/g, 'nothing')}${isRead ? '?consistent=perhaps' : ''}`;
  const content = isRead ? {} : { 'Content-Type': 'application/json', 'Content-Length': body.length };
  return new Promise((resolve, reject) => {
    request(address, { method, headers: { ...headers, ...content } }, (response) =>
      response.resume().on('end', () => resolve(response.statusCode)),
    )
      .on('error', reject)
      .end(Buffer.from(body));
  });
}

function verdictFor(has, need) {
  if (need === 'open') return 'admitted';
  if (has === null) return 401;
  return need.split(' ').some((each) => has.includes(each)) ? 'admitted' : 403;
}

test('the table names only routes that exist', async () => {
  const ids = (await common()).routes.map(({ url, schema }) => schema?.operationId ?? url);
  expect([...needs.keys()].filter((id) => !ids.includes(id))).toEqual([]);
});

test.each(callers)(
  '%s gets what the table says, and each refusal one audit line',
  async (_, headersOf, has) => {
    const started = await common();
    const { site, routes, lines } = started;
    const headers = headersOf(started);
    const [got, wanted] = [{}, {}];
    for (const { url, method: methods, schema } of routes.filter(
      (each) => !isFile(each.url) || each.url === '/',
    ))
      for (const method of [methods].flat()) {
        if (method === 'OPTIONS') continue;
        const id = schema?.operationId ?? url;
        const need =
          url === '/' ? 'open' : (needs.get(id) ?? (/GET|HEAD/.test(method) ? 'read' : 'a row in the table'));
        lines.length = 0;
        const status = await statusOf(site, { url, method, id }, headers);
        const verdict = status === 401 || status === 403 || status >= 500 ? status : 'admitted';
        got[`${method} ${id}`] = [verdict, lines.map((line) => line.status)];
        wanted[`${method} ${id}`] = [
          verdictFor(has, need),
          status >= 400 || method === 'POST' ? [status] : [],
        ];
      }
    for (const socket of ['events', 'live', 'recent']) {
      const status = await upgradeStatus(site.http, headers, `${root}/${socket}`);
      [got[socket], wanted[socket]] = [status === 101 ? 'admitted' : status, verdictFor(has, 'read')];
    }
    expect(got).toEqual(wanted);
  },
);
