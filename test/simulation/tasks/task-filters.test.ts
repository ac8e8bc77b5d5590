/** Holds for every row of the table of filters, also for one that is added later. */
import { expect, test } from 'vitest';
import { taskFilterNames } from '../../../src/domain/tasks/filters.ts';
import { simulateFleet } from '../../../src/simulation/index.ts';

/** They are refused without a type that has an index: see `reads/indexed-fields.test.ts`. */
const ofIndex = ['where', 'unindexed'];

test.each(taskFilterNames.filter((name) => !ofIndex.includes(name)))(
  'the filter %s with an unknown value lists and cancels nothing',
  async (name) => {
    const { fleet } = await simulateFleet({ seed: 1 }).joinFleet({ id: 'a' });
    const { id } = await fleet.submit({ type: 'scan', target: 'host', requiredCapabilities: ['gpu'] });
    const value =
      (
        {
          since: '2999-01-01',
          until: '1h',
          enteredBefore: '1h',
          onVersion: 7,
          startVersion: 7,
          diverged: true,
          unread: true,
          unfinished: true,
        } as Record<string, string | number | true>
      )[name] ?? 'unknown';
    expect((await fleet.tasks({ [name]: value })).tasks).toEqual([]);
    expect((await fleet.cancelMany({ [name]: value })).count).toBe(0);
    expect((await fleet.task(id)).status).toBe('pending');
  },
);

test('triedOn finds a task that has failed on an agent and is retried on another', async () => {
  const world = simulateFleet({ seed: 1 });
  const broken = () => {
    throw new Error('no device');
  };
  const { fleet } = await world.joinFleet({ id: 'bad', tasks: { infer: broken } });
  const task = await fleet.submit({ type: 'infer', maxRetries: 50 });
  await world.joinFleet({ id: 'good', tasks: { infer: () => 1 } });
  await task.result();
  expect((await fleet.tasks({ agent: 'bad' })).tasks).toEqual([]);
  expect((await fleet.tasks({ triedOn: 'bad' })).tasks).toMatchObject([{ id: task.id, agent: 'good' }]);
  expect((await fleet.deleteMany({ triedOn: 'nobody' })).count).toBe(0);
});
