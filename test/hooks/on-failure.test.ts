/** What a failure hook gets, who runs it, and how it meets retries, retention, deployments and restores. */
import { describe, expect, test } from 'vitest';
import { createMachine, fromPromise } from 'xstate';
import { violations } from '../../src/domain/checks/invariants.ts';
import { canonical } from '../../src/domain/checks/state-hash.ts';
import { declareActor, defineActor, defineTask, defineWorkflow, DoNotRetry } from '../../src/index.ts';
import { defineMachine } from '../../src/machines/index.ts';
import { simulateFleet } from '../../src/simulation/index.ts';
import { SECOND, textOf, throughPages } from '../simulation/support/value-fleet.ts';
import { failureSite } from './support/failure-site.ts';

const order = defineWorkflow('order');
const fail = ({ attempt } = { attempt: 0 }) => {
  throw new DoNotRetry(`failure ${attempt}`);
};
const failOnce = (task) => (task.attempt === 1 ? fail(task) : 'shipped');
const waitForEver = (_, { receive }) => receive('never');
const unplaced = { requiredCapabilities: ['gpu'], expiresMs: 5 * SECOND };
const cold = { coldAfterMs: SECOND, warmBytes: 1, cacheBytesMax: 1 };

/** With `waits`, the hook needs a message before it notes its run. */
async function shop({ run = fail, waits = false, type = order, ...options } = {}) {
  const site = await failureSite(options);
  const onFailure = async (failed, context) => {
    if (waits) await context.receive('go');
    await site.onFailure(failed, context);
  };
  const tasks = [type.handle(run, { onFailure })];
  await site.worker(tasks);
  const failed = async (payload = null, more = {}) => {
    const task = await site.fleet.submit(type, payload, more);
    expect((await task.outcome()).status).toBe('failed');
    await site.pass(SECOND);
    return task;
  };
  const release = () => site.fleet.send(site.hooks().at(-1).id, 'go');
  const explained = async ({ id }) => (await site.fleet.explain(id)).text;
  return { ...site, tasks, failed, release, explained };
}

describe('what a hook gets', () => {
  test.each([100, 7_000, 200_000])('an exact payload of %i bytes', async (bytes) => {
    const { failed, runs } = await shop();
    const payload = { at: new Date(5), total: 10n, text: textOf(bytes) };
    await failed(payload);
    expect(runs.map((each) => each.payload)).toEqual([payload]);
  });

  test("a machine's input, and nothing for the failure of its promise", async () => {
    const site = await failureSite();
    const machine = defineMachine(
      'door',
      createMachine({ invoke: { src: fromPromise(async () => fail()) } }),
    );
    await site.worker([machine.handle({ onFailure: site.onFailure })]);
    const { id } = await site.fleet.submit(machine, { at: new Date(5) }, { maxRetries: 0 });
    await site.hooksEnded(1);
    expect(site.runs).toMatchObject([{ id, payload: { at: new Date(5) } }]);
  });

  test('the tags and what is carried, and neither the expiry nor the placement', async () => {
    const { failed, fleet, hooks, runs } = await shop();
    const carried = { tenant: 'acme' };
    await failed(null, {
      ...unplaced,
      agent: 'away',
      group: 'tenant:a',
      tags: ['customer:1'],
      maxRetries: 0,
      carried,
    });
    expect(runs).toMatchObject([{ carried }]);
    expect(hooks()).toMatchObject([{ type: 'order:failed', maxRetries: 3, requiredCapabilities: [] }]);
    expect(hooks()[0].options).toEqual({ carried });
    expect((await fleet.tasks({ tag: 'customer:1', type: 'order:failed' })).tasks).toHaveLength(1);
  });

  test('the payload of a cold task once the stream can be read, also from a new leader', async () => {
    // A cleanup would wait for the stream too, and the run would not fail until then.
    const type = defineWorkflow('order', { cleanup: false });
    const site = await shop({ type, run: waitForEver, ids: ['ada', 'bob'], settings: cold });
    const read = site.shelf.read.bind(site.shelf);
    site.shelf.read = () => ({ kind: 'missing' });
    const task = await site.failed(textOf(3_000), { expiresMs: 5 * SECOND });
    await site.fleet.elect();
    await site.pass(5 * SECOND);
    expect(await site.explained(task)).toContain('its onFailure is submitted once');
    site.shelf.read = read;
    await site.hooksEnded(1);
    expect(site.runs).toMatchObject([{ payload: textOf(3_000) }]);
  });

  test.each([3_000, 40_000])('null for a lost payload of %i bytes', async (bytes) => {
    const site = await shop({ run: waitForEver, settings: cold });
    const task = await site.fleet.submit(order, textOf(bytes), { maxRetries: 0 });
    await site.pass(3 * SECOND);
    for (const message of site.shelf.contents.messages.values()) message.fill(0);
    await task.send('wake');
    let reply;
    await site.until(
      async () =>
        (reply = await site.ask('api.remove', { lostValues: true, scan: 'scan-no-1' })).scanning ===
        undefined,
    );
    expect(reply).toMatchObject({ holders: [task.id] });
    await site.hooksEnded(1);
    expect(site.runs).toMatchObject([{ payload: null, isPayloadLost: true }]);
  });
});

describe('which ends have a hook', () => {
  test('a child whose parent catches it has one, and a child whose name is in use has none', async () => {
    const site = await shop();
    const parent = defineWorkflow('parent').handle((_, { call }) =>
      call('both', [order.task(1), order.task(2, { name: 'taken' })], { settled: true }).then((all) =>
        all.map(({ status }) => status),
      ),
    );
    await site.worker([parent], { id: 'other' });
    await site.fleet.submit(order, 0, { name: 'taken', delayMs: 1_000 * SECOND });
    const task = await site.fleet.submit({ type: 'parent' });
    expect(await task.result()).toEqual(['failed', 'failed']);
    await site.hooksEnded(1);
    expect(site.runs).toMatchObject([{ payload: 1, parent: task.id }]);
  });

  test('the task of a schedule has one, also under the longest name of a type', async () => {
    const site = await failureSite();
    const type = 'x'.repeat(63);
    await site.worker([defineTask(type).handle(fail, { onFailure: site.onFailure })]);
    await site.fleet.schedule('nightly', { everyMs: 10 * SECOND, task: { type } });
    await site.hooksEnded(1);
    expect(site.runs).toMatchObject([{ type }]);
    expect(site.hooks()[0].type).toMatch(/^x{48}[0-9a-f]{8}:failed$/);
  });

  test('an expiry has one after its cleanup', async () => {
    const site = await failureSite();
    const type = defineWorkflow('order', { cleanupMs: 10 * SECOND });
    const run = (_, { receive, step }) =>
      receive('never').finally(() => step('undo', () => site.runs.push('undone'), { cancellable: false }));
    await site.worker([type.handle(run, { onFailure: site.onFailure })]);
    await site.fleet.submit(type, null, { expiresMs: SECOND });
    await site.hooksEnded(1);
    expect(site.runs).toMatchObject(['undone', { error: { code: 'EXPIRED' } }]);
  });

  test('a cancellation, a divergence and a rejected call have none', async () => {
    const site = await shop({ run: ({ attempt }, { sleep }) => sleep(`nap-${attempt}`, SECOND) });
    const cart = declareActor('cart', { state: () => ({}), methods: { add: {} } });
    await site.worker([cart.handle({ add: fail }, { onFailure: site.onFailure })], { id: 'other' });
    await expect(site.fleet.actor(cart, 'c').call('add')).rejects.toThrow('failure');
    const task = await site.fleet.submit(order);
    await site.until(() => site.state.tasks.get(task.id)?.durable?.divergence !== undefined);
    await task.cancel();
    await site.pass(SECOND);
    expect([...site.state.failureHooks.keys()]).toEqual(['order', 'cart']);
    expect(site.hooks()).toEqual([]);
  });

  test('a hook has retries of its own and no hook, and cannot be submitted or continued', async () => {
    const site = await failureSite();
    let tries = 0;
    const onFailure = async (_, { step, continueAsNew }) => {
      await step('mark', () => ((tries += 1) < 2 ? Promise.reject(new Error('503')) : null));
      return continueAsNew(null);
    };
    await site.worker([order.handle(fail, { onFailure })]);
    await site.fleet.submit(order, null, { maxRetries: 0 });
    await site.hooksEnded(1);
    await expect(site.fleet.handle(site.hooks()[0].id).result()).rejects.toThrow('cannot use continueAsNew');
    await expect((await site.fleet.submit({ type: 'order:failed' })).result()).rejects.toThrow(
      'only the fleet',
    );
    expect([tries, site.hooks().length]).toEqual([2, 1]);
  });
});

describe('the agents of a hook', () => {
  test('neither * nor a plain handler of that name gets it', async () => {
    const site = await shop();
    await site.agentOf('worker').leave();
    await site.worker({ '*': fail, 'order:failed': () => 'plain' }, { id: 'other' });
    await site.failed();
    expect(await (await site.fleet.submit({ type: 'order:failed' })).result()).toBe('plain');
    expect(await site.explained(site.hooks()[0])).toBe('waits: no agent handles `order:failed`');
    await site.worker(site.tasks);
    await site.hooksEnded(1);
    expect(site.runs).toHaveLength(1);
  });

  test.each(['leaves', 'is retired'])(
    'none is submitted once the last agent with the hook %s',
    async (how) => {
      const site = await shop();
      await site.worker({ order: fail, 'order:failed': () => null }, { id: 'other' });
      await site.failed(null, { agent: 'other' });
      await (how === 'leaves' ? site.agentOf('worker').leave() : site.fleet.retire('worker'));
      await site.failed();
      await site.agentOf('other').leave();
      await site.failed(null, unplaced);
      expect(site.hooks()).toHaveLength(1);
    },
  );

  test('beyond 1,000 types, those without tasks and agents are forgotten', async () => {
    const site = await shop();
    await site.fleet.submit({ type: 'a0', delayMs: 1_000 * SECOND });
    for (const id of 'abcdefgh') {
      const types = Array.from({ length: 128 }, (_, i) => defineTask(id + i));
      await (
        await site.worker(
          types.map((type) => type.handle(fail, { onFailure: fail })),
          { id },
        )
      ).leave();
    }
    const { failureHooks } = site.state;
    expect(failureHooks.size).toBe(1_000);
    expect(['order', 'a0', 'a1'].filter((type) => failureHooks.has(type))).toEqual(['order', 'a0']);
  });

  test('a changed profile keeps the hook', async () => {
    const site = await shop();
    site.agentOf('worker').update({ slots: 2 });
    await site.until(() => site.state.members.get('worker').profile.slots === 2);
    await site.failed();
    expect(site.runs).toHaveLength(1);
  });

  test('an open hook continues on its version, and check replays it', async () => {
    const site = await shop({ waits: true });
    await site.failed();
    const next = defineWorkflow('order', { version: 2 }).handle(fail, {
      onFailure: (_, { step }) => step('other', () => site.runs.push('second')),
    });
    expect(await site.fleet.check([next])).toMatchObject({ ok: false, groups: [{ type: 'order:failed' }] });
    expect(await site.fleet.check([order.handle(fail)])).toMatchObject({
      unhandled: [{ type: 'order:failed' }],
    });
    expect(await site.fleet.check([...site.tasks, next])).toMatchObject({ ok: true, counts: { follows: 1 } });
    await site.agentOf('worker').leave();
    await site.worker([...site.tasks, next]);
    await site.release();
    await site.hooksEnded(1);
    await site.failed();
    expect(site.runs).toMatchObject([{ type: 'order' }, 'second']);
  });

  test('bad input names its field', async () => {
    const site = await shop();
    const invalid = (field) =>
      expect.objectContaining({ code: 'INVALID', fields: [expect.objectContaining({ field })] });
    expect(() => order.handle(fail, { onFailure: 1 })).toThrow(invalid('onFailure'));
    expect(() => order.handle(fail, { onfailure: fail })).toThrow(invalid('onfailure'));
    const [{ handler }] = site.tasks;
    await expect(site.worker({ order: handler, 'order:failed': fail })).rejects.toEqual(
      invalid('tasks.order:failed'),
    );
    await expect(site.worker({ '*': handler })).rejects.toEqual(invalid('tasks.*'));
    const profile = {
      capabilities: [],
      priority: 0,
      slots: 1,
      electable: false,
      labels: {},
      handles: ['order'],
    };
    expect(
      await site.ask(
        'agent.join.eve',
        { kind: 'join', incarnation: 'e1', profile },
        { 'Conclave-Failure-Hooks': 'order' },
      ),
    ).toEqual(invalid('Conclave-Failure-Hooks'));
  });
});

describe('a retry', () => {
  const ends = {
    completes: (site) => site.release(),
    'is cancelled': (site) => site.fleet.cancel(site.hooks()[0].id),
    'has no agent': (site) => site.agentOf('worker').leave(),
  };

  test.each(Object.keys(ends))('waits until the open hook %s', async (how) => {
    const run = (task) => task.payload ?? failOnce(task);
    const site = await shop({ run, waits: true, ids: ['ada', 'bob'] });
    await site.worker([order.handle(run)], { id: 'other' });
    const task = await site.failed();
    await site.fleet.retry(task.id, { despiteHook: true });
    await site.fleet.elect();
    expect(await (await site.fleet.submit(order, 'behind it')).result()).toBe('behind it');
    expect(await site.explained(task)).toBe(
      `waits for the end of its failure hook; its onFailure is the open task ${site.hooks()[0].id}`,
    );
    await ends[how](site);
    await site.until(() => site.statusOf(task) === 'completed');
  });

  test('that fails again has another hook, with other step keys', async () => {
    const site = await shop();
    await site.fleet.retry((await site.failed()).id, { despiteHook: true });
    await site.hooksEnded(2);
    expect(site.runs.map(({ error }) => error.message)).toEqual(['failure 1', 'failure 2']);
    expect(site.runs[0].key).not.toBe(site.runs[1].key);
  });

  test('of an actor with a state waits for a paused hook, and its cancellation adds none', async () => {
    const site = await failureSite();
    const methods = { ping: () => 'pong', hang: () => new Promise(() => undefined) };
    const cart = defineActor('cart', {
      state: () => ({}),
      methods,
      defaults: { runTimeoutMs: SECOND, maxRetries: 0 },
    });
    await site.worker([cart.handle({ onFailure: site.onFailure })]);
    await site.fleet.pause('type:cart:failed');
    await site.fleet.actor(cart, 'c').call('ping');
    const task = await site.fleet.actor(cart, 'c').send('hang');
    await site.until(() => site.statusOf(task) === 'failed');
    await site.fleet.retry(task.id, { despiteHook: true });
    await site.pass(3 * SECOND);
    expect([site.statusOf(task), site.runs]).toEqual(['pending', []]);
    await site.fleet.resume('type:cart:failed');
    await site.hooksEnded(2);
    await site.fleet.cancel(task.id, { force: true });
    await site.pass(SECOND);
    expect(site.runs).toMatchObject([{ name: 'c' }, { name: 'c' }]);
  });
});

describe('retention', () => {
  test.each(['ended', 'open'])('a deletion takes an %s hook and its large payload along', async (state) => {
    const site = await shop({ waits: state === 'open', settings: cold });
    const task = await site.failed(textOf(40_000));
    await site.pass(3 * SECOND);
    await site.fleet.delete(task.id);
    if (state === 'open') await site.release();
    await site.pass(7 * SECOND);
    expect(site.runs).toMatchObject([{ payload: textOf(40_000) }]);
    expect([site.state.tasks.size, site.state.values.size]).toEqual([0, 0]);
    expect(site.events('erasure.requested')).toHaveLength(state === 'open' ? 2 : 1);
  });

  test('a full fleet admits 100 open hooks, and keeps the other failures until they have theirs', async () => {
    const site = await shop({
      ids: ['ada', 'bob'],
      settings: { tasksMax: 130, endedTasksMax: 10, failedTasksMax: 5 },
    });
    const { fleet, state } = site;
    await fleet.pause('type:order:failed');
    for (let i = 0; i < 130; i += 1) await fleet.submit(order, i, { ...unplaced, keepMs: 1 });
    await site.pass(15 * SECOND);
    expect([site.hooks().length, state.dueHooks.size]).toEqual([100, 30]);

    const [retried, kept] = state.dueHooks.keys();
    await expect(fleet.delete(kept)).rejects.toMatchObject({ code: 'LIMIT_REACHED' });
    await fleet.retry(retried, { despiteHook: true });
    await site.until(() => state.dueHooks.get(retried).errors.length === 2);
    expect(state.dueHooks.get(retried).errors).toMatchObject([{ code: 'EXPIRED' }, null]);
    expect(violations(state)).toEqual([]);
    expect(canonical(throughPages(state))).toBe(canonical(state));

    await fleet.elect();
    await fleet.resume('type:order:failed');
    await site.hooksEnded(131);
    expect(site.runs).toHaveLength(131);
    expect(new Set(site.runs.map(({ key }) => key)).size).toBe(131);
    expect(new Set(site.runs.map(({ payload }) => payload)).size).toBe(130);
    await site.until(() => state.tasks.size === 0);
  });

  test('hooks still run when open tasks fill keptBytesMax', async () => {
    const site = await shop({ settings: { keptBytesMax: 1_048_576, coldAfterMs: 0 } });
    await site.fleet.submitMany([1, 2, 3].map((n) => order.task(n, { ...unplaced, expiresMs: 30 * SECOND })));
    while (site.state.bytes.kept < 1_048_576) {
      await site.fleet.submit({ type: 'unhandled', payload: 'x'.repeat(7_000) });
      await site.pass(20);
    }
    expect(site.runs).toEqual([]);
    await site.hooksEnded(3);
    expect(site.runs).toHaveLength(3);
  });
});

test('after a restore, a repeated hook waits for the end of the hold and has the same step keys', async () => {
  const sim = simulateFleet({ seed: 1 });
  const keys = [];
  const tasks = [
    order.handle(fail, { onFailure: (_, { step }) => step('mail', ({ key }) => keys.push(key)) }),
  ];
  const { fleet } = await sim.joinFleet({ id: 'ada', tasks });
  await fleet.submit(order, null, { delayMs: 5 * SECOND });
  const backup = sim.world.ledger('default').backUp();
  await sim.pass(10 * SECOND);
  sim.hostOf('ada').crash();
  backup.restore({ hold: true });
  const bob = await sim.joinFleet({ id: 'bob', tasks });
  await sim.pass(30 * SECOND);
  expect(keys).toHaveLength(1);
  await bob.fleet.resume('*');
  await sim.pass(10 * SECOND);
  expect(keys).toEqual([keys[0], keys[0]]);
  expect(sim.report().problems).toEqual([]);
});
