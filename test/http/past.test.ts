/** Reads of past states with `at`, on a real agent and nats-server. */
import { expect, test, vi } from 'vitest';
import { problemLike, root, withSites, type Site } from './site.ts';
import { PATIENCE_MS } from '../support/until.ts';

const open = withSites();

const site = (): Promise<Site> =>
  open({ agents: [{ id: 'ada', labels: { kind: 'cook' }, tasks: { boil: () => 'soft' } }] });

/** Submits a task, waits for its end, and returns the sequences of both entries. */
async function boiled({ call }: Site): Promise<{ id: string; submitted: number; completed: number }> {
  const created = await call(`${root}/tasks`, { json: { task_type: 'boil', target: 'egg' } });
  const id = String(created.body['task_id']);
  const completed = await vi.waitFor(async () => {
    const { body, headers } = await call(`${root}/tasks/${id}`);
    expect(body['status']).toBe('completed');
    return Number(headers.get('Conclave-Sequence'));
  }, PATIENCE_MS);
  return { id, submitted: Number(created.headers.get('Conclave-Sequence')), completed };
}

test('every read can show the fleet at a retained past entry', async () => {
  const here = await site();
  const first = await boiled(here);
  const second = await boiled(here);
  const then = `?at=${first.completed}`;

  const tasks = await here.call(`${root}/tasks${then}`);
  expect(tasks.status).toBe(200);
  expect(tasks.body.items).toEqual([expect.objectContaining({ task_id: first.id, status: 'completed' })]);
  expect(tasks.body['as_of']).toMatchObject({ sequence: first.completed, term: 1 });

  const before = await here.call(`${root}/tasks/${first.id}?at=${first.submitted}`);
  expect(before.body['status']).not.toBe('completed');
  expect(await here.call(`${root}/tasks/${second.id}${then}`)).toMatchObject(problemLike(404, 'NOT_FOUND'));

  const { body: overview } = await here.call(`${root}/overview${then}`);
  expect(overview).toMatchObject({ is_past: true, sequence: first.completed, leader: { id: 'ada' } });
  expect(overview['status']).toMatchObject({ tasks: { by_status: { completed: 1 } } });

  const others = ['status', 'election', 'agents', 'agents/ada', `tasks/${first.id}/explanation`];
  for (const path of [...others, 'consensus/proposals']) {
    const { status, body } = await here.call(`${root}/${path}${then}`);
    expect
      .soft({ path, status, asOf: body['as_of'] })
      .toMatchObject({ status: 200, asOf: tasks.body['as_of'] });
  }

  const later = await here.call(`${root}/status?at=1000000`);
  expect(later).toMatchObject(problemLike(404, 'NOT_FOUND'));
  expect(later.body['detail']).toContain('does not exist yet');
  expect(await here.call(`${root}/status?at=0`)).toMatchObject(problemLike(400, 'INVALID'));
});

test('summarises a span, describes its entries, and resolves a time to an entry', async () => {
  const here = await site();
  const { id, completed } = await boiled(here);
  const { status, body: history } = await here.call(`${root}/history?steps=4`);
  expect(status).toBe(200);
  expect(history).toMatchObject({
    terms: [{ term: 1, leader: 'ada', ended_at: null }],
    moments: [{ text: 'ada leads' }, { text: 'ada joined', about: { kind: 'agent', id: 'ada' } }],
    oldest: { sequence: 1 },
  });
  const { completed: counted } = history['figures'] as { readonly completed: readonly number[] };
  expect(counted.reduce((sum, each) => sum + each, 0)).toBe(1);

  const { body } = await here.call(`${root}/entries?at=${completed}&limit=3`);
  const lines = body.items.flatMap((entry) => entry['lines']);
  expect(lines).toContainEqual(
    expect.objectContaining({ text: 'ada completed boil egg', about: { kind: 'task', id } }),
  );
  expect(await here.call(`${root}/history?from=soon`)).toMatchObject(problemLike(400, 'INVALID'));

  const at = Number(body.items.find(({ sequence }) => sequence === completed)?.['at']);
  for (const time of [at, new Date(at).toISOString()]) {
    const then = await here.call(`${root}/status?time=${time}`);
    expect.soft(then.body['as_of']).toMatchObject({ sequence: completed });
  }
  const both = await here.call(`${root}/status?time=${at}&at=1`);
  expect(both).toMatchObject(problemLike(400, 'INVALID'));
});
