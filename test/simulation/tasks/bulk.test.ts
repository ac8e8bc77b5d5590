/** Many tasks are cancelled or retried with one call, and only those that were meant. */
import { expect, test } from 'vitest';
import { BULK_STEP_MAX } from '../../../src/domain/tasks/decide-bulk.ts';
import type { Fleet, TaskHandle } from '../../../src/index.ts';
import { simulateFleet } from '../../../src/simulation/index.ts';

const failing = new Set<string>();

/** An agent for `echo` and `fail`; nobody does `odd` or `even`. */
async function start(): Promise<Fleet> {
  const simulation = simulateFleet({ seed: 1 });
  await simulation.joinFleet({
    id: 'ada',
    slots: 4,
    tasks: {
      fail: ({ target }) => {
        if (failing.has(target ?? '')) throw Object.assign(new Error('no'), { code: 'E_NO' });
        return 'done';
      },
      stay: () => new Promise(() => undefined),
    },
  });
  return simulation.connectFleet();
}

const batch = (type: string, count: number): { type: string; target: string }[] =>
  Array.from({ length: count }, (_, index) => ({ type, target: `/srv/${index}` }));

async function statusOf(fleet: Fleet, task: TaskHandle | undefined): Promise<string> {
  return (await fleet.task(task?.id ?? '')).status;
}

test('cancels exactly the tasks that match a filter, in batches', async () => {
  const fleet = await start();
  const many = BULK_STEP_MAX + 5;
  const [odd] = await fleet.submitMany(batch('odd', BULK_STEP_MAX));
  await fleet.submitMany(batch('odd', 5));
  const [even] = await fleet.submitMany(batch('even', 3));
  expect(await fleet.cancelMany({ type: 'odd' }, { dryRun: true })).toMatchObject({ count: many });
  expect(await statusOf(fleet, odd)).toBe('pending');
  expect(await fleet.cancelMany({ type: 'odd' })).toMatchObject({ count: many });
  expect(await statusOf(fleet, odd)).toBe('cancelled');
  expect(await statusOf(fleet, even)).toBe('pending');
  expect(await fleet.cancelMany({ type: 'odd' })).toMatchObject({ count: 0 });
});

test('skips tasks that changed since the dry run', async () => {
  const fleet = await start();
  await fleet.submitMany(batch('odd', 3));
  const { before } = await fleet.cancelMany({ all: true }, { dryRun: true });
  const later = await fleet.submit({ type: 'odd' });
  expect(await fleet.cancelMany({ all: true }, { before })).toEqual({ count: 3, before });
  expect(await statusOf(fleet, later)).toBe('pending');
});

test('selection by id skips ended and unknown tasks', async () => {
  const fleet = await start();
  const tasks = await fleet.submitMany(batch('odd', 3));
  await tasks[0]?.cancel();
  const ids = [...tasks.map(({ id }) => id), 'unknown'];
  expect(await fleet.cancelMany({ ids })).toMatchObject({ count: 2 });
});

test('a selection with an `id` is refused, and cancels nothing', async () => {
  const fleet = await start();
  const task = await fleet.submit({ type: 'odd' });
  await expect(fleet.cancelMany({ id: task.id })).rejects.toMatchObject({
    code: 'INVALID',
    fields: [{ field: 'id' }],
  });
  expect(await statusOf(fleet, task)).toBe('pending');
});

test('a running task is told to stop once', async () => {
  const fleet = await start();
  const task = await fleet.submit({ type: 'stay' });
  await task.assigned();
  expect(await fleet.cancelMany({ agent: 'ada' })).toMatchObject({ count: 1 });
  expect(await statusOf(fleet, task)).toBe('cancelling');
  expect(await fleet.cancelMany({ agent: 'ada' })).toMatchObject({ count: 0 });
});

test('retries failed tasks by error code', async () => {
  const fleet = await start();
  failing.add('/srv/0').add('/srv/1');
  const tasks = await fleet.submitMany(batch('fail', 3).map((task) => ({ ...task, maxRetries: 0 })));
  await Promise.all(tasks.map((task) => task.outcome()));
  failing.clear();
  expect(await fleet.retryMany({ code: 'E_OTHER' })).toMatchObject({ count: 0 });
  expect(await fleet.retryMany({ code: 'E_NO' })).toMatchObject({ count: 2 });
  await Promise.all(tasks.map(({ id }) => fleet.handle(id).outcome()));
  expect((await fleet.tasks({ status: 'completed' })).total).toBe(3);
});

test('an empty or overly broad selection is refused, naming the field', async () => {
  const fleet = await start();
  const refused = (selection: object): Promise<unknown> =>
    fleet.cancelMany(selection).then(null, (error: unknown) => error);
  expect(await refused({})).toMatchObject({ code: 'INVALID', fields: [{ field: 'all' }] });
  expect(await refused({ ids: ['a'], type: 'odd' })).toMatchObject({ fields: [{ field: 'ids' }] });
  expect(await refused({ status: 'completed' })).toMatchObject({ fields: [{ field: 'status' }] });
  expect(await refused({ typo: 1 })).toMatchObject({ fields: [{ field: 'typo' }] });
});

test('mutating the selection during the call has no effect', async () => {
  const fleet = await start();
  await fleet.submitMany(batch('odd', BULK_STEP_MAX));
  const [odd, even] = await fleet.submitMany([{ type: 'odd' }, { type: 'even' }]);
  const selection = { type: 'odd' };
  const cancelled = fleet.cancelMany(selection);
  selection.type = 'even';
  await cancelled;
  expect([await statusOf(fleet, odd), await statusOf(fleet, even)]).toEqual(['cancelled', 'pending']);
});

test('a call that fails halfway reports its progress', async () => {
  const simulation = simulateFleet({ seed: 1 });
  await simulation.joinFleet({ id: 'ada', tasks: {} });
  const fleet = await simulation.connectFleet();
  for (let i = 0; i < 3; i++) await fleet.submitMany(batch('odd', BULK_STEP_MAX));
  const heard = fleet.onEvent('task.cancelled', () => {
    heard.close();
    simulation.hostOf('ada').crash();
  });
  await expect(fleet.cancelMany({ type: 'odd' })).rejects.toThrow(
    /^1000 tasks were changed, then a step failed: fleet \w+ has no leader/,
  );
});
