/** Groups and limits through the SDK, in whole simulated fleets. */
import { describe, expect, test } from 'vitest';
import type { Fleet, JoinOptions, LimitSpec, TaskInput } from '../../../src/index.ts';
import { simulateFleet } from '../../../src/simulation/sdk.ts';
import { recordOf } from '../../../src/wire/encoding/entry.ts';

async function scene(agent: Partial<JoinOptions> = {}) {
  const s = simulateFleet({ seed: 1 });
  const tasks = {
    quick: () => 'done',
    slow: () => s.sleep(600_000),
    broken: () => Promise.reject(new Error('no')),
  };
  const join = (id: string, more: Partial<JoinOptions> = {}) =>
    s.joinFleet({ id, slots: 200, tasks, ...agent, ...more });
  await join('a');
  const fleet = await s.connectFleet();
  const starts: number[] = [];
  s.world.ledger('default').stream.consume(1, {
    hear: ({ sequence, data }) => {
      const { at = 0, events = [] } = recordOf(sequence, data).entry ?? {};
      for (const { type } of events) if (type === 'task.assigned') starts.push(at);
    },
    gone: () => undefined,
  });
  return { ...s, join, fleet, starts };
}

const submitMany = (fleet: Fleet, length: number, task: TaskInput) =>
  fleet.submitMany(Array.from({ length }, () => task));

/** The shortest time in which more than `max` tasks started. */
const shortestSpan = (starts: readonly number[], max: number) =>
  Math.min(...starts.slice(max).map((at, i) => at - starts[i]!));

describe('a rate limit', () => {
  test('holds in every window when 10,000 tasks are resumed, and wastes less than 5 %', async () => {
    const { fleet, pass, starts, report } = await scene();
    // The period is shorter than a heartbeat, which would also make the leader place tasks.
    await fleet.limit('type:quick', { starts: 40, perMs: 400 });
    await fleet.pause('*');
    for (let i = 0; i < 10; i += 1) await submitMany(fleet, 1_000, { type: 'quick' });
    await pass(5_000);
    await fleet.resume('*');
    await pass(20_000);
    expect(shortestSpan(starts, 40)).toBeGreaterThanOrEqual(400);
    expect(starts.length).toBeGreaterThanOrEqual(0.95 * 2_000);
    expect(report().problems).toEqual([]);
  });

  test('lets no double burst through at the edge of a window', async () => {
    const { fleet, pass, starts } = await scene();
    await fleet.limit('tenant:*', { starts: 5, perMs: 1_000 });
    await fleet.submit({ type: 'quick', group: 'tenant:a' });
    await pass(900);
    await submitMany(fleet, 20, { type: 'quick', group: 'tenant:a' });
    await pass(5_000);
    expect(starts).toHaveLength(21);
    expect(shortestSpan(starts, 5)).toBeGreaterThanOrEqual(1_000);
  });

  test('counts retries, also across a fail-over from a snapshot', async () => {
    const settings = { snapshotEntries: 5, snapshotLookMs: 300, ledgerKeptMs: 0 };
    const { fleet, pass, starts, join, hostOf } = await scene({ settings });
    await fleet.limit('*', { starts: 3, perMs: 60_000 });
    await fleet.submit({ type: 'broken', maxRetries: 5 });
    await pass(20_000);
    await join('b');
    hostOf('a').crash();
    await pass(30_000);
    expect(await fleet.status()).toMatchObject({ leader: 'b' });
    expect(starts).toHaveLength(3);
    await pass(60_000);
    expect(starts).toHaveLength(6);
    expect(shortestSpan(starts, 3)).toBeGreaterThanOrEqual(60_000);
  });

  test('fails a task whose cost exceeds it at once, and allows a retry under a higher limit', async () => {
    const { fleet } = await scene();
    await fleet.limit('type:quick', { starts: 100, perMs: 60_000 });
    const task = await fleet.submit({ type: 'quick', cost: 101 });
    expect(await fleet.task(task.id)).toMatchObject({
      status: 'failed',
      error: {
        code: 'COST_EXCEEDS_LIMIT',
        message: expect.stringContaining('type:quick of 100 starts per 1m'),
      },
    });
    await fleet.limit('type:quick', { starts: 101, perMs: 60_000 });
    await fleet.retry(task.id);
    expect(await fleet.task(task.id)).toMatchObject({ attempt: 1 });
  });
});

test('a frozen agent loses its place under a limit, and frees none when it thaws', async () => {
  const { fleet, pass, join, hostOf, sleep, starts, report } = await scene({ tasks: {} });
  const worker = { electable: false, tasks: { job: () => sleep(100_000) } };
  await join('frozen', worker);
  await fleet.limit('tenant:*', { running: 1 });
  await submitMany(fleet, 3, { type: 'job', group: 'tenant:a' });
  await pass(1_000);
  await join('spare', worker);
  hostOf('frozen').pause();
  await pass(50_000);
  expect(starts).toHaveLength(2);
  hostOf('frozen').resume();
  await pass(30_000);
  expect(await fleet.limits()).toMatchObject([{ active: 2, held: 2 }]);
  await pass(22_000);
  expect(await fleet.limits()).toMatchObject([{ active: 1, held: 2 }]);
  expect(starts).toHaveLength(2);
  await pass(300_000);
  expect(await fleet.limits()).toMatchObject([{ active: 0, waiting: 0 }]);
  expect(report()).toMatchObject({ problems: [], outcomes: { completed: 3 } });
});

test('explain names the limit and when it has room; held tasks do not degrade the fleet', async () => {
  const { fleet, pass, starts } = await scene();
  await fleet.limit('tenant:*', { running: 1 });
  await fleet.limit('type:quick', { starts: 10, perMs: 600_000 });
  const [, second] = await submitMany(fleet, 2, { type: 'slow', group: 'tenant:a' });
  const [, costly] = await submitMany(fleet, 2, { type: 'quick', cost: 6 });
  const cheap = await fleet.submit({ type: 'quick', priority: 4 });
  for (let i = 0; i < 5; i += 1) {
    await pass(60_000);
    expect(await fleet.status()).toMatchObject({ health: 'healthy' });
  }
  expect(await fleet.explain(second!.id)).toMatchObject({
    text: expect.stringContaining('the limit tenant:* of 1 at once is reached by tenant:a, with 1 running'),
    limits: [{ name: 'tenant:*', scope: 'tenant:a', kind: 'running', used: 1, max: 1, roomAt: null }],
    agents: [{ obstacles: [] }],
  });
  expect(await fleet.explain(costly!.id)).toMatchObject({
    text: expect.stringMatching(/type:quick .+ this task costs 6; there is room in [45] min/),
    until: starts[1]! + 600_000,
  });
  expect((await fleet.explain(cheap.id)).text).toContain('a more costly task goes first');
});

test('groups can be paused, filtered and cancelled, and limits are published', async () => {
  const { fleet, pass } = await scene();
  const events: unknown[] = [];
  fleet.onEvent('limit.*', (item, kind) => events.push([kind, item]));
  await fleet.pause('tenant:*');
  await fleet.pause('tenant:a');
  for (const group of ['tenant:a', 'tenant:b', 'tenant:c', 'user:ada@example.com'])
    await fleet.submit({ type: 'quick', group });
  const pending = async (group: string) => (await fleet.tasks({ group, status: 'pending' })).tasks;
  expect(await pending('user:*')).toEqual([]);
  expect(await pending('tenant:*')).toHaveLength(3);
  expect(await fleet.cancelMany({ group: 'tenant:c' })).toMatchObject({ count: 1 });
  await fleet.resume('tenant:*');
  const [held, ...others] = await pending('tenant:*');
  expect([held?.group, others]).toEqual(['tenant:a', []]);
  expect((await fleet.explain(held!.id)).text).toContain('tenant:a was paused');
  await fleet.limit('*', { starts: 5, perMs: 100 }, { reason: 'quota' });
  await fleet.limit('*', null);
  await pass(300_000);
  expect(await fleet.status()).toMatchObject({ health: 'healthy' });
  expect(events).toEqual([
    ['limit.set', { id: '*', running: null, starts: 5, perMs: 100, reason: 'quota' }],
    ['limit.removed', { id: '*' }],
  ]);
});

test('bad input is refused with its field, and nothing is stored', async () => {
  const { fleet, report } = await scene();
  const { events } = report();
  const limits: [string, unknown, string][] = [
    ['*', { running: 0 }, 'running'],
    ['*', { running: 1.5 }, 'running'],
    ['*', { starts: 0, perMs: 1 }, 'starts'],
    ['*', { starts: 1, perMs: 0 }, 'perMs'],
    ['*', { starts: 1 }, 'perMs'],
    ['*', { running: 1, perMs: 1 }, 'starts'],
    ['*', {}, 'running'],
    ['*', { runing: 1 }, 'runing'],
    ['*', undefined, 'limit'],
    ...['', 'acme', 'type:*', 'schedule:x', 'tenant:a*'].map((name): [string, unknown, string] => [
      name,
      { running: 1 },
      'name',
    ]),
  ];
  for (const [name, spec, field] of limits)
    await expect(fleet.limit(name, spec as LimitSpec)).rejects.toMatchObject({
      code: 'INVALID',
      fields: [{ field }],
    });
  for (const group of ['', 'acme', 'tenant:*', 'tenant:', 'type:x', 'capability:x', 'schedule:x'])
    await expect(fleet.submit({ type: 'quick', group })).rejects.toMatchObject({
      code: 'INVALID',
      fields: [{ field: 'group', message: expect.stringContaining('such as tenant:acme') }],
    });
  await expect(fleet.submit({ type: 'quick', cost: 0 })).rejects.toMatchObject({
    fields: [{ field: 'cost' }],
  });
  expect(report().events).toBe(events);
});

test.each(['type:slow', 'tenant:*'])(
  'a task fails if its own timed-out handler holds the only place of %s',
  async (name) => {
    const { fleet, pass, report } = await scene();
    await fleet.limit(name, { running: 1 });
    const { id } = await fleet.submit({ type: 'slow', group: 'tenant:a', runTimeoutMs: 1_000 });
    await pass(310_000);
    expect(await fleet.task(id)).toMatchObject({
      status: 'failed',
      error: { code: 'TIMED_OUT', message: expect.stringContaining(`limit ${name}`) as string },
    });
    expect(report().problems).toEqual([]);
  },
);

test.each([
  ['group', `${'k'.repeat(63)}:${'m'.repeat(191)}`],
  ['type', `type:${'t'.repeat(63)}`],
])('the %s with the longest name can be paused and resumed', async (_, name) => {
  const { fleet } = await scene();
  await fleet.pause(name);
  expect((await fleet.status()).pauses).toMatchObject([{ name }]);
  await fleet.resume(name);
  expect((await fleet.status()).pauses).toEqual([]);
});
