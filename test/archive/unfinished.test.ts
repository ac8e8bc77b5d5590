/** Unfinished runs and the archive. */
import { expect, test } from 'vitest';
import { defineWorkflow, DoNotRetry } from '../../src/index.ts';
import { archiveFleet } from './support/fleet.ts';

test('an unfinished run is finished from the archive, and one that needs attention stays in memory', async () => {
  const done: string[] = [];
  const trip = defineWorkflow('trip');
  const handler = trip.handle(async ({ payload: kind }, { step }) => {
    if (kind === 'undoing')
      await step('car', () => Promise.reject(new DoNotRetry('sold out'))).catch(() => undefined);
    await step('hotel', () => stage.sleep(2_000));
    await step('flight', () => void done.push(kind));
  });
  const stage = await archiveFleet({ machines: [handler] });
  const { fleet, pass, archived } = stage;
  const runs = await fleet.submitMany(trip, ['undoing', 'plain']);
  await pass(1_000);
  for (const run of runs) await run.cancel();
  await archived(runs[1].id);
  expect(stage.state.tasks.has(runs[0].id)).toBe(true);
  for (const run of runs) {
    expect(await fleet.task(run.id)).toMatchObject({ unfinished: { steps: ['flight'] } });
    await fleet.retry(run.id, { finish: true });
    expect(await run.outcome()).not.toHaveProperty('unfinished');
  }
  expect(done).toEqual(['undoing', 'plain']);
});
