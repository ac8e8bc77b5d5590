/** A full fleet always makes progress, stays bounded, computes each step once, and says that it is full. */
import { describe, expect, test } from 'vitest';
import { defineActor, defineTask, defineWorkflow, type Handler } from '../../../src/index.ts';
import { simulateFleet } from '../../../src/simulation/index.ts';
import { DAY, HOUR, MINUTE, stage, type StageOptions } from '../support/workflow-stage.ts';
import { read, remaining } from '../support/output.ts';
import { seedsOf } from '../../support/sample.ts';

const keptBytesMax = 1_200_000;
const settings = { keptBytesMax, coldAfterMs: 0, entryBytesMax: 100_000, payloadBytesMax: 50_000 };
/** Seventy of these fill the fleet. */
const large = 'x'.repeat(17_000);
const list = (length: number, type: string) => Array.from({ length }, () => ({ type, maxRetries: 0 }));
const silent = { debug() {}, info() {}, warn() {}, error() {} };

type Context = Parameters<Handler>[1];

/** Counts how often each step was computed. */
function stepCounter() {
  const runs = new Map<string, number>();
  const grow = ({ step }: Context, name: string) =>
    step(name, ({ key }) => {
      runs.set(key, (runs.get(key) ?? 0) + 1);
      return large;
    });
  return { runs, grow, repeated: () => [...runs].filter(([, count]) => count > 1) };
}

/** Workflows that can end by themselves, and together need several times what the fleet has. */
function workloads(grow: ReturnType<typeof stepCounter>['grow']) {
  const pausing =
    (ms: number): Handler =>
    async (_, context) => {
      for (let i = 0; i < 4; i += 1) {
        await grow(context, `think-${i}`);
        await context.sleep(`pause-${i}`, ms);
      }
    };
  return {
    shortPauses: pausing(MINUTE),
    longPauses: pausing(3 * HOUR),
    timeouts: async (_, context) => {
      for (let i = 0; i < 4; i += 1) {
        await grow(context, `think-${i}`);
        await context.receive(`veto-${i}`, { timeoutMs: 10 * MINUTE });
      }
    },
    parallel: async (_, context) => {
      await grow(context, 'plan');
      await context.sleep('pause', MINUTE);
      await Promise.all(['a', 'b', 'c', 'd'].map((name) => grow(context, name)));
      await context.sleep('rest', MINUTE);
    },
    family: async (_, context) => {
      await grow(context, 'plan');
      await context.call('children', list(2, 'child'));
      await grow(context, 'sum');
    },
    child: async (_, context) => {
      await grow(context, 'a');
      await context.sleep('pause', MINUTE);
      await grow(context, 'b');
    },
  } satisfies Record<string, Handler>;
}

/** Tasks that never end within the test. */
const obstacles = {
  sleeps: (_, { sleep }) => sleep('year', 300 * DAY),
  receives: (_, { receive }) => receive('verdict'),
  asks: (_, { ask }) => ask('may', { type: 'go', people: ['alice'], timeoutMs: 300 * DAY }),
  awaitsSleeper: (_, { call }) => call('child', { type: 'sleeps' }),
  awaitsAgent: (_, { call }) => call('child', { type: 'unhandled' }),
  polls: async (_, { sleep }) => {
    for (let i = 0; i < 900; i += 1) await sleep(`poll-${i}`, DAY);
  },
  // It takes the first turn at the reserve.
  growsThenWaits: async (_, { sleep, step, receive }) => {
    await sleep('until-full', 90_000);
    await step('draft', () => large);
    await receive('verdict');
  },
} satisfies Record<string, Handler>;

async function fullStage(tasks: Record<string, Handler>, options: StageOptions = {}) {
  const staged = await stage(tasks, { slots: 8, settings, ...options });
  const used = async (): Promise<number> => (await staged.fleet.status()).capacity!.limits[0]!.used;
  const count = async (type: string, status: 'open' | 'completed'): Promise<number> =>
    (await staged.fleet.tasks({ type, status })).total;
  /** Passes time until no task of the type is open, and returns the most that the fleet used. */
  const drain = async (type: string, stepMs: number, stepsMax: number): Promise<number> => {
    let peak = 0;
    for (let i = 0; i < stepsMax && (await count(type, 'open')) > 0; i += 1) {
      await staged.pass(stepMs);
      peak = Math.max(peak, await used());
    }
    expect(await count(type, 'open')).toBe(0);
    expect((await staged.fleet.tasks({ status: 'failed' })).total).toBe(0);
    expect(staged.report().problems).toEqual([]);
    return peak;
  };
  return { ...staged, used, count, drain };
}

describe('a full fleet drains', () => {
  /** Half the size, so that half as many workflows need several times what it has. */
  const half = {
    ...settings,
    keptBytesMax: keptBytesMax / 2,
    entryBytesMax: 50_000,
    payloadBytesMax: 25_000,
  };

  test.each([
    ['shortPauses', MINUTE, 30],
    ['longPauses', 3 * HOUR, 30],
    ['timeouts', 10 * MINUTE, 30],
    ['parallel', MINUTE, 60],
    ['family', MINUTE, 60],
  ])(
    '%s end beside older tasks in every kind of wait, and no step runs twice',
    async (type, stepMs, steps) => {
      const { grow, repeated } = stepCounter();
      const { fleet, pass, drain, worker } = await fullStage(
        { ...workloads(grow), ...obstacles },
        { settings: half },
      );
      await worker('bob');
      await fleet.submitMany(Object.keys(obstacles).map((each) => ({ type: each })));
      await pass(1_000);
      await fleet.submitMany(list(24, type));
      const peak = await drain(type, stepMs, steps);
      expect(peak).toBeGreaterThan(half.keptBytesMax);
      expect(peak).toBeLessThan(1.8 * half.keptBytesMax);
      expect(repeated()).toEqual([]);
    },
  );

  test.each(seedsOf({ large: 3, small: 1 }))(
    'a mixture of all workloads ends although agents and leaders die (seed %i)',
    async (seed) => {
      const { grow } = stepCounter();
      const staged = await fullStage({ ...workloads(grow), ...obstacles }, { seed, settings: half });
      const { fleet, pass, drain, worker, hostOf, joinFleet } = staged;
      await joinFleet({ id: 'standby', settings: half });
      const types = ['shortPauses', 'timeouts', 'parallel', 'family'];
      const mixed = Array.from({ length: 32 }, (_, i) => ({
        type: types[(i * seed + (i >> 2)) % types.length]!,
      }));
      await fleet.submitMany([...Object.keys(obstacles).map((type) => ({ type })), ...mixed]);
      await pass(seed * MINUTE);
      hostOf('ada').crash();
      await worker('ada');
      await pass(MINUTE);
      hostOf('leader').crash();
      await joinFleet({ id: 'leader', settings: half });
      for (const type of types) await drain(type, 10 * MINUTE, 60);
    },
  );

  test('parents that fill tasksMax end beside older tasks that wait', async () => {
    const { fleet, pass, drain } = await fullStage(
      {
        ...obstacles,
        parent: (_, { call }) => call('children', list(5, 'leaf')),
        leaf: (_, { sleep }) => sleep('pause', 1_000),
      },
      { settings: { tasksMax: 60, endedTasksMax: 10 } },
    );
    await fleet.submitMany(Object.keys(obstacles).map((type) => ({ type })));
    await pass(1_000);
    await fleet.submitMany(list(50, 'parent'));
    await drain('parent', MINUTE, 30);
  });

  test('workflows that fill the fleet get their replies, save more, and end', async () => {
    const { grow, repeated } = stepCounter();
    const { fleet, pass, drain, used } = await fullStage({
      review: async (_, context) => {
        await grow(context, 'draft');
        await context.receive('verdict');
        await grow(context, 'final');
      },
    });
    const tasks = await fleet.submitMany(list(100, 'review'));
    await pass(DAY);
    expect(await used()).toBeGreaterThan(keptBytesMax);
    await Promise.all(tasks.map((task) => task.send({ ok: true })));
    await drain('review', MINUTE, 10);
    expect(repeated()).toEqual([]);
  });
});

describe('access to the reserve', () => {
  test('passes to another task when its holder waits for a reply that never comes', async () => {
    const { fleet, pass, count, used } = await fullStage({
      review: async ({ payload }, { save, receive }) => {
        await save('draft', large);
        await receive('verdict');
        await save('final', large);
        if (payload !== 'stuck') return;
        for (let i = 0; i < 14; i += 1) await save(`annex-${i}`, large);
        await receive('appeal');
      },
    });
    const [stuck, other] = await fleet.submitMany([
      { type: 'review', payload: 'stuck' },
      ...list(90, 'review'),
    ]);
    await pass(HOUR);
    await stuck!.send('yes');
    await pass(10_000);
    expect(await used()).toBeGreaterThan(keptBytesMax);
    await other!.send('yes');
    await pass(MINUTE);
    expect(await count('review', 'completed')).toBe(1);
  });
});

describe('a fleet whose reserve is used up by a workflow that waits', () => {
  async function exhausted() {
    const effects: string[] = [];
    const wallet = defineActor('wallet', {
      state: () => ({ notes: [] as string[] }),
      methods: { refund: ({ state }) => void state.notes.push(large) },
    });
    const order = defineWorkflow('order').handle(async (_, { step, receive, request, call }) => {
      await step('charge', () => void effects.push('charge'));
      try {
        await receive('go');
      } catch (error) {
        await request('refund', { type: wallet, name: 'alice' }, { type: 'refund' });
        await call('notify', { type: 'notice' });
        throw error;
      }
      await step('label', () => (effects.push('label'), large));
      await request('bonus', { type: wallet, name: 'bob' }, { type: 'refund' });
      await step('ship', () => void effects.push('ship'));
    });
    const hoarder = defineWorkflow('hoarder').handle(async (_, { step, receive }) => {
      await receive('go');
      for (let i = 0; i < 130; i += 1) await step(`draft-${i}`, () => large);
      await receive('bye');
    });
    const notice = defineWorkflow('notice').handle((_, { step }) =>
      step('send', () => (effects.push('notice'), large)),
    );
    const ping = defineTask('ping').handle(() => 'pong');
    const staged = await fullStage([order, hoarder, notice, ping, wallet.handle()] as never);
    const [oldest, greedy, younger, newRun, plain] = await staged.fleet.submitMany([
      { type: 'order' },
      { type: 'hoarder' },
      { type: 'order' },
      { type: 'notice', delayMs: HOUR },
      { type: 'ping', delayMs: HOUR },
    ]);
    await staged.pass(MINUTE);
    await greedy!.send('go');
    await staged.pass(MINUTE);
    await younger!.send('go');
    await staged.pass(HOUR);
    expect(await staged.used()).toBeGreaterThan(1.75 * keptBytesMax);
    expect(effects.splice(0)).toEqual(['charge', 'charge', 'label']);
    return { ...staged, effects, oldest: oldest!, younger: younger!, newRun: newRun!, plain: plain! };
  }

  test('starts a plain task, but no new run while another waits for memory', async () => {
    const { fleet, newRun, plain } = await exhausted();
    expect(await fleet.task(newRun.id)).toMatchObject({ status: 'pending', attempt: 0 });
    expect((await fleet.explain(newRun.id)).wait).toMatchObject({ code: 'capacity' });
    expect((await fleet.task(plain.id)).status).toBe('completed');
  });

  test('lets the oldest run go on, with the new actor that it calls', async () => {
    const { oldest, pass, effects } = await exhausted();
    await oldest.send('go');
    await pass(MINUTE);
    expect(effects.slice(0, 2)).toEqual(['label', 'ship']);
  });

  test('runs a cleanup, with its new actor and its child', async () => {
    const { fleet, oldest, pass, effects } = await exhausted();
    await oldest.cancel();
    await pass(MINUTE);
    expect(effects).toEqual(['notice']);
    expect((await fleet.task(oldest.id)).status).toBe('cancelled');
  });

  test('ends the cleanup of a run that waits for memory', async () => {
    const { fleet, younger, pass } = await exhausted();
    await younger.cancel();
    await pass(MINUTE);
    expect((await fleet.task(younger.id)).status).toBe('cancelled');
  });
});

describe('a result that cannot be stored yet', () => {
  /** A fleet that waiting tasks have filled, and one task whose two results are held. */
  async function holding(options: StageOptions = {}) {
    const counter = stepCounter();
    const staged = await fullStage(
      {
        filler: async (_, { save, receive }) => {
          await save('draft', large);
          await receive('bye');
        },
        // It takes a turn, and keeps it.
        hoarder: async ({ payload }, { sleep, save, receive }) => {
          await sleep('until-full', MINUTE);
          for (let i = 0; i < Number(payload); i += 1) await save(`draft-${i}`, large);
          await receive('bye');
        },
        order: async (_, context) =>
          (await Promise.all(['a', 'b'].map((name) => counter.grow(context, name)))).length,
        ping: () => 'pong',
        writer: (_, { step, write }) => step('answer', () => (write('token'), large)),
      },
      { slots: 1, ...options },
    );
    const { fleet, pass } = staged;
    const tasks = await fleet.submitMany([
      { type: 'hoarder', payload: 50 },
      // It is older than the order, so a new leader gives it its first turn.
      { type: 'hoarder', payload: 1 },
      ...list(78, 'filler'),
      { type: 'order', delayMs: HOUR, maxRetries: 0 },
      { type: 'ping', delayMs: 2 * HOUR },
      { type: 'writer', delayMs: HOUR + 50_000 },
    ]);
    const [fillers, [order, ping, writer]] = [tasks.slice(0, 80), tasks.slice(80)];
    await pass(HOUR + MINUTE);
    const freeCapacity = () => Promise.all(fillers.map((task) => task.cancel()));
    return { ...staged, ...counter, order: order!, ping: ping!, writer: writer!, freeCapacity };
  }

  test('is held for a month without a slot or another attempt, also across a change of leader', async () => {
    const { fleet, pass, order, ping, freeCapacity, runs, joinFleet, hostOf } = await holding();
    expect(await ping.result()).toBe('pong');
    await joinFleet({ id: 'standby', settings });
    hostOf('leader').crash();
    await joinFleet({ id: 'leader', settings });
    await pass(30 * DAY);
    expect(await fleet.task(order.id)).toMatchObject({ status: 'scheduled', attempt: 1 });
    expect((await fleet.explain(order.id)).text).toMatch(/waits for room.*ada holds the results/);
    await freeCapacity();
    expect(await order.result()).toBe(2);
    expect([...runs.values()]).toEqual([1, 1]);
  });

  test('keeps the output of its step', async () => {
    const { writer, freeCapacity, pass } = await holding();
    const live = read(writer);
    await pass(5_000);
    await freeCapacity();
    expect(await writer.outcome()).toMatchObject({ status: 'completed', attempt: 2 });
    for (const pieces of [await live, await read(writer)])
      expect(remaining(pieces)).toMatchObject([{ attempt: 1, value: 'token' }]);
  });

  test('is computed again if its agent has gone', async () => {
    const { order, freeCapacity, runs, hostOf, worker } = await holding();
    hostOf('ada').crash();
    await worker('bob');
    await freeCapacity();
    expect(await order.result()).toBe(2);
    expect([...runs.values()]).toEqual([2, 2]);
  });

  test('does not keep its task from being cancelled', async () => {
    const { fleet, order, freeCapacity, pass } = await holding();
    await order.cancel();
    expect((await order.outcome()).status).toBe('cancelled');
    await freeCapacity();
    await pass(MINUTE);
    expect(await fleet.status()).toMatchObject({ health: 'healthy', capacity: { waiting: 0 } });
  });
});

describe('before anything is refused', () => {
  const keeper: Handler = async (_, { save, receive }) => {
    await save('draft', large);
    await receive('bye');
  };

  test('the fleet is degraded, and drops its results, and last its failures, which it reports', async () => {
    const { fleet, pass, count, outcome } = await fullStage({
      keeper,
      echo: () => large,
      broken: () => Promise.reject(new Error('broken')),
    });
    await pass(2 * MINUTE);
    const failed = await outcome('broken', { maxRetries: 0, payload: large });
    for (let i = 0; i < 15; i += 1) await outcome('echo');
    let [health, refusal]: [string, unknown] = ['healthy', null];
    while (refusal === null) {
      ({ health } = await fleet.status());
      await fleet.submit({ type: 'keeper' }).catch((error: unknown) => (refusal = error));
      await pass(200);
      if ((await count('echo', 'completed')) > 1) expect(await count('broken', 'failed')).toBe(1);
    }
    expect([health, refusal]).toMatchObject(['degraded', { code: 'LIMIT_REACHED' }]);
    expect((await fleet.status()).reasons).toEqual([
      expect.stringMatching(/^1 failed task /),
      expect.stringMatching(/is full: it uses 10\d % of keptBytesMax/),
    ]);
    expect(await count('echo', 'completed')).toBe(0);
    await expect(fleet.task(failed.id)).rejects.toMatchObject({ code: 'NOT_FOUND' });
  });

  test('results are dropped to make room for new tasks at tasksMax', async () => {
    const { fleet, outcome } = await fullStage(
      { echo: () => 1 },
      { settings: { tasksMax: 50, endedTasksMax: 40 } },
    );
    for (let i = 0; i < 30; i += 1) await outcome('echo');
    expect(await fleet.submitMany(list(45, 'unhandled'))).toHaveLength(45);
    expect((await fleet.status()).reasons).toContainEqual(expect.stringContaining('90 % of tasksMax'));
  });

  test('a keptBytesMax that cannot fit into a snapshot is lowered with a warning', async () => {
    const { joinFleet, connectFleet } = simulateFleet({ seed: 1 });
    const warnings: string[] = [];
    const log = { ...silent, warn: (_: unknown, text: string) => void warnings.push(text) };
    await joinFleet({ id: 'ada', log, settings: { keptBytesMax: 512 * 2 ** 20 } });
    expect(warnings).toEqual([
      expect.stringMatching(/keptBytesMax is lowered from 536870912 to 201326592.*snapshot/),
    ]);
    const { capacity } = await (await connectFleet()).status();
    expect(capacity?.limits[0]).toMatchObject({ setting: 'keptBytesMax', max: 201_326_592 });
  });

  test('a state that outgrows a snapshot is named as the cause', async () => {
    const { fleet, pass } = await stage({}, { snapshotBytesMax: 50_000, settings: { snapshotEntries: 3 } });
    for (let i = 0; i < 6; i += 1) await fleet.submit({ type: 'job', payload: large, delayMs: DAY });
    await pass(MINUTE);
    expect((await fleet.status()).reasons).toEqual([
      expect.stringMatching(/To fix: let open tasks end.*too large for a snapshot.*the limit is 50000/),
    ]);
  });
});
