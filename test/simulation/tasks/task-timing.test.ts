/** When and where a task runs: RetryLater, backoff, expiry, delays, and tasks for one agent or for each. */
import { describe, expect, test } from 'vitest';
import {
  RetryLater,
  type Fleet,
  type Handler,
  type JoinOptions,
  type TaskInput,
} from '../../../src/index.ts';
import { simulateFleet } from '../../../src/simulation/index.ts';
import { skipIdleTime } from '../support/idle.ts';

const MINUTE = 60_000;

async function fleetWith(work: Handler, options: Partial<JoinOptions> = {}) {
  const simulation = simulateFleet({ seed: 1 });
  const join = (id: string, more: Partial<JoinOptions> = {}) =>
    simulation.joinFleet({ id, tasks: { work }, ...options, ...more });
  await join('ada');
  return { simulation, join, fleet: await simulation.connectFleet(), pass: simulation.pass };
}

/** The waits between the end of each attempt and the assignment of the next. */
async function waitsOf(fleet: Fleet, id: string): Promise<number[]> {
  const { attempts } = await fleet.task(id);
  return attempts.slice(1).map(({ assignedAt }, i) => assignedAt - (attempts[i]?.endedAt ?? 0));
}

const deferOnce =
  (afterMs: number, pause?: string): Handler =>
  ({ attempt }) => {
    if (attempt === 1) throw new RetryLater({ afterMs, pause });
  };
const broken = () => {
  throw new Error('broken');
};
const about = (ms: number): unknown => expect.closeTo(ms, -3);
const pausesOf = async (fleet: Fleet) => (await fleet.status()).pauses;

describe('RetryLater', () => {
  test('runs the task again at its time and uses no retry', async () => {
    const { fleet, pass } = await fleetWith(deferOnce(30_000));
    const task = await fleet.submit({ type: 'work', maxRetries: 0 });
    await pass(1_000);
    expect((await fleet.explain(task.id)).text).toMatch(/^runs again in \d+ s, as its handler asked/);
    expect(await task.outcome()).toMatchObject({ status: 'completed', attempt: 2 });
    expect(await waitsOf(fleet, task.id)).toEqual([about(30_000)]);
  });

  test('1,000 tasks survive an hour of HTTP 429', async () => {
    let [isLimited, refusals] = [true, 0];
    const { fleet, pass, simulation } = await fleetWith(
      () => {
        if (!isLimited) return;
        refusals += 1;
        throw new RetryLater({ afterMs: 30_000, pause: 'type:work' });
      },
      { slots: 4 },
    );
    skipIdleTime(simulation);
    const tasks = await fleet.submitMany(Array.from({ length: 1_000 }, () => ({ type: 'work' })));
    await pass(60 * MINUTE);
    isLimited = false;
    await pass(MINUTE);
    expect((await fleet.status()).tasks.byStatus).toMatchObject({ completed: tasks.length, failed: 0 });
    // Only the tasks in the four slots meet the limit in each of the 120 periods.
    expect(refusals).toBeLessThanOrEqual(4 * 121);
    expect(simulation.report().problems).toEqual([]);
  });

  test('its pause holds other tasks and ends by itself, also under a new leader', async () => {
    const { fleet, pass, join, simulation } = await fleetWith(deferOnce(MINUTE, 'type:work'));
    await join('bob');
    await fleet.submit({ type: 'work' });
    await pass(1_000);
    const other = await fleet.submit({ type: 'work' });
    expect((await fleet.explain(other.id)).text).toMatch(/type:work is paused for another \d+ s/);
    simulation.hostOf('ada').crash();
    await pass(50_000);
    expect(await fleet.task(other.id)).toMatchObject({ attempt: 0 });
    await pass(10_000);
    expect(await fleet.task(other.id)).toMatchObject({ attempt: 1 });
  });

  test.each([0, 2_000])("never ends an operator's pause that began after %i ms", async (afterMs) => {
    const { fleet, pass, simulation } = await fleetWith(async () => {
      await simulation.sleep(1_000);
      throw new RetryLater({ afterMs: 5_000, pause: 'type:work' });
    });
    await (await fleet.submit({ type: 'work' })).assigned();
    await pass(afterMs);
    await fleet.pause('type:work', { reason: 'maintenance' });
    await pass(MINUTE);
    expect(await pausesOf(fleet)).toEqual([
      { name: 'type:work', since: expect.any(Number) as number, by: null, reason: 'maintenance' },
    ]);
    expect(simulation.report().problems).toEqual([]);
  });

  test('extends a timed pause, and never shortens one', async () => {
    const { fleet, pass } = await fleetWith(
      ({ payload }) => {
        throw new RetryLater({ afterMs: payload as number, pause: 'type:work' });
      },
      { slots: 3 },
    );
    await fleet.submitMany([10_000, 50_000, 20_000].map((payload) => ({ type: 'work', payload })));
    await pass(1_000);
    expect((await pausesOf(fleet)).map(({ since, until = 0 }) => until - since)).toEqual([about(50_000)]);
  });

  test.each(['type:other', '*', 'ada'])('may not pause %s', async (pause) => {
    const { fleet } = await fleetWith(deferOnce(MINUTE, pause));
    const { error } = await (await fleet.submit({ type: 'work', maxRetries: 0 })).outcome();
    expect(error).toMatchObject({ code: 'INVALID', message: expect.stringContaining('type:work') as string });
    expect(await pausesOf(fleet)).toEqual([]);
  });

  test('accepts a computed time, and refuses one that is no number', () => {
    expect([-5, 1.6].map((afterMs) => new RetryLater({ afterMs }).afterMs)).toEqual([0, 2]);
    expect(() => new RetryLater({ afterMs: NaN })).toThrow(/afterMs must be a number/);
  });
});

test("a task's backoff doubles from firstMs up to maxMs", async () => {
  const { fleet } = await fleetWith(broken);
  const task = await fleet.submit({
    type: 'work',
    maxRetries: 4,
    backoff: { firstMs: 40_000, maxMs: 100_000 },
  });
  await task.outcome();
  const shares = (await waitsOf(fleet, task.id)).map((ms, i) => ms / Math.min(100_000, 40_000 * 2 ** i));
  expect(shares.map((share) => share >= 0.5 && share < 1.01)).toEqual([true, true, true, true]);
});

describe('expiry', () => {
  test.each<[string, TaskInput]>([
    ['while waiting for an agent', { type: 'unhandled' }],
    ['while waiting for agent bob', { type: 'work', agent: 'bob' }],
    ['before it was due', { type: 'work', delayMs: MINUTE }],
    ['while waiting for approval', { type: 'work', approval: { people: ['alice'] } }],
    ['while waiting for a retry', { type: 'work', backoff: { firstMs: MINUTE } }],
  ])('a task expires %s', async (text, given) => {
    const { fleet, simulation } = await fleetWith(broken);
    const task = await fleet.submit({ ...given, expiresMs: 5_000 });
    const { error } = await task.outcome();
    expect(error).toEqual({ code: 'EXPIRED', message: expect.stringContaining(text) as string });
    const { submittedAt, endedAt } = await fleet.task(task.id);
    expect(endedAt! - submittedAt).toEqual(about(5_000));
    expect(simulation.report().problems).toEqual([]);
  });

  test('a running attempt continues, but none follows it', async () => {
    const { fleet, simulation } = await fleetWith(
      async ({ payload }) => {
        await simulation.sleep(10_000);
        if (payload === 'defer') throw new RetryLater({ afterMs: 0 });
      },
      { slots: 2 },
    );
    const tasks = await fleet.submitMany(
      ['end', 'defer'].map((payload) => ({ type: 'work', payload, expiresMs: 5_000 })),
    );
    expect(await Promise.all(tasks.map((task) => task.outcome()))).toMatchObject([
      { status: 'completed' },
      { status: 'failed', attempt: 1, error: { code: 'EXPIRED' } },
    ]);
  });

  test('a manual retry starts the time again, but never bypasses a vote', async () => {
    const { fleet, pass, join } = await fleetWith(() => 'done');
    const plain = await fleet.submit({ type: 'work', agent: 'bob', expiresMs: MINUTE });
    const gated = await fleet.submit({ type: 'work', approval: { people: ['alice'] }, expiresMs: MINUTE });
    await pass(2 * MINUTE);
    await expect(fleet.retry(gated.id)).rejects.toMatchObject({ code: 'CONFLICT' });
    await fleet.retryMany({ code: 'EXPIRED' });
    await join('bob');
    expect([await plain.result(), await gated.status()]).toEqual(['done', 'failed']);
  });
});

describe('a task for one agent', () => {
  test('waits while that agent is away, and blocks no other task', async () => {
    const { fleet, pass, join } = await fleetWith(() => null);
    const task = await fleet.submit({ type: 'work', agent: 'bob', priority: 10 });
    await (await fleet.submit({ type: 'work' })).result();
    await pass(11 * MINUTE);
    expect(await fleet.explain(task.id)).toMatchObject({
      text: expect.stringContaining('for agent bob only') as string,
      agents: [],
    });
    expect((await fleet.status()).reasons).toEqual([expect.stringContaining('needs agent `bob`')]);
    await join('bob');
    expect(await task.outcome()).toMatchObject({ status: 'completed', agent: 'bob' });
    expect(await fleet.task(task.id)).toMatchObject({ forAgent: 'bob' });
  });

  test('submitToEach makes one for each agent that is alive and able, once per key', async () => {
    const { fleet, join } = await fleetWith(() => null, { capabilities: ['sensor'] });
    await join('bob');
    await join('unable', { capabilities: [] });
    await join('unhandled', { tasks: { other: () => null } });
    await join('draining');
    await fleet.drain('draining');
    const given = { type: 'work', requiredCapabilities: ['sensor'], idempotencyKey: 'k' };
    const tasks = await fleet.submitToEach(given);
    expect(await Promise.all(tasks.map((task) => task.outcome()))).toMatchObject([
      { agent: 'ada' },
      { agent: 'bob' },
    ]);
    expect(await fleet.task(tasks[0]!.id)).toMatchObject({ expiresMs: 10 * MINUTE });
    await join('later');
    expect((await fleet.submitToEach(given)).map(({ id }) => id)).toEqual(tasks.map(({ id }) => id));
    expect(await fleet.submitToEach({ type: 'nobody' })).toEqual([]);
    const [delayed] = await fleet.submitToEach({ type: 'other', delayMs: 20 * MINUTE });
    expect(await fleet.task(delayed!.id)).toMatchObject({ expiresMs: 30 * MINUTE });
  });
});

describe('input', () => {
  test('computed durations are rounded, and a time that has passed means now', async () => {
    const { fleet } = await fleetWith(() => null);
    const stored = async (given: object) => fleet.task((await fleet.submit({ type: 'idle', ...given })).id);
    for (const given of [{ delayMs: 0 }, { delayMs: -3.5 }, { runAt: '2001-01-01' }])
      expect(await stored(given)).toMatchObject({ status: 'pending', notBefore: null });
    const task = await stored({
      delayMs: 999.6,
      runTimeoutMs: 0.2,
      backoff: { firstMs: 1.5 },
      approval: { timeoutMs: 9.5 },
    });
    expect(task).toMatchObject({
      notBefore: task.submittedAt + 1_000,
      runTimeoutMs: 1,
      backoff: { firstMs: 2 },
    });
    const at = Date.UTC(2100, 0, 1, 12);
    for (const runAt of [new Date(at), at, at / 1_000, '2100-01-01T13:00+01:00'])
      expect(await stored({ runAt })).toMatchObject({ status: 'scheduled', notBefore: at });
  });

  test.each<[object, string, string]>([
    [{ runAt: '2100-02-30' }, 'runAt', '28 days'],
    [{ runAt: '2100-02-03', delayMs: 5 }, 'runAt', 'with a delay'],
    [{ expiresMs: 0 }, 'expiresMs', '> 0'],
    [{ backoff: { firstMs: 9, maxMs: 1 } }, 'backoff.maxMs', 'shorter'],
    [{ attempts: 3 }, 'attempts', 'use maxRetries'],
    [{ jobId: 'a' }, 'jobId', 'use idempotencyKey'],
    [{ timeout: 3 }, 'timeout', 'use runTimeoutMs'],
    [{ delay: 3 }, 'delay', 'use delayMs'],
    [{ backoff: { delay: 3 } }, 'backoff.delay', 'firstMs'],
    [{ backoff: 3 }, 'backoff', 'firstMs'],
    [{ retryLimit: 3 }, 'retryLimit', 'use maxRetries'],
    [{ startAfter: 3 }, 'startAfter', 'use runAt'],
    [{ expireInSeconds: 3 }, 'expireInSeconds', 'use runTimeoutMs'],
  ])('%j is refused', async (given, field, text) => {
    const { fleet } = await fleetWith(() => null);
    await expect(fleet.submit({ type: 'work', ...given })).rejects.toMatchObject({
      code: 'INVALID',
      fields: [{ field, message: expect.stringContaining(text) as string }],
    });
  });
});
