/** When snapshots are due: a large state is saved less often, and by one process. */
import { expect, test } from 'vitest';
import type { AgentId } from '../../../src/domain/base/ids.ts';
import { emptyState } from '../../../src/domain/fleet/empty-state.ts';
import { MIB, snapshotIntervalBytes } from '../../../src/domain/capacity/ledger-size.ts';
import { defaultSettings } from '../../../src/domain/settings/settings.ts';
import { realClock } from '../../../src/nats/clock.ts';
import type { Ledger } from '../../../src/ports.ts';
import {
  SnapshotSchedule,
  type SnapshotScheduleOptions,
} from '../../../src/runtime/ledger/snapshot-schedule.ts';

function scheduleOf(id: 'a' | 'b', keptMib: number) {
  const state = emptyState();
  state.bytes.kept = keptMib * MIB;
  const replica = { state, lastHash: '', committedSequence: 0, bytes: 0 };
  const time = { now: 0 };
  const schedule = new SnapshotSchedule({
    clock: { ...realClock, now: () => time.now },
    ledger: { broker: null } as Ledger,
    settings: defaultSettings,
    replica,
    roster: { candidates: () => [{ id: 'a' }, { id: 'b' }] } as unknown as SnapshotScheduleOptions['roster'],
    id: id as AgentId,
    isLeader: () => false,
  });
  return { schedule, replica, time };
}

test.each([
  [0, 64, 10_000],
  [32, 64, 10_000],
  [64, 128, 20_000],
  [190, 256, 40_000],
])('a state of %d MiB is saved after %d MiB or %d entries', (keptMib, mib, entries) => {
  const { schedule, replica } = scheduleOf('a', keptMib);
  const isDueAt = (bytes: number, committedSequence: number): boolean => {
    Object.assign(replica, { bytes, committedSequence });
    return schedule.isDue();
  };
  expect([isDueAt(mib * MIB - 1, entries - 1), isDueAt(mib * MIB, 1), isDueAt(1, entries)]).toEqual([
    false,
    true,
    true,
  ]);
});

test('the interval grows to a quarter of the ledger at most, and never shrinks', () => {
  const intervalOf = (mib: number): number =>
    snapshotIntervalBytes({ snapshotBytes: mib * MIB }, 1_024 * MIB, 190 * MIB) / MIB;
  expect([intervalOf(128), intervalOf(300)]).toEqual([256, 300]);
});

test('the second process waits for the first to save a large state, but not a small one', () => {
  const [small, large] = [scheduleOf('b', 1), scheduleOf('b', 190)];
  for (const { replica } of [small, large]) replica.bytes = 400 * MIB;
  expect([small.schedule.isDue(), large.schedule.isDue()]).toEqual([true, false]);
  large.time.now = 9_000;
  expect(large.schedule.isDue()).toBe(true);
  large.schedule.note(large.schedule.markAt(1));
  large.replica.bytes *= 2;
  expect(large.schedule.isDue()).toBe(false);
});
