/** The setting `groupsShareSlots`. */
import { describe, expect, test } from 'vitest';
import { BusyFleet, TICK_MS } from '../support/busy-fleet.ts';

const sharing = { groupsShareSlots: true };

describe.each(['scan', 'mail'])('a tenant with short tasks of %s, beside one with long scans', (type) => {
  function startsOfSmall(options: object, count: number): number[] {
    const fleet = new BusyFleet(2, options);
    fleet.work({ runMs: 3_600_000 }, { group: 'tenant:large' }, 5);
    const small = fleet.work({ runMs: 1_000 }, { group: 'tenant:small', type }, count);
    fleet.run(20_000);
    return fleet.positionsOf(small);
  }

  test('gets one start without the setting', () => {
    expect(startsOfSmall({}, 5)).toEqual([1]);
  });

  test('keeps its slot with the setting', () => {
    expect(startsOfSmall(sharing, 5)).toEqual([1, 2, 3, 4, 5]);
  });

  test('keeps it for 10 s after it has first gone ahead', () => {
    expect(startsOfSmall(sharing, 30)).toHaveLength(11);
  });
});

test('a group that gives way leaves no slot empty', () => {
  const fleet = new BusyFleet(4, sharing);
  fleet.work({ runMs: 60_000 }, { group: 'tenant:large' }, 9);
  fleet.tick();
  expect(fleet.runningTasks()).toHaveLength(4);
});

test('a group has its turn back once its latest task has ended', () => {
  const fleet = new BusyFleet(2, sharing);
  const slow = fleet.work({ runMs: 4 * TICK_MS }, { group: 'tenant:slow' }, 2);
  fleet.work({ runMs: TICK_MS }, { group: 'tenant:quick' }, 20);
  fleet.run(2_000);
  expect(fleet.positionsOf(slow)).toEqual([0, 5]);
});

test('no group gives way while a shared rate limit holds the queue', () => {
  const fleet = new BusyFleet(40, sharing);
  fleet.limit('type:scan', { starts: 1, perMs: 1_000 });
  const slow = fleet.work({ runMs: 60_000 }, { group: 'tenant:slow' }, 4);
  fleet.work({ runMs: TICK_MS }, { group: 'tenant:quick' }, 20);
  fleet.run(10_000);
  expect(fleet.positionsOf(slow)).toEqual([0, 2, 4, 6]);
});
