/** The rules of daemons, in whole fleets. `test/python/test_daemons.py` has those that depend on the agent's language. */
import { afterEach, describe, expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { charts } from '../../../actors/table.ts';
import { applyEntry } from '../../../src/domain/fleet/apply.ts';
import { emptyState } from '../../../src/domain/fleet/empty-state.ts';
import { restore, snapshotOf } from '../../../src/domain/fleet/snapshot.ts';
import { defineActor, defineTask, defineWorkflow, DoNotRetry, RetryLater } from '../../../src/index.ts';
import { defineMachine } from '../../../src/machines/index.ts';
import { aborted, daemonFleet, watch } from '../support/daemon-fleet.ts';
import { foreignAgent } from '../support/foreign-agent.ts';
import { lenient } from '../../support/lenient.ts';

let latest;
async function scene(agents, options) {
  latest = await daemonFleet(options);
  for (const id of agents) await latest.join(id);
  await latest.pass(2_000);
  return latest;
}
afterEach(() => expect(latest.report().problems).toEqual([]));

const never = () => new Promise(() => undefined);
const offline = () => Promise.reject(new Error('offline'));
const waits = (events) => events.map(({ retryAt, at }) => retryAt - at);
const slowToStop = ({ signal, sim }) => aborted(signal).then(() => sim.sleep(5_000));
const reasonsOf = async (fleet) => (await fleet.status()).reasons.join('\n');

describe('its life', () => {
  test('a return, a final error and a cancellation end a daemon', async () => {
    const bodies = { d1: () => 'done', d2: () => Promise.reject(new DoNotRetry('gone')), d3: aborted };
    const { submit, pass, starts } = await scene('a', {
      body: ({ task, signal }) => bodies[task.name](signal),
    });
    const tasks = await submit(3);
    await pass(1_000);
    await tasks[2].cancel();
    const statuses = [];
    for (const each of tasks) statuses.push((await each.outcome()).status);
    expect(statuses).toEqual(['completed', 'failed', 'cancelled']);
    expect(starts).toHaveLength(3);
  });

  test('errors use no retries, a minute of running resets the backoff, and the record is bounded', async () => {
    const signals = [];
    const { submit, pass, events, fleet } = await scene('a', {
      body: async ({ task, sim, signal, log }) => {
        signals.push(signal);
        log('connecting');
        if (task.attempt === 15) await sim.sleep(61_000);
        return task.attempt <= 16 ? offline() : aborted(signal);
      },
    });
    const [{ id }] = await submit(1, { maxRetries: 0, backoff: { firstMs: 100, maxMs: 1_000 } });
    await pass(80_000);
    const [before, after, next] = waits(events('task.attemptFailed')).slice(13);
    expect([before >= 500, after <= 100, next <= 200]).toEqual([true, true, true]);
    expect(await fleet.task(id)).toMatchObject({ status: 'running', daemon: true, attempts: { length: 10 } });
    expect(events('attempt.wrote').filter(({ chunk }) => chunk !== undefined)).toEqual([]);
    expect(signals.filter((each) => !each.aborted)).toHaveLength(1);
  });

  test.each([
    ['stops', slowToStop, 0],
    ['ignores its signal', never, 1],
  ])('a replacement follows a daemon that %s', async (_, body, overlapping) => {
    const { submit, pass, fleet, starts, overlaps } = await scene('a', { body });
    const [old] = await submit(1);
    await pass(1_000);
    expect((await fleet.submit(watch, 'same', { name: 'd1', daemon: true })).id).toBe(old.id);
    await fleet.submit(watch, 'new', { name: 'd1', daemon: true, replaces: true });
    await pass(11_000);
    expect((await fleet.task(old.id)).status).toBe('cancelled');
    expect(starts.map(({ payload }) => payload)).toEqual([null, 'new']);
    expect(overlaps).toHaveLength(overlapping);
  });

  test('a daemon in its backoff is replaced at once, and a failed one can be retried', async () => {
    const body = ({ task, signal }) => {
      if (task.payload === null) return offline();
      return task.attempt === 1 ? Promise.reject(new DoNotRetry('gone')) : aborted(signal);
    };
    const { submit, pass, fleet, spread, join } = await scene('a', { body });
    await submit(1, { backoff: { firstMs: 600_000 } });
    await pass(1_000);
    const { id } = await fleet.submit(watch, 'new', { name: 'd1', daemon: true, replaces: true });
    await pass(1_000);
    await fleet.retry(id);
    await join('b');
    await fleet.drain('a');
    await pass(2_000);
    expect(spread()).toEqual({ b: 1 });
  });

  test('a retry with `now` starts a daemon that is in its backoff, but not one that is delayed or running', async () => {
    const { submit, pass, fleet, spread } = await scene('a', {
      body: ({ task, signal }) => (task.attempt === 1 ? offline() : aborted(signal)),
    });
    const [{ id }] = await submit(1, { backoff: { firstMs: 600_000 } });
    const [delayed] = await submit(1, { delayMs: 600_000 });
    await pass(1_000);
    await expect(fleet.retry(id, { fresh: true })).rejects.toMatchObject({ code: 'CONFLICT' });
    expect(await fleet.planRetry(id, { now: true })).toMatchObject({ repeats: [], warnings: [] });
    await fleet.retry(id, { now: true });
    await pass(1_000);
    expect(spread()).toEqual({ a: 1 });
    for (const each of [id, delayed.id])
      for (const options of [{}, { now: true }])
        await expect(fleet.retry(each, options)).rejects.toMatchObject({ code: 'CONFLICT' });
  });

  test('only a plain task without time limits can be a daemon', async () => {
    const types = [
      defineWorkflow('flow'),
      defineMachine('machine', createMachine({})),
      defineActor('actor', { state: () => ({}), methods: { get: () => 1 }, defaults: { daemon: true } }),
    ];
    const effects = [];
    const { fleet, submit } = await scene('a', {
      tasks: () => [types[0].handle(() => effects.push('flow')), types[1].handle(), types[2].handle()],
      body: ({ step }) => step('one', () => effects.push('step')).catch(() => 'caught'),
    });
    const naming = (field) => ({ code: 'INVALID', message: expect.stringContaining(field) });
    for (const field of ['runTimeoutMs', 'expiresMs'])
      await expect(submit(1, { [field]: 1_000 })).rejects.toMatchObject(naming(field));
    for (const daemon of ['yes', { balance: false }, { rebalance: 0 }])
      await expect(submit(1, { daemon })).rejects.toMatchObject(naming('daemon'));
    for (const type of types.slice(0, 2))
      await expect(fleet.submit(type, null, { daemon: true })).rejects.toMatchObject(naming('daemon'));
    await expect(async () => fleet.actor(types[2], 'one').call('get')).rejects.toMatchObject(
      naming('daemon'),
    );
    for (const { type } of [...types, watch]) {
      const task = await fleet.submit({ type, daemon: true, name: 'one' });
      expect(await task.outcome()).toMatchObject({
        status: 'failed',
        attempt: 1,
        error: naming('plain task'),
      });
    }
    expect(effects).toEqual([]);
  });

  test('only an agent with the feature gets a daemon, and one that hands it back causes a backoff', async () => {
    const { world, submit, pass, events } = await scene('');
    const old = foreignAgent(world, 'old', { handles: ['watch'], slots: 4 }, []);
    old.join();
    await submit(1);
    const [plain] = await submit(1, { daemon: false });
    await pass(3_000);
    expect(old.running).toMatchObject([{ id: plain.id }]);
    const able = foreignAgent(world, 'able', { handles: ['watch'] }, ['daemons']);
    able.join();
    await pass(3_000);
    able.report([{ kind: 'returned', ...able.running.pop() }]);
    await pass(1_000);
    expect(waits(events('task.attemptLost'))[0]).toBeGreaterThanOrEqual(250);
    expect(able.running).toMatchObject([{ attempt: 2 }]);
  });

  test('a daemon finds a large saved value after a backoff of hours', async () => {
    const found = [];
    const { submit, pass, spread } = await scene('a', {
      body: async ({ task, save, saved, signal }) => {
        found.push(saved.frame?.length);
        await save('frame', 'x'.repeat(300_000));
        return task.attempt === 1 ? offline() : aborted(signal);
      },
    });
    await submit(1, { backoff: { firstMs: 7_200_000 } });
    await pass(7_300_000);
    expect([spread(), found]).toEqual([{ a: 1 }, [undefined, 300_000]]);
  });

  test('the daemons of a broadcast do not expire', async () => {
    const { fleet, pass, spread } = await scene('ab');
    await fleet.submitToEach(watch.task(null, { daemon: true }));
    await fleet.drain('a');
    await pass(3_600_000);
    expect(spread()).toEqual({ b: 1 });
    await fleet.resume('a');
    await pass(1_000);
    expect(spread()).toEqual({ a: 1, b: 1 });
  });
});

describe('crashes', () => {
  test('early losses double the backoff up to an hour, and a stable attempt resets it', async () => {
    const { submit, pass, hostOf, join, events, spread } = await scene('a');
    await submit(1, { maxRetries: 0, backoff: { firstMs: 500_000 } });
    for (const ranMs of [2_000, 2_000, 2_000, 2_000, 2_000, 62_000]) {
      await pass(ranMs);
      expect(spread()).toEqual({ a: 1 });
      hostOf('a').crash();
      await join('a');
      await pass(100);
      await pass(waits(events('task.attemptLost')).at(-1));
    }
    const fullMs = [500_000, 1_000_000, 2_000_000, 3_600_000, 3_600_000, 500_000];
    const shares = waits(events('task.attemptLost')).map((ms, i) => ms / fullMs[i]);
    expect(shares.filter((share) => share >= 0.5 && share <= 1)).toHaveLength(6);
  });

  test('daemons neither share the blame for a death nor keep a task from running alone', async () => {
    let running = 0;
    const job = defineTask('job');
    const { submit, pass, hostOf, join, fleet, spread, events } = await scene('a', {
      tasks: () => [job.handle((_, { signal }) => ((running += 1), aborted(signal)))],
    });
    await submit(3);
    const [first, second] = await fleet.submitMany([job.task(null), job.task(null)]);
    const crash = async () => {
      await pass(62_000);
      await fleet.pause('type:job');
      hostOf('a').crash();
      await join('a');
      await pass(3_000);
      running = 0;
      await fleet.resume('type:job');
      await pass(1_000);
    };
    await crash();
    await crash();
    expect([spread(), running]).toEqual([{ a: 3 }, 1]);
    expect((await fleet.explain(second.id)).text).toContain('`daemon: true`');
    await crash();
    const losses = events('task.attemptLost').filter(({ id }) => id === first.id);
    expect(losses.map(({ loss }) => loss)).toEqual(['beside', 'beside', 'alone']);
  });

  test('daemons start again on an agent where a task runs alone', async () => {
    const job = defineTask('job');
    const { submit, pass, hostOf, join, fleet, spread } = await scene('a', {
      tasks: () => [job.handle(never)],
    });
    await submit(3);
    const [first] = await fleet.submitMany([job.task(null), job.task(null)]);
    for (let i = 0; i < 2; i += 1) {
      await pass(3_000);
      hostOf('a').crash();
      await join('a');
    }
    await pass(5_000);
    expect([spread(), (await fleet.task(first.id)).status]).toEqual([{ a: 3 }, 'running']);
  });

  test('a frozen owner overlaps with a successor that has a higher token, until it thaws', async () => {
    const { submit, pass, hostOf, join, starts, spread } = await scene('a');
    await submit(1);
    await join('b');
    await pass(1_000);
    hostOf('a').pause();
    await pass(35_000);
    expect(starts[1].token).toBeGreaterThan(starts[0].token);
    hostOf('a').resume();
    await pass(5_000);
    expect(spread()).toEqual({ b: 1 });
  });
});

describe('agents that keep dying', () => {
  test.each([[['c']], [['c', 'd']]])(
    'daemons settle on the sound agents if %j crash every 10 s',
    async (crashing) => {
      const { submit, pass, join, hostOf, spread } = await scene(['a', 'b', ...crashing]);
      await submit(8);
      for (let i = 0; i < 5; i += 1)
        for (const id of crashing) {
          await pass(10_000 / crashing.length);
          hostOf(id).crash();
          await join(id);
        }
      await pass(5_000);
      const { a, b } = spread();
      expect(a + b).toBe(8);
    },
  );

  test('daemons that keep being lost together are separated', async () => {
    const killed = [];
    const { submit, pass, join, hostOf, events } = await scene('abc', {
      body: ({ task, agent, signal, sim }) =>
        task.name === 'd12' ? sim.sleep(10_000).then(() => (killed.push(agent), never())) : aborted(signal),
    });
    const { id: culprit } = (await submit(12)).at(-1);
    for (let crashes = 0; crashes < 7; crashes += 1) {
      while (killed.length === crashes) await pass(250);
      hostOf(killed.at(-1)).crash();
      await join(killed.at(-1));
    }
    const neighbours = events('task.attemptLost').filter(({ id }) => id !== culprit);
    expect(Math.max(...neighbours.map(({ attempt }) => attempt))).toBeLessThanOrEqual(4);
  });

  test('stable daemons return to an agent that has lost them once', async () => {
    const { submit, pass, join, hostOf, spread } = await scene('ab');
    await submit(6);
    await pass(65_000);
    hostOf('b').crash();
    await join('b');
    await pass(10_000);
    expect(spread()).toEqual({ a: 3, b: 3 });
  });

  test('a daemon that kills its process is not sent from agent to agent', async () => {
    const killed = [];
    const { submit, pass, join, hostOf, spread, events } = await scene('abc', {
      body: ({ task, agent, signal, sim }) =>
        task.name === 'd12' ? sim.sleep(10_000).then(() => (killed.push(agent), never())) : aborted(signal),
    });
    await submit(11);
    await pass(65_000);
    const [{ id }] = await submit(1);
    for (let crashes = 0; crashes < 6; crashes += 1) {
      while (killed.length === crashes) await pass(250);
      hostOf(killed.at(-1)).crash();
      await join(killed.at(-1));
    }
    await pass(2_000);
    const neighbours = events('task.attemptLost').filter((each) => each.id !== id);
    // The first loss cannot be told from a crash of the agent, so the daemon moves once.
    expect(new Set(killed).size).toBe(2);
    expect(neighbours.length).toBeLessThanOrEqual(11);
    expect(Object.values(spread()).reduce((sum, count) => sum + count)).toBe(11);
  });

  test.each([
    ['returns there if that agent has stayed up without it', false, 'a'],
    ['goes to another agent if that one has also died without it', true, 'b'],
  ])('a daemon that one agent has lost four times %s', async (_, diesAgain, expected) => {
    const { submit, pass, join, hostOf, starts } = await scene('a');
    const restart = () => (hostOf('a').crash(), join('a', { slots: 20 }));
    await submit(1, { daemon: { rebalance: false }, backoff: { firstMs: 10_000 } });
    for (let losses = 0; losses < 4; losses += 1) {
      while (starts.length === losses) await pass(1_000);
      await restart();
    }
    await pass(2_000);
    if (diesAgain) await restart();
    await join('b', { slots: 1 });
    await pass(120_000);
    expect(starts.slice(4).map(({ agent }) => agent)).toEqual([expected]);
  });
});

describe('in a full fleet', () => {
  const job = defineTask('job');
  /** One agent has two slots, which a daemon and the first of ten long jobs take. The daemon fails when it has run for 5 s. */
  async function withBacklog(body, options = {}) {
    const sim = await scene('', { body, tasks: (_, { sleep }) => [job.handle(() => sleep(1_800_000))] });
    await sim.join('a', { slots: 2 });
    await sim.pass(2_000);
    await sim.submit(1, options);
    const jobs = await sim.fleet.submitMany(Array.from({ length: 10 }, () => job.task(null)));
    const running = async () => (await sim.fleet.tasks({ type: 'job', status: 'running' })).tasks.length;
    return { ...sim, jobs, running };
  }
  const failsAfter5s = ({ task, sim }) => (task.attempt === 1 ? sim.sleep(5_000).then(offline) : offline());

  test('a daemon keeps its slot for its first minute down', async () => {
    const { pass, running, fleet, jobs } = await withBacklog(failsAfter5s, {
      priority: 6,
      backoff: { firstMs: 4_000, maxMs: 4_000 },
    });
    await pass(6_000);
    expect((await fleet.explain(jobs[1].id)).text).toContain('a keeps a slot for daemon');
    await pass(54_000);
    expect(await running()).toBe(1);
    await pass(7_000);
    expect(await running()).toBe(2);
  });

  test('it holds work of its own priority for only 5 s', async () => {
    const { pass, running } = await withBacklog(failsAfter5s, { backoff: { firstMs: 500, maxMs: 500 } });
    await pass(9_000);
    expect(await running()).toBe(1);
    await pass(2_000);
    expect(await running()).toBe(2);
  });

  test('it keeps none after RetryLater', async () => {
    const body = ({ sim }) => sim.sleep(5_000).then(() => Promise.reject(new RetryLater({ afterMs: 2_000 })));
    const { pass, running } = await withBacklog(body, { priority: 6 });
    await pass(6_000);
    expect(await running()).toBe(2);
  });

  test('the turn of another group does not take the slot that was kept', async () => {
    const body = ({ task, sim, signal }) =>
      task.attempt === 1 ? sim.sleep(5_000).then(offline) : aborted(signal);
    const { pass, spread } = await withBacklog(body, { group: 'site:x' });
    await pass(7_000);
    expect(spread()).toEqual({ a: 1 });
  });

  test.each([
    [
      'its backoff is longer than the minute',
      { priority: 6, backoff: { firstMs: 200_000 } },
      () => undefined,
    ],
    ['it is paused', {}, (fleet) => fleet.pause('type:watch')],
    ['a job has a higher priority', {}, (fleet) => fleet.submit(job.task(null, { priority: 9 }))],
  ])('it keeps none if %s', async (_, options, act) => {
    const { pass, running, fleet } = await withBacklog(failsAfter5s, options);
    await pass(1_000);
    await act(fleet);
    await pass(7_000);
    expect(await running()).toBe(2);
  });

  test.each([
    ['crashes', ({ hostOf }) => hostOf('a').crash()],
    ['leaves', ({ agentOf }) => agentOf('a').leave()],
  ])('it gets a slot when its agent %s and returns', async (_, stop) => {
    const sim = await withBacklog(({ signal }) => aborted(signal));
    await sim.pass(5_000);
    await stop(sim);
    await sim.join('a', { slots: 2 });
    await sim.pass(5_000);
    expect(sim.spread()).toEqual({ a: 1 });
  });
});

describe('leaving an agent', () => {
  test.each([
    ['drains', ({ fleet }) => fleet.drain('a'), { b: 3 }],
    ['leaves', ({ agentOf }) => agentOf('a').leave(), { b: 3 }],
    ['is retired', ({ fleet }) => fleet.retire('a'), { a: 1, b: 3 }],
  ])('daemons move at once when their agent %s, however they stop', async (_, act, expected) => {
    const ends = { d1: offline, d2: () => Promise.reject(new DoNotRetry('stopped')) };
    const found = [];
    const sim = await scene('a', {
      body: async ({ signal, task, save, saved }) => {
        found.push(saved.position);
        await save('position', 1);
        await aborted(signal);
        await sim.sleep(1_500);
        await save('position', 2);
        return ends[task.name]?.();
      },
    });
    await sim.submit(3, { daemon: { rebalance: false } });
    await sim.submit(1, { agent: 'a' });
    await sim.join('b');
    await sim.pass(2_000);
    const began = sim.world.now;
    await act(sim);
    await sim.pass(2_000);
    expect([sim.spread(), sim.overlaps, found.slice(4)]).toEqual([expected, [], [2, 2, 2]]);
    expect(sim.starts.filter(({ at }) => at - began >= 2_000)).toEqual([]);
  });

  test('a daemon that its own agent aborts, because no leader has answered, is not completed', async () => {
    const { submit, pass, join, hostOf, agentOf, spread, world } = await scene('a', {
      body: ({ signal }) => aborted(signal),
    });
    await submit(1);
    await join('b');
    await pass(1_000);
    hostOf('hub').pause();
    world.after(9_800, () => hostOf('hub').resume());
    await agentOf('a').leave();
    await pass(10_000);
    expect(spread()).toEqual({ b: 1 });
  });

  test('a return that crosses the abort does not end a moving daemon', async () => {
    const { submit, pass, fleet, join, hostOf, spread } = await scene('a', {
      body: ({ agent, sim }) => (agent === 'a' ? sim.sleep(2_000) : never()),
    });
    await submit(1);
    await join('b');
    await pass(1_000);
    hostOf('a').cut({ in: true });
    await fleet.drain('a');
    await pass(2_000);
    expect(spread()).toEqual({ b: 1 });
  });

  test('a new leader waits for a handler that ignores its signal, until leaveGraceMs has passed', async () => {
    const { submit, pass, fleet, join, spread } = await scene('a', { body: never, hubs: ['hub', 'spare'] });
    const [{ id }] = await submit(1);
    await join('b');
    await pass(1_000);
    await fleet.drain('a');
    await fleet.elect();
    await pass(7_000);
    expect(spread()).toEqual({ a: 1 });
    expect((await fleet.explain(id)).text).toContain('its agent is draining');
    await pass(3_500);
    expect(spread()).toEqual({ a: 1, b: 1 });
  });

  test('a moving daemon can be cancelled, and needs no backoff if its agent dies', async () => {
    const { submit, pass, fleet, join, spread, hostOf } = await scene('a', { body: never });
    const [first] = await submit(2, { backoff: { firstMs: 600_000 } });
    await join('b');
    await pass(1_000);
    await fleet.drain('a');
    await first.cancel();
    hostOf('a').crash();
    await pass(8_000);
    expect([spread(), (await fleet.task(first.id)).status]).toEqual([{ b: 1 }, 'cancelled']);
  });
});

describe('balance', () => {
  const longProbation = { settings: { daemonProbationMs: 600_000 } };

  test('new agents get their shares after 30 s, by the fewest moves, one at a time', async () => {
    const { submit, pass, join, spread, events, overlaps, ledger, starts } = await scene('a');
    await submit(12);
    await join('b');
    await pass(10_000);
    await join('c', { slots: 24 });
    await pass(19_000);
    expect(spread()).toEqual({ a: 12 });
    await pass(30_000);
    expect([spread(), events('task.moving').length, overlaps]).toEqual([{ a: 3, b: 3, c: 6 }, 9, []]);
    expect(starts.slice(13).filter(({ at }, i) => at - starts[12 + i].at < 200)).toEqual([]);
    await submit(4);
    await pass(2_000);
    const entries = ledger.length;
    await pass(86_400_000);
    expect([spread(), events('task.moving').length, ledger.length]).toEqual([
      { a: 4, b: 4, c: 8 },
      9,
      entries,
    ]);
  });

  test.each([
    ['a pause', (fleet) => fleet.pause('type:watch'), (fleet) => fleet.resume('type:watch')],
    ['the pause of a group', (fleet) => fleet.pause('site:x'), (fleet) => fleet.resume('site:x')],
    [
      'a limit',
      (fleet) => fleet.limit('type:watch', { running: 1 }),
      (fleet) => fleet.limit('type:watch', { running: 9 }),
    ],
  ])('no daemon moves while %s would delay it', async (_, hold, release) => {
    const { submit, pass, join, spread, fleet } = await scene('a');
    await submit(2, { group: 'site:x' });
    await hold(fleet);
    await join('b');
    await pass(40_000);
    expect(spread()).toEqual({ a: 2 });
    await release(fleet);
    await pass(5_000);
    expect(spread()).toEqual({ a: 1, b: 1 });
  });

  test('daemons stay if they ask to, are pinned, or need what the new agent lacks', async () => {
    const { submit, pass, join, events } = await scene('');
    await join('a', { capabilities: ['usb'] });
    await pass(2_000);
    for (const options of [
      { daemon: { rebalance: false } },
      { agent: 'a' },
      { requiredCapabilities: ['usb'] },
    ])
      await submit(2, options);
    const [{ id }] = await submit(1);
    await join('b');
    await pass(45_000);
    expect(events('task.moving')).toMatchObject([{ id, to: 'b' }]);
  });

  test('the slot stays reserved against a backlog, also under a new leader', async () => {
    const job = defineTask('job');
    const { submit, pass, join, fleet, events, spread } = await scene('', {
      body: slowToStop,
      hubs: ['hub', 'spare'],
      tasks: (_, { sleep }) => [job.handle(() => sleep(3_300))],
    });
    await join('a', { slots: 2 });
    await pass(2_000);
    await submit(2);
    await join('b', { slots: 2 });
    await fleet.submitMany(Array.from({ length: 40 }, () => job.task(null, { priority: 10 })));
    await pass(34_000);
    expect(events('task.moving')).toHaveLength(1);
    await fleet.elect();
    await pass(5_000);
    expect(spread()).toEqual({ a: 1, b: 1 });
  });

  test('an excluded agent gets no working daemon', async () => {
    const { submit, pass, fleet, events, spread, agentOf } = await scene(['a', 'bad'], {
      body: ({ agent, signal }) => (agent === 'bad' ? offline() : aborted(signal)),
    });
    agentOf('bad').health = 0;
    await submit(12);
    await pass(200_000);
    expect(await reasonsOf(fleet)).toContain('`bad` is excluded');
    expect([spread(), events('task.moving')]).toEqual([{ a: 12 }, []]);
  });

  test('an agent that ends daemons by a final error gets two, and its share after a restart', async () => {
    const { submit, pass, join, spread, agentOf } = await scene('a');
    await submit(12);
    await join('bad', { tasks: [watch.handle(() => Promise.reject(new DoNotRetry('bad credential')))] });
    await pass(900_000);
    expect(spread()).toEqual({ a: 10 });
    await agentOf('bad').leave();
    await join('bad');
    await pass(60_000);
    expect(spread()).toEqual({ a: 5, bad: 5 });
  });

  test('an agent that fails two moved daemons is chosen last, has ever rarer trials, and recovers by one', async () => {
    let isBroken = true;
    const { submit, pass, join, events, spread } = await scene('a', {
      body: ({ agent, signal }) => (agent === 'bad' && isBroken ? offline() : aborted(signal)),
      ...longProbation,
    });
    await submit(4);
    await join('bad');
    await pass(60_000);
    await submit(2);
    await pass(2_000);
    expect(events('task.attemptFailed')).toHaveLength(2);
    await pass(900_000);
    isBroken = false;
    await pass(2_400_000);
    const times = events('task.moving').map(({ at }) => at);
    // The daemon of the second trial is stable after a minute, which frees the other moves.
    expect(times.map((at) => Math.round((at - times[0]) / 60_000))).toEqual([0, 0, 10, 50, 51, 51]);
    expect(spread()).toEqual({ a: 3, bad: 3 });
  });

  test('an agent that keeps crashing after 45 s attracts working daemons only twice', async () => {
    const { submit, pass, join, hostOf, events, spread } = await scene('a', longProbation);
    await submit(4);
    for (let i = 0; i < 4; i += 1) {
      await join('bad');
      await pass(45_000);
      hostOf('bad').crash();
    }
    expect([spread(), events('task.moving').length]).toEqual([{ a: 4 }, 4]);
  });

  test('a daemon that keeps failing displaces no working one', async () => {
    const { submit, pass, events } = await scene('ab', {
      body: ({ task, signal, sim }) =>
        task.name === 'd4' ? sim.sleep(3_000).then(offline) : aborted(signal),
    });
    await submit(4, { backoff: { maxMs: 2_000 } });
    await pass(60_000);
    expect(events('task.moving')).toEqual([]);
  });
});

describe('a higher version', () => {
  const second = defineWorkflow('watch', { ...lenient, version: 2 });
  const works = (_, { signal }) => aborted(signal);
  const gone = () => Promise.reject(new DoNotRetry('bad credential'));

  test('gets one daemon, and the rest of its share once that one is stable', async () => {
    const { submit, pass, join, events, spread } = await scene('a');
    await submit(6);
    await join('new', { tasks: [second.handle(works)] });
    await pass(200_000);
    const times = events('task.moving').map(({ at }) => at);
    expect([spread(), times.slice(1).map((at, i) => Math.round((at - times[i]) / 10_000))]).toEqual([
      { a: 3 },
      [6, 0],
    ]);
  });

  test('gets no further daemon while one is down on it, although another is stable there', async () => {
    const { submit, pass, join, spread } = await scene('a');
    await submit(12);
    let starts = 0;
    const worksOnce = (task, context) => ((starts += 1) === 1 ? works(task, context) : gone());
    await join('new', { tasks: [second.handle(worksOnce)] });
    await pass(900_000);
    expect(spread()).toEqual({ a: 10 });
  });

  const savesAndThrows = (_, { save }) => save('opened', 1).then(offline);

  test.each([
    ['throws after a save', savesAndThrows],
    ['fails for good', gone],
  ])('that %s takes down one daemon, also under a new leader', async (_, fail) => {
    const { submit, pass, join, spread, fleet, events } = await scene('a', { hubs: ['hub', 'spare'] });
    await submit(12, { backoff: { firstMs: 120_000 } });
    await join('new', { tasks: [second.handle(fail)] });
    await pass(900_000);
    await fleet.elect();
    await pass(900_000);
    expect([spread(), events('task.lowered')]).toEqual([{ a: 11 }, []]);
    expect((await fleet.explain(events('task.moving')[0].id)).text).toContain(
      '`conclave lower-version watch 1`',
    );
  });

  test('gives a daemon back after three failures, which may be under different leaders', async () => {
    const { submit, pass, join, spread, fleet, events } = await scene('a', { hubs: ['hub', 'spare'] });
    await submit(4, { backoff: { firstMs: 5_000 } });
    await join('new', { tasks: [second.handle(offline)] });
    while (events('task.attemptFailed').length === 0) await pass(1_000);
    await fleet.elect();
    while (events('task.lowered').length === 0) await pass(1_000);
    const [{ id }] = events('task.moving');
    expect(events('task.attemptFailed').filter((each) => each.id === id)).toHaveLength(3);
    await pass(25_000);
    expect([(await fleet.task(id)).status, Object.keys(spread())]).toEqual(['running', ['a']]);
  });

  test('gives a daemon back that it has lost three times', async () => {
    const { submit, pass, join, spread, hostOf } = await scene('a');
    await submit(2);
    await join('new', { tasks: [second.handle(works)] });
    await pass(40_000);
    for (let i = 0; i < 3; i += 1) {
      expect(spread()).toEqual({ a: 1 });
      hostOf('new').crash();
      if (i < 2) await join('new', { tasks: [second.handle(works)] });
      await pass(10_000);
    }
    expect(spread()).toEqual({ a: 2 });
  });

  test.each([
    ['has been stable there', () => undefined, 120_000],
    ['came there by a drain', ({ fleet }) => fleet.drain('a'), 5_000],
  ])('keeps a failing daemon that %s', async (_, move, workingMs) => {
    const site = await scene('a');
    const { submit, pass, join, events, world, sleep } = site;
    await submit(2);
    const breaksAt = world.now + workingMs;
    await join('new', {
      tasks: [second.handle(() => sleep(Math.max(0, breaksAt - world.now)).then(offline))],
    });
    await move(site);
    await pass(workingMs + 20_000);
    expect(events('task.attemptFailed').length).toBeGreaterThan(3);
    expect(events('task.lowered')).toEqual([]);
  });

  test('that has failed a daemon for good gets its share after a restart', async () => {
    const { submit, pass, join, spread, agentOf } = await scene('a');
    await submit(5);
    await join('new', { tasks: [second.handle(gone)] });
    await pass(100_000);
    await agentOf('new').leave();
    await join('new', { tasks: [second.handle(works)] });
    await pass(100_000);
    expect(spread()).toEqual({ a: 2 });
  });

  test('that keeps a daemon down is named in the status, and holds up no move to the former version', async () => {
    const { submit, pass, join, spread, fleet, agentOf, events } = await scene('a');
    await submit(5, { backoff: { firstMs: 600_000 } });
    await join('new', { tasks: [second.handle(offline)] });
    await pass(35_000);
    await join('both', { tasks: [watch.handle(works), second.handle(works)] });
    await pass(65_000);
    expect([spread(), await reasonsOf(fleet)]).toEqual([
      { a: 2 },
      expect.stringContaining('lower-version watch 1'),
    ]);
    await agentOf('new').leave();
    await fleet.lowerVersion('watch', 1);
    const [{ id }] = events('task.moving');
    expect((await fleet.explain(id)).text).not.toContain('lower-version');
    await fleet.retry(id, { now: true });
    await pass(1_000);
    expect(await fleet.task(id)).toMatchObject({ status: 'running' });
  });

  test('is not held up by a daemon that was failing before it got there', async () => {
    const { submit, pass, join, spread } = await scene('a', {
      body: ({ task, signal }) => (task.name === 'd1' ? offline() : aborted(signal)),
    });
    await submit(5, { backoff: { maxMs: 10_000 } });
    await pass(5_000);
    await join('new', {
      tasks: [second.handle((task, context) => (task.name === 'd1' ? offline() : works(task, context)))],
    });
    await pass(200_000);
    expect(spread()).toEqual({ a: 2 });
  });

  test('is not blamed once the daemon has been stable on it', async () => {
    const { submit, pass, join, fleet } = await scene('a');
    const [{ id }] = await submit(1, { backoff: { firstMs: 600_000 } });
    await join('new', { tasks: [second.handle(() => latest.sleep(70_000).then(offline))] });
    await fleet.drain('a');
    await pass(80_000);
    expect((await fleet.explain(id)).text).toMatch(/^starts again .*offline\)$/);
  });
});

describe('progressTimeoutMs', () => {
  const daemon = { progressTimeoutMs: 10_000 };
  /** Reports progress every five seconds for this long, and then only waits for its signal. */
  const reportsFor = async (ms, { progress, sim, signal }) => {
    for (let ranMs = 0; ranMs < ms && !signal.aborted; ranMs += 5_000) {
      await sim.sleep(5_000);
      progress(0);
    }
    await aborted(signal);
  };

  test('an attempt fails that long after its start or its last progress, also under a new leader', async () => {
    const reasons = [];
    const { submit, pass, fleet, overlaps } = await scene('a', {
      hubs: ['hub', 'spare'],
      body: async (context) => {
        await reportsFor([0, 20_000, Infinity][context.task.attempt - 1], context);
        reasons.push(context.signal.reason.message);
      },
    });
    const [{ id }] = await submit(1, { daemon });
    await pass(33_000);
    await fleet.elect();
    await pass(60_000);
    const { attempts } = await fleet.task(id);
    const ended = attempts.map(
      ({ end, startedAt, endedAt }) => end && [end, Math.floor((endedAt - startedAt) / 2_000)],
    );
    expect(ended).toEqual([['timedOut', 5], ['timedOut', 15], null]);
    expect(attempts[0].error).toEqual({ code: 'TIMED_OUT', message: 'reported no progress for 10000 ms' });
    expect([reasons, overlaps]).toEqual([['reported no progress', 'reported no progress'], []]);
    expect((await fleet.explain(id)).text).toMatch(/with progress .* ago/);
  });

  test('an attempt is stable only up to its last progress', async () => {
    const { submit, pass, events, fleet } = await scene('a', {
      hubs: ['hub', 'spare'],
      body: (context) => reportsFor([0, 55_000, 65_000, Infinity][context.task.attempt - 1], context),
    });
    const backoff = { firstMs: 1_000 };
    await submit(1, { daemon: { progressTimeoutMs: 61_000 }, backoff });
    await pass(260_000);
    await fleet.elect();
    await pass(60_000);
    expect(waits(events('task.attemptFailed')).map((ms) => ms > 1_000)).toEqual([false, true, false]);
    expect(events('task.stabilized')).toMatchObject([{ attempt: 3 }]);
  });

  test('a snapshot keeps that an attempt is not stable, and the former version', async () => {
    const { submit, pass, join, fleet, ledger } = await scene('a');
    const [{ id }] = await submit(1, { daemon });
    await join('new', { tasks: [defineTask('watch', { version: 2 }).handle(never)] });
    await fleet.drain('a');
    await pass(2_000);
    const state = emptyState();
    for (const [index, entry] of ledger.entries()) applyEntry(state, entry, index + 1, charts);
    const restored = restore(structuredClone(snapshotOf(state, { lastHash: '' }))).state;
    expect(restored.tasks.get(id)).toMatchObject({
      daemon: { upgrade: { from: 1, wasMoved: true } },
      attempts: [{ awaitsProgress: true }, { awaitsProgress: true }],
    });
    expect(restored.bytes).toEqual(state.bytes);
  });

  test('a handler that waits for a leader does not fail', async () => {
    const sim = await scene('a', {
      body: async ({ save, progress, signal }) => {
        for (let position = 0; !signal.aborted; position += 1) {
          await save('position', position);
          progress(0);
          await sim.sleep(2_000);
        }
      },
    });
    await sim.submit(1, { daemon });
    await sim.pass(3_000);
    sim.hostOf('hub').crash();
    await sim.pass(30_000);
    await sim.joinFleet({ id: 'hub' });
    await sim.pass(15_000);
    expect([sim.starts.length, sim.spread()]).toEqual([1, { a: 1 }]);
  });

  test('hung slots fail no daemon, and the status names them', async () => {
    const { submit, pass, fleet, join, hostOf, spread } = await scene('', {
      body: ({ task, signal }) => (task.name === 'd1' ? aborted(signal) : never()),
    });
    await join('a', { slots: 3 });
    await submit(1);
    const [{ id }] = await submit(1, { daemon });
    await pass(900_000);
    expect(await fleet.task(id)).toMatchObject({ status: 'pending', attempts: { length: 2 } });
    expect(await reasonsOf(fleet)).toContain('still hold every slot of agent `a`, apart from');
    hostOf('a').crash();
    await join('a', { slots: 3 });
    await pass(5_000);
    expect(spread()).toEqual({ a: 2 });
  });

  test('an agent may have more progress than a heartbeat otherwise carries', async () => {
    const { submit, pass, join, events } = await scene('', {
      body: ({ progress, signal }) => (progress(1 / 3), aborted(signal)),
    });
    await join('a', { slots: 700 });
    await pass(5_000);
    const tasks = await submit(700, { daemon });
    await pass(2_000);
    expect((await latest.fleet.task(tasks.at(-1).id)).progress).toMatchObject({ share: 1 / 3 });
    expect(events('task.attemptFailed')).toEqual([]);
  });

  test('is validated', async () => {
    const { submit } = await scene('');
    await expect(submit(1, { daemon: { progressTimeoutMs: 0 } })).rejects.toMatchObject({
      code: 'INVALID',
      message: expect.stringContaining('daemon'),
    });
  });
});

test('the time for which a daemon ran does not count as waiting', async () => {
  const { submit, pass, fleet, agentOf } = await scene('a');
  await submit(1);
  await pass(3_600_000);
  await agentOf('a').leave();
  await pass(2_000);
  expect((await fleet.status()).tasks.oldestWaitingMs).toBeCloseTo(2_000, -3);
});

test('a daemon that is down for a minute needs attention, with its cause, and a running one never does', async () => {
  let isOffline = true;
  const { submit, pass, fleet, join } = await scene('', {
    body: ({ signal }) => (isOffline ? offline() : aborted(signal)),
  });
  await submit(2, { backoff: { maxMs: 5_000 } });
  await submit(1, { delayMs: 600_000 });
  await pass(55_000);
  expect(await reasonsOf(fleet)).not.toContain('daemon');
  await pass(10_000);
  expect(await reasonsOf(fleet)).toMatch(/daemon `d1` .*2 daemons.*no agent handles `watch`/);
  await join('a');
  await pass(10_000);
  expect(await reasonsOf(fleet)).toMatch(/daemon `d\d` .*offline/);
  isOffline = false;
  await pass(7_200_000);
  expect(await reasonsOf(fleet)).toBe('');
});
