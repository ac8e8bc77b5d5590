/** A leader raises an old ledger to the floor before it decides anything, since decisions follow only the rules of the formats from there on. */
import { beforeAll, describe, expect, test } from 'vitest';
import type { Entry } from '../../src/domain/base/events.ts';
import { FORMAT_FLOOR } from '../../src/domain/base/format-table.ts';
import { replayLedger, verifyLedger, type Fleet } from '../../src/index.ts';
import { continuedFleet, frequentSnapshots } from './continued-fleet.ts';
import { withStore } from './old-store.ts';

const atFloor = { formatMax: FORMAT_FLOOR };
const raised = { type: 'format.raised', format: FORMAT_FLOOR };

/** The tests of one fleet. `others` are the types of the further events in its first term-start. */
function testRaise(archive: ReturnType<typeof withStore>, name: string, others: readonly string[] = []) {
  const { address, startLeader, startSuccessor, leave } = continuedFleet(archive, name);
  let fleet: Fleet;

  test('is raised in the entry that starts the first term', async () => {
    const { sequence, format } = (await replayLedger(address())).status;
    expect(format.current).toBeLessThan(FORMAT_FLOOR);
    // Without a snapshot, the entry is not purged.
    await startLeader({
      ...frequentSnapshots,
      ...atFloor,
      snapshotEntries: 100_000,
      ledgerKeptMs: 3_600_000,
    });
    const entries = new Map<number, Entry>();
    const { problems } = await verifyLedger({ ...address(), onEntry: (entry, at) => entries.set(at, entry) });
    expect(problems).toEqual([]);
    const types = ['term.started', raised.type, ...others];
    expect(entries.get(sequence + 1)?.events.map(({ type }) => type)).toEqual(types);
    expect(entries.get(sequence + 1)?.events[1]).toEqual(raised);
  });

  test('has the same ended tasks under a leader that starts from a snapshot at the floor', async () => {
    await leave();
    fleet = await startLeader({ ...frequentSnapshots, ...atFloor });
    const { tasks } = await fleet.tasks({ status: 'completed', limit: 50 });
    expect(tasks).not.toEqual([]);
    const views = () => Promise.all(tasks.map(({ id }) => fleet.task(id)));
    const before = await views();
    fleet = await startSuccessor(fleet);
    expect(await views()).toEqual(before);
    expect((await verifyLedger(address())).problems).toEqual([]);
  });

  return () => fleet;
}

describe.each([
  ['0.1.0', '688384a', 'purged'],
  ['0.2.0', 'c4dd4a9', 'purged'],
  ['0.3.0', 'ac2d228f', 'purged'],
  ['0.4.0', 'b85c1ef0', 'purged-cold'],
  ['0.5.0', 'dd928f21', 'purged-cold'],
  ['0.6.0', 'ddfabb39', 'purged-cold'],
  ['0.7.0', '774067ed', 'purged'],
  ['0.8.0', '923738d6', 'purged'],
  ['0.9.0', '53f6dd4b', 'purged'],
])('the store of %s', (_, commit, name) => {
  testRaise(withStore(commit), name);
});

describe('a held restore of the backup of 0.6.0', () => {
  const backup = withStore('ddfabb39', 'backup');
  beforeAll(() => backup.restore('purged-cold', '--hold'));
  const leader = testRaise(backup, 'purged-cold', ['fleet.restored', 'work.paused', 'fleet.held']);

  test('stays held until it is resumed', async () => {
    expect((await leader().status()).hold).toBeDefined();
    await leader().resume('*');
    expect((await leader().status()).hold).toBeUndefined();
  });
});
