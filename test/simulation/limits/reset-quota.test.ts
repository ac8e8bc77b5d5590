import { expect, onTestFinished, test } from 'vitest';
import { defineTask } from '../../../src/index.ts';
import { simulateFleet } from '../../../src/simulation/index.ts';

const MINUTE = 60_000;

test('removing a limit and setting it again resets its quota', async () => {
  const { joinFleet, pass, report } = simulateFleet({ seed: 1 });
  onTestFinished(() => expect(report().problems).toEqual([]));
  let sent = 0;
  const { fleet } = await joinFleet({ id: 'ada', tasks: [defineTask('mail').handle(() => (sent += 1))] });
  const quota = { starts: 5, perMs: 24 * 60 * MINUTE };
  await fleet.limit('type:mail', quota);
  await fleet.submitMany(Array.from({ length: 5 }, () => ({ type: 'mail' })));
  await pass(MINUTE);
  await fleet.limit('type:mail', null);
  await fleet.limit('type:mail', quota);
  await fleet.submitMany(Array.from({ length: 6 }, () => ({ type: 'mail' })));
  await pass(MINUTE);
  expect(sent).toBe(10);
});
