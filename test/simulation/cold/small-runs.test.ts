/** A small ended run is compressed in memory, and costs neither a write to the value stream nor an event. */
import { expect, test } from 'vitest';
import { taskBytes } from '../../../src/domain/base/bytes.ts';
import type { TaskId } from '../../../src/domain/base/ids.ts';
import { CompressedTask } from '../../../src/domain/base/task-store.ts';
import { readable } from '../../../src/domain/fleet/task-table.ts';
import type { Handler, JoinOptions } from '../../../src/index.ts';
import { SECOND, textOf, valueFleet } from '../support/value-fleet.ts';

/** More than a process keeps as objects. */
const MANY = 1_300;

const flow: Handler = async ({ payload }, { step }) => {
  for (const name of ['reserve', 'charge', 'ship']) await step(name, () => `${name} ${String(payload)}`);
  return payload;
};
const waits: Handler = async (_, { step, receive }) => {
  await step('first', () => 1);
  return receive('go');
};

async function stage(settings: JoinOptions['settings'] = {}) {
  const eager = { formatDelayMs: 1, coldAfterMs: SECOND, warmBytes: 1 };
  const simulation = await valueFleet({
    slots: 200,
    tasks: { flow, waits },
    settings: { ...eager, ...settings },
  });
  const { fleet, pass } = simulation;
  const cool = () => pass(4 * SECOND);
  /** Runs this many workflows to their end, and returns their ids. */
  const ended = async (count: number): Promise<TaskId[]> => {
    const all: TaskId[] = [];
    while (all.length < count) {
      const payloads = Array.from({ length: Math.min(100, count - all.length) }, (_, i) => all.length + i);
      const tasks = await fleet.submitMany(payloads.map((payload) => ({ type: 'flow', payload })));
      await Promise.all(tasks.map((task) => task.result()));
      all.push(...tasks.map(({ id }) => id as TaskId));
    }
    return all;
  };
  return { ...simulation, cool, ended };
}

test('small runs are compressed in place, read the same, and stay when the value stream is short of room', async () => {
  const { fleet, state, events, ended, cool, pass } = await stage();
  const [id = '' as TaskId] = await ended(1);
  const views = async () => [
    await fleet.task(id),
    await fleet.workflow(id),
    (await fleet.tasks({ search: '0', order: 'oldest' })).tasks[0],
  ];
  const before = await views();
  await ended(MANY);
  await cool();
  expect(events('segments.written')).toEqual([]);
  expect(state.valueStream).toBeNull();
  expect(await views()).toEqual(before);

  const compressed = state.tasks.heads().filter((each) => each instanceof CompressedTask);
  expect(compressed.length).toBeGreaterThan(100);
  // The estimate must not promise more capacity than compression gives.
  for (const task of compressed) {
    expect(taskBytes(readable(task))).toBeGreaterThan(task.difference.length);
    expect(taskBytes(readable(task))).toBeLessThan(300);
  }

  // Open tasks fill the stream beyond the share at which ended ones are evicted. Dropping these would free nothing.
  for (const salt of [1, 2, 3, 4]) await fleet.submit({ type: 'nobody', payload: textOf(285_000, salt) });
  await pass(15 * SECOND);
  expect(state.liveValueBytes).toBeGreaterThan(1_100_000);
  expect(state.runs.size).toBe(MANY + 1);
});

test('a larger run moves out', async () => {
  const { fleet, state, cool } = await stage();
  const { id } = await (await fleet.submit({ type: 'flow', payload: textOf(1_000) })).outcome();
  await cool();
  expect(state.tasks.get(id as TaskId)).toHaveProperty('cold');
  expect(state.tasks.get(id as TaskId)).not.toHaveProperty('isSmallRun');
});

test('small runs move out before their size makes the fleet drop any', async () => {
  const { state, ended, cool } = await stage({ endedRunsBytesMax: 30_000 });
  const ids: TaskId[] = [];
  for (let round = 0; round < 5; round += 1) {
    ids.push(...(await ended(40)));
    await cool();
  }
  expect(state.runs.size).toBe(ids.length);
  const isCold = ids.map((id) => state.tasks.get(id)?.cold !== undefined);
  expect([isCold.at(0), isCold.at(-1)]).toEqual([false, true]);
});

test('a cancelled run is small too, but a failed one is not, since it may be retried', async () => {
  const { fleet, state, pass } = await stage();
  const cancelled = await fleet.submit({ type: 'waits' });
  const failed = await fleet.submit({ type: 'waits', expiresMs: SECOND / 2 });
  await pass(SECOND / 4);
  await fleet.cancel(cancelled.id);
  await Promise.all([cancelled.outcome(), failed.outcome()]);
  const stored = [cancelled, failed].map(({ id }) => state.tasks.get(id as TaskId));
  expect(stored.map((task) => [task?.status, task?.isSmallRun])).toEqual([
    ['cancelled', true],
    ['failed', undefined],
  ]);
});
