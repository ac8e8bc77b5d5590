/**
 * Negative tests of the HTTP API, by the lines of the OWASP API Security Top Ten of 2023: who may do what, how much,
 * and how often. Its other lines are in `api-surface.test.ts`, and requests that never end in `stalled-requests.test.ts`.
 */
import { describe, expect, test } from 'vitest';
import { WebSocket } from 'ws';
import { BODY_BYTES_MAX, HEADER_BYTES_MAX, URL_LENGTH_MAX } from '../../src/http/requests/limits.ts';
import { identify, tokensFrom, type Scope } from '../../src/http/access/tokens.ts';
import { addressOf, keyed, made, root, upgradeStatus, withGuardedSite, type Called } from './guarded-site.ts';
import { holdWallClock } from './wall-clock.ts';

const site = withGuardedSite();

async function tasksTotal(): Promise<unknown> {
  return (await site().call(`${root}/tasks?consistent=true`, { as: 'all' })).body['total'];
}

/** Operations that need no authentication. */
const open = ['isAlive', 'isReady', 'whoAmI', 'logIn', 'logOut'];

describe('API1, object level', () => {
  const proposal = { proposal_type: 'who', people: ['grace', 'linus'], timeout_seconds: 600 };

  test('a token votes under its own name, and under no other', async () => {
    const { body } = await site().call(`${root}/consensus/propose`, { as: 'operate', json: proposal });
    const ballots = `${root}/consensus/proposals/${String(body['proposal_id'])}/ballots`;
    const forged = { voter: 'linus', decision: 'approve' };
    expect(await site().call(ballots, { as: 'operate', json: forged })).toMatchObject({ status: 403 });
    const own = await site().call(ballots, { as: 'operate', json: { decision: 'approve' } });
    expect(own).toMatchObject({ status: 201, body: { voter: 'grace' } });
  });

  test('no scope allows voting on behalf of an agent', async () => {
    const { body } = await site().call(`${root}/consensus/propose`, {
      as: 'all',
      json: { ...proposal, people: undefined },
    });
    const ballots = `${root}/consensus/proposals/${String(body['proposal_id'])}/ballots`;
    const forged = { voter: 'ada', decision: 'approve' };
    expect(await site().call(ballots, { as: 'all', json: forged })).toMatchObject({
      status: 403,
      body: { code: 'NOT_A_VOTER' },
    });
  });

  test('a token proposes under its own name', async () => {
    const forged = { ...proposal, proposer: 'chief' };
    expect(await site().statusOf(`${root}/consensus/propose`, { as: 'operate', json: forged })).toBe(403);
    const { body } = await site().call(`${root}/consensus/propose`, { as: 'operate', json: proposal });
    expect(body['proposer']).toBe('grace');
  });
});

describe('API2, authentication', () => {
  const { token } = made.all;
  const refused: readonly [string, Readonly<Record<string, string>>][] = [
    ['no token', {}],
    ['an empty header', { Authorization: '' }],
    ['the scheme alone', { Authorization: 'Bearer' }],
    ['another scheme', { Authorization: `Basic ${Buffer.from(`linus:${token}`).toString('base64')}` }],
    ['no scheme', { Authorization: token }],
    ['two tokens', { Authorization: `Bearer ${token} ${token}` }],
    ['a token cut short', { Authorization: `Bearer ${token.slice(0, -1)}` }],
    ['a token with more behind it', { Authorization: `Bearer ${token}=` }],
    ['its digest', { Authorization: `Bearer ${made.all.entry.sha256}` }],
    ['a token in another header', { 'X-Api-Key': token, Cookie: `token=${token}` }],
  ];

  test.each(refused)('%s: 401, with the scheme to use', async (_, headers) => {
    const answer = await site().call(`${root}/status`, { headers });
    expect(answer).toMatchObject({ status: 401, body: { code: 'UNAUTHENTICATED' } });
    expect(answer.headers.get('WWW-Authenticate')).toMatch(/^Bearer/);
  });

  test('a token in the URL is not accepted', async () => {
    for (const name of ['token', 'access_token', 'authorization', 'api_key'])
      expect(await site().statusOf(`${root}/status?${name}=${token}`, {})).toBe(401);
  });

  test('every operation except the probes and login requires a token', async () => {
    for (const operation of site().document.operations) {
      const status = await site().statusOf(addressOf(operation), { method: operation.method });
      expect([operation.id, status === 401]).toEqual([operation.id, !open.includes(operation.id)]);
    }
  });

  test('the event stream requires a token before the upgrade', async () => {
    expect(await upgradeStatus(site().guarded, {})).toBe(401);
    expect(await upgradeStatus(site().guarded, { Authorization: 'Bearer wrong' })).toBe(401);
    expect(await upgradeStatus(site().guarded, { Authorization: `Bearer ${made.operate.token}` })).toBe(403);
    expect(await upgradeStatus(site().guarded, { Authorization: `Bearer ${made.read.token}` })).toBe(101);
  });

  test('tokens are stored and matched by digest', () => {
    const file = JSON.stringify({ tokens: [made.read.entry, made.all.entry] });
    expect(file).not.toContain(token);
    const entries = tokensFrom(JSON.parse(file));
    expect(identify(entries, token)).toMatchObject({ name: 'linus' });
    for (const wrong of ['', token.toUpperCase(), `${token} `, made.admin.token, made.all.entry.sha256])
      expect(identify(entries, wrong)).toBeNull();
  });

  test('no token appears in the log or in a response', async () => {
    const { text } = await site().call(`${root}/status?token=${token}`, {
      headers: { Authorization: `Basic ${token}` },
    });
    await site().call(`${root}/status`, { as: 'all' });
    expect(site().logged.length).toBeGreaterThan(0);
    for (const secret of Object.values(made))
      expect(site().logged.join() + text).not.toContain(secret.token.slice(9));
  });
});

describe('API3, property level', () => {
  const ofTask =
    'status attempts attempt task_id id term for_agent result error submitted_at ended_at proposal key';
  const ofProposal = 'status ballots electorate tally proposal_id deadline_at opened_at task key approved';
  const cases: readonly [string, object, string][] = [
    ...ofTask.split(' ').map((each) => [`${root}/tasks`, { task_type: 'x' }, each] as const),
    ...ofProposal
      .split(' ')
      .map((each) => [`${root}/consensus/propose`, { proposal_type: 'x' }, each] as const),
    ...['weight', 'proposal', 'at'].map(
      (each) =>
        [`${root}/consensus/proposals/x/ballots`, { voter: 'linus', decision: 'approve' }, each] as const,
    ),
  ].map(([path, body, field]) => [path, body, field]);

  test('response-only fields in a request body are rejected by name, and nothing is stored', async () => {
    const before = await tasksTotal();
    for (const [path, body, field] of cases) {
      const answer = await site().call(path, { as: 'all', json: { ...body, [field]: 'x' } });
      const errors = [{ field, message: expect.stringMatching(/^is unknown/) as string }];
      expect([path, answer.status, answer.body['errors']]).toEqual([path, 400, errors]);
    }
    expect(await tasksTotal()).toBe(before);
  });

  test('one such task rejects the whole batch', async () => {
    const before = await tasksTotal();
    const json = { tasks: [{ task_type: 'x' }, { task_type: 'x', status: 'completed' }] };
    expect(await site().statusOf(`${root}/tasks`, { as: 'all', json })).toBe(400);
    expect(await tasksTotal()).toBe(before);
  });

  test('responses contain only documented fields', async () => {
    await site().call(`${root}/tasks`, { as: 'all', json: { task_type: 'shout', max_retries: 0 } });
    for (const operation of site().document.operations.filter(({ method }) => method === 'GET')) {
      const { status, headers, text } = await site().call(addressOf(operation), { as: 'all' });
      const contentType = headers.get('Content-Type')?.split(';', 1)[0] ?? '';
      expect([operation.id, site().document.faultsOf(operation, { status, contentType, text })]).toEqual([
        operation.id,
        [],
      ]);
    }
  });
});

describe('API4, resources', () => {
  const post = (json: unknown): Promise<Called> => site().call(`${root}/tasks`, { as: 'all', json });
  const tooMuch: readonly [string, () => Promise<Called>, number, number][] = [
    [
      'a body',
      () => site().call(`${root}/consensus/propose`, { as: 'all', json: 'x'.repeat(BODY_BYTES_MAX + 1) }),
      413,
      BODY_BYTES_MAX,
    ],
    ['a payload', () => post({ task_type: 'x', payload: 'x'.repeat(33_554_432) }), 413, 33_554_432],
    ['a batch', () => post({ tasks: Array.from({ length: 1_001 }, () => ({ task_type: 'x' })) }), 413, 1_000],
    ['nesting', () => post(`${'['.repeat(50_000)}${']'.repeat(50_000)}`), 400, 32],
    ['a list', () => post({ task_type: 'x', required_capabilities: Array(257).fill('x') }), 400, 256],
    ['a text', () => post({ task_type: 'x', target: 'x'.repeat(1_025) }), 400, 1_024],
    ['a page', () => site().call(`${root}/tasks?limit=501`, { as: 'all' }), 400, 500],
    [
      'a URL',
      () => site().call(`${root}/tasks?text=${'x'.repeat(URL_LENGTH_MAX)}`, { as: 'all' }),
      414,
      URL_LENGTH_MAX,
    ],
    [
      'headers',
      () => site().call(`${root}/tasks`, { as: 'all', headers: { 'X-Much': 'x'.repeat(HEADER_BYTES_MAX) } }),
      431,
      HEADER_BYTES_MAX,
    ],
    ['a key', () => site().call(`${root}/tasks`, keyed('x'.repeat(256), { task_type: 'x' })), 400, 255],
  ];

  test.each(tooMuch)(
    '%s beyond its limit is refused, and the limit is named',
    async (_, ask, status, limit) => {
      const answer = await ask();
      expect(answer.status).toBe(status);
      expect(answer.headers.get('Content-Type')).toContain('application/problem+json');
      expect(String(answer.body['detail']).replaceAll(/[,_]/g, '')).toContain(String(limit));
    },
  );

  test('a rate-limited client is told to wait, and does not delay others', async () => {
    const tokens = [made.read.entry, made.all.entry];
    const slow = await site().start({ tokens, requestsPerSecond: 5 });
    holdWallClock();
    const many = await Promise.all(
      Array.from({ length: 50 }, () => site().call(`${root}/status`, { as: 'read', on: slow })),
    );
    const refused = many.filter(({ status }) => status === 429);
    expect(refused).toHaveLength(45);
    expect(Number(refused[0]?.headers.get('Retry-After'))).toBeGreaterThan(0);
    expect(refused[0]?.body).toMatchObject({ code: 'LIMIT_REACHED' });
    expect(refused[0]?.body['detail']).toContain('5 requests');
    expect(await site().statusOf(`${root}/status`, { as: 'all', on: slow })).toBe(200);
  });

  test('a listener that sends too much is disconnected', async () => {
    const socket = new WebSocket(`${site().open.url.replace('http', 'ws')}${root}/events`);
    const code = await new Promise((resolve) => {
      socket.on('close', resolve);
      socket.on('open', () => {
        socket.send('x'.repeat(2_000));
      });
    });
    expect(code).toBe(1009);
  });
});

describe('API5, function level', () => {
  const needs: Readonly<Record<string, Scope | 'read and operate'>> = {
    mintTaskToken: 'read',
    createTask: 'operate',
    cancelTask: 'operate',
    retryTask: 'operate',
    deleteTask: 'operate',
    sendMessage: 'operate',
    sendMessageByName: 'operate',
    requestSnapshot: 'operate',
    requestSnapshotByName: 'operate',
    callActor: 'operate',
    callActorByName: 'operate',
    cancelReminder: 'operate',
    cancelReminderByName: 'operate',
    cancelTasks: 'operate',
    retryTasks: 'operate',
    deleteTasks: 'operate',
    sendToTasks: 'operate',
    propose: 'operate',
    castBallot: 'operate',
    setSchedule: 'operate',
    removeSchedule: 'operate',
    runSchedule: 'operate',
    triggerElection: 'admin',
    pauseWork: 'admin',
    resumeWork: 'admin',
    setLimit: 'admin',
    removeLimit: 'admin',
    drainAgent: 'admin',
    retireAgent: 'admin',
    resumeAgent: 'admin',
    removeAgent: 'admin',
    removeType: 'admin',
    resetSetting: 'admin',
    lowerVersion: 'admin',
  };

  test.each(['read', 'operate', 'admin'] as const)('a token with %s can use only that scope', async (as) => {
    for (const operation of site().document.operations) {
      const { id, method, body } = operation;
      if (open.includes(id)) continue;
      expect([id, method]).toEqual([id, needs[id] === undefined ? 'GET' : method]);
      const json = body === null ? {} : { json: {} };
      const answer = await site().call(addressOf(operation), { as, method, ...json });
      const isAllowed = (needs[id] ?? 'read') === as;
      expect([id, answer.status === 403]).toEqual([id, !isAllowed]);
      expect(answer.status).not.toBe(401);
    }
  });
});

describe('API6, flows: repeated requests take effect once', () => {
  test('a repeated task is stored once', async () => {
    const before = Number(await tasksTotal());
    const again = keyed('once only', { task_type: 'echo', payload: 1 });
    const answers = await Promise.all(Array.from({ length: 20 }, () => site().call(`${root}/tasks`, again)));
    expect(new Set(answers.map(({ status }) => status))).toEqual(new Set([201]));
    expect(new Set(answers.map(({ body }) => body['task_id'])).size).toBe(1);
    expect(await tasksTotal()).toBe(before + 1);
    const other = keyed('once only', { task_type: 'echo', payload: 2 });
    expect(await site().statusOf(`${root}/tasks`, other)).toBe(409);
  });

  test('a repeated proposal and ballot are stored once', async () => {
    const again = keyed('one vote', {
      proposal_type: 'who',
      people: ['linus'],
      timeout_seconds: 600,
    });
    const [first, second] = [
      await site().call(`${root}/consensus/propose`, again),
      await site().call(`${root}/consensus/propose`, again),
    ];
    expect(second.body['proposal_id']).toBe(first.body['proposal_id']);
    const address = `${root}/consensus/proposals/${String(first.body['proposal_id'])}`;
    const ballot = { as: 'all', json: { decision: 'reject' } } as const;
    expect(await site().statusOf(`${address}/ballots`, ballot)).toBe(201);
    expect(await site().statusOf(`${address}/ballots`, ballot)).toBe(201);
    expect(await site().statusOf(`${address}/ballots`, { as: 'all', json: { decision: 'approve' } })).toBe(
      409,
    );
    const { body } = await site().call(address, { as: 'all', headers: { 'Min-Sequence': '0' } });
    expect((body['people'] as { ballots: unknown }).ballots).toMatchObject([
      { voter: 'linus', decision: 'reject', reason: null },
    ]);
  });
});
