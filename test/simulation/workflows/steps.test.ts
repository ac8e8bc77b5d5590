/** `save`, `step`, `sleep`, `ask` and `receive`. `call` is in steps-call.test.ts. */
import { reasonOfDivergence } from '../support/divergence.ts';
import { describe, expect, test } from 'vitest';
import { z } from 'zod';
import { defineTask, type ConclaveError, type Handler, type TaskContext } from '../../../src/index.ts';
import { DAY, HOUR, MINUTE, lenientStage } from '../support/workflow-stage.ts';

describe('save', () => {
  test('gives later attempts the values, which a manual retry keeps unless it is fresh', async () => {
    const seen: unknown[] = [];
    const { fleet } = await lenientStage({
      work: async ({ attempt }, { save, saved }) => {
        seen.push({ ...saved });
        await save('attempt', attempt);
        throw new Error('again');
      },
    });
    const task = await fleet.submit({ type: 'work', maxRetries: 1 });
    await task.outcome();
    await fleet.retry(task.id, { fresh: true });
    await task.outcome();
    await fleet.retry(task.id);
    await task.outcome();
    expect(seen.slice(0, 5)).toEqual([{}, { attempt: 1 }, {}, { attempt: 3 }, { attempt: 4 }]);
  });

  test('by a stale attempt ends the attempt without reaching a catch block', async () => {
    const ends: unknown[] = [];
    const { fleet, hostOf, worker, pass, sleep } = await lenientStage({
      work: async ({ attempt }, { save, step }) => {
        if (attempt > 1) return sleep(MINUTE);
        await sleep(1_000);
        ends.push(await save('late', 1).catch((error: unknown) => (error as ConclaveError).code));
        return step('next', () => ends.push('ran'));
      },
    });
    const task = await fleet.submit({ type: 'work' });
    await task.assigned();
    await pass(500);
    hostOf('ada').pause();
    await worker('bob');
    await pass(40_000);
    hostOf('ada').resume();
    expect(await task.outcome()).toMatchObject({ status: 'completed', agent: 'bob' });
    expect(ends).toEqual([]);
    expect((await fleet.workflow(task.id)).saved).toEqual([]);
  });
});

describe('step', () => {
  test('returns the value as stored, keeps its key, and runs again only if it threw', async () => {
    const keys: string[] = [];
    const results: unknown[] = [];
    const { retriedOutcome } = await lenientStage({
      work: async ({ attempt }, { step }) => {
        results.push(
          await step('first', () => ({ at: new Date(0), none: undefined, set: new Set([keys.length]) })),
        );
        await step('second', ({ key }) => {
          keys.push(key);
          if (attempt === 1) throw new Error('once');
        });
      },
    });
    const { id, attempt } = await retriedOutcome('work');
    const stored = { at: '1970-01-01T00:00:00.000Z', set: [0] };
    expect({ attempt, keys, results }).toStrictEqual({
      attempt: 2,
      keys: [`${id}/second`, `${id}/second`],
      results: [stored, stored],
    });
  });

  test('may be tried again under its name after it threw', async () => {
    const { outcome } = await lenientStage({
      work: (_, { step }) => step('a', () => Promise.reject(new Error('no'))).catch(() => step('a', () => 2)),
    });
    expect(await outcome('work')).toMatchObject({ result: 2, attempt: 1 });
  });

  test('does not run beyond the limit of saved values', async () => {
    let ran = 0;
    const { outcome } = await lenientStage({
      work: async (_, { step }) => {
        await Promise.all(Array.from({ length: 10_000 }, (_, i) => step(`s${i}`, () => (ran += 1))));
        await step('one more', () => (ran += 1));
      },
    });
    expect((await outcome('work')).error?.code).toBe('TOO_LARGE');
    expect(ran).toBe(10_000);
  });

  test('costs one write, proportional to its value, and no new assignment', async () => {
    const { outcome, world } = await lenientStage({
      work: async ({ payload }, { step }) => {
        for (let i = 0; i < (payload as number); i += 1) await step(`step-${i}`, () => 'x'.repeat(100));
      },
    });
    const ledger = world.ledger('default');
    const cost = async (steps: number) => {
      const [entries, bytes] = [ledger.last, ledger.bytes];
      expect(await outcome('work', { payload: steps })).toMatchObject({ status: 'completed', attempt: 1 });
      return { entries: ledger.last - entries, bytes: ledger.bytes - bytes };
    };
    const [few, many] = [await cost(50), await cost(500)];
    expect(many.entries).toBeLessThanOrEqual(504);
    expect(many.bytes).toBeLessThan(11 * few.bytes);
  });

  test('shares writes with steps beside it and with other tasks', async () => {
    const { fleet, world } = await lenientStage(
      { work: (_, { step }) => Promise.all(Array.from({ length: 20 }, (_, i) => step(`s${i}`, () => i))) },
      { slots: 50 },
    );
    const before = world.ledger('default').last;
    const tasks = await fleet.submitMany(Array.from({ length: 50 }, () => ({ type: 'work' })));
    for (const task of tasks) expect(await task.result()).toHaveLength(20);
    expect(world.ledger('default').last - before).toBeLessThan(15);
  });

  test('that runs beside a wait is finished and saved first, with the steps that follow it', async () => {
    const ran: string[] = [];
    const simulation = await lenientStage({
      work: async (_, { step, sleep }) => {
        const slow = (name: string) => step(name, () => simulation.sleep(5_000).then(() => ran.push(name)));
        await Promise.all([sleep('pause', HOUR), slow('a').then(() => slow('b'))]);
      },
    });
    expect(await simulation.outcome('work')).toMatchObject({ status: 'completed', attempt: 2 });
    expect(ran).toEqual(['a', 'b']);
  });

  test('that runs beside a throwing step is saved, unless it takes too long', async () => {
    const ran: string[] = [];
    const simulation = await lenientStage({
      work: ({ attempt }, { step }) =>
        Promise.all([
          step('slow', () => simulation.sleep(3_000).then(() => ran.push('slow'))),
          step('hangs', () => (attempt === 1 ? new Promise(() => undefined) : null)),
          step('throws', () => (attempt === 1 ? Promise.reject(new Error('no')) : null)),
        ]),
    });
    expect(await simulation.retriedOutcome('work')).toMatchObject({ status: 'completed', attempt: 2 });
    expect(ran).toEqual(['slow']);
  });

  test('matches by name across deployments', async () => {
    const ran: string[] = [];
    const version =
      (...names: string[]): Handler =>
      async (_, { step, receive }) => {
        for (const name of names) await step(name, () => ran.push(name));
        return receive('go');
      };
    const { fleet, agentOf, worker, pass } = await lenientStage({ work: version('kept', 'removed') });
    const task = await fleet.submit({ type: 'work', maxRetries: 0 });
    await pass(100);
    await agentOf('ada').leave();
    const wrong = await worker('bob', { work: (_, { sleep }) => sleep('kept', 1).catch(() => 'caught') });
    await task.send('done');
    expect(await reasonOfDivergence({ fleet, pass }, task)).toMatch(
      /kept was saved by step, and is now used for sleep/,
    );
    await wrong.leave();
    await worker('eve', { work: version('added', 'kept') });
    expect(await task.result()).toBe('done');
    expect(ran).toEqual(['kept', 'removed', 'added']);
  });

  test('continues on another agent when its own leaves', async () => {
    const ran: number[] = [];
    const simulation = await lenientStage({
      work: async (_, { step }) => {
        for (let i = 0; i < 30; i += 1)
          await step(`s${i}`, () => simulation.sleep(1_000).then(() => ran.push(i)));
      },
    });
    const task = await simulation.fleet.submit({ type: 'work', maxRetries: 0 });
    await task.assigned();
    await simulation.pass(1_500);
    await simulation.worker('bob');
    await simulation.agentOf('ada').leave();
    expect(await task.outcome()).toMatchObject({ status: 'completed', agent: 'bob' });
    expect(ran).toEqual(Array.from({ length: 30 }, (_, i) => i));
  });
});

const waits = {
  sleep: ({ sleep }: TaskContext) => sleep('wait', 1_000),
  receive: ({ receive }: TaskContext) => receive('wait', { timeoutMs: 1_000 }),
  call: ({ call }: TaskContext) => call('wait', { type: 'child' }),
  ask: ({ ask }: TaskContext) => ask('wait', { type: 'may', people: ['alice'], timeoutMs: 1_000 }),
};

test.each(Object.entries(waits))(
  '%s frees the only slot, and runs no catch or finally',
  async (_name, wait) => {
    const seen: string[] = [];
    const work: Handler = async ({ attempt }, context) => {
      try {
        await wait(context);
      } catch {
        seen.push(`catch ${attempt}`);
      } finally {
        seen.push(`finally ${attempt}`);
      }
    };
    const { outcome } = await lenientStage({ work, child: () => 1 }, { slots: 1 });
    expect(await outcome('work', { maxRetries: 0 })).toMatchObject({ status: 'completed' });
    expect(seen).toEqual(['finally 2']);
  },
);

const mistakes: Record<string, readonly [RegExp, (context: TaskContext) => Promise<unknown>]> = {
  'a repeated name': [
    /name a is used twice/,
    ({ step }) => step('a', () => 1).then(() => step('a', () => 2)),
  ],
  'a wait inside a step': [
    /sleep b is called inside step a/,
    ({ step, sleep }) => step('a', () => sleep('b', 1)),
  ],
  'a wait late inside a step': [
    /receive c is called inside step a/,
    ({ step, receive, save }) => step('a', () => save('b', 1).then(() => receive('c'))),
  ],
};

test.each(Object.entries(mistakes))(
  '%s fails the task with advice, even if caught',
  async (_name, [advice, run]) => {
    const { fleet } = await lenientStage({ work: (_, context) => run(context).catch(() => 'caught') });
    const task = await fleet.submit({ type: 'work', delayMs: 100 });
    await task.send('ready');
    const { status, attempt, error } = await task.outcome();
    expect({ status, attempt, code: error?.code }).toEqual({ status: 'failed', attempt: 1, code: 'INVALID' });
    expect(error?.message).toMatch(advice);
    expect((await fleet.tasks({ type: 'child' })).tasks).toEqual([]);
  },
);

test('bad arguments throw INVALID and name the field', async () => {
  const any = (value: unknown) => value as never;
  const { outcome } = await lenientStage({
    work: async (_, { step, sleep, receive, ask, call, save }) => {
      const fields: unknown[] = [];
      for (const run of [
        () => step('', () => 1),
        () => step('a', any(1)),
        () => step('b', () => 1, { retries: -1 }),
        () => save(any(1), 1),
        () => sleep('c', any('1s')),
        () => receive('d', any({ timeout: 1 })),
        () => ask('e', any({ type: 'may', people: 'alice' })),
        () => call('f', [{ type: 'ok' }, any({ type: 'child', priority: 11 })]),
        () => call('g', any(defineTask('child'))),
      ])
        fields.push(await run().catch((error: unknown) => (error as ConclaveError).fields[0]?.field));
      return fields;
    },
  });
  expect((await outcome('work')).result).toEqual([
    ...['name', 'fn', 'retries', 'name', 'ms', 'timeout'],
    ...['proposal.people', 'tasks.1.priority', 'task'],
  ]);
});

test('the members work through a copy, a proxy or an object that inherits from the context', async () => {
  const inner: Handler = async (_, { step, sleep, saved }) => {
    await step('a', () => 1);
    await sleep('b', 1_000);
    return saved;
  };
  const { outcome } = await lenientStage({
    copy: (task, context) => inner(task, { ...context }),
    proxy: (task, context) => inner(task, new Proxy(context, {})),
    heir: (task, context) => inner(task, Object.create(context) as TaskContext),
  });
  for (const type of ['copy', 'proxy', 'heir']) expect((await outcome(type)).result).toEqual({ a: 1 });
});

test('output is silent during replay, and a reader follows it across days', async () => {
  const { fleet, world } = await lenientStage({
    work: async ({ attempt }, { step, sleep, write }) => {
      write('top');
      await step('a', () => write('in a'));
      write('after a');
      await sleep('night', DAY);
      write('morning');
      await step('b', () => write('in b'));
      write('after b');
      if (attempt === 2) throw new Error('once');
    },
  });
  const task = await fleet.submit({ type: 'work' });
  const pieces: unknown[] = [];
  for await (const piece of task.output()) pieces.push(piece.kind === 'value' ? piece.value : piece.kind);
  expect(pieces).toEqual(['top', 'in a', 'after a', 'morning', 'in b', 'after b', 'restart', 'after b']);
  expect(world.now).toBeLessThan(DAY + MINUTE);
});

test('sleep counts from its first call, and messages do not wake it', async () => {
  const { fleet, world, pass } = await lenientStage({ work: (_, { sleep }) => sleep('nap', DAY) });
  const from = world.now;
  const task = await fleet.submit({ type: 'work' });
  await pass(HOUR);
  await task.send('hello');
  expect(await task.outcome()).toMatchObject({ status: 'completed', attempt: 2, unread: 1 });
  expect(world.now - from - DAY).toSatisfy((lateMs: number) => lateMs >= 0 && lateMs < 100);
});

test('ask returns the decision, and opens one vote', async () => {
  const { fleet, pass } = await lenientStage({
    work: async (_, { ask, sleep }) => {
      const answer = await ask('may', { type: 'isolate', data: { host: 7 }, people: ['alice'] });
      await sleep('after', 101);
      return answer;
    },
  });
  const task = await fleet.submit({ type: 'work' });
  await pass(HOUR);
  const [{ id } = { id: '' }] = (await fleet.proposals()).proposals;
  await fleet.vote({ proposal: id, person: 'alice', decision: 'approve' });
  const ballots = [{ voter: 'alice', isPerson: true, decision: 'approve', reason: null }];
  expect(await task.result()).toEqual({ id, status: 'approved', approved: true, ballots });
  expect((await fleet.proposals()).proposals).toHaveLength(1);
});

describe('receive', () => {
  test('takes the oldest message of its type, while other types neither wake it nor get lost', async () => {
    const { fleet, pass } = await lenientStage({
      work: async (_, { receive }) => [
        await receive('a', { type: 'wanted' }),
        await receive('b'),
        await receive('c', { type: 'other' }),
      ],
    });
    const task = await fleet.submit({ type: 'work' });
    await pass(100);
    for (const n of [1, 2, 3]) await task.send({ type: 'other', n });
    await pass(100);
    await task.send({ type: 'wanted' });
    expect(await task.outcome()).toMatchObject({
      result: [{ type: 'wanted' }, { n: 1 }, { n: 2 }],
      attempt: 2,
      unread: 1,
    });
  });

  test.each([
    ['before', 59, 'message'],
    ['after', 61, null],
  ])(
    'uses ledger time for a message stored %s its timeout, however late an agent runs',
    async (_name, minutes, result) => {
      const tasks: Record<string, Handler> = { work: (_, { receive }) => receive('a', { timeoutMs: HOUR }) };
      const { fleet, pass, agentOf, worker } = await lenientStage(tasks);
      const task = await fleet.submit({ type: 'work' });
      await pass(100);
      await agentOf('ada').leave();
      await pass(minutes * MINUTE);
      await task.send('message');
      await pass(DAY);
      await worker('bob');
      expect(await task.result()).toBe(result);
    },
  );

  test('leaves a message unread until its effect is saved, so that a retry can skip it', async () => {
    const schema = z.object({ n: z.number() });
    const { fleet } = await lenientStage({
      work: async (_, { receive, step }) => {
        const numbers: number[] = [];
        for (const i of [1, 2]) {
          const { n } = schema.parse(await receive(`message-${i}`));
          numbers.push(await step(`step-${i}`, () => n));
        }
        return numbers;
      },
    });
    const task = await fleet.submit({ type: 'work', maxRetries: 1, delayMs: 100 });
    for (const n of [1, 'bad', 3]) await task.send({ n });
    expect(await task.outcome()).toMatchObject({ status: 'failed', error: { name: 'ZodError' }, unread: 2 });
    await fleet.retry(task.id, { skip: true });
    expect(await task.result()).toEqual([1, 3]);
  });

  test('keeps messages of the largest size, which later attempts fetch in pages', async () => {
    const large = (i: number) => String(i).repeat(262_142);
    const { fleet, pass } = await lenientStage({
      work: async (_, { receive, sleep }) => {
        const messages: unknown[] = [];
        for (let i = 0; i < 5; i += 1) messages.push(await receive(`m${i}`));
        await sleep('pause', 101);
        return messages.map((each, i) => each === large(i));
      },
    });
    const task = await fleet.submit({ type: 'work' });
    for (let i = 0; i < 5; i += 1) await Promise.all([task.send(large(i)), pass(100)]);
    expect(await task.result()).toEqual(Array(5).fill(true));
  });
});
