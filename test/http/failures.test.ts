/** Failures by cause and the figures by type, over HTTP, in the command and in the metrics, across a fail-over and a new server. */
import { expect, test, vi } from 'vitest';
import type { TaskContext } from '../../src/index.ts';
import { conclave } from '../support/command.ts';
import { PATIENCE_MS } from '../support/until.ts';
import { root, withSites } from './site.ts';

const start = withSites();

test('every surface gives the same groups and counts, and a retry takes exactly one group', async () => {
  let isUp = false;
  const charge = ({ payload }: { readonly payload: unknown }, { log }: TaskContext): void => {
    const { order } = payload as { readonly order: number };
    log('calling the bank');
    if (order % 3 === 0) throw new RangeError(`order ${order} was declined`);
    const cause = Object.assign(new Error('connect ECONNREFUSED 10.0.0.5:5432'), { code: 'ECONNREFUSED' });
    if (!isUp) throw new Error('fetch failed', { cause });
  };
  const site = await start({ agents: ['a', 'b'].map((id) => ({ id, tasks: { charge } })) });
  const [first, second] = site.agents;
  if (first === undefined || second === undefined) throw new Error('there are two agents');
  const { fleet } = second;
  const tasks = Array.from({ length: 6 }, (_, i) => ({
    type: 'charge',
    payload: { order: 4_710 + i },
    maxRetries: 1,
  }));
  const handles = await fleet.submitMany(tasks);
  await Promise.all(handles.map((each) => each.outcome()));
  const before = await fleet.failures();
  expect(before.groups.map(({ count }) => count)).toEqual([4, 2]);
  const cause = before.groups[0]?.cause;

  await first.leave();
  expect(await fleet.failures()).toEqual(before);
  expect((await fleet.types()).types).toMatchObject([{ type: 'charge', completed: 0, failed: 6 }]);
  const { call } = await site.another();
  await vi.waitFor(async () => {
    const groups = [{ cause, task_type: 'charge', count: 4, example: { task_type: 'charge' } }, { count: 2 }];
    expect((await call(`${root}/failures?since=1h`)).body).toMatchObject({ total: 6, groups });
  }, PATIENCE_MS);
  expect((await call(`${root}/types?window_ms=600000`)).body).toMatchObject({ types: [{ failed: 6 }] });
  expect((await call('/metrics')).text).toContain('conclave_type_failed_tasks{type="charge"} 6');
  expect((await call(`${root}/tasks?search=%22:4711`)).body.items).toMatchObject([
    { task_id: handles[1]?.id },
  ]);
  expect((await call(`${root}/failures?since=soon`)).body).toMatchObject({ errors: [{ field: 'since' }] });
  expect((await call(`${root}/tasks/retry`, { json: { until: 'soon' } })).status).toBe(400);

  const where = ['--servers', site.servers, '--fleet', site.fleet];
  const { stdout } = await conclave(['failures', '--code', 'ECONNREFUSED', ...where]);
  expect(stdout).toContain(`conclave retry --fleet ${site.fleet} --code ECONNREFUSED --cause ${cause}`);
  expect(stdout).toMatch(/at .*charge .*failures\.test\.ts/);
  expect(stdout).toContain('calling the bank');
  expect((await conclave(['types', ...where])).stdout).toMatch(/^charge +0 +0 +0 +6 \(/m);

  isUp = true;
  expect((await call(`${root}/tasks/retry`, { json: { cause, since: '1h' } })).body).toMatchObject({
    count: 4,
  });
  await vi.waitFor(async () => {
    expect((await call(`${root}/types`)).body).toMatchObject({ types: [{ completed: 4, failed: 2 }] });
  }, PATIENCE_MS);

  // The server answers from its own replica, so it needs no leader.
  await second.leave();
  expect((await call(`${root}/failures`)).body).toMatchObject({ total: 2 });
  expect((await call(`${root}/types`)).body).toMatchObject({ types: [{ failed: 2 }] });
});

test('the command suggests no retry of tasks that a vote has stopped, unlike those whose handler used the same code', async () => {
  const refund = () => {
    throw Object.assign(new Error('the bank said no'), { code: 'NOT_APPROVED' });
  };
  const site = await start({ agents: [{ id: 'a', tasks: { wipe: () => 1, refund }, vote: () => 'reject' }] });
  const handles = await site.agents[0].fleet.submitMany([
    { type: 'wipe', approval: {} },
    { type: 'refund', maxRetries: 0 },
  ]);
  await Promise.all(handles.map((each) => each.outcome()));
  const printed = async (type) =>
    (await conclave(['failures', '--type', type, '--servers', site.servers, '--fleet', site.fleet])).stdout;
  const [stopped, thrown] = await Promise.all([printed('wipe'), printed('refund')]);
  expect(stopped).toContain('NOT_APPROVED');
  expect(stopped).not.toContain('conclave retry');
  expect(thrown).toContain('conclave retry');
});

test('the command suggests --ask-again for votes that expired, and takes it with an id or a filter', async () => {
  const site = await start({ agents: [{ id: 'a' }] });
  const { fleet } = site.agents[0];
  const task = { type: 'wipe', approval: { people: ['alice'], timeoutMs: 1 } };
  const first = await fleet.submit(task);
  await first.outcome();
  const run = (...words) => conclave([...words, '--servers', site.servers, '--fleet', site.fleet]);
  // This also raises the format, from which on the error has its name.
  expect((await run('retry', first.id, '--ask-again')).stdout).toContain('waits for 1 new vote');
  await expect.poll(async () => (await fleet.task(first.id)).error?.name).toBe('VoteExpired');
  const [failures, plain] = await Promise.all([run('failures'), run('retry', '--type', 'wipe', '--yes')]);
  expect(failures.stdout).toMatch(/conclave retry .* --ask-again/);
  expect([plain.stdout, plain.stderr]).toEqual([
    expect.stringContaining('0 tasks'),
    expect.stringContaining('--ask-again'),
  ]);
  expect((await run('retry', '--type', 'wipe', '--ask-again', '--yes')).stdout).toContain(
    '1 with a new vote',
  );
});

test('a step that is being retried is listed with its cause, and the command suggests a retry', async () => {
  const cause = Object.assign(new Error('connect ECONNREFUSED 10.0.0.5:443'), { code: 'ECONNREFUSED' });
  const charge = () => Promise.reject(new Error('fetch failed', { cause }));
  const site = await start({
    agents: [{ id: 'a', tasks: { order: (_, { step }) => step('charge', charge) } }],
  });
  await site.agents[0]?.fleet.submit({ type: 'order' });
  const { call } = await site.another();
  await vi.waitFor(async () => {
    const retrying = [{ task_type: 'order', count: 1, root_cause: { code: 'ECONNREFUSED' } }];
    expect((await call(`${root}/failures`)).body).toMatchObject({ total: 0, retrying });
  }, PATIENCE_MS);
  const { stdout } = await conclave(['failures', '--servers', site.servers, '--fleet', site.fleet]);
  expect(stdout).toContain('10.0.0.5:443');
  expect(stdout).toMatch(/--cause [\da-f]{16} --now/);
});
