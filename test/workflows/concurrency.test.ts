/** Steps and waits side by side: races, losers, work that is not awaited, I/O outside steps, and changed code. */
import { reasonOfDivergence } from '../simulation/support/divergence.ts';
import { getEventListeners } from 'node:events';
import { describe, expect, test } from 'vitest';
import { z } from 'zod';
import { defineWorkflow, type Handler } from '../../src/index.ts';
import { workflowOf } from '../../src/runtime/agent/workflows/workflow-attempt.ts';
import { DAY, HOUR, MINUTE, lenientStage } from '../simulation/support/workflow-stage.ts';
import { lenient } from '../support/lenient.ts';

describe('a race', () => {
  test('of steps has the same winner on replay, also if the winner is asked for late', async () => {
    const winners: unknown[] = [];
    const simulation = await lenientStage({
      work: async ({ attempt }, { step, sleep }) => {
        const fast = simulation.sleep(attempt === 1 ? 0 : 1_000).then(() => step('fast', () => 'fast'));
        winners.push(
          await Promise.race([step('slow', () => simulation.sleep(500).then(() => 'slow')), fast]),
        );
        await sleep('later', HOUR);
      },
    });
    await simulation.outcome('work');
    expect(winners).toEqual(['fast', 'fast']);
  });

  test.each<[string, Handler]>([
    ['a sleep', (_, { sleep }) => sleep('other', 1_000)],
    ['a message', (_, { receive }) => receive('other')],
    ['a child', (_, { call }) => call('other', { type: 'child' })],
  ])('is won by %s while a step still runs, whose signal is then aborted', async (_name, other) => {
    const signals: AbortSignal[] = [];
    const { fleet, pass } = await lenientStage({
      child: () => 1,
      work: async (task, context) => {
        const endless = context.step('work', ({ signal }) => new Promise(() => signals.push(signal)));
        await Promise.race([endless, other(task, context)]);
      },
    });
    const task = await fleet.submit({ type: 'work' });
    await pass(500);
    await task.send('stop').catch(() => undefined);
    expect(await task.outcome()).toMatchObject({ status: 'completed', attempt: 1 });
    expect(signals.map(({ aborted }) => aborted)).toEqual([true]);
  });

  test.each([
    [59, 'message'],
    [61, 'sleep'],
  ])(
    'of waits that are all due at one waking is won by the earliest, with a message after %i minutes',
    async (minutes, winner) => {
      const { fleet, pass, agentOf, worker } = await lenientStage({
        work: (_, { sleep, receive }) =>
          Promise.race([sleep('limit', HOUR).then(() => 'sleep'), receive('stop')]),
      });
      const task = await fleet.submit({ type: 'work' });
      await pass(100);
      await agentOf('ada').leave();
      await pass(minutes * MINUTE);
      await task.send('message');
      await pass(DAY);
      await worker('bob');
      expect(await task.result()).toBe(winner);
    },
  );

  test("lets its loser run until the handler returns, and then cancels the loser's children", async () => {
    const ran: string[] = [];
    const { outcome, fleet, pass } = await lenientStage({
      child: (_, { sleep }) => sleep('long', DAY),
      work: async (_, { step, sleep, call }) => {
        const loser = sleep('slow', MINUTE)
          .then(() => step('late', () => ran.push('late')))
          .then(() => call('child', { type: 'child' }));
        await Promise.race([loser, step('fast', () => ran.push('fast'))]);
        await sleep('then', HOUR);
      },
    });
    await outcome('work');
    await pass(1_000);
    expect(ran).toEqual(['fast', 'late']);
    expect((await fleet.tasks({ type: 'child' })).tasks.map(({ status }) => status)).toEqual(['cancelled']);
  });
});

describe('receive', () => {
  const talk =
    (withdraws: boolean): Handler =>
    async (_, { receive, sleep }) => {
      const loser = new AbortController();
      await Promise.race([receive('first', { signal: loser.signal }), sleep('limit', 1_000)]);
      if (withdraws) loser.abort();
      return receive('second', { type: ['yes', 'no'] });
    };

  test('that lost a race fails the task before it can swallow a message', async () => {
    const { outcome } = await lenientStage({ work: talk(false) });
    expect((await outcome('work')).error?.message).toMatch(
      /receive first is still open.*timeoutMs.*signal.*promise/,
    );
  });

  test('that is withdrawn consumes nothing, and with several types takes the oldest message', async () => {
    const { fleet, pass } = await lenientStage({ work: talk(true) });
    const task = await fleet.submit({ type: 'work' });
    await pass(MINUTE);
    for (const type of ['other', 'no']) await task.send({ type });
    expect(await task.outcome()).toMatchObject({ result: { type: 'no' }, unread: 1 });
  });

  test("uses the type's messages schema, also on replay", async () => {
    const chat = defineWorkflow('chat', {
      ...lenient,
      messages: z.object({ type: z.literal('say'), at: z.coerce.date() }),
    });
    const { fleet } = await lenientStage([
      chat.handle(async (_, { receive, sleep }) => {
        const { type, at } = await receive('first');
        await sleep('later', 1_000);
        return [type, at.getTime()];
      }),
    ]);
    const task = await fleet.submit({ type: 'chat' });
    for (const message of [{ type: 'shout' }, { type: 'say', at: 5 }]) await task.send(message);
    expect(await task.result()).toEqual(['say', 5]);
  });
});

test('waits that share a signal add one listener to it, and are all withdrawn', async () => {
  const listeners: number[] = [];
  const { outcome } = await lenientStage({
    work: async (_, { sleep }) => {
      const all = new AbortController();
      const naps = Array.from({ length: 20 }, (_, i) => sleep(`nap-${i}`, DAY, { signal: all.signal }));
      listeners.push(getEventListeners(all.signal, 'abort').length);
      await sleep('limit', HOUR);
      all.abort();
      return (await Promise.allSettled(naps)).filter(({ status }) => status === 'rejected').length;
    },
  });
  expect({ result: (await outcome('work')).result, listeners }).toEqual({ result: 20, listeners: [1, 1] });
});

test('a call saves the outcomes of a round before it submits the next', async () => {
  const unread: number[] = [];
  const { outcome } = await lenientStage(
    {
      child: () => 1,
      work: async (_, context) => {
        unread.push(workflowOf(context).messages.length);
        const tasks = Array.from({ length: 1_001 }, () => ({ type: 'child' }));
        return (await context.call('all', tasks)).length;
      },
    },
    { slots: 100 },
  );
  expect({ result: (await outcome('work')).result, unread }).toEqual({
    result: 1_001,
    unread: [0, 1_000, 1],
  });
});

describe('beside a call that nearly reaches the limit of open children', () => {
  const tasks = (length: number, type: string) => Array.from({ length }, () => ({ type }));

  test('another call does not spend a saved value on each of its short rounds', async () => {
    const { outcome } = await lenientStage({
      quick: () => 1,
      work: async (_, context) => {
        const { call, sleep } = context;
        const quick = sleep('first', 1).then(() => call('quick', tasks(5, 'quick')));
        await Promise.race([call('slow', tasks(999, 'unserved')), quick]);
        await sleep('again', 1_000);
        return [...workflowOf(context).saved.keys()].sort();
      },
    });
    expect((await outcome('work')).result).toEqual(['again', 'first', 'quick', 'slow']);
  });

  test('a vote waits for room', async () => {
    const { outcome } = await lenientStage({
      work: async (_, { call, ask, step, sleep }) => {
        const room = new AbortController();
        call('all', tasks(1_000, 'unserved'), { signal: room.signal }).catch(() => undefined);
        await step('later', () => 1);
        const [vote] = await Promise.all([
          ask('vote', { type: 'go', timeoutMs: 30_000 }),
          sleep('limit', 1_000).then(() => room.abort()),
        ]);
        return vote.status;
      },
    });
    expect((await outcome('work', { maxRetries: 0 })).result).toBe('expired');
  });
});

describe('work that is not awaited', () => {
  test('is finished before the task completes, while a loser beside it runs only once', async () => {
    const ran: string[] = [];
    const { outcome } = await lenientStage({
      child: (_, { sleep }) => sleep('work', HOUR).then(() => ran.push('child')),
      work: async (_, { call, step }) => {
        void call('notify', { type: 'child' });
        return Promise.race([
          step('loser', () => new Promise(() => ran.push('loser'))),
          step('winner', () => 'winner'),
        ]);
      },
    });
    expect((await outcome('work')).result).toBe('winner');
    expect(ran).toEqual(['loser', 'child']);
  });

  test('fails the attempt if it fails, also while the test only lets time pass', async () => {
    const simulation = await lenientStage({
      work: (_, { step }) =>
        void step('audit', () => simulation.sleep(100).then(() => Promise.reject(new Error('503')))),
    });
    const task = await simulation.fleet.submit({ type: 'work', maxRetries: 0 });
    await simulation.pass(200);
    expect(await simulation.fleet.task(task.id)).toMatchObject({
      status: 'failed',
      error: { message: '503' },
    });
  });
});

describe('plain I/O beside a wait', () => {
  test.each([30, 2_000])('of %i ms still leads to its step, once', async (ms) => {
    const ran: string[] = [];
    const simulation = await lenientStage({
      work: (_, { step, receive }) =>
        Promise.all([receive('answer'), simulation.sleep(ms).then(() => step('ask', () => ran.push('ask')))]),
    });
    const task = await simulation.fleet.submit({ type: 'work', maxRetries: 0 });
    await simulation.pass(MINUTE);
    expect(ran).toEqual(['ask']);
    await task.send('yes');
    expect(await task.result()).toEqual(['yes', 1]);
  });

  test('that aborts a signal for a timeout still withdraws its wait', async () => {
    const simulation = await lenientStage({
      work: (_, { receive }) => {
        const limit = new AbortController();
        void simulation.sleep(5_000).then(() => limit.abort(new DOMException('too late', 'TimeoutError')));
        return receive('answer', { signal: limit.signal }).catch((error: unknown) => (error as Error).name);
      },
    });
    expect((await simulation.outcome('work', { maxRetries: 0 })).result).toBe('TimeoutError');
  });

  test("still leads to the handler's end", async () => {
    const simulation = await lenientStage({
      work: async (_, { step, sleep }) => {
        const winner = await Promise.race([step('work', () => 'work'), sleep('limit', DAY)]);
        await simulation.sleep(50);
        return winner;
      },
    });
    const from = simulation.world.now;
    expect((await simulation.outcome('work')).result).toBe('work');
    expect(simulation.world.now - from).toBeLessThan(MINUTE);
  });

  test('that the next attempt does not finish fails it with advice', async () => {
    const simulation = await lenientStage({
      work: ({ attempt }, { step, receive }) =>
        Promise.all([
          receive('answer'),
          (attempt === 1 ? simulation.sleep(30) : new Promise(() => undefined)).then(() =>
            step('ask', () => 1),
          ),
        ]),
    });
    expect((await simulation.outcome('work', { maxRetries: 0 })).error?.message).toMatch(
      /step ask after the task had suspended/,
    );
  });
});

test('a suspension aborts the signal, and a wrapper that then throws does not keep the task awake', async () => {
  const reasons: string[] = [];
  const { outcome } = await lenientStage({
    work: (_, { signal, sleep }) =>
      Promise.race([
        sleep('nap', HOUR, { signal }).then(() => 'slept'),
        new Promise((_, reject) =>
          signal.addEventListener('abort', () => {
            reasons.push((signal.reason as Error).name);
            reject(signal.reason as Error);
          }),
        ),
      ]),
  });
  expect(await outcome('work', { maxRetries: 0 })).toMatchObject({ result: 'slept', attempt: 3 });
  expect(reasons).toEqual(['Suspended', 'Suspended']);
});

describe('a deployment', () => {
  /** Runs `before` until it waits for a message, and `after` from then on. */
  const deploy = async (before: Handler, after: Handler) => {
    const { fleet, pass } = await lenientStage({
      price: ({ payload }) => payload,
      stock: ({ payload }) => payload,
      work: async (task, context) => {
        const result = await (isDeployed ? after : before)(task, context);
        await context.receive('go');
        return result;
      },
    });
    let isDeployed = false;
    const task = await fleet.submit({ type: 'work', maxRetries: 0 });
    await pass(MINUTE);
    isDeployed = true;
    await task.send('go');
    return { task, fleet, pass };
  };
  const steps =
    (...groups: string[][]): Handler =>
    async (_, { step }) => {
      const results = [];
      for (const names of groups)
        results.push(...(await Promise.all(names.map((name) => step(name, () => name)))));
      return results.join('');
    };
  const call =
    (...tasks: [string, number][]): Handler =>
    (_, context) =>
      context.call(
        'facts',
        tasks.map(([type, payload]) => ({ type, payload })),
      );

  test.each([
    ['add a step before parallel ones', steps(['a', 'b']), steps(['n'], ['a', 'b']), 'nab'],
    ['remove one of parallel steps', steps(['a', 'b'], ['c']), steps(['b'], ['c']), 'bc'],
    ['put parallel steps in a row', steps(['a', 'b']), steps(['b'], ['a']), 'ba'],
    ['reorder steps in a row', steps(['a'], ['b']), steps(['b'], ['a']), 'ba'],
    ["change a child's payload", call(['price', 1], ['price', 2]), call(['price', 3], ['price', 2]), [1, 2]],
  ])('may %s', async (_name, before, after, result) => {
    expect(await (await deploy(before, after)).task.result()).toEqual(result);
  });

  test.each([
    [
      'reorders the types of a call',
      call(['price', 1], ['stock', 1]),
      call(['stock', 1], ['price', 1]),
      /type stock at position 0/,
    ],
    [
      'reorders the payloads of a call',
      call(['price', 1], ['price', 2]),
      call(['price', 2], ['price', 1]),
      /that it had at position 1/,
    ],
  ])('that %s diverges with advice', async (_name, before, after, advice) => {
    const { task, ...simulation } = await deploy(before, after);
    expect(await reasonOfDivergence(simulation, task)).toMatch(advice);
  });

  test('that removes a wait does not silence later output', async () => {
    let isNew = false;
    const { fleet, pass } = await lenientStage({
      work: async (_, { step, receive, write }) => {
        await step('a', () => write('in a'));
        if (!isNew) await receive('removed');
        write('last');
      },
    });
    const task = await fleet.submit({ type: 'work' });
    await pass(100);
    isNew = true;
    await task.send('wake');
    const pieces: unknown[] = [];
    for await (const piece of task.output()) pieces.push(piece.kind === 'value' ? piece.value : piece.kind);
    expect(pieces).toEqual(['in a', 'last']);
  });
});

describe('input past a limit', () => {
  test('of 15,000 steps at once is refused at the first step too many', async () => {
    let ran = 0;
    const { outcome, report } = await lenientStage({
      work: (_, { step }) =>
        Promise.all(Array.from({ length: 15_000 }, (_, i) => step(`s${i}`, () => (ran += 1)))),
    });
    expect(await outcome('work')).toMatchObject({
      attempt: 1,
      error: { code: 'TOO_LARGE', message: expect.stringContaining('s10000') as string },
    });
    expect({ ran, problems: report().problems }).toEqual({ ran: 10_000, problems: [] });
  });

  test('of 35,000 children is refused before any runs', async () => {
    const { outcome, fleet } = await lenientStage({
      work: (_, { call }) =>
        call(
          'all',
          Array.from({ length: 35_000 }, () => ({ type: 'child' })),
        ),
    });
    expect((await outcome('work')).error?.message).toMatch(/call all has 35000 tasks.*at most 30000/);
    expect((await fleet.tasks({ type: 'child' })).total).toBe(0);
  });
});
