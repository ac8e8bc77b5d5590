/** Tasks over HTTP: a real server, a real fleet, real requests. */
import { expect, test, vi } from 'vitest';
import type { Handler } from '../../src/index.ts';
import { problemLike, root, withSites, type Called, type Site } from './site.ts';
import { PATIENCE_MS } from '../support/until.ts';

const open = withSites();
const tasks = `${root}/tasks`;
const ada = { id: 'ada', slots: 4 };

/** A fleet that handles `echo` and `wait`, and nothing else. */
function site(): Promise<Site> {
  const wait = (_: unknown, { signal }: { signal: AbortSignal }) =>
    new Promise((_resolve, reject) => {
      signal.addEventListener('abort', () => {
        reject(new Error('told to stop'));
      });
    });
  return open({ agents: [{ ...ada, tasks: { echo: (task) => task.payload, wait }, vote: () => 'approve' }] });
}

/** For tests that look only at their own tasks. */
const common = open.shared(site);
/** For tests that store nothing. */
const empty = open.shared(site);

async function totalOf({ call }: Site): Promise<number> {
  return Number((await call(tasks)).body['total']);
}

async function submitted(of: Site, task: object): Promise<string> {
  return String((await of.call(tasks, { json: task })).body['task_id']);
}

function until(of: Site, id: string, status: string): Promise<Called> {
  return vi.waitFor(
    async () => {
      const seen = await of.call(`${tasks}/${id}`);
      expect(seen.body['status']).toBe(status);
      return seen;
    },
    { timeout: PATIENCE_MS, interval: 20 },
  );
}

test('creating a task returns 201 with the task and its location', async () => {
  const here = await common();
  const given = {
    task_type: 'scan',
    priority: 9,
    target: '192.168.1.100',
    payload: { camelCase: { snake_case: [1, 'ü', null] } },
    required_capabilities: ['deep'],
    max_retries: 1,
    run_timeout_ms: 5_000,
  };
  const { status, headers, body } = await here.call(tasks, { json: given });
  expect({ status, body }).toMatchObject({
    status: 201,
    body: { ...given, status: 'pending', agent: null, attempt: 0, attempts: [], as_of: { term: 1 } },
  });
  expect(headers.get('Location')).toBe(`${tasks}/${String(body['task_id'])}`);
  const seen = await here.call(headers.get('Location') ?? '');
  expect(seen).toMatchObject({ status: 200, body: { ...given, task_id: body['task_id'] } });
});

test('a task belongs to the trace of its request, unless it names another', async () => {
  const here = await common();
  const [ofRequest, own] = ['a', 'b'].map((digit) => `00-${digit.repeat(32)}-${digit.repeat(16)}-01`);
  const ask = async (headers: Record<string, string>, more = {}): Promise<unknown> =>
    (await here.call(tasks, { headers, json: { task_type: 'scan', ...more } })).body['traceparent'];
  expect(await ask({ traceparent: String(ofRequest) })).toBe(ofRequest);
  expect(await ask({ traceparent: String(ofRequest) }, { traceparent: own })).toBe(own);
  expect(await ask({ traceparent: 'none' })).toBeUndefined();
});

test('a task with nothing but its type is created with the defaults', async () => {
  const here = await common();
  expect(await here.call(tasks, { json: { task_type: 'scan' } })).toMatchObject({
    status: 201,
    body: { task_type: 'scan', priority: 5, target: null, payload: null, max_retries: 3 },
  });
});

test('an invalid task is refused with every bad field under its HTTP name, and nothing is stored', async () => {
  const here = await empty();
  const bad = {
    priority: 99,
    required_capabilities: ['a b'],
    max_retries: -1,
    taskType: 'scan',
    approval: { approvals: 0 },
  };
  const answer = await here.call(tasks, { json: bad });
  expect(answer).toMatchObject(problemLike(400, 'INVALID'));
  const fields = (answer.body['errors'] as { field: string }[]).map(({ field }) => field).sort();
  expect(fields).toEqual([
    'approval.approvals',
    'max_retries',
    'priority',
    'required_capabilities.0',
    'taskType',
    'task_type',
  ]);
  expect((await here.call(tasks)).body).toMatchObject({ items: [], total: 0 });
});

test('every task has an id of its own', async () => {
  const here = await common();
  const made = await Promise.all(
    Array.from({ length: 50 }, () => here.call(tasks, { json: { task_type: 'scan' } })),
  );
  expect(new Set(made.map(({ body }) => body['task_id'])).size).toBe(50);
});

test('the list of a fleet without tasks is empty', async () => {
  const { call } = await empty();
  expect(await call(tasks)).toMatchObject({
    status: 200,
    body: {
      items: [],
      total: 0,
      next_cursor: null,
      statistics: { by_status: { pending: 0, completed: 0 }, by_type: {} },
      as_of: { sequence: expect.any(Number), term: 1 },
    },
  });
});

test('lists tasks with statistics', async () => {
  const here = await site();
  await submitted(here, { task_type: 'scan' });
  await submitted(here, { task_type: 'probe' });
  const { body } = await here.call(tasks);
  expect(body).toMatchObject({
    total: 2,
    statistics: { by_status: { pending: 2 }, by_type: { scan: 1, probe: 1 } },
  });
  expect(body.items.map((each) => each['task_type'])).toEqual(['scan', 'probe']);
});

test('the list can be filtered by type', async () => {
  const here = await site();
  for (const type of ['scan', 'probe', 'scan']) await submitted(here, { task_type: type });
  const { body } = await here.call(`${tasks}?type=scan`);
  expect(body).toMatchObject({ total: 2, statistics: { by_type: { scan: 2, probe: 1 } } });
  expect(body.items.every((each) => each['task_type'] === 'scan')).toBe(true);
});

test('lists take task_type for type, and refuse two different types', async () => {
  const here = await site();
  for (const type of ['scan', 'probe', 'scan']) await submitted(here, { task_type: type });
  const read = async (path) => (await here.call(`${root}/${path}`)).body;
  const first = await read('tasks?task_type=scan&limit=1');
  expect(first).toMatchObject({ total: 2, items: [{ task_type: 'scan' }] });
  expect(await read(`tasks?task_type=scan&cursor=${String(first.next_cursor)}`)).toMatchObject({
    items: [{ task_type: 'scan' }],
  });
  expect(await read('tasks?task_type=probe&type=probe')).toMatchObject({ total: 1 });
  expect(await read('types?task_type=probe')).toMatchObject({ types: [{ task_type: 'probe' }] });
  for (const list of ['tasks', 'failures']) {
    expect((await read(`${list}?task_type=scna`)).warnings).toEqual([expect.stringContaining('type scna')]);
    for (const query of ['task_type=scan&type=probe', 'task_type='])
      expect(await read(`${list}?${query}`)).toMatchObject({
        code: 'INVALID',
        errors: [{ field: 'task_type' }],
      });
  }
});

test('the list can be filtered by status, agent and text', async () => {
  const here = await site();
  const done = await submitted(here, { task_type: 'echo', target: 'Host-7' });
  await submitted(here, { task_type: 'scan', target: 'host-8' });
  await until(here, done, 'completed');
  const ids = async (query: string): Promise<unknown> =>
    (await here.call(`${tasks}?${query}`)).body.items.map((each) => each['task_id']);
  expect(await ids('status=completed')).toEqual([done]);
  expect(await ids('agent=ada')).toEqual([done]);
  expect(await ids('text=host-7')).toEqual([done]);
  expect(await ids('status=failed')).toEqual([]);
  expect((await here.call(`${tasks}?status=done`)).body).toMatchObject({
    code: 'INVALID',
    errors: [{ field: 'status', message: expect.stringContaining('pending') }],
  });
});

test('the list is paginated by skip and limit or by cursor, in either order', async () => {
  const here = await site();
  const many = { tasks: Array.from({ length: 7 }, () => ({ task_type: 'scan' })) };
  const ids = (await here.call(tasks, { json: many })).body['task_ids'] as string[];
  const page = async (query: string): Promise<Called['body']> => (await here.call(`${tasks}?${query}`)).body;
  const idsOf = (body: Called['body']): unknown => body.items.map((each) => each['task_id']);
  expect(idsOf(await page('skip=2&limit=3'))).toEqual(ids.slice(2, 5));
  expect(idsOf(await page('order=newest&limit=2'))).toEqual(ids.toReversed().slice(0, 2));
  const seen: string[] = [];
  let cursor = '';
  do {
    const body = await page(`limit=3${cursor === '' ? '' : `&cursor=${encodeURIComponent(cursor)}`}`);
    expect(body['total']).toBe(7);
    seen.push(...(idsOf(body) as string[]));
    cursor = (body['next_cursor'] as string | null) ?? '';
  } while (cursor !== '');
  expect(seen).toEqual(ids);
  for (const bad of ['limit=0', 'limit=501', 'skip=-1', 'limit=many', 'cursor=nonsense']) {
    expect(await here.call(`${tasks}?${bad}`), bad).toMatchObject(problemLike(400, 'INVALID'));
  }
});

test('returns a task with its result and attempts', async () => {
  const here = await common();
  const id = await submitted(here, { task_type: 'echo', payload: { aB: 1 } });
  const { body } = await until(here, id, 'completed');
  expect(body).toMatchObject({
    task_id: id,
    result: { aB: 1 },
    agent: 'ada',
    attempts: [{ attempt: 1, agent: 'ada', end: 'completed', fencing_token: 1, error: null }],
  });
});

test("a task shows its handler's progress until it ends", async () => {
  let end: () => void = () => undefined;
  const work: Handler = (_, { progress }) => {
    progress(0.4, '2 of 5 hosts');
    return new Promise<void>((resolve) => (end = resolve));
  };
  const here = await open({ agents: [{ ...ada, tasks: { work } }] });
  const id = await submitted(here, { task_type: 'work' });
  const shown = async (): Promise<unknown> => (await here.call(`${tasks}/${id}`)).body['progress'];
  await expect.poll(shown).toEqual({ share: 0.4, note: '2 of 5 hosts', ago_ms: expect.any(Number) });
  expect((await here.call(tasks)).body.items).toMatchObject([{ progress: { share: 0.4 } }]);
  end();
  expect((await until(here, id, 'completed')).body['progress']).toBeNull();
});

test('explains what a task waits for, and why each agent cannot take it', async () => {
  const here = await open({
    agents: [
      { ...ada, tasks: { scan: () => 1 } },
      { id: 'bob', capabilities: ['malware_analysis'], tasks: { wash: () => 1 } },
    ],
  });
  const lacking = { task_type: 'scan', required_capabilities: ['malware_analysis', 'time_travel'] };
  const id = await submitted(here, lacking);
  const { status, body } = await here.call(`${tasks}/${id}/explanation`);
  expect(status).toBe(200);
  expect(body).toMatchObject({
    task_id: id,
    status: 'pending',
    text: 'waits: no agent has `time_travel`',
    ahead: { tasks: 0, is_at_least: false },
    agents: [
      { agent_id: 'ada', can_take: false, obstacles: [{ kind: 'capability' }] },
      { agent_id: 'bob', can_take: false, obstacles: [{ kind: 'handler' }, { kind: 'capability' }] },
    ],
    agents_total: 2,
    as_of: { term: 1 },
  });
  expect(await here.call(`${tasks}/nothing/explanation`)).toMatchObject(problemLike(404, 'NOT_FOUND'));
});

test('an unknown task is not found', async () => {
  const { call } = await common();
  expect(await call(`${tasks}/nothing`)).toMatchObject(problemLike(404, 'NOT_FOUND'));
});

test('a waiting task is cancelled at once, and an ended task cannot be cancelled', async () => {
  const here = await common();
  const id = await submitted(here, { task_type: 'scan' });
  expect(await here.call(`${tasks}/${id}`, { method: 'DELETE' })).toMatchObject({
    status: 200,
    body: { task_id: id, status: 'cancelled' },
  });
  expect(await here.call(`${tasks}/${id}`, { method: 'DELETE' })).toMatchObject(
    problemLike(409, 'ALREADY_ENDED'),
  );
});

test('a running task becomes cancelling, then cancelled', async () => {
  const here = await common();
  const id = await submitted(here, { task_type: 'wait' });
  await until(here, id, 'running');
  const { status, body } = await here.call(`${tasks}/${id}`, { method: 'DELETE' });
  expect([200, 202]).toContain(status);
  expect(body['status']).toBe(status === 200 ? 'cancelled' : 'cancelling');
  await until(here, id, 'cancelled');
});

test('cancelling an unknown task: not found', async () => {
  const { call } = await common();
  expect(await call(`${tasks}/nothing`, { method: 'DELETE' })).toMatchObject(problemLike(404, 'NOT_FOUND'));
});

test('a failed task can be retried, one that has not failed cannot', async () => {
  let isBroken = true;
  const flaky = (): string => {
    if (isBroken) throw new Error('not yet');
    return 'done';
  };
  const here = await open({ agents: [{ ...ada, tasks: { flaky } }] });
  const id = await submitted(here, { task_type: 'flaky', max_retries: 0 });
  await until(here, id, 'failed');
  isBroken = false;
  expect(await here.call(`${tasks}/${id}/retry`, { method: 'POST' })).toMatchObject({
    status: 200,
    body: { task_id: id },
  });
  expect((await until(here, id, 'completed')).body).toMatchObject({ result: 'done', attempt: 2 });
  expect(await here.call(`${tasks}/${id}/retry`, { method: 'POST' })).toMatchObject(
    problemLike(409, 'CONFLICT'),
  );
});

test('a task may need the approval of the fleet', async () => {
  const here = await common();
  const earlier = await here.call(tasks, { json: { task_type: 'scan' } });
  const approval = { proposal_type: 'risky', timeout_seconds: 600, people: ['grace'] };
  const id = await submitted(here, { task_type: 'echo', approval });
  const { body } = await here.call(`${tasks}/${id}`);
  const proposal = await here.call(`${root}/consensus/proposals/${String(body['proposal'])}`);
  const { opened_at: openedAt, deadline_at: deadlineAt } = proposal.body;
  expect(proposal.body).toMatchObject({ proposal_type: 'risky', task: id });
  // The timeout counts from the leader's decision, which lies between the entry before and the proposal's own.
  expect(Number(deadlineAt) - 600_000).toBeGreaterThanOrEqual(
    Math.floor(Number(earlier.body['submitted_at'])),
  );
  expect(Number(deadlineAt) - 600_000).toBeLessThanOrEqual(Number(openedAt));
});

test('a batch of tasks is submitted atomically', async () => {
  const here = await common();
  const before = await totalOf(here);
  const good = await here.call(tasks, { json: { tasks: [{ task_type: 'scan' }, { task_type: 'probe' }] } });
  expect(good).toMatchObject({ status: 201, body: { task_ids: [expect.any(String), expect.any(String)] } });
  const bad = await here.call(tasks, {
    json: { tasks: [{ task_type: 'scan' }, { task_type: 'a b', x: 1 }] },
  });
  expect(bad).toMatchObject(problemLike(400, 'INVALID'));
  const fields = (bad.body['errors'] as { field: string }[]).map(({ field }) => field).sort();
  expect(fields).toEqual(['tasks.1.task_type', 'tasks.1.x']);
  expect(await totalOf(here)).toBe(before + 2);
  const tooMany = { tasks: Array.from({ length: 1_001 }, () => ({ task_type: 'scan' })) };
  expect(await here.call(tasks, { json: tooMany })).toMatchObject(problemLike(413, 'TOO_LARGE'));
});

test('the same key returns the same task or batch, and a different body is refused', async () => {
  const here = await common();
  const before = await totalOf(here);
  const headers = { 'Idempotency-Key': 'nightly 7' };
  const first = await here.call(tasks, { json: { task_type: 'scan' }, headers });
  const again = await here.call(tasks, { json: { task_type: 'scan' }, headers });
  expect(again.status).toBe(201);
  expect(again.body['task_id']).toBe(first.body['task_id']);
  const other = await here.call(tasks, { json: { task_type: 'probe' }, headers });
  expect(other).toMatchObject(problemLike(409, 'CONFLICT'));
  const many = {
    json: { tasks: [{ task_type: 'scan' }, { task_type: 'scan' }] },
    headers: { 'Idempotency-Key': 'm' },
  };
  const ids = (await here.call(tasks, many)).body['task_ids'];
  expect((await here.call(tasks, many)).body['task_ids']).toEqual(ids);
  expect(await totalOf(here)).toBe(before + 3);
  const long = await here.call(tasks, {
    json: { task_type: 'scan' },
    headers: { 'Idempotency-Key': 'x'.repeat(256) },
  });
  expect(long).toMatchObject(problemLike(400, 'INVALID'));
  expect(long.body['errors']).toMatchObject([{ field: 'Idempotency-Key' }]);
});

test('a key works across all servers of the fleet', async () => {
  const here = await common();
  const there = await here.another();
  const how = { json: { task_type: 'scan', payload: { a: 1 } }, headers: { 'Idempotency-Key': 'k' } };
  const first = await here.call(tasks, how);
  const second = await there.call(tasks, how);
  expect(second.body['task_id']).toBe(first.body['task_id']);
});

test.each([true, { rebalance: false }, { progress_timeout_ms: 30_000 }])(
  'a task keeps the option daemon: %j',
  async (daemon) => {
    const of = await common();
    const { body } = await of.call(tasks, { json: { task_type: 'echo', daemon } });
    expect((await of.call(`${tasks}/${String(body['task_id'])}`)).body).toMatchObject({ daemon });
  },
);

test('a task for each agent keeps its options and trace, and an unknown option gets a suggestion', async () => {
  const of = await common();
  const post = async (body: object, headers = {}) => {
    const init = { method: 'POST', headers: { 'content-type': 'application/json', ...headers } };
    return (
      await fetch(`${of.http.url}${tasks}`, { ...init, body: JSON.stringify(body) })
    ).json() as Promise<{
      task_ids: string[];
    }>;
  };
  const trace = { traceparent: `00-${'a1'.repeat(16)}-${'b2'.repeat(8)}-01`, tracestate: 'ot=th:8' };
  const task = { task_type: 'echo', delay_ms: 0, backoff: { first_ms: 1.5 } };
  const { task_ids: ids } = await post({ tasks: [task], to_each: true }, trace);
  expect(await (await fetch(`${of.http.url}${tasks}/${ids.join()}`)).json()).toMatchObject({
    ...trace,
    for_agent: 'ada',
    expires_ms: 600_000,
    backoff: { first_ms: 2 },
  });
  expect(JSON.stringify(await post({ task_type: 'echo', attempts: 3 }))).toContain('use max_retries');
});
