/** A type's defaults apply to each of its tasks, however it was submitted, and the submitter's own options win. */
import { describe, expect, test } from 'vitest';
import { defineTask, defineWorkflow } from '../../src/index.ts';
import { SECOND, typeSite } from './support/type-site.ts';

const defaults = { maxRetries: 0, priority: 8, group: 'tenant:acme', tags: ['money'] };
const job = { type: 'payout', payload: 1 };
const parent = defineWorkflow('parent').handle(({ payload }, context) =>
  payload === 'send'
    ? context.send('tell', { type: 'payout', name: 'one', orStart: 1 }, 'hello')
    : context[payload]('child', job),
);
const byParent = (payload) => (site) =>
  site.fleet.submit({ type: 'parent', payload, priority: 2, group: 'tenant:other' });
const routes = {
  'its name': ({ fleet }) => fleet.submit(job),
  'a batch': ({ fleet }) => fleet.submitMany([job]),
  'a submit to each agent': ({ fleet }) => fleet.submitToEach(job),
  'a schedule': ({ fleet }) => fleet.schedule('often', { everyMs: 10 * SECOND, task: job }),
  'a message': ({ fleet }) => fleet.named('payout', 'one').send('hello', { orStart: 1, once: true }),
  call: byParent('call'),
  start: byParent('start'),
  "a workflow's message": byParent('send'),
};

describe.each([
  ['fixed', defaults, 1],
  ['computed', () => defaults, 2],
])('%s defaults', (_, given, attempts) => {
  test.each(Object.keys(routes))('apply to a task that is submitted by %s', async (route) => {
    const site = await typeSite();
    await site.worker([site.payout({ defaults: given }), parent], { slots: 4 });
    await routes[route](site);
    await site.until(() => site.runs.length > 0);
    const task = [...site.state.tasks.values()].find(({ spec }) => spec.type === 'payout');
    const { group, tags, ...fixed } = defaults;
    expect(task).toMatchObject({
      spec: { ...fixed, options: { group, tags } },
      attempt: attempts,
      failures: 0,
    });
  });

  test("lose to the submitter's options, also to those that equal the fleet's defaults", async () => {
    const site = await typeSite();
    const more = { ...defaults, delayMs: 600 * SECOND, requiredCapabilities: ['eu'] };
    await site.deploy('worker', { defaults: typeof given === 'function' ? () => more : more });
    const own = { priority: 5, maxRetries: 3, tags: [], delayMs: 0, requiredCapabilities: [] };
    const { spec } = await site.ended(own);
    expect(spec).toMatchObject({ priority: 5, maxRetries: 3, notBefore: null, requiredCapabilities: [] });
    expect(spec.options).toEqual({ group: defaults.group });
  });

  test("win over a client's setting", async () => {
    const site = await typeSite();
    await site.deploy('worker', { defaults: given });
    const client = await site.connectFleet({ settings: { maxRetries: 7 } });
    const handles = await client.submitMany([job, { ...job, maxRetries: 7 }, job]);
    for (const handle of handles) await handle.result();
    expect(handles.map((handle) => site.taskOf(handle).spec.maxRetries)).toEqual([0, 7, 0]);
  });

  test('leave a repeat under an idempotency key valid after they have changed', async () => {
    const site = await typeSite();
    await site.deploy('worker', { defaults: given });
    const repeat = async () => [
      (await site.fleet.submit({ ...job, idempotencyKey: 'one' })).id,
      (await site.ask('api.submit', { tasks: [job], idempotencyKey: 'batch' })).ids[0],
    ];
    const first = await repeat();
    await site.deploy('next', { version: 2, defaults: { priority: 1, delayMs: 5, cost: 2 } });
    expect(await repeat()).toEqual(first);
  });
});

describe('fixed defaults', () => {
  test('come from the highest version in service, or else from the last one that was', async () => {
    const site = await typeSite();
    const priority = async () => site.taskOf(await site.fleet.submit(job)).spec.priority;
    await site.deploy('new', { version: 2, defaults: { priority: 2 } });
    await site.deploy('old', { defaults: { priority: 1 } });
    expect(await priority()).toBe(2);
    await site.fleet.retire('new');
    expect(await priority()).toBe(1);
    await site.fleet.resume('new');
    await site.agentOf('old').leave();
    await site.agentOf('new').leave();
    expect(await priority()).toBe(2);
  });

  test('come from the latest deployment of one version', async () => {
    const site = await typeSite();
    await site.deploy('old', { defaults: { priority: 1 } });
    await site.deploy('new', { defaults: { priority: 2 } });
    await site.deploy('late', { defaults: { priority: 1 } });
    expect((await site.ended()).spec.priority).toBe(2);
  });

  test('reach a task that was submitted before the type was known', async () => {
    const site = await typeSite();
    const handle = await site.fleet.submit(job);
    await site.deploy('worker', { defaults });
    await handle.result();
    expect([site.taskOf(handle).spec.priority, site.runs]).toEqual([8, ['worker']]);
  });

  test.each([[{ name: 'only' }], [{ idempotencyKey: 'only' }]])(
    'may give %j to a submit',
    async (identity) => {
      const site = await typeSite();
      await site.deploy('worker', { defaults: { ...identity, delayMs: SECOND } });
      const [first, second] = [await site.fleet.submit(job), await site.fleet.submit(job)];
      expect(second.id).toBe(first.id);
    },
  );

  test('fail a task that lacks the name for their `once`, but not one that a message starts', async () => {
    const site = await typeSite();
    await site.deploy('worker', { defaults: { once: true, priority: 8 } });
    expect([(await site.ended()).error.code, site.runs]).toEqual(['INVALID', []]);
    const started = await routes['a message'](site);
    await site.until(() => site.runs.length > 0);
    expect(site.taskOf(started)).toMatchObject({ attempt: 1, spec: { priority: 8 } });
  });
});

describe('computed defaults', () => {
  test('decide where the task runs, on any version', async () => {
    const site = await typeSite();
    await site.deploy('us', { version: 2, defaults: ({ region }) => ({ requiredCapabilities: [region] }) });
    await site.deploy('eu', {}, { capabilities: ['eu'] });
    const { spec } = await site.ended({ payload: { region: 'eu' } });
    expect([spec.requiredCapabilities, site.runs]).toEqual([['eu'], ['eu']]);
    expect((await site.fleet.tasks({ capability: 'eu' })).tasks.map(({ id }) => id)).toEqual([spec.id]);
  });

  test('are evaluated by an agent that has them, unless none can take the task', async () => {
    const site = await typeSite();
    await site.deploy('old', {}, { capabilities: ['rare'] });
    await site.deploy('new', { version: 2, defaults: () => defaults }, { slots: 1 });
    const handles = await site.fleet.submitMany(Array.from({ length: 8 }, () => job));
    for (const handle of handles) await handle.result();
    expect(handles.map((handle) => site.taskOf(handle).spec.priority)).toEqual(handles.map(() => 8));
    expect((await site.ended({ requiredCapabilities: ['rare'] })).status).toBe('completed');
  });

  test('count a delay and an expiry from the submission', async () => {
    const site = await typeSite();
    await site.deploy('worker', { defaults: (payload) => payload });
    const delayed = await site.ended({ payload: { delayMs: 5 * SECOND } });
    expect(delayed.attempts.at(-1).assignedAt).toBeGreaterThanOrEqual(delayed.submittedAt + 5 * SECOND);
    const expired = await site.ended({ payload: { expiresMs: 5 * SECOND, agent: 'nobody' } });
    expect([expired.error.code, site.runs.length]).toEqual(['EXPIRED', 1]);
  });

  test('put the task under the limit of its group', async () => {
    const site = await typeSite();
    let [running, most] = [0, 0];
    const slow = defineTask('payout', { defaults: () => ({ group: 'tenant:acme' }) }).handle(async () => {
      most = Math.max(most, (running += 1));
      await new Promise((resolve) => site.world.after(SECOND, resolve));
      running -= 1;
    });
    await site.fleet.limit('tenant:acme', { running: 1 });
    await site.worker([slow], { slots: 4 });
    for (const handle of await site.fleet.submitMany([job, job, job])) await handle.result();
    expect(most).toBe(1);
  });

  test('can make the task a daemon', async () => {
    const site = await typeSite();
    await site.deploy('worker', { defaults: () => ({ daemon: true }) });
    expect(await site.ended()).toMatchObject({ status: 'completed', daemon: {}, attempt: 2 });
  });

  test('let a later task replace one that waits for their delay', async () => {
    const site = await typeSite();
    await site.deploy('worker', { defaults: () => ({ delayMs: 5 * SECOND }) });
    const first = await site.fleet.submit({ ...job, name: 'one', replaces: true });
    await site.pass(SECOND);
    await site.ended({ name: 'one', replaces: true });
    expect([site.statusOf(first), site.runs.length]).toEqual(['cancelled', 1]);
  });

  test('use a retry if the function throws', async () => {
    const site = await typeSite();
    let calls = 0;
    const flaky = () => {
      if ((calls += 1) === 1) throw new Error('no region');
      return { priority: 8 };
    };
    await site.deploy('worker', { defaults: flaky });
    expect(await site.ended()).toMatchObject({ status: 'completed', failures: 1, spec: { priority: 8 } });
  });

  test.each([
    [{ name: 'one' }, {}],
    [{ idempotencyKey: 'one' }, {}],
    [{ once: true }, { name: 'one' }],
    [{ replaces: true }, { name: 'one' }],
    [{ priority: 99 }, {}],
    [{ daemon: true, expiresMs: 5 }, {}],
  ])('fail the task with INVALID before it runs if they are %j', async (given, own) => {
    const site = await typeSite();
    await site.deploy('worker', { defaults: () => given });
    const { error, attempt } = await site.ended(own);
    expect([error.code, attempt, site.runs]).toEqual(['INVALID', 1, []]);
  });

  test('cost no further attempt if the submitter has given them all', async () => {
    const site = await typeSite();
    await site.deploy('worker', { defaults: () => ({ name: 'computed' }) });
    expect(await site.ended({ name: 'own' })).toMatchObject({ status: 'completed', attempt: 1 });
  });

  test('are evaluated once for a typed submit, child or schedule', async () => {
    const site = await typeSite();
    let calls = 0;
    const type = defineTask('payout', { defaults: () => ((calls += 1), defaults) });
    const child = type.task(1);
    const typedParent = defineWorkflow('parent').handle((_, { call }) => call('child', child));
    await site.worker([type.handle(({ attempt }) => void site.runs.push(attempt)), typedParent], {
      slots: 4,
    });
    await site.fleet.submit(type, 1);
    await site.fleet.submit({ type: 'parent' });
    await site.fleet.schedule('often', { everyMs: 10 * SECOND, task: type.task(1) });
    await site.until(() => site.runs.length === 3);
    expect([calls, site.runs]).toEqual([3, [1, 1, 1]]);
  });
});

test('a bare handler runs the task of an unknown type in its first attempt', async () => {
  const site = await typeSite();
  const handle = await site.fleet.submit(job);
  await site.worker({ payout: () => null });
  await handle.result();
  expect(site.taskOf(handle).attempt).toBe(1);
});
