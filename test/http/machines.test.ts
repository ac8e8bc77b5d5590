/** `GET /coordination/machines/{kind}/{id}`, of real agents on a real nats-server. */
import { expect, test, vi } from 'vitest';
import { problemLike, root, withSites } from './site.ts';
import { PATIENCE_MS } from '../support/until.ts';

const open = withSites();
/** For tests that look only at their own tasks. */
const working = open.shared(() => open({ agents: [{ id: 'ada', tasks: { scan: () => 'clean' } }] }));

test('the charts of tasks, proposals and members show their current state and transitions', async () => {
  const { call } = await working();
  const { body } = await call(`${root}/tasks`, { json: { task_type: 'scan', target: 'web_1' } });
  const id = String(body['task_id']);
  await vi.waitFor(async () => {
    const task = await call(`${root}/machines/task/${id}`);
    expect(task).toMatchObject({ status: 200, body: { kind: 'task', id, state: 'completed' } });
    const moves = task.body['moves'] as readonly { from: string; to: string; detail: string }[];
    expect(moves.map(({ from, to }) => `${from} > ${to}`)).toEqual([
      expect.stringMatching(/^active\.\w+ > completed$/),
      ...(moves.length === 4 ? ['active.assigned > active.running'] : []),
      'waiting.pending > active.assigned',
      'unborn > waiting.pending',
    ]);
    expect(moves.at(-2)?.detail).toBe('scan web_1 was assigned to ada');
  }, PATIENCE_MS);
  const member = await call(`${root}/machines/member/ada`);
  expect(member.body).toMatchObject({
    state: 'present.alive',
    moves: [{ event: 'member.joined', from: 'unknown', to: 'present.alive', sequence: expect.any(Number) }],
  });
});

test('a chart shows its state at a past entry', async () => {
  const { call } = await working();
  const { body } = await call(`${root}/tasks`, { json: { task_type: 'scan' } });
  const path = `${root}/machines/task/${String(body['task_id'])}`;
  await vi.waitFor(async () => {
    expect((await call(path)).body['state']).toBe('completed');
  }, PATIENCE_MS);
  const moves = (await call(path)).body['moves'] as readonly { sequence: number; to: string }[];
  const at = (moves[0]?.sequence ?? 0) - 1;
  const then = await call(`${path}?at=${at}`);
  const state = moves.find(({ sequence }) => sequence <= at)?.to;
  expect(then.body).toMatchObject({ state, as_of: { sequence: at } });
});

test('an agent is shown as leading at its term-start, even after it has gone', async () => {
  const { call, agents } = await open({ agents: [{ id: 'ada' }] });
  const statesAtFirstEntry = async (): Promise<unknown[]> => {
    const paths = ['election', 'coordinator'].map((kind) => `${root}/machines/${kind}/ada?at=1`);
    return (await Promise.all(paths.map((path) => call(path)))).map(({ body }) => body['state']);
  };
  expect(await statesAtFirstEntry()).toEqual(['leading', 'term.leading']);
  await agents[0]?.leave();
  expect(await statesAtFirstEntry()).toEqual(['leading', 'term.leading']);
});

test('an agent reports the states and transitions of its own charts', async () => {
  const { call } = await open({ agents: [{ id: 'ada' }] });
  const { body } = await call(`${root}/machines/election/ada`);
  expect(body).toMatchObject({
    kind: 'election',
    id: 'ada',
    state: 'leading',
    moves: expect.arrayContaining([
      expect.objectContaining({ event: 'claim.won', from: 'claiming', to: 'leading', sequence: null }),
      expect.objectContaining({ event: 'vacancy', to: 'campaigning.delaying', detail: 'start' }),
    ]),
    memory: expect.arrayContaining([{ name: 'ignored', values: [] }]),
  });
  expect(body['beside']).toEqual(
    expect.arrayContaining([
      { kind: 'agent', state: 'online.active.idle' },
      { kind: 'coordinator', state: 'term.leading' },
    ]),
  );
});

test('the agent chart has its lifecycle in `state`, and its parallel regions beside it', async () => {
  const { call, agents } = await open({ agents: [{ id: 'ada', vote: () => 'approve' }] });
  await agents[0]?.fleet.propose({ type: 'policy' });
  await vi.waitFor(async () => {
    const { body } = await call(`${root}/machines/agent/ada`);
    expect(body).toMatchObject({
      state: 'online.active.idle',
      regions: [
        { name: 'heartbeat', state: 'heartbeat.beating.steady' },
        {
          name: 'voting',
          state: 'voting.idle',
          moves: expect.arrayContaining([
            expect.objectContaining({ event: 'ballot.ready', to: 'voting.casting' }),
          ]),
        },
      ],
    });
    expect(JSON.stringify(body['moves'])).not.toMatch(/lifecycle|voting|heartbeat/);
  }, PATIENCE_MS);
});

test('an unknown agent has no chart, and a departed one cannot be queried', async () => {
  const { call, agents } = await open({ agents: [{ id: 'ada' }, { id: 'bob', electable: false }] });
  expect(await call(`${root}/machines/task/none`)).toMatchObject(problemLike(404, 'NOT_FOUND'));
  expect(await call(`${root}/machines/agent/carl`)).toMatchObject(problemLike(404, 'NOT_FOUND'));
  expect(await call(`${root}/machines/election/bob`)).toMatchObject(problemLike(404, 'NOT_FOUND'));
  await agents[1]?.leave();
  expect(await call(`${root}/machines/agent/bob`)).toMatchObject(problemLike(503, 'TIMEOUT'));
});

test('a message is stored once per key, and an unknown task, chart or reserved event is refused', async () => {
  const { call } = await working();
  const { body } = await call(`${root}/tasks`, { json: { task_type: 'nobody_runs_it' } });
  const path = `${root}/tasks/${String(body['task_id'])}`;
  const alarm = {
    json: { message: { type: 'alarm', camelCase: 1 } },
    headers: { 'Idempotency-Key': 'once' },
  };
  for (const _ of ['first', 'retry'])
    expect(await call(`${path}/messages`, alarm)).toMatchObject({ status: 201, body: { number: 1 } });
  expect((await call(`${path}/workflow`)).body).toMatchObject({ messages: [{ value: alarm.json.message }] });
  const reserved = await call(`${path}/messages`, { json: { message: { type: 'xstate.stop' } } });
  expect(reserved.body).toMatchObject({ code: 'INVALID' });
  for (const missing of [`${path}/workflow?at=1`, `${root}/tasks/none/workflow`, `${root}/statecharts/none`])
    expect(await call(missing)).toMatchObject(problemLike(404, 'NOT_FOUND'));
});
