/** A retry with `askAgain` opens a new vote in place of one that expired. The site checks the invariants and snapshots after each test. */
import { describe, expect, test } from 'vitest';
import { defineTask, defineWorkflow } from '../../../src/index.ts';
import { failureSite } from '../../hooks/support/failure-site.ts';
import { SECOND } from '../support/value-fleet.ts';

const approval = { people: ['alice'], timeoutMs: 5 * SECOND };
const job = { type: 'wipe', payload: 'disk' };
const askAgain = true;
const parent = defineWorkflow('parent').handle(({ payload }, { call }) => call('child', { ...job, payload }));

async function siteOf({ definition = { approval }, settings, ids, worker } = {}) {
  const site = await failureSite({ settings, ids });
  const wiped = [];
  const options = typeof definition === 'function' ? definition(site) : definition;
  const { onFailure, ...ofType } = options;
  const wipe = defineTask('wipe', ofType).handle(({ payload }) => void wiped.push(payload), { onFailure });
  await site.worker([wipe, parent], worker);
  const open = () => [...site.state.proposals.values()].filter(({ status }) => status === 'open');
  const decide = async (decision, person = 'alice') => {
    await site.until(() => open().length > 0);
    for (const { spec } of open()) await site.fleet.vote({ proposal: spec.id, person, decision });
    await site.pass(SECOND);
  };
  const failed = async (task = job) => {
    const handle = await site.fleet.submit(task);
    return { id: handle.id, error: (await handle.outcome()).error };
  };
  return Object.assign(site, { wiped, open, decide, failed });
}

describe.each([
  ['its type', { approval }, job],
  ['its submitter', {}, { ...job, approval }],
])('a task whose approval %s requires', (_, definition, task) => {
  test('goes straight to a new vote on the same question, and runs once', async () => {
    const site = await siteOf({ definition });
    const { id, error } = await site.failed(task);
    expect(error).toMatchObject({ code: 'NOT_APPROVED', name: 'VoteExpired' });
    const before = await site.fleet.task(id);
    expect(before.retryAdvice).toMatchObject({ allows: 'none', canAskAgain: true });
    for (const options of [{}, { fresh: true }, { askAgain: false }])
      await expect(site.fleet.retry(id, options)).rejects.toThrow('askAgain');
    expect(await site.fleet.planRetry(id, { askAgain })).toMatchObject({ votes: 1 });
    await site.fleet.retry(id, { askAgain });
    const after = await site.fleet.task(id);
    expect(after).toMatchObject({ status: 'awaiting_approval', attempt: before.attempt });
    const [old, next] = await Promise.all([before, after].map((each) => site.fleet.proposal(each.proposal)));
    const { type, description, data, proposer } = old;
    expect(next).toMatchObject({ status: 'open', type, description, data, proposer, task: id });
    expect([old.status, next.deadlineAt - next.openedAt, site.wiped]).toEqual(['expired', 5 * SECOND, []]);
    await site.decide('approve');
    expect(site.wiped).toEqual(['disk']);
  });

  test('is not asked again after a rejection, also of the new vote', async () => {
    const site = await siteOf({ definition });
    const { id } = await site.failed(task);
    await site.fleet.retry(id, { askAgain });
    await site.decide('reject');
    const { error, retryAdvice } = await site.fleet.task(id);
    expect([error.code, error.name, retryAdvice.canAskAgain]).toEqual(['NOT_APPROVED', undefined, undefined]);
    await expect(site.fleet.retry(id, { askAgain })).rejects.toMatchObject({ code: 'CONFLICT' });
    expect(await site.fleet.retryMany({ all: true }, { askAgain })).toMatchObject({ count: 0, skipped: 1 });
    expect(site.wiped).toEqual([]);
  });
});

test('a vote that expired with one rejecting ballot is not asked again', async () => {
  const definition = { approval: { panel: ['a', 'b', 'c'], timeoutMs: 5 * SECOND } };
  const site = await siteOf({ definition, worker: { capabilities: ['a'], vote: () => 'reject' } });
  const { id, error } = await site.failed();
  expect(error.name).toBe('VoteExpired');
  await expect(site.fleet.retry(id, { askAgain })).rejects.toThrow('with a rejection');
});

test('a task that expired itself, or has lost its name, is not asked again', async () => {
  const site = await siteOf();
  const late = await site.failed({ ...job, expiresMs: 2 * SECOND });
  const replaced = await site.failed({ ...job, name: 'host' });
  await site.fleet.submit({ ...job, name: 'host', replaces: true });
  for (const { id } of [late, replaced]) {
    await expect(site.fleet.retry(id, { askAgain })).rejects.toMatchObject({ code: 'CONFLICT' });
    expect((await site.fleet.task(id)).retryAdvice.text).not.toContain('askAgain');
  }
});

test('an approval of the expired vote does not count in the new one', async () => {
  const site = await siteOf({ definition: { approval: { ...approval, people: ['alice', 'bob'] } } });
  const task = await site.fleet.submit(job);
  await site.decide('approve');
  await task.outcome();
  await site.fleet.retry(task.id, { askAgain });
  await site.decide('approve', 'bob');
  expect(site.wiped).toEqual([]);
  await site.decide('approve');
  expect(site.wiped).toEqual(['disk']);
});

test("the type's vote still follows the submitter's, and each can be asked again", async () => {
  const site = await siteOf();
  const { id } = await site.failed({ ...job, approval: { ...approval, people: ['eve'] } });
  await site.fleet.retry(id, { askAgain });
  await site.decide('approve', 'eve');
  await site.until(() => site.statusOf({ id }) === 'failed');
  await site.fleet.retry(id, { askAgain });
  expect(site.wiped).toEqual([]);
  await site.decide('approve');
  expect([site.wiped, site.state.proposals.size]).toEqual([['disk'], 4]);
});

test("a tick's task is asked again past its lateMs, with the options of its panel", async () => {
  const panel = { panel: ['a', 'b'], needs: 2, distinct: true, timeoutMs: 2 * SECOND };
  const site = await siteOf({ definition: {} });
  const task = { ...job, approval: panel };
  await site.fleet.schedule('s', { everyMs: 60 * SECOND, lateMs: 3 * SECOND, task });
  await site.until(() => site.events('task.failed').length > 0);
  for (const id of panel.panel) await site.worker([], { id, capabilities: [id], vote: () => 'approve' });
  await site.pass(5 * SECOND);
  await site.fleet.retryMany({ type: 'wipe' }, { askAgain });
  await site.pass(SECOND);
  const [first, second] = site.events('proposal.opened').map(({ proposal }) => proposal);
  expect(second).toMatchObject({ panel: first.panel, distinct: true });
  expect(site.wiped).toEqual(['disk']);
});

test('a task keeps ten expired votes, which are deleted with it', async () => {
  const site = await siteOf({ definition: { approval: { ...approval, timeoutMs: SECOND } } });
  const { id } = await site.failed();
  for (let round = 0; round < 12; round += 1) {
    await site.fleet.retry(id, { askAgain });
    await site.until(() => site.statusOf({ id }) === 'failed');
  }
  expect(site.state.proposals.size).toBe(11);
  await site.fleet.delete(id);
  expect(site.state.proposals.size).toBe(0);
});

test.each([3_000, 100_000])(
  'agents that joined later vote on the %i bytes of a cold task',
  async (length) => {
    const definition = { approval: { timeoutMs: 5 * SECOND } };
    let isDown = true;
    const vote = ({ data }) =>
      isDown ? new Promise(() => {}) : data.payload.length === length ? 'approve' : 'reject';
    const site = await siteOf({
      definition,
      worker: { vote },
      settings: { coldAfterMs: SECOND, warmBytes: 1, quorum: 1 },
    });
    const payload = 'x'.repeat(length);
    const { id } = await site.failed({ ...job, name: 'host', payload });
    if (length < 100_000) await site.until(() => site.state.tasks.get(id).cold !== undefined);
    isDown = false;
    await site.worker([], { id: 'late', vote });
    await site.fleet.retry(id, { askAgain });
    await site.until(() => site.wiped.length > 0);
    const { ballots } = await site.fleet.proposal((await site.fleet.task(id)).proposal);
    expect(ballots).toContainEqual(expect.objectContaining({ voter: 'late', decision: 'approve' }));
    expect(site.wiped).toEqual([payload]);
  },
);

test('an archived run is refused like any other that has not failed', async () => {
  const site = await siteOf({ settings: { archivesEagerly: 1 } });
  await site.worker([defineWorkflow('run').handle((_, { step }) => step('one', () => 1))], { id: 'runner' });
  const runs = await site.fleet.submitMany(Array.from({ length: 3 }, () => ({ type: 'run' })));
  await Promise.all(runs.map((each) => each.result()));
  const [{ id }] = runs;
  await site.until(() => !site.state.tasks.has(id));
  await expect(site.fleet.retry(id, { askAgain })).rejects.toThrow('is completed');
});

test('a later leader asks again, and the vote outlives that leader too', async () => {
  const site = await siteOf({
    ids: ['ada', 'bob', 'cyd'],
    definition: { approval: { ...approval, timeoutMs: 20 * SECOND } },
  });
  const { id } = await site.failed();
  const failOver = async () => site.agentOf((await site.fleet.status()).leader).leave();
  await failOver();
  await site.fleet.retry(id, { askAgain });
  await failOver();
  await site.fleet.vote({
    proposal: (await site.fleet.task(id)).proposal,
    person: 'alice',
    decision: 'approve',
  });
  await site.until(() => site.wiped.length > 0);
  expect(site.wiped).toEqual(['disk']);
});

describe('the child of a workflow', () => {
  const task = { type: 'parent', payload: 'disk' };

  test.each([
    ['its parent', ({ fleet }, id) => fleet.retry(id, { askAgain })],
    ['the type of its parent', ({ fleet }) => fleet.retryMany({ type: 'parent' }, { askAgain })],
    ['all tasks', ({ fleet }) => fleet.retryMany({ all: true }, { askAgain })],
  ])('is asked again in place by a retry of %s', async (_, retry) => {
    const site = await siteOf({ settings: { coldAfterMs: SECOND, warmBytes: 1, quorum: 1 } });
    const { id } = await site.failed(task);
    await site.pass(5 * SECOND);
    expect((await site.fleet.task(id)).retryAdvice).toMatchObject({
      canAskAgain: true,
      text: expect.stringContaining('askAgain'),
    });
    await retry(site, id);
    expect(site.open()).toHaveLength(1);
    await site.decide('approve');
    await site.until(() => site.statusOf({ id }) === 'completed');
    expect([site.wiped, site.state.tasks.size]).toEqual([['disk'], 2]);
  });

  test('is left alone by a plain retry of its parent', async () => {
    const site = await siteOf();
    const { id } = await site.failed(task);
    const warnings = [];
    await site.fleet.retry(id, { onWarning: (text) => warnings.push(text) });
    await site.pass(2 * SECOND);
    expect([site.statusOf({ id }), site.open(), site.wiped]).toEqual(['failed', [], []]);
    expect(warnings).toEqual([expect.stringContaining('askAgain')]);
  });
});

test('a failure hook learns that the vote expired, the retry warns of it, and the next failure has its own', async () => {
  const site = await siteOf({ definition: ({ onFailure }) => ({ approval, onFailure }) });
  await site.failed();
  await site.hooksEnded(1);
  const { warnings } = await site.fleet.retryMany({ type: 'wipe' }, { askAgain, despiteHook: true });
  expect(warnings).toEqual([expect.stringContaining('failure hook')]);
  await site.decide('reject');
  await site.hooksEnded(2);
  expect(site.runs.map(({ error }) => error.name)).toEqual(['VoteExpired', undefined]);
});

describe('in bulk', () => {
  const expire = async (site, payloads) => {
    for (const payload of payloads) await site.failed({ ...job, payload });
  };

  test('a plain retry skips the tasks and counts them, and the option alone selects nothing', async () => {
    const site = await siteOf();
    await expire(site, [1, 2]);
    expect(await site.fleet.retryMany({ all: true })).toMatchObject({
      count: 0,
      skipped: 2,
      expiredVotes: 2,
    });
    expect(await site.fleet.retryMany({ all: true }, { askAgain, dryRun: true })).toMatchObject({ count: 2 });
    await expect(site.fleet.retryMany({}, { askAgain })).rejects.toMatchObject({
      fields: [{ field: 'all' }],
    });
    await expect(site.fleet.cancelMany({ all: true }, { askAgain })).rejects.toMatchObject({
      code: 'INVALID',
    });
    expect(site.open()).toEqual([]);
  });

  test('it waits for its turn under proposalsOpenMax, and asks for each task once', async () => {
    const site = await siteOf({
      settings: { proposalsOpenMax: 2 },
      definition: { approval: { panel: ['judge'], timeoutMs: approval.timeoutMs } },
    });
    await expire(site, [1, 2, 3, 4, 5]);
    const retried = site.fleet.retryMany({ all: true }, { askAgain });
    await site.until(() => site.open().length > 0);
    expect(site.open()).toHaveLength(2);
    expect((await retried).count).toBe(5);
    expect(site.events('task.retried')).toHaveLength(5);
  });

  test('votes with long payloads are spread over several entries', async () => {
    const site = await siteOf();
    const tasks = Array.from({ length: 80 }, (_, i) => ({ ...job, payload: `${i}`.padEnd(7_000, 'x') }));
    await Promise.all(tasks.map((each) => site.failed(each)));
    expect((await site.fleet.retryMany({ all: true }, { askAgain })).count).toBe(80);
    expect(site.open()).toHaveLength(80);
  });

  test('a limit on running tasks and a pause hold an approved task as usual', async () => {
    const site = await siteOf();
    await expire(site, [1, 2]);
    await site.fleet.limit('type:wipe', { running: 1 });
    await site.fleet.pause('type:wipe');
    await site.fleet.retryMany({ all: true }, { askAgain });
    await site.decide('approve');
    expect(site.wiped).toEqual([]);
    await site.fleet.resume('type:wipe');
    await site.until(() => site.wiped.length === 2);
  });
});

test.each([
  ['rejections', 'wipe', () => 'reject', 'healthy'],
  ['parents of rejected children', 'parent', () => 'reject', 'healthy'],
  ['expired votes', 'wipe', () => Promise.reject(new Error('503')), 'degraded'],
])('the health after many %s', async (_, type, vote, health) => {
  const definition = { approval: { panel: ['judge'], timeoutMs: 5 * SECOND } };
  const site = await siteOf({ definition, worker: { capabilities: ['judge'], vote } });
  await Promise.all(Array.from({ length: 12 }, () => site.failed({ type })));
  await site.pass(20 * SECOND);
  expect((await site.fleet.status()).health).toBe(health);
});
