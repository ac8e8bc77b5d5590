/** The `approval` of a definition holds on every path to the handler. The site checks the invariants and snapshots after each test. */
import { describe, expect, test } from 'vitest';
import { z } from 'zod';
import { defineTask, defineWorkflow, DoNotRetry } from '../../../src/index.ts';
import { fakeContext, fakeTask } from '../../../src/simulation/index.ts';
import { failureSite } from '../../hooks/support/failure-site.ts';
import { SECOND } from '../support/value-fleet.ts';

const approval = { people: ['alice'] };
const job = { type: 'wipe', payload: 'disk' };
const parent = defineWorkflow('parent').handle(({ payload }, context) => context[payload]('child', job));

async function siteOf({ definition = { approval }, settings, worker, tasks } = {}) {
  const site = await failureSite({ settings });
  const wiped = [];
  const wipe = defineTask('wipe', definition);
  const handler = wipe.handle(({ payload }) => void wiped.push(payload));
  await site.worker(tasks ?? [handler, parent], { slots: 1, ...worker });
  const open = () => [...site.state.proposals.values()].filter(({ status }) => status === 'open');
  const asked = async () => (await site.until(() => open().length > 0), open()[0].spec);
  const decide = async (decision, person = 'alice') => {
    const { id, task } = await asked();
    await site.fleet.vote({ proposal: id, person, decision });
    await site.pass(SECOND);
    return site.state.tasks.get(task);
  };
  const deploy = async (next) => {
    await site.agentOf('worker').leave();
    await site.worker(next, { id: 'next' });
  };
  return { ...site, wipe, wiped, open, asked, decide, deploy };
}

describe.each(
  Object.entries({
    'its name': ({ fleet }) => fleet.submit(job),
    'its type': ({ fleet, wipe }) => fleet.submit(wipe, 'disk'),
    call: ({ fleet }) => fleet.submit({ type: 'parent', payload: 'call', maxRetries: 0 }),
    start: ({ fleet }) => fleet.submit({ type: 'parent', payload: 'start' }),
    'a schedule': ({ fleet }) => fleet.schedule('often', { everyMs: 10 * SECOND, task: job }),
    'a message': ({ ask }) =>
      ask('api.send', { type: 'wipe', name: 'one', message: 1, orStart: { payload: 'disk' } }),
  }),
)('a task that is submitted by %s', (_, submit) => {
  test('runs only after a yes', async () => {
    const site = await siteOf();
    await submit(site);
    const { type, data, task } = await site.asked();
    expect([type, data]).toEqual(['task_approval', { ...job, target: null }]);
    expect([site.statusOf({ id: task }), site.wiped]).toEqual(['awaiting_approval', []]);
    expect([(await site.decide('approve')).status, site.wiped]).toEqual(['completed', ['disk']]);
  });

  test('fails after a no, and no retry runs it', async () => {
    const site = await siteOf();
    await submit(site);
    const { spec, error } = await site.decide('reject');
    expect(error.code).toBe('NOT_APPROVED');
    for (const options of [{}, { fresh: true }, { skip: true }])
      await expect(site.fleet.retry(spec.id, options)).rejects.toMatchObject({ code: 'CONFLICT' });
    if (spec.parent !== undefined) await site.fleet.retry(spec.parent.id, { fresh: true });
    await site.pass(2 * SECOND);
    expect(site.wiped).toEqual([]);
  });
});

test("a submitter's own approval comes first, and both proposals are dropped with the task", async () => {
  const site = await siteOf();
  await site.fleet.submit({ ...job, approval: { people: ['eve'] }, keepMs: 5 * SECOND });
  expect((await site.decide('approve', 'eve')).status).toBe('awaiting_approval');
  expect((await site.decide('approve')).status).toBe('completed');
  await site.until(() => site.state.tasks.size === 0);
  expect(site.state.proposals.size).toBe(0);
});

test('a waiting task holds no slot and no place in a limit, and a function decides by the parsed payload', async () => {
  const definition = { payload: z.coerce.number(), approval: async (size) => (size === 9 ? approval : null) };
  const site = await siteOf({ definition });
  await site.fleet.limit('type:wipe', { running: 1 });
  await site.fleet.submit({ type: 'wipe', payload: '9' });
  await (await site.fleet.submit({ type: 'wipe', payload: '1' })).result();
  expect([site.wiped, site.open().length]).toEqual([[1], 1]);
});

test.each([
  ['returns nothing', () => undefined, /must return an object/],
  ['returns false', () => false, /must return an object/],
  ['throws', () => Promise.reject(new Error('no directory')), /no directory/],
  ['has a misspelt field', () => ({ peple: ['alice'] }), /peple/],
  ['finds no people', () => ({ people: undefined }), /approval.people/],
  ['finds no panel', () => ({ panel: undefined }), /approval.panel/],
  ['names nobody', { people: [] }, /people/],
  ['needs more people than it names', { ...approval, approvals: 2 }, /approval.approvals/],
])('an approval that %s fails the task, also after a retry', async (_, wrong, message) => {
  const site = await siteOf({ definition: { approval: wrong } });
  const task = await site.fleet.submit({ ...job, maxRetries: 0 });
  await expect(task.result()).rejects.toThrow(message);
  await site.fleet.retry(task.id);
  await site.pass(SECOND);
  expect([site.statusOf(task), site.wiped]).toEqual(['failed', []]);
});

test.each([
  [
    'is cancelled',
    async ({ fleet, asked }) => (await fleet.submit(job), fleet.cancel((await asked()).task)),
    'withdrawn',
    undefined,
  ],
  ['expires', ({ fleet }) => fleet.submit({ ...job, expiresMs: 2 * SECOND }), 'withdrawn', 'EXPIRED'],
  [
    'is too late',
    ({ fleet }) => fleet.schedule('s', { everyMs: 9 * SECOND, lateMs: 2 * SECOND, task: job }),
    'withdrawn',
    'EXPIRED',
  ],
  ['gets no answer', ({ fleet }) => fleet.submit(job), 'expired', 'NOT_APPROVED'],
])('a waiting task that %s ends with its vote, for good', async (_, submit, outcome, code) => {
  const site = await siteOf({ definition: { approval: { ...approval, timeoutMs: 5 * SECOND } } });
  await submit(site);
  await site.until(() => site.events('proposal.decided').length > 0);
  const [{ status, spec }] = site.state.proposals.values();
  expect([status, site.state.tasks.get(spec.task).error?.code, site.wiped]).toEqual([outcome, code, []]);
  await expect(site.fleet.retry(spec.task)).rejects.toMatchObject({ code: 'CONFLICT' });
});

test('retries, `fresh` and successors of an approved run are not asked, and its time begins after the vote', async () => {
  const times = [];
  const handler = defineWorkflow('wipe', { approval }).handle((_, { now, continueAsNew }) => {
    if (times.push(now()) <= 2) throw new Error('busy');
    return times.length === 3 ? continueAsNew(null) : null;
  });
  const site = await siteOf({ tasks: [handler] });
  const task = await site.fleet.submit({ ...job, maxRetries: 1 });
  await site.pass(2 * SECOND);
  await site.decide('approve');
  await site.until(() => site.statusOf(task) === 'failed');
  await site.fleet.retry(task.id, { fresh: true });
  await site.until(() => times.length === 4);
  const [vote, ...more] = site.state.proposals.values();
  expect([more, times[1]]).toEqual([[], times[0]]);
  expect(times[0]).toBeGreaterThanOrEqual(vote.decidedAt);
});

test('a deployment asks no cold run that has steps, until `fresh` discards them', async () => {
  const codeOf = (more) =>
    defineWorkflow('wipe', { cleanupMs: 60 * SECOND, ...more }).handle(async (_, { sleep }) => {
      await sleep('pause', 20 * SECOND);
      throw new DoNotRetry('reached');
    });
  const site = await siteOf({
    tasks: [codeOf()],
    settings: { coldAfterMs: SECOND, warmBytes: 1, quorum: 1 },
  });
  const payload = 'x'.repeat(3_000);
  const task = await site.fleet.submit({ ...job, payload });
  await site.until(() => site.state.tasks.get(task.id)?.cold !== undefined);
  expect(await site.fleet.check([codeOf({ approval })])).toMatchObject({ ok: true });
  await site.deploy([codeOf({ approval })]);
  await expect(task.result()).rejects.toThrow('reached');
  expect(site.state.proposals.size).toBe(0);
  await site.fleet.retry(task.id, { fresh: true });
  expect((await site.asked()).data.payload).toBe(payload);
  expect(await site.fleet.check([codeOf({ approval })])).toMatchObject({ ok: true });
  await site.fleet.cancel(task.id);
  await site.pass(SECOND);
  expect([site.statusOf(task), site.open()]).toEqual(['cancelled', []]);
});

test('the remedy for a named task that was not approved opens a new vote', async () => {
  const site = await siteOf();
  const task = await site.fleet.submit({ ...job, name: 'host' });
  await site.decide('reject');
  await expect(site.fleet.retry(task.id)).rejects.toThrow('`replaces`');
  await site.fleet.submit({ ...job, name: 'host', replaces: true });
  expect((await site.decide('approve')).status).toBe('completed');
});

test('a deployment that removes the option releases no waiting task', async () => {
  const site = await siteOf();
  await site.fleet.submit(job);
  await site.asked();
  await site.deploy([defineTask('wipe').handle(() => null)]);
  expect((await site.decide('reject')).error.code).toBe('NOT_APPROVED');
});

test.each([1_000, 100_000])('agents vote on the whole payload of %i bytes', async (length) => {
  const vote = ({ data }) => (data.payload.length === length ? 'approve' : 'reject');
  const site = await siteOf({
    definition: { approval: {} },
    worker: { vote },
    settings: { coldAfterMs: SECOND, warmBytes: 1, quorum: 1 },
  });
  await (await site.fleet.submit({ ...job, payload: 'x'.repeat(length), delayMs: 10 * SECOND })).result();
  expect(site.events('proposal.decided')).toMatchObject([{ outcome: 'approved' }]);
});

test('tasks beyond proposalsOpenMax wait for their turn without using a retry', async () => {
  const site = await siteOf({
    settings: { proposalsOpenMax: 1 },
    definition: { approval: { panel: ['judge'] } },
  });
  await site.fleet.submitMany([1, 2].map((payload) => ({ ...job, payload, maxRetries: 0 })));
  await site.pass(3 * SECOND);
  expect(site.open()).toHaveLength(1);
  await site.worker([], { id: 'judge', capabilities: ['judge'], vote: () => 'approve' });
  await site.pass(10 * SECOND);
  expect(site.wiped).toEqual([1, 2]);
});

test.each([
  [
    'swallows errors',
    (handler) => (task, context) => handler(task, { ...context }).catch(() => 'done'),
    'awaiting_approval',
  ],
  [
    'drops the context',
    (handler) =>
      (task, { signal }) =>
        handler(task, { signal }),
    'failed',
  ],
])('a wrapper that %s does not skip the approval', async (_, wrap, status) => {
  const site = await siteOf({
    tasks: { wipe: wrap(defineTask('wipe', { approval }).handle(() => 1).handler) },
  });
  const task = await site.fleet.submit({ ...job, maxRetries: 0 });
  await site.pass(SECOND);
  expect(site.statusOf(task)).toBe(status);
});

test("a wrapper's own steps do not count as the handler's", async () => {
  let calls = 0;
  const rule = () => ((calls += 1) === 1 ? Promise.reject(new Error('no directory')) : approval);
  const { handler } = defineWorkflow('wipe', { approval: rule }).handle(() => 1);
  const wipe = async (task, context) => {
    await context.step('audit', () => 1);
    return handler(task, context).catch(() => context.step('alarm', () => 1));
  };
  const site = await siteOf({ tasks: { wipe } });
  await site.fleet.submit(job);
  expect([(await site.decide('approve')).status, calls]).toEqual(['completed', 2]);
});

test('a unit test runs the handler without a vote', async () => {
  expect(
    await defineTask('wipe', { approval })
      .handle(() => 1)
      .handler(fakeTask(), fakeContext()),
  ).toBe(1);
});
