/** Starts, successors, cleanups and the keys of messages, with handlers that use the primitive under steps directly. */
import { describe, expect, test } from 'vitest';
import { KEYED_MESSAGES_KEPT } from '../../src/domain/durable/bounds.ts';
import { DoNotRetry, RetryLater, type Handler } from '../../src/index.ts';
import { durableOf, type DurableAttempt } from '../../src/runtime/agent/durable-attempt.ts';
import { dataOf, numbersOf, waitingFleet, type Waiter } from './support/waiting-fleet.ts';

const [SECOND, MINUTE, HOUR] = [1_000, 60_000, 3_600_000];

const idle: Waiter = (attempt) => attempt.suspend({}, { messages: [] });
const never = (): Promise<never> => new Promise(() => undefined);

/** Takes one message per generation and adds it to its payload, until one is `stop`. */
const counter: Waiter = (attempt, { payload }) => {
  const [first] = attempt.messages;
  if (first?.kind !== 'sent') return attempt.suspend({}, {});
  const read = [first.number];
  const isLast = first.data === 'stop';
  attempt.completeWith(
    isLast ? { read } : { read, successor: { payload: [...(payload as []), first.data] } },
  );
  return isLast ? payload : null;
};

/** Returns the end of its only child, which its payload describes. */
const parent: Waiter = (attempt, { payload }) => {
  const [end] = attempt.messages;
  if (end?.kind === 'child' && end.status === 'failed') throw new DoNotRetry('its child failed');
  if (end !== undefined) return end;
  const children = attempt.open.size > 0 ? [] : [{ key: 'a', task: payload as { type: string } }];
  return attempt.suspend({ children }, {});
};

function cancellationOf(attempt: DurableAttempt): Promise<void> {
  return new Promise((resolve) => {
    if (attempt.cancellation === null) attempt.onCancellation = resolve;
    else resolve();
  });
}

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

  test('a name or an idempotency key finds the existing task, and a key of another task is refused', async () => {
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

  test('starts that go with a result are submitted', async () => {
    const { fleet } = await waitingFleet({
      job: (attempt) => attempt.completeWith({ starts: [{ key: 'a', task: { type: 'idle' } }] }),
    });
    await (await fleet.submit({ type: 'job' })).result();
    expect((await fleet.tasks({ type: 'idle' })).tasks).toHaveLength(1);
  });
});

describe('successors', () => {
  test('take the name, the options and the unread messages, and every earlier id gives the last result', async () => {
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

  test('a dropped id of any generation still addresses the latest, also under another leader', async () => {
    const { fleet, pass, events, killLeader } = await waitingFleet(
      {
        loop: (attempt, { payload }) =>
          payload === 0
            ? attempt.suspend({}, {})
            : attempt.completeWith({ successor: { payload: Number(payload) - 1 } }),
      },
      { ids: ['ada', 'bo'], settings: { endedTasksMax: 10, endedTasksMs: MINUTE } },
    );
    const task = await fleet.submit({ type: 'loop', payload: 1_200 });
    await pass(HOUR);
    await killLeader();
    const ids = events('task.submitted').map((each) => each.task.id);
    expect(new Set(ids).size).toBe(1_201);
    expect((await fleet.tasks()).tasks).toHaveLength(1);
    expect((await fleet.send(ids[600]!, 'hello')).id).toBe(ids.at(-1));
    expect((await fleet.task(task.id)).id).toBe(ids.at(-1));
    await task.cancel();
    expect(await fleet.handle(ids[7]!).outcome()).toMatchObject({ status: 'cancelled' });
    await pass(HOUR);
    await expect(fleet.send(ids[600]!, 'hello')).rejects.toThrow('has ended and was dropped');
  });

  test("a parent gets only the last one's end, and cancels the latest", async () => {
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

  test('the expiry counts from the first submission', async () => {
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

  test('a schedule skips its ticks, and a replacement waits, until the latest successor has ended', async () => {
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

  test('lateMs does not bound the start of a successor', async () => {
    const { fleet, pass } = await waitingFleet({ counter });
    await fleet.schedule('s', { everyMs: MINUTE, lateMs: SECOND, task: { type: 'counter', payload: [] } });
    await pass(MINUTE + 10 * SECOND);
    const [first] = (await fleet.tasks({ schedule: 's' })).tasks;
    await fleet.send(first!.id, 1);
    await fleet.send(first!.id, 'stop');
    expect(await fleet.handle(first!.id).result()).toEqual([1]);
  });

  test('a successor goes only with a result', async () => {
    const { fleet } = await waitingFleet({ job: (attempt) => attempt.commit({ successor: { payload: 1 } }) });
    const { error } = await (await fleet.submit({ type: 'job', maxRetries: 0 })).outcome();
    expect(error).toMatchObject({ code: 'INVALID', message: expect.stringContaining('changes.successor') });
  });
});

describe('cleanup', () => {
  /** Waits with two children and a vote. Its cleanup waits for the child that is not cancellable. */
  const renter: Waiter = (attempt) => {
    if (attempt.cancellation !== null)
      return attempt.open.size > 0
        ? attempt.suspend({ isCancelSeen: true }, {})
        : attempt.completeWith({ successor: { payload: 1 } });
    const children = [
      { key: 'a', task: { type: 'idle' } },
      { key: 'b', task: { type: 'counter', payload: [], name: 'b' }, cancellable: false as const },
    ];
    const votes = [{ key: 'v', proposal: { type: 'may', people: ['alice'] } }];
    return attempt.suspend({ cleanupMs: HOUR, children, votes }, { messages: [], children: 'none' });
  };

  test.each(['cancel', 'bulk', 'expiry'])(
    '%s cancels the cancellable children, and the task ends when its handler does',
    async (cause) => {
      const { fleet, pass } = await waitingFleet({ renter, idle, counter });
      const task = await fleet.submit({ type: 'renter', expiresMs: 2 * MINUTE });
      await pass(MINUTE);
      if (cause === 'cancel')
        expect([await task.cancel(), await task.cancel()]).toEqual(['cancelling', 'cancelling']);
      if (cause === 'bulk') expect((await fleet.cancelMany({ type: 'renter' })).count).toBe(1);
      await pass(10 * MINUTE);
      const isExpiry = cause === 'expiry';
      expect(await fleet.task(task.id)).toMatchObject({
        status: 'suspended',
        attempt: 2,
        cleanup: { isExpiry },
      });
      expect((await fleet.explain(task.id)).text).toContain('is cleaning up');
      expect(
        (await fleet.workflow(task.id)).children.map(({ key, status }) => `${key} ${status}`).sort(),
      ).toEqual(['a cancelled', 'b suspended', 'v withdrawn']);
      await fleet.named('counter', 'b').send('stop');
      expect(await task.outcome()).toMatchObject(
        isExpiry ? { error: { code: 'EXPIRED' } } : { status: 'cancelled' },
      );
      expect((await fleet.tasks({ type: 'renter' })).tasks).toHaveLength(1);
    },
  );

  test('an expired task that has cleaned up is retried only afresh', async () => {
    const { fleet, pass } = await waitingFleet({
      job: (attempt) => (attempt.cancellation === null ? attempt.suspend({ cleanupMs: HOUR }, {}) : null),
    });
    const task = await fleet.submit({ type: 'job', expiresMs: MINUTE });
    await task.outcome();
    await expect(fleet.retry(task.id)).rejects.toThrow('from or fresh');
    expect((await fleet.retryMany({ all: true })).count).toBe(0);
    await fleet.retry(task.id, { fresh: true });
    await pass(SECOND);
    expect(await task.status()).toBe('suspended');
  });

  test.each(['cancel', 'expiry'])(
    'a running attempt is told of the %s without an abort, and can still save',
    async (cause) => {
      const { fleet, pass } = await waitingFleet({
        job: async (attempt) => {
          await attempt.commit({ cleanupMs: HOUR });
          await cancellationOf(attempt);
          if (attempt.interruption !== null) throw attempt.interruption.reason;
          await attempt.commit({ values: [{ name: 'told', value: attempt.cancellation?.isExpiry }] });
          throw new Error('the undo failed');
        },
      });
      const task = await fleet.submit({ type: 'job', expiresMs: MINUTE });
      await pass(SECOND);
      if (cause === 'cancel') await task.cancel();
      expect(await task.outcome()).toMatchObject({
        status: cause === 'cancel' ? 'cancelled' : 'failed',
        attempt: 1,
      });
      expect((await fleet.workflow(task.id)).saved).toMatchObject([{ value: cause === 'expiry' }]);
      expect(JSON.stringify((await fleet.task(task.id)).attempts)).toContain('the undo failed');
    },
  );

  test('the next leader tells an attempt that the notice did not reach', async () => {
    const { fleet, pass, joinFleet, hostOf, killLeader } = await waitingFleet({}, { ids: ['ada', 'bo'] });
    const job: Handler = async (_, context) => {
      const attempt = durableOf(context);
      await attempt.commit({ cleanupMs: HOUR });
      await cancellationOf(attempt);
    };
    await joinFleet({ id: 'cy', electable: false, tasks: { job } });
    const task = await fleet.submit({ type: 'job' });
    await pass(10 * SECOND);
    hostOf('cy').cut({ in: true });
    await task.cancel();
    const killed = killLeader();
    await pass(200);
    hostOf('cy').heal();
    await killed;
    await pass(MINUTE);
    expect(await fleet.task(task.id)).toMatchObject({ status: 'cancelled', attempt: 1 });
  });

  test('an attempt that suspends without knowing of the cancellation is woken again', async () => {
    const { fleet, pass } = await waitingFleet({
      job: async (attempt, { attempt: number }) => {
        if (number > 1) return null;
        await attempt.commit({ cleanupMs: HOUR });
        await cancellationOf(attempt);
        return attempt.suspend({}, {});
      },
    });
    const task = await fleet.submit({ type: 'job' });
    await pass(SECOND);
    await task.cancel();
    await pass(SECOND);
    expect(await fleet.task(task.id)).toMatchObject({ status: 'cancelled', attempt: 2 });
  });

  test('a deferred task is made due, and its cleanup survives a deferral and the death of its agent', async () => {
    const { fleet, pass, killLeader } = await waitingFleet({
      job: async (attempt, { attempt: number }) => {
        await attempt.commit({ cleanupMs: HOUR });
        if (number <= 2) throw new RetryLater({ afterMs: number === 1 ? 10 * HOUR : SECOND });
        return number === 3 ? never() : attempt.cancellation;
      },
    });
    const task = await fleet.submit({ type: 'job' });
    await pass(SECOND);
    await task.cancel();
    await pass(MINUTE);
    await killLeader();
    await pass(MINUTE);
    expect(await fleet.task(task.id)).toMatchObject({ status: 'cancelled', attempt: 4 });
  });

  test.each([
    ['suspended', 'deadline'],
    ['suspended', 'force'],
    ['running', 'deadline'],
    ['running', 'force'],
  ])('a %s cleanup is ended by the %s', async (status, end) => {
    const attempts: DurableAttempt[] = [];
    const { fleet, pass } = await waitingFleet({
      job: (attempt) => {
        attempts.push(attempt);
        if (attempt.cancellation === null) return attempt.suspend({ cleanupMs: HOUR }, {});
        return status === 'running' ? never() : attempt.suspend({ isCancelSeen: true }, {});
      },
    });
    const task = await fleet.submit({ type: 'job' });
    await pass(SECOND);
    await task.cancel();
    await pass(59 * MINUTE);
    expect(await task.status()).toBe(status);
    if (end === 'force') expect(await task.cancel({ force: true })).toBe('cancelled');
    await pass(end === 'force' ? SECOND : 2 * MINUTE);
    expect(await task.status()).toBe('cancelled');
    if (status === 'running') expect(attempts.at(-1)!.interruption).not.toBeNull();
  });

  test('a child cleans up when its parent is cancelled, and so does a successor that has not run', async () => {
    const cleaned: unknown[] = [];
    const { fleet, pass } = await waitingFleet({
      parent,
      job: async (attempt, { payload }) => {
        if (attempt.cancellation !== null) return void cleaned.push(payload);
        await attempt.commit({ cleanupMs: HOUR });
        if (attempt.messages.length === 0) return attempt.suspend({}, {});
        await fleet.pause('type:job');
        return attempt.completeWith({ successor: { payload: 'second' } });
      },
    });
    const task = await fleet.submit({
      type: 'parent',
      payload: { type: 'job', payload: 'first', name: 'j' },
    });
    await pass(SECOND);
    await fleet.named('job', 'j').send(1);
    await pass(SECOND);
    await task.cancel();
    await fleet.resume('type:job');
    expect((await fleet.named('job', 'j').outcome()).status).toBe('cancelled');
    expect(cleaned).toEqual(['second']);
  });
});

describe('descendants', () => {
  const leaver: Waiter = async (attempt) => {
    await attempt.commit({ children: [{ key: 'a', task: { type: 'idle', name: 'leaf' } }] });
    throw new DoNotRetry('broken');
  };

  test('an expired task cancels its descendants', async () => {
    const { fleet, pass } = await waitingFleet({ parent, idle });
    const payload = { type: 'parent', payload: { type: 'idle', name: 'leaf' } };
    await fleet.submit({ type: 'parent', payload, expiresMs: 10 * SECOND });
    await pass(11 * SECOND);
    expect(await fleet.named('idle', 'leaf').status()).toBe('cancelled');
  });

  test('cancelling a failed task cancels what it and its failed children left running', async () => {
    const { fleet, pass } = await waitingFleet({ parent, leaver, idle });
    const task = await fleet.submit({ type: 'parent', payload: { type: 'leaver' } });
    await task.outcome();
    await pass(SECOND);
    expect(await fleet.named('idle', 'leaf').status()).toBe('suspended');
    expect(await task.cancel()).toBe('cancelling');
    expect([await task.status(), await fleet.named('idle', 'leaf').status()]).toEqual([
      'failed',
      'cancelled',
    ]);
    await expect(task.cancel()).rejects.toMatchObject({ code: 'ALREADY_ENDED' });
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
