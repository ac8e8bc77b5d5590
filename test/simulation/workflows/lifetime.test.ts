/** Starts, successors and the keys of messages, with handlers that use the primitive under steps directly. */
import { describe, expect, test } from 'vitest';
import { KEYED_MESSAGES_KEPT } from '../../../src/domain/base/workflow-bounds.ts';
import { DoNotRetry } from '../../../src/index.ts';
import { counter, HOUR, idle, MINUTE, parent, SECOND } from '../support/waiters.ts';
import { dataOf, numbersOf, waitingFleet, type Waiter } from '../support/waiting-fleet.ts';
import { sample } from '../../support/sample.ts';

describe('starts', () => {
  const starter: Waiter = (attempt, { payload }) => {
    if (attempt.messages.length > 0) return attempt.messages;
    const starts = (payload as { type: string }[]).map((task, i) => ({ key: `${i}`, task }));
    return attempt.suspend({ starts }, { messages: [], children: 'none' });
  };

  test('a started task inherits priority and group, has no parent, and outlives its starter', async () => {
    const { fleet, pass } = await waitingFleet({ starter, idle });
    const task = await fleet.submit({
      type: 'starter',
      payload: [{ type: 'idle' }],
      priority: 9,
      group: 'tenant:a',
    });
    const [message] = (await task.result()) as { id: string }[];
    expect(message).toMatchObject({ kind: 'started', key: '0' });
    await pass(MINUTE);
    const started = await fleet.task(message!.id);
    expect(started).toMatchObject({ status: 'suspended', priority: 9, group: 'tenant:a' });
    expect(started.parent).toBeUndefined();
    expect(await fleet.workflow(task.id)).toMatchObject({ messages: [], children: [] });
  });

  test("a name or an idempotency key finds the existing task, and another task's key is refused", async () => {
    const { fleet } = await waitingFleet({ starter, idle });
    const existing = [
      { type: 'idle', name: 'n' },
      { type: 'idle', idempotencyKey: 'k' },
    ];
    const ids = [];
    for (const each of existing) ids.push((await fleet.submit(each)).id);
    const found = await (await fleet.submit({ type: 'starter', payload: existing })).result();
    expect(found).toMatchObject(ids.map((id) => ({ id })));
    const payload = [{ type: 'idle', idempotencyKey: 'k', payload: 1 }];
    const refused = await (await fleet.submit({ type: 'starter', payload, maxRetries: 0 })).outcome();
    expect(refused.error).toMatchObject({ code: 'CONFLICT' });
  });

  test('starts that accompany a result are submitted', async () => {
    const { fleet } = await waitingFleet({
      job: (attempt) => attempt.completeWith({ starts: [{ key: 'a', task: { type: 'idle' } }] }),
    });
    await (await fleet.submit({ type: 'job' })).result();
    expect((await fleet.tasks({ type: 'idle' })).tasks).toHaveLength(1);
  });
});

describe('successors', () => {
  test('inherit the name, options and unread messages, and every earlier id gives the last result', async () => {
    const { fleet, pass } = await waitingFleet({ counter });
    const options = { name: 'c', priority: 8, idempotencyKey: 'k', delayMs: MINUTE };
    const task = await fleet.submit({ type: 'counter', payload: [], ...options });
    const result = task.result();
    await Promise.all([1, 2, 3].map((n) => task.send(n)));
    await pass(MINUTE + SECOND);
    const { tasks } = await fleet.tasks({ type: 'counter' });
    const [, second, , latest] = tasks;
    expect(tasks.map(({ successor }) => successor)).toEqual([
      ...tasks.slice(1).map(({ id }) => id),
      undefined,
    ]);
    expect(latest).toMatchObject({ payload: [1, 2, 3], name: 'c', priority: 8, predecessor: tasks[2]!.id });
    expect(await task.status()).toBe('suspended');
    await pass(3 * HOUR);
    expect((await fleet.submit({ type: 'counter', payload: [], ...options })).id).toBe(task.id);
    const fromSecond = fleet.handle(second!.id).outcome();
    await pass(SECOND / 2);
    expect(await fleet.named('counter', 'c').send(4)).toEqual({
      id: latest!.id,
      number: 4,
      isStarted: false,
    });
    await fleet.send(second!.id, 'stop');
    expect(await result).toEqual([1, 2, 3, 4]);
    expect(await fromSecond).toMatchObject({ id: second!.id, result: [1, 2, 3, 4] });
    expect(await fleet.handle(task.id).result()).toEqual([1, 2, 3, 4]);
  });

  test('are reached through the dropped id of any earlier generation, also under another leader', async () => {
    const { fleet, pass, events, killLeader } = await waitingFleet(
      {
        loop: (attempt, { payload }) =>
          payload === 0
            ? attempt.suspend({}, {})
            : attempt.completeWith({ successor: { payload: Number(payload) - 1 } }),
      },
      { ids: ['ada', 'bo'], settings: { endedTasksMax: 10, endedTasksMs: MINUTE } },
    );
    const successors = sample({ large: 1_200, small: 120 });
    const task = await fleet.submit({ type: 'loop', payload: successors });
    await pass(HOUR);
    await killLeader();
    const ids = events('task.submitted').map((each) => each.task.id);
    expect(new Set(ids).size).toBe(successors + 1);
    expect((await fleet.tasks()).tasks).toHaveLength(1);
    expect((await fleet.send(ids[successors / 2]!, 'hello')).id).toBe(ids.at(-1));
    expect((await fleet.task(task.id)).id).toBe(ids.at(-1));
    await expect(task.output().next()).rejects.toMatchObject({ code: 'NOT_FOUND' });
    await task.cancel();
    expect(await fleet.handle(ids[7]!).outcome()).toMatchObject({ status: 'cancelled' });
    await pass(HOUR);
    await expect(fleet.send(ids[successors / 2]!, 'hello')).rejects.toThrow('has ended and was dropped');
  });

  test('report only the last end to a parent, whose cancellation reaches the latest one', async () => {
    const { fleet, pass } = await waitingFleet({ parent, counter });
    const payload = { type: 'counter', payload: [], name: 'c' };
    const child = fleet.named('counter', 'c');
    for (const isCancelled of [false, true]) {
      const task = await fleet.submit({ type: 'parent', payload });
      await pass(SECOND);
      await child.send(1);
      await pass(SECOND);
      expect(await task.status()).toBe('suspended');
      await (isCancelled ? task.cancel() : child.send('stop'));
      expect(await task.outcome()).toMatchObject(
        isCancelled ? { status: 'cancelled' } : { result: { result: [1] } },
      );
      expect((await child.outcome()).status).toBe(isCancelled ? 'cancelled' : 'completed');
    }
  });

  test('count their expiry from the first submission', async () => {
    const { fleet, pass } = await waitingFleet({ counter });
    const task = await fleet.submit({ type: 'counter', payload: [], expiresMs: HOUR });
    await pass(50 * MINUTE);
    await task.send(1);
    await pass(11 * MINUTE);
    expect(await task.status()).toBe('failed');
    await fleet.retry(task.id);
    await task.send('stop');
    expect(await task.result()).toEqual([1]);
  });

  test("block a schedule's ticks and a replacement until the latest one has ended", async () => {
    const { fleet, pass } = await waitingFleet({ counter });
    await fleet.schedule('s', { everyMs: MINUTE, task: { type: 'counter', payload: [] } });
    const named = await fleet.submit({ type: 'counter', payload: [], name: 'c' });
    await pass(MINUTE + SECOND);
    const next = await fleet.submit({ type: 'counter', payload: ['next'], name: 'c', replaces: true });
    const ticked = async () =>
      (await fleet.tasks({ type: 'counter' })).tasks.filter(({ tick }) => tick !== undefined);
    const [first] = await ticked();
    await Promise.all([fleet.send(first!.id, 1), named.send(1)]);
    await pass(5 * MINUTE);
    expect(await ticked()).toHaveLength(2);
    expect((await fleet.task(next.id)).attempt).toBe(0);
    await Promise.all([fleet.send(first!.id, 'stop'), named.send('stop')]);
    await pass(MINUTE);
    expect(await ticked()).toHaveLength(3);
    expect((await fleet.task(next.id)).attempt).toBe(1);
  });

  test('are not bound by lateMs', async () => {
    const { fleet, pass } = await waitingFleet({ counter });
    await fleet.schedule('s', { everyMs: MINUTE, lateMs: SECOND, task: { type: 'counter', payload: [] } });
    await pass(MINUTE + 10 * SECOND);
    const [first] = (await fleet.tasks({ schedule: 's' })).tasks;
    await fleet.send(first!.id, 1);
    await fleet.send(first!.id, 'stop');
    expect(await fleet.handle(first!.id).result()).toEqual([1]);
  });

  test('are accepted only with a result', async () => {
    const { fleet } = await waitingFleet({ job: (attempt) => attempt.commit({ successor: { payload: 1 } }) });
    const { error } = await (await fleet.submit({ type: 'job', maxRetries: 0 })).outcome();
    expect(error).toMatchObject({ code: 'INVALID', message: expect.stringContaining('changes.successor') });
  });
});

describe('messages', () => {
  test('a key lives while its recipient or a successor is open, and for the window afterwards', async () => {
    const { fleet, pass, killLeader } = await waitingFleet({ counter });
    const send = () => fleet.named('counter', 'c').send(1, { orStart: [], idempotencyKey: 'k' });
    const first = await send();
    await pass(SECOND);
    const { id: second } = await fleet.send(first.id, 2, { idempotencyKey: 'by id' });
    await pass(5 * HOUR + 50 * MINUTE);
    await killLeader();
    expect(await send()).toEqual(first);
    expect((await fleet.send(second, 2, { idempotencyKey: 'by id' })).number).toBe(2);
    await pass(50 * MINUTE);
    await fleet.send(first.id, 'stop');
    expect(await fleet.handle(first.id).result()).toEqual([1, 2]);
    await pass(59 * MINUTE);
    expect(await send()).toEqual(first);
    await pass(2 * MINUTE);
    expect((await send()).id).not.toBe(first.id);
  });

  test('a recipient keeps the keys of its latest messages only', async () => {
    const { fleet, pass } = await waitingFleet({
      sink: (attempt) => attempt.suspend({ read: numbersOf(attempt) }, {}),
    });
    const task = await fleet.submit({ type: 'sink' });
    const send = async (key: string) => (await task.send(0, { idempotencyKey: key })).number;
    expect([await send('a'), await send('b')]).toEqual([1, 2]);
    for (let left = KEYED_MESSAGES_KEPT - 1; left > 0; left -= 500) {
      await Promise.all(Array.from({ length: Math.min(500, left) }, () => task.send(0)));
      await pass(SECOND);
    }
    await pass(2 * HOUR);
    expect([await send('b'), await send('a')]).toEqual([2, KEYED_MESSAGES_KEPT + 2]);
  });

  test('with once, a name starts no second task', async () => {
    const { fleet, pass } = await waitingFleet({
      job: (attempt) => {
        if (dataOf(attempt).includes('fail')) throw new DoNotRetry('broken');
      },
    });
    for (const message of ['unread', 'fail']) {
      const send = () => fleet.named('job', message).send(message, { orStart: null, once: true });
      await Promise.all([send(), send()]);
      await pass(SECOND);
      await expect(send()).rejects.toMatchObject({ code: 'ALREADY_ENDED' });
    }
    expect((await fleet.tasks({ type: 'job' })).tasks).toHaveLength(2);
    await expect(fleet.named('job', 'x').send(1, { once: true })).rejects.toThrow('once requires orStart');
  });
});
