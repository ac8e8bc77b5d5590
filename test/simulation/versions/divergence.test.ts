/** Tasks that cannot follow their code: how they wait, who is offered them, and how they end. */
import { describe, expect, test } from 'vitest';
import { PACED_OFFERS_PER_S } from '../../../src/domain/placement/order/offers.ts';
import { ConclaveError, defineActor, defineTask, defineWorkflow } from '../../../src/index.ts';
import { markDivergence } from '../../../src/runtime/agent/attempts/divergence.ts';
import { deployedFleet } from '../support/deployed-fleet.ts';
import { foreignAgent } from '../support/foreign-agent.ts';
import { HOUR, MINUTE, SECOND } from '../support/waiters.ts';
import { lenient } from '../../support/lenient.ts';

const place = { expected: { kind: 'step', name: 'reserve' }, instead: { kind: 'step', name: 'audit' } };
const refusal = () => markDivergence(new ConclaveError('CONFLICT', 'the code has changed'), place);
const never = () => new Promise(() => undefined);

/** `count` tasks have run a step and wait for a message, and the agent that ran them has left. */
async function begun({ count = 1, settings = {}, submit = {}, cleanupMs, undo = () => null } = {}) {
  const simulation = await deployedFleet(settings);
  const { fleet, deploy, pass, events } = simulation;
  const effects = [];
  const good = (version = 1) => [
    defineWorkflow('work', { ...lenient, version, cleanupMs }).handle(async (_, { step, receive }) => {
      await step('reserve', () => void effects.push('reserve'));
      try {
        await receive('go', { type: 'go' });
        return (await receive('more', { type: 'more', timeoutMs: HOUR })) ?? 'timed out';
      } catch (error) {
        await step('undo', () => (effects.push('undo'), undo()));
        throw error;
      }
    }),
  ];
  const bad = (version = 1, before = () => Promise.resolve()) => [
    defineTask('work', { version }).handle(async () => {
      await before();
      throw refusal();
    }),
  ];
  const first = await deploy('first', good());
  const tasks = await Promise.all(
    Array.from({ length: count }, () => fleet.submit({ type: 'work', maxRetries: 0, ...submit })),
  );
  await pass(5 * SECOND);
  await first.leave();
  const wake = async () => {
    await Promise.all(tasks.map((each) => each.send({ type: 'go' })));
    await pass(2 * SECOND);
  };
  const declines = () => events('task.suspended').filter(({ divergence }) => divergence !== undefined);
  const offeredTo = (agent) => events('task.assigned').filter((each) => each.agent === agent).length;
  const view = () => fleet.task(tasks[0].id);
  return { ...simulation, tasks, task: tasks[0], effects, good, bad, wake, declines, offeredTo, view };
}

async function diverged(options) {
  const scene = await begun(options);
  const agent = await scene.deploy('bad', scene.bad());
  await scene.wake();
  return { ...scene, agent };
}

describe('a diverged task', () => {
  test('is suspended, uses no retry, keeps its messages, and goes on after a rollback', async () => {
    const { fleet, task, deploy, good, pass, view, effects, declines } = await diverged();
    await task.send({ type: 'more', n: 1 });
    await pass(SECOND);
    expect(declines()).toHaveLength(1);
    expect(await view()).toMatchObject({
      status: 'suspended',
      waiting: { unread: 2 },
      diverged: { ...place, agent: 'bad', message: 'the code has changed' },
    });
    expect((await fleet.tasks({ status: 'suspended' })).total).toBe(1);
    expect((await fleet.types()).types[0]).toMatchObject({ failed: 0 });
    await deploy('fixed', good());
    await pass(SECOND);
    expect(await view()).toMatchObject({ status: 'completed', result: { n: 1 } });
    expect([(await view()).diverged, effects]).toEqual([undefined, ['reserve']]);
  });

  test('ends a wait whose time has passed meanwhile as after an outage', async () => {
    const { deploy, good, bad, wake, pass, task } = await begun();
    const second = await deploy('second', good());
    await wake();
    await second.leave();
    await deploy('bad', bad());
    await pass(2 * HOUR);
    await task.send({ type: 'more', n: 1 });
    await deploy('fixed', good());
    expect(await task.result()).toBe('timed out');
  });

  test('is offered once to each process, also across an election, and then after 10 s, doubling up to an hour', async () => {
    const { deploy, bad, pass, declines, offeredTo, killLeader } = await diverged();
    for (const id of ['bad2', 'bad3']) await deploy(id, bad());
    await pass(SECOND);
    expect(['bad', 'bad2', 'bad3'].map(offeredTo)).toEqual([1, 1, 1]);
    await pass(80 * SECOND);
    expect(['bad', 'bad2', 'bad3'].map(offeredTo)).toEqual([2, 2, 2]);
    await killLeader();
    await pass(4 * HOUR);
    const waits = declines().map(({ divergence }) => divergence.waitMs / SECOND);
    expect(waits).toEqual([10, 10, 10, 20, 40, 80, 160, 320, 640, 1280, 2560, 3600, 3600, 3600]);
  });

  test('comes behind other work, even of a lower priority', async () => {
    const { fleet, deploy, good, pass, view, sleep, agent } = await diverged({ submit: { priority: 10 } });
    await agent.leave();
    await fleet.submitMany(Array.from({ length: 5 }, () => ({ type: 'other', priority: 1 })));
    await deploy('fixed', [...good(), defineTask('other').handle(() => sleep(SECOND))], { slots: 1 });
    await pass(4 * SECOND);
    expect((await view()).attempt).toBe(2);
    await pass(3 * SECOND);
    expect((await view()).diverged).toBeUndefined();
  });

  test('is not offered during a pause, and holds no place in a limit', async () => {
    const { fleet, deploy, good, pass, view } = await diverged({ submit: { group: 'tenant:a' } });
    await fleet.limit('tenant:*', { running: 1 });
    await fleet.pause('tenant:a');
    await deploy('fixed', [...good(), defineTask('other').handle(never)]);
    await pass(MINUTE);
    expect((await fleet.explain((await view()).id)).text).toContain('to no agent while tenant:a is paused');
    const other = await fleet.submit({ type: 'other', group: 'tenant:a' });
    await fleet.resume('tenant:a');
    await pass(MINUTE);
    expect([await other.status(), (await view()).attempt]).toEqual(['running', 2]);
    await fleet.cancel(other.id, { force: true });
    await fleet.limit('tenant:*', { running: 2 });
    await pass(2 * SECOND);
    expect((await view()).diverged).toBeUndefined();
  });

  test('degrades the fleet after a minute, and is found and explained', async () => {
    const { fleet, task, pass, deploy, good } = await diverged();
    await fleet.submit({ type: 'work', delayMs: HOUR });
    await pass(50 * SECOND);
    expect((await fleet.status()).health).toBe('healthy');
    await pass(15 * SECOND);
    const where = 'the replay did not reach step reserve: step audit began instead';
    expect(await fleet.status()).toMatchObject({
      health: 'degraded',
      reasons: [expect.stringContaining(where)],
    });
    expect((await fleet.tasks({ diverged: true })).tasks.map(({ id }) => id)).toEqual([task.id]);
    const { text } = await fleet.explain(task.id);
    for (const part of [where, 'roll back', '`changed`', 'beside the new', `retry ${task.id} --from reserve`])
      expect(text).toContain(part);
    await deploy('fixed', good());
    await pass(3 * SECOND);
    expect([(await fleet.status()).health, (await fleet.tasks({ diverged: true })).total]).toEqual([
      'healthy',
      0,
    ]);
  });

  test('deadlocks a simulation that waits for it, but not one that waits for later work', async () => {
    const { fleet, deploy, task } = await diverged();
    await deploy('other', [defineWorkflow('nap', lenient).handle((_, { sleep }) => sleep('nap', 30 * HOUR))]);
    await (await fleet.submit({ type: 'nap' })).result();
    await expect(task.result()).rejects.toThrow(
      /deadlock.*has diverged \(the replay did not reach step reserve/,
    );
  });

  test('goes on after a rollback in a fleet that such tasks have filled', async () => {
    const settings = {
      keptBytesMax: 1_200_000,
      coldAfterMs: 0,
      entryBytesMax: 100_000,
      payloadBytesMax: 50_000,
    };
    const submit = { payload: 'x'.repeat(17_000) };
    const { fleet, deploy, good, tasks, pass, effects } = await diverged({ count: 50, settings, submit });
    const fill = async () => {
      for (;;) await fleet.submit({ type: 'unhandled', ...submit });
    };
    await expect(fill()).rejects.toMatchObject({ code: 'LIMIT_REACHED' });
    await pass(MINUTE);
    expect((await fleet.tasks({ diverged: true })).total).toBe(50);
    await deploy('fixed', good());
    expect(new Set(await Promise.all(tasks.map((each) => each.result())))).toEqual(new Set(['timed out']));
    expect(effects).toHaveLength(50);
  });

  test('goes cold, and comes back for an offer', async () => {
    const { fleet, deploy, good, pass, task, events, killLeader } = await diverged({
      settings: { warmBytes: 1 },
    });
    const before = events('segments.written').length;
    await pass(10 * MINUTE);
    expect(events('segments.recalled').length).toBeGreaterThan(0);
    expect(events('segments.written').length).toBeGreaterThan(before);
    await killLeader();
    expect((await fleet.tasks({ diverged: true })).tasks[0].diverged).toMatchObject(place);
    await deploy('fixed', good());
    expect(await task.result()).toBe('timed out');
  });
});

describe('versions', () => {
  test('a diverged attempt raises none', async () => {
    const { deploy, good, bad, wake, pass, view } = await begun();
    await deploy('bad', bad(2));
    await wake();
    expect((await view()).version).toBe(1);
    await deploy('old', good());
    await pass(SECOND);
    expect((await view()).diverged).toBeUndefined();
  });

  test('an offer that is lost with its agent raises none, and uses no retry', async () => {
    const { deploy, good, bad, pass, view, hostOf, agent } = await diverged();
    await agent.leave();
    await deploy('stalled', bad(2, never));
    await pass(2 * SECOND);
    expect(await view()).toMatchObject({ status: 'running', agent: 'stalled' });
    hostOf('stalled').crash();
    await deploy('old', good());
    await pass(MINUTE);
    expect(await view()).toMatchObject({ status: 'suspended', agent: 'old', version: 1 });
  });

  test('one that an earlier run has set needs a lowering', async () => {
    const { fleet, deploy, good, bad, wake, pass, task, offeredTo, view } = await begun();
    const second = await deploy('second', good(2));
    await wake();
    await second.leave();
    const third = await deploy('bad', bad(3));
    await task.send({ type: 'more' });
    await deploy('old', good());
    await pass(MINUTE);
    expect([offeredTo('old'), (await view()).version]).toEqual([0, 2]);
    await third.leave();
    await pass(2 * MINUTE);
    expect((await view()).diverged.remedies[0]).toContain('conclave lower-version work 1');
    expect(JSON.stringify(await fleet.status())).toMatch(/lower-version work 1/);
    expect((await fleet.explain(task.id)).text).toContain(
      'offered to no agent, and waits: it needs version 2',
    );
    await fleet.lowerVersion('work', 1);
    await pass(SECOND);
    expect((await view()).status).toBe('completed');
  });
});

describe('cancellation and expiry', () => {
  test('end it at once without cleanupMs', async () => {
    const { tasks, pass } = await diverged({ count: 2, submit: { expiresMs: MINUTE } });
    expect(await tasks[0].cancel()).toBe('cancelled');
    await pass(MINUTE);
    expect((await tasks[1].outcome()).error).toMatchObject({
      code: 'EXPIRED',
      message: expect.stringContaining('diverged'),
    });
  });

  test.each(['cancel', 'expiry'])(
    'after %s, the cleanup waits for code that follows the task',
    async (cause) => {
      const { task, pass, view, deploy, good, effects } = await diverged({
        cleanupMs: 5 * SECOND,
        submit: { expiresMs: MINUTE },
      });
      if (cause === 'cancel') expect(await task.cancel()).toBe('cancelling');
      await pass(10 * MINUTE);
      expect(await view()).toMatchObject({ status: 'suspended', diverged: place, cleanup: {} });
      await deploy('fixed', good());
      const { status } = await task.outcome();
      expect(status).toBe(cause === 'cancel' ? 'cancelled' : 'failed');
      expect((await view()).attempts.at(-1).agent).toBe('fixed');
      expect(effects[0]).toBe('reserve');
    },
  );

  test('a cancellation that is the first to meet the changed code waits too, and cleanupMs counts from when code follows', async () => {
    const { task, pass, view, deploy, good, bad, effects, sleep } = await begun({
      cleanupMs: 5 * SECOND,
      undo: never,
    });
    await deploy('bad', bad());
    await task.cancel();
    await pass(SECOND);
    await deploy(
      'slow',
      bad(1, () => sleep(8 * SECOND)),
    );
    await pass(5 * MINUTE + 30 * SECOND);
    await deploy('fixed', good());
    await pass(4 * SECOND);
    expect([(await view()).status, (await view()).diverged, effects]).toEqual([
      'running',
      undefined,
      ['reserve', 'undo'],
    ]);
    await pass(2 * SECOND);
    expect((await view()).status).toBe('cancelled');
  });

  test('force ends it', async () => {
    const { fleet, task } = await diverged({ cleanupMs: HOUR });
    await task.cancel();
    expect(await fleet.cancel(task.id, { force: true })).toBe('cancelled');
    expect((await fleet.tasks({ diverged: true })).total).toBe(0);
  });

  test('its parent keeps waiting and names it, and cancelling the parent ends it', async () => {
    const { fleet, deploy, bad, pass } = await begun();
    const parent = defineWorkflow('parent', lenient).handle((_, { call }) => call('child', { type: 'work' }));
    await deploy('bad', [...bad(), parent]);
    const task = await fleet.submit({ type: 'parent' });
    await pass(MINUTE);
    const [child] = (await fleet.explain(task.id)).blockers;
    expect([await task.status(), child.text]).toEqual(['suspended', expect.stringContaining('diverged')]);
    await task.cancel();
    await pass(SECOND);
    expect((await fleet.task(child.id)).status).toBe('cancelled');
  });
});

describe('a retry', () => {
  test.each([
    [{}, 1, 1],
    [{ from: 'reserve' }, 2, 1],
    [{ fresh: true }, 2, 1],
    [{ skip: true }, 1, 0],
  ])('with %o works', async (options, reserved, taken) => {
    const { fleet, task, agent, deploy, good, pass, view, effects } = await diverged();
    await agent.leave();
    await fleet.retry(task.id, options);
    expect(await view()).toMatchObject({ status: 'pending', waiting: { unread: taken } });
    await deploy('fixed', good());
    await pass(SECOND);
    expect([effects.length, (await view()).diverged]).toEqual([reserved, undefined]);
  });

  test('in bulk takes diverged tasks only if asked, and offers do not hide them from a confirmed change', async () => {
    const { fleet, pass, tasks } = await diverged({ count: 3 });
    expect((await fleet.retryMany({ type: 'work' })).count).toBe(0);
    expect((await fleet.retryMany({ diverged: true })).count).toBe(3);
    await pass(SECOND);
    expect((await fleet.retryMany({ ids: [tasks[0].id] })).count).toBe(1);
    await pass(SECOND);
    const { before } = await fleet.cancelMany({ diverged: true }, { dryRun: true });
    await pass(15 * SECOND);
    expect((await fleet.cancelMany({ diverged: true }, { before })).count).toBe(3);
  });
});

describe('an actor that diverges within a call', () => {
  async function stuckActor() {
    const { fleet, deploy, pass, settled } = await deployedFleet();
    const counter = defineActor('counter', {
      state: () => ({ n: 0 }),
      methods: {
        add: ({ state }, by) => (state.n += by),
        slowly: async (context, by) => {
          await context.sleep('rest', 10 * SECOND);
          return (context.state.n += by);
        },
      },
    });
    const first = await deploy('first', [counter.handle()]);
    const actor = fleet.actor(counter, 'a');
    await actor.call('add', 1);
    const calls = Promise.allSettled([actor.call('slowly', 10), actor.call('add', 100)]);
    await pass(SECOND);
    await first.leave();
    await deploy('bad', { counter: () => Promise.reject(refusal()) });
    await pass(15 * SECOND);
    const [{ id }] = (await fleet.tasks({ diverged: true })).tasks;
    return { fleet, id, fix: () => deploy('fixed', [counter.handle()]), answers: () => settled(calls) };
  }

  test('keeps its state and its calls, and its callers get their answers after a fix', async () => {
    const { fix, answers } = await stuckActor();
    await fix();
    expect((await answers()).map(({ value }) => value)).toEqual([11, 111]);
  });

  test('takes its next call after a retry with skip', async () => {
    const { fleet, id, fix, answers } = await stuckActor();
    await fleet.retry(id, { skip: true });
    await fix();
    expect(await answers()).toMatchObject([{ status: 'rejected' }, { value: 101 }]);
  });
});

describe('an agent in another language', () => {
  async function foreign() {
    const simulation = await deployedFleet();
    const agent = foreignAgent(simulation.world, 'python-agent', {}, ['durable']);
    const task = await simulation.fleet.submit({ type: 'work', maxRetries: 0 });
    await simulation.pass(2 * SECOND);
    const answer = async (report) => {
      const sent = { ...agent.running.pop(), ...report };
      agent.report([sent, sent]);
      await simulation.pass(SECOND);
      return simulation.fleet.task(task.id);
    };
    return { ...simulation, agent, task, answer };
  }
  const report = { kind: 'diverged', error: { message: 'unknown record' }, expected: { name: 'reserve' } };

  test('reports a divergence, which a repeat does not change', async () => {
    const { answer, events } = await foreign();
    expect((await answer(report)).diverged).toMatchObject({ expected: { name: 'reserve' }, instead: null });
    expect(events('task.suspended')).toHaveLength(1);
  });

  test('fails an offered task with an error', async () => {
    const { answer, pass } = await foreign();
    await answer(report);
    await pass(10 * SECOND);
    const error = { message: 'card declined' };
    expect((await answer({ kind: 'failed', error, isFinal: false })).status).toBe('failed');
  });
});

test('many diverged tasks and agents cause no storm, and a corrected agent takes them all at once', async () => {
  const count = 200;
  const { fleet, deploy, good, bad, pass, declines, events } = await diverged({ count });
  const before = declines().length;
  for (let i = 0; i < 8; i += 1) await deploy(`bad${i}`, bad());
  const from = declines().length;
  await pass(5 * SECOND);
  expect(before).toBe(count);
  expect(declines().length - from).toBeGreaterThan(4 * PACED_OFFERS_PER_S);
  expect(declines().length - from).toBeLessThan(5.5 * PACED_OFFERS_PER_S);
  await deploy('fixed', good());
  await pass(3 * SECOND);
  expect([(await fleet.tasks({ diverged: true })).total, events('task.failed')]).toEqual([0, []]);
});
