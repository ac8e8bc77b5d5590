/** A message with a broken surrogate pair is refused, so truncation must never split one. */
import { expect, test } from 'vitest';
import { simulateFleet } from '../../../src/simulation/index.ts';

test.each([
  ['is cut at an emoji', `${'a'.repeat(1_023)}👍 and more`, `${'a'.repeat(1_023)}👍`],
  ['is all emoji', '👍'.repeat(2_000), '👍'.repeat(1_024)],
  ['has half of an emoji', 'fine 👍'.slice(0, -1), 'fine \ufffd'],
])('a ballot counts even if its reason %s', async (_, reason, kept) => {
  const { fleet } = await simulateFleet({ seed: 1 }).joinFleet({
    id: 'ada',
    tasks: {},
    vote: () => ({ decision: 'approve', reason }),
  });
  const { approved, proposal } = await fleet.propose({ type: 'wipe' });
  expect(approved).toBe(true);
  expect(proposal.ballots).toMatchObject([{ reason: kept }]);
});

test('an error message made only of emoji arrives', async () => {
  const tasks = { fail: () => Promise.reject(new Error(`!${'👎'.repeat(9_000)}`)) };
  const simulation = simulateFleet({ seed: 1 });
  const { fleet } = await simulation.joinFleet({ id: 'ada', tasks });
  const { id } = await fleet.submit({ type: 'fail', maxRetries: 0 });
  await simulation.pass(1_000);
  expect((await fleet.task(id)).error?.message).toMatch(/^!👎{4000,}$/u);
});
