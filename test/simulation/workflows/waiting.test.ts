/** Tasks that wait, through the SDK on simulated fleets. The rules themselves are in test/unit/durable-*.test.ts. */
import { describe, expect, test } from 'vitest';
import * as z from 'zod';
import { defineTask, DoNotRetry, type ConclaveError } from '../../../src/index.ts';
import { dataOf, numbersOf, waitingFleet, type Waiter } from '../support/waiting-fleet.ts';
import { seedsOf } from '../../support/sample.ts';

/** Collects its messages until one is `stop`. */
const collect: Waiter = (attempt) => {
  const all = [...((attempt.saved.get('all')?.value ?? []) as unknown[]), ...dataOf(attempt)];
  const changes = { values: [{ name: 'all', value: all }], read: numbersOf(attempt) };
  if (!all.includes('stop')) return attempt.suspend(changes, {});
  attempt.completeWith(changes);
  return all;
};

/** Returns its first message. */
const once: Waiter = (attempt) => {
  const [first] = attempt.messages;
  if (first?.kind !== 'sent') return attempt.suspend({}, {});
  attempt.completeWith({ read: [first.number] });
  return first.data;
};

/** Counts the tasks of a tree whose payload is the number of children at each level. */
const tree: Waiter = (attempt, { payload }) => {
  const [width, ...rest] = payload as number[];
  if (width === undefined) return 1;
  if (attempt.open.size > 0) return attempt.suspend({}, { children: 'all' });
  if (attempt.messages.length > 0)
    return attempt.messages.reduce(
      (sum, each) => sum + (each.kind === 'child' ? Number(each.result ?? 0) : 0),
      1,
    );
  const children = Array.from({ length: width }, (_, i) => ({
    key: `${i}`,
    task: { type: 'tree', payload: rest },
  }));
  return attempt.suspend({ children }, { children: 'all' });
};

describe('saving', () => {
  test('a later attempt gets the values, and a retry keeps them unless it is fresh', async () => {
    const seen: unknown[] = [];
    const { fleet } = await waitingFleet({
      job: async (attempt, { attempt: number }) => {
        seen.push(attempt.saved.get('n')?.value);
        await attempt.commit({ values: [{ name: 'n', value: { number }, kind: 'step', tookMs: 7 }] });
        throw new DoNotRetry('no');
      },
    });
    const task = await fleet.submit({ type: 'job' });
    for (const fresh of [false, true]) {
      await task.outcome();
      await fleet.retry(task.id, { fresh });
    }
    await task.outcome();
    expect(seen).toEqual([undefined, { number: 1 }, undefined]);
    expect((await fleet.workflow(task.id)).saved).toMatchObject([
      { name: 'n', kind: 'step', tookMs: 7, value: { number: 3 } },
    ]);
  });

  test('500 saves are one write each, of a size that does not grow, and need no new assignment', async () => {
    const { fleet, entries, sizes, events } = await waitingFleet({
      job: async (attempt) => {
        for (let i = 0; i < 500; i += 1)
          await attempt.commit({ values: [{ name: `step ${i}`, value: 'x'.repeat(1_000) }] });
      },
    });
    await (await fleet.submit({ type: 'job' })).result();
    const saves = sizes.filter((_, i) => entries[i]?.events.some(({ type }) => type === 'task.saved'));
    expect(saves).toHaveLength(500);
    expect(Math.max(...saves)).toBeLessThan(1_500);
    expect(events('task.assigned')).toHaveLength(1);
  });

  test('saved values that do not fit in the assignment are fetched and read in pages', async () => {
    const valueOf = (i: number): string => `${i}`.repeat(200_000);
    const { fleet, pass } = await waitingFleet({
      job: async (attempt) => {
        if (attempt.saved.size === 0) {
          for (let i = 0; i < 9; i += 1)
            await attempt.commit({ values: [{ name: `${i}`, value: valueOf(i) }] });
          return attempt.suspend(
            { children: [{ key: 'k', task: { type: 'nobody' } }] },
            { messages: ['go'] },
          );
        }
        const isWhole = [...attempt.saved].every(([name, { value }]) => value === valueOf(Number(name)));
        return [attempt.saved.size, isWhole, numbersOf(attempt), [...attempt.open]];
      },
    });
    const task = await fleet.submit({ type: 'job' });
    await pass(1_000);
    for (let i = 0; i < 4; i += 1) await task.send(valueOf(i));
    const whole = await fleet.workflow(task.id);
    expect([whole.saved.length, whole.messages.length, whole.children.length]).toEqual([9, 4, 1]);
    expect((await fleet.workflow(task.id, { preview: 3 })).saved[1]).toMatchObject({
      value: null,
      preview: { text: '"11', bytes: 200_002 },
    });
    expect(await fleet.workflow(task.id, { value: '2' })).toMatchObject({
      saved: [{ value: valueOf(2) }],
      messages: [],
    });
    await task.send({ type: 'go' });
    expect(await task.result()).toEqual([9, true, [1, 2, 3, 4, 5], ['k']]);
  });

  test('a refusal names its cause and loses nothing that was saved', async () => {
    const { fleet } = await waitingFleet({
      job: async (attempt) => {
        await attempt.commit({ values: [{ name: 'first', value: 1 }] });
        const big = { type: 'job', payload: 'x'.repeat(1_000) };
        const refused = [
          { values: [{ name: 'big', value: 'x'.repeat(34_000_000) }] },
          { children: Array.from({ length: 900 }, (_, i) => ({ key: `${i}`, task: big })) },
          { children: [{ key: 'k', task: { type: 'job', replaces: true } }] },
          { sends: [{ to: { type: 'job', name: 'nobody' }, message: 1 }] },
        ];
        const errors = [];
        for (const changes of refused)
          errors.push(
            await attempt
              .commit(changes)
              .catch((error: unknown) => `${(error as ConclaveError).code} ${(error as Error).message}`),
          );
        return errors;
      },
    });
    const task = await fleet.submit({ type: 'job' });
    expect(await task.result()).toEqual([
      expect.stringMatching(/^TOO_LARGE .*big/),
      expect.stringMatching(/^TOO_LARGE /),
      expect.stringMatching(/^INVALID .*children\.0\.task\.replaces requires name/),
      expect.stringMatching(/^NOT_FOUND .*named nobody/),
    ]);
    expect(await fleet.workflow(task.id)).toMatchObject({ saved: [{ name: 'first' }], children: [] });
  });
});

describe('suspending', () => {
  test('holds no slot, explains itself, and wakes at its time under a new leader', async () => {
    const { fleet, pass, killLeader } = await waitingFleet(
      {
        nap: (attempt, { attempt: number }) =>
          number === 1
            ? attempt.suspend(
                { note: 'naps', states: ['on.idle'] },
                { at: attempt.at + 60_000, messages: ['up'] },
              )
            : attempt.at,
      },
      { slots: 1, ids: ['ada', 'bob'] },
    );
    await fleet.limit('type:nap', { running: 1 });
    const tasks = await fleet.submitMany([1, 2, 3].map(() => ({ type: 'nap' })));
    await pass(1_000);
    const { id } = tasks[0]!;
    const { waiting } = await fleet.task(id);
    expect(waiting).toMatchObject({ note: 'naps', unread: 0, openChildren: 0, states: ['on.idle'] });
    expect((await fleet.status()).tasks.byStatus.suspended).toBe(3);
    expect((await fleet.explain(id)).text).toMatch(
      /^is suspended \(naps\): it wakes on a message of type up, or in \d+ s$/,
    );
    for (const [state, total] of [
      ['on', 3],
      ['on.idle', 3],
      ['o', 0],
    ] as const)
      expect((await fleet.tasks({ state })).total).toBe(total);
    await killLeader();
    expect(Number(await tasks[0]!.result()) - waiting!.wakeAt!).toSatisfy(
      (late: number) => late >= 0 && late < 100,
    );
  });

  test('time spent suspended does not count as waiting for an agent', async () => {
    const { fleet, pass } = await waitingFleet({ once });
    const task = await fleet.submit({ type: 'once' });
    await pass(60_000);
    await fleet.pause('type:once');
    await task.send(1);
    await pass(1_000);
    expect((await fleet.status()).tasks.oldestWaitingMs).toSatisfy((ms: number) => ms >= 1_000 && ms < 2_000);
  });

  test('an older task that has just woken does not hide a backlog', async () => {
    const { fleet, pass } = await waitingFleet({ once });
    const task = await fleet.submit({ type: 'once' });
    await pass(1_000);
    await fleet.pause('type:once');
    await fleet.submit({ type: 'once' });
    await pass(60_000);
    await task.send(1);
    expect((await fleet.status()).tasks.oldestWaitingMs).toBeGreaterThanOrEqual(60_000);
  });

  test('eight levels of parents finish on one slot, and a ninth is refused', async () => {
    const { fleet } = await waitingFleet({ tree }, { slots: 1 });
    expect(await (await fleet.submit({ type: 'tree', payload: [2, 1, 1, 1, 1, 1, 1, 2] })).result()).toBe(19);
    await (
      await fleet.submit({ type: 'tree', payload: Array.from({ length: 9 }, () => 1), maxRetries: 0 })
    ).outcome();
    expect((await fleet.tasks({ status: 'failed' })).tasks).toContainEqual(
      expect.objectContaining({ payload: [1], error: expect.objectContaining({ code: 'TOO_LARGE' }) }),
    );
  });

  test.each(seedsOf({ large: 4, small: 2 }))(
    'each child is submitted once, whenever the leader and its agent die (seed %i)',
    async (seed) => {
      const { fleet, pass, killLeader, events } = await waitingFleet(
        { tree },
        { ids: ['ada', 'bob'], slots: 1, seed },
      );
      const task = await fleet.submit({ type: 'tree', payload: [3, 3, 2] });
      for (let i = 0; i < 4; i += 1) {
        await pass(seed * 3 + i);
        await killLeader();
      }
      expect(await task.result()).toBe(31);
      expect(events('task.submitted')).toHaveLength(31);
    },
  );

  test('cancelling reaches every descendant, over several entries and under a new leader', async () => {
    const settings = { entryEventsMax: 10 };
    const wide: Waiter = (attempt, { parent }) => {
      const type = parent === undefined ? 'wide' : 'nobody';
      return attempt.suspend(
        { children: Array.from({ length: 12 }, (_, i) => ({ key: `${i}`, task: { type } })) },
        {},
      );
    };
    const { fleet, pass, hostOf, events, entries } = await waitingFleet(
      { wide },
      { ids: ['ada', 'bob'], settings },
    );
    const task = await fleet.submit({ type: 'wide' });
    await pass(2_000);
    expect((await fleet.tasks({ parent: task.id })).total).toBe(12);
    const { leader } = await fleet.status();
    await task.cancel();
    hostOf(leader!).crash();
    await pass(10_000);
    expect(events('task.cancelled')).toHaveLength(157);
    const cancelling = entries.filter((entry) => entry.events.some(({ type }) => type === 'task.cancelled'));
    expect(new Set(cancelling.map(({ term }) => term)).size).toBe(2);
  });

  test("inherited options count towards the size of the children's entry", async () => {
    // Neighbours of different shapes share nothing in an entry.
    const children = Array.from({ length: 1_000 }, (_, i) => ({
      key: `${i}`,
      task: i % 2 === 0 ? { type: 'child' } : { type: 'child', cost: 2 },
    }));
    const { fleet, events } = await waitingFleet(
      { parent: (attempt) => attempt.suspend({ children }, {}) },
      { payloadBytesMax: 600_000 },
    );
    const task = await fleet.submit({
      type: 'parent',
      maxRetries: 0,
      group: `${'t'.repeat(63)}:${'a'.repeat(191)}`,
      traceparent: `00-${'1'.repeat(32)}-${'2'.repeat(16)}-01`,
      tracestate: `a=${'b'.repeat(250)},c=${'d'.repeat(250)}`,
    });
    expect((await task.outcome()).error?.code).toBe('TOO_LARGE');
    expect(events('term.started')).toHaveLength(1);
  });

  test("a vote's decision is a message", async () => {
    const { fleet, pass } = await waitingFleet({
      job: (attempt) =>
        attempt.messages[0] ??
        attempt.suspend({ votes: [{ key: 'may', proposal: { type: 'go', people: ['alice'] } }] }, {}),
    });
    const task = await fleet.submit({ type: 'job' });
    await pass(1_000);
    const [vote] = (await fleet.workflow(task.id)).children;
    expect(vote).toMatchObject({ kind: 'vote', type: 'go', status: 'open' });
    await fleet.vote({ proposal: vote!.id, person: 'alice', decision: 'approve' });
    expect(await task.result()).toMatchObject({ kind: 'vote', key: 'may', id: vote!.id, approved: true });
  });

  test('a fleet that is full of parents refuses new submits, and all the parents end', async () => {
    const text = 'x'.repeat(50_000);
    const { fleet, pass } = await waitingFleet(
      {
        parent: async (attempt) => {
          if (attempt.saved.size === 0)
            return attempt.suspend({ values: [{ name: 'plan', value: text }] }, { at: attempt.at + 60_000 });
          if (attempt.messages.length === 0)
            return attempt.suspend({ children: [{ key: 'k', task: { type: 'echo', payload: text } }] }, {});
          await attempt.commit({ values: [{ name: 'more', value: text + text }] });
          return 1;
        },
        echo: (_, { payload }) => payload,
      },
      {
        settings: {
          keptBytesMax: 2_000_000,
          entryBytesMax: 160_000,
          payloadBytesMax: 120_000,
          coldAfterMs: 0,
        },
      },
    );
    let count = 0;
    const submitted = () =>
      fleet.submit({ type: 'parent' }).then(
        () => null,
        (error: unknown) => error,
      );
    let refusal;
    for (; count < 50 && (refusal = await submitted()) === null; count += 1) await pass(20);
    expect(refusal).toMatchObject({
      code: 'LIMIT_REACHED',
      message: expect.stringContaining('keptBytesMax'),
    });
    expect(count).toBeGreaterThan(30);
    await pass(400_000);
    expect((await fleet.tasks({ status: 'open' })).total).toBe(0);
    expect((await fleet.tasks({ status: 'failed' })).total).toBe(0);
  });
});

describe('messages and names', () => {
  test('messages sent before, during and after each attempt are read once and in order', async () => {
    const slow: Waiter = async (attempt, task) => {
      await simulation.sleep(10);
      return collect(attempt, task);
    };
    const simulation = await waitingFleet({ collect: slow }, { ids: ['ada', 'bob'] });
    const { fleet, pass, killLeader } = simulation;
    const task = await fleet.submit({ type: 'collect', delayMs: 30, maxRetries: 9 });
    const sent = [...Array.from({ length: 40 }, (_, i) => i), 'stop'];
    for (const [i, message] of sent.entries()) {
      expect(await task.send(message)).toEqual({ id: task.id, number: i + 1, isStarted: false });
      await pass(i % 17);
      if (i % 15 === 14) await killLeader();
    }
    expect(await task.result()).toEqual(sent);
    await expect(task.send(1)).rejects.toMatchObject({ code: 'ALREADY_ENDED' });
  });

  test('a message, the waking and the assignment share one entry', async () => {
    const { fleet, pass, entries } = await waitingFleet({ collect });
    const task = await fleet.submit({ type: 'collect' });
    await pass(1_000);
    const before = entries.length;
    await task.send('one');
    await pass(1_000);
    const written = entries.slice(before).map(({ events }) => events.map(({ type }) => type));
    // A task that runs on the leader has its start recorded with its assignment.
    expect(written).toEqual([
      ['task.messaged', 'request.accepted', 'task.woken', 'task.assigned', 'task.started'],
      ['task.saved', 'task.suspended'],
    ]);
  });

  test('with orStart, no message is lost while a task is ending', async () => {
    const { fleet, pass } = await waitingFleet({ once });
    const named = fleet.named('once', 'a name');
    await expect(named.send(0)).rejects.toMatchObject({ code: 'NOT_FOUND' });
    await expect(named.status()).rejects.toMatchObject({ code: 'NOT_FOUND' });
    const sent = Array.from({ length: 20 }, (_, i) => i);
    const receipts = await Promise.all(sent.map((n) => named.send(n, { orStart: { n } })));
    expect(receipts.filter(({ isStarted }) => isStarted)).toHaveLength(1);
    await pass(1_000);
    const { tasks } = await fleet.tasks({ name: 'a name' });
    const inOrder = receipts.map(({ number }, n) => ({ number, n })).sort((a, b) => a.number - b.number);
    expect(tasks).toMatchObject(inOrder.map(({ n }) => ({ status: 'completed', result: n, payload: { n } })));
    expect(await fleet.handle(tasks[0]!.id).outcome()).toMatchObject({ unread: tasks[0]!.unread });
    expect(await named.result()).toBe(inOrder.at(-1)!.n);
  });

  test('a name that always fails blocks no other, and a retry can skip its message', async () => {
    const picky: Waiter = (attempt, task) => {
      if (dataOf(attempt)[0] === 'bad') throw new Error('bad');
      return collect(attempt, task);
    };
    const { fleet, pass } = await waitingFleet({ picky });
    const stuck = fleet.named('picky', 'stuck');
    for (const message of ['bad', 1, 2]) await stuck.send(message, { orStart: null });
    const others = Array.from({ length: 100 }, (_, i) => fleet.named('picky', `${i}`));
    await Promise.all(others.map((each) => each.send('stop', { orStart: null })));
    const { id, status, unread } = await stuck.outcome();
    expect([status, unread]).toEqual(['failed', 3]);
    await pass(5_000);
    expect((await fleet.status()).tasks.byStatus.completed).toBe(others.length);
    await expect(stuck.send(3, { orStart: null })).rejects.toMatchObject({ code: 'CONFLICT' });
    await fleet.retry(id, { skip: true });
    await stuck.send('stop');
    expect(await stuck.result()).toEqual([1, 2, 'stop']);
  });

  test('concurrent messages share a request, and a refusal affects only its own message', async () => {
    const { fleet, events } = await waitingFleet({ collect });
    const named = fleet.named('collect', 'a');
    await Promise.all([named.send(1, { orStart: null }), named.send(2), named.send(3)]);
    expect(events('request.accepted')).toHaveLength(1);
    const settled = await Promise.allSettled([fleet.named('collect', 'nobody').send(0), named.send('stop')]);
    expect(settled).toMatchObject([{ reason: { code: 'NOT_FOUND' } }, { value: { number: 4 } }]);
    expect(await named.result()).toEqual([1, 2, 3, 'stop']);
  });

  test('an idempotency key is scoped to its recipient', async () => {
    const { fleet } = await waitingFleet({ collect });
    const send = (name: string, message: unknown) =>
      fleet.named('collect', name).send(message, { orStart: null, idempotencyKey: 'k' });
    const first = await send('a', { x: 1, y: 2 });
    expect(await send('a', { y: 2, x: 1 })).toEqual(first);
    expect(await send('b', { x: 1, y: 2 })).toMatchObject({ isStarted: true });
    await expect(send('a', 2)).rejects.toMatchObject({ code: 'CONFLICT' });
  });

  test('bad input names its field', async () => {
    const { fleet } = await waitingFleet({ collect });
    const named = fleet.named(defineTask('collect', { payload: z.object({ n: z.number() }) }), 'a');
    const fieldOf = (sent: Promise<unknown>) =>
      sent.then(String, (error: unknown) => (error as ConclaveError).fields[0]?.field);
    expect(await fieldOf(named.send({ type: 'xstate.after' }, { orStart: { n: 1 } }))).toBe('message.type');
    expect(await fieldOf(named.send(1, { orStart: { n: 'one' as never } }))).toBe('orStart.n');
    expect(await fieldOf(named.send(undefined))).toBe('message');
    expect(await fieldOf(named.send(1, { orstart: 1 } as never))).toBe('orstart');
    expect(await fieldOf(fleet.submit({ type: 'collect', name: 'a', maxDelayMs: 5 }))).toBe('maxDelayMs');
    expect(await fieldOf(fleet.submitToEach({ type: 'collect', name: 'a' }))).toBe('name');
    expect(await fieldOf(fleet.schedule('s', { everyMs: 1_000, task: { type: 'collect', name: 'a' } }))).toBe(
      'task.name',
    );
    expect(() => fleet.named('collect', '')).toThrow(/^name must/);
    await expect(named.send('x'.repeat(34_000_000), { orStart: { n: 1 } })).rejects.toMatchObject({
      code: 'TOO_LARGE',
    });
  });

  test('a debounce runs the last task of a burst, and no later than maxDelayMs', async () => {
    const ran: unknown[] = [];
    const { fleet, pass } = await waitingFleet({ index: (_, { payload }) => void ran.push(payload) });
    for (let i = 0; i < 12; i += 1) {
      await fleet.submit({
        type: 'index',
        payload: i,
        name: 'doc',
        replaces: true,
        delayMs: 3_000,
        maxDelayMs: 7_500,
      });
      await pass(1_000);
    }
    await pass(5_000);
    expect(ran).toEqual([7, 11]);
  });

  test('public events name saved values and messages, and do not carry them', async () => {
    const { fleet, pass } = await waitingFleet({ collect });
    const seen: Record<string, unknown> = {};
    fleet.onEvent('task.*', (item, kind) => (seen[kind] = item));
    await pass(100);
    const named = fleet.named('collect', 'a');
    for (const _ of [1, 2]) {
      await named.send({ type: 'hello', text: 'secret' }, { orStart: 'secret' });
      await pass(100);
    }
    expect(seen).toMatchObject({
      'task.submitted': { name: 'a' },
      'task.messaged': { type: 'collect', number: 2, messageType: 'hello' },
      'task.woken': { cause: 'message' },
      'task.saved': { names: ['all'], saved: 1, read: 1, agent: 'ada' },
      'task.suspended': { attempt: 2 },
    });
    expect(JSON.stringify(seen)).not.toContain('secret');
  });
});
