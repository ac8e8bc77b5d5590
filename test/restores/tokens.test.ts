/** After a restore, fencing tokens are above all that the lost history has given. */
import { expect, test } from 'vitest';
import { FORMAT_FLOOR } from '../../src/domain/base/format-table.ts';
import { tokenOffsetOf } from '../../src/domain/restores/tokens.ts';
import { defineTask } from '../../src/index.ts';
import { simulateFleet } from '../../src/simulation/index.ts';

const job = defineTask('job');

test.each([
  [true, {}],
  [false, {}],
  [true, { formatMax: FORMAT_FLOOR }],
])('tokens grow across restores of one backup, with hold %s and %o', async (hold, settings) => {
  const { joinFleet, connectFleet, hostOf, pass, world } = simulateFleet({ seed: 1 });
  const [ofLeaders, ofAttempts] = [[], []];
  const join = (id) =>
    joinFleet({
      id,
      settings,
      whileLeading: ({ fencingToken }) => void ofLeaders.push(fencingToken),
      tasks: [job.handle(({ fencingToken, attemptToken }) => ({ fencingToken, attemptToken }))],
    });
  await join('box-0');
  await pass(1_000);
  const backup = world.ledger('default').backUp();
  for (const history of [0, 1, 2]) {
    const fleet = await connectFleet();
    if (hold && history > 0) await fleet.resume('*');
    for (let i = 0; i < 5; i += 1) {
      const task = await fleet.submit(job);
      const tokens = await task.result();
      expect((await fleet.task(task.id)).attempts.at(-1)).toMatchObject(tokens);
      expect((await fleet.status()).fencingToken).toBe(tokens.fencingToken);
      ofAttempts.push(tokens.attemptToken);
    }
    await pass(5_000);
    hostOf(`box-${history}`).crash();
    await pass(1_000);
    backup.restore({ hold });
    await join(`box-${history + 1}`);
  }
  expect(ofAttempts).toEqual([...new Set(ofAttempts)].sort((a, b) => a - b));
  expect(ofLeaders[1]).toBeGreaterThan(ofAttempts[4]);
  expect(ofLeaders[2]).toBeGreaterThan(ofAttempts[9]);
  expect(ofAttempts.every(Number.isSafeInteger)).toBe(true);
});

test('a restore by an earlier release raises no token', () => {
  const restore = { id: 'Zk3', sequence: 5, at: 2e12, restoredAt: 2e12, backupAt: 1e12, by: '' };
  expect(tokenOffsetOf({ restores: [restore] })).toBe(0);
});
