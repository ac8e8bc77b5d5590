/** Holds for every row of the table of filters, also for one that is added later. */
import { expect, test } from 'vitest';
import { taskFilterNames } from '../../../src/domain/tasks/filters.ts';
import { simulateFleet } from '../../../src/simulation/index.ts';

test.each(taskFilterNames)('the filter %s with an unknown value lists and cancels nothing', async (name) => {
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
      } as Record<string, string | number | true>
    )[name] ?? 'unknown';
  expect((await fleet.tasks({ [name]: value })).tasks).toEqual([]);
  expect((await fleet.cancelMany({ [name]: value })).count).toBe(0);
  expect((await fleet.task(id)).status).toBe('pending');
});
