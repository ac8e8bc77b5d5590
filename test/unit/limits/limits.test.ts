/** Groups and limits in the pure core. */
import { describe, expect, test } from 'vitest';
import { charts } from '../../../actors/table.ts';
import { HistoryChecker } from '../../../src/domain/checks/history.ts';
import { violations } from '../../../src/domain/checks/invariants.ts';
import { decideTimer } from '../../../src/domain/fleet/decide-time.ts';
import { decideLimit } from '../../../src/domain/limits/decide-limits.ts';
import { decideDeath, decideLeave } from '../../../src/domain/members/decide-members.ts';
import type { TaskId } from '../../../src/domain/base/ids.ts';
import { restore, snapshotOf } from '../../../src/domain/fleet/snapshot.ts';
import { decideCancel } from '../../../src/domain/tasks/decide-tasks.ts';
import { copyOf } from '../../../src/runtime/reads/past/copies.ts';
import { refusalOf } from '../support/harness.ts';
import { LimitedFleet } from '../support/limited-fleet.ts';

function fleetOf(slots: number): LimitedFleet {
  const fleet = new LimitedFleet();
  fleet.join('a', { slots, capabilities: ['gpu'] });
  return fleet;
}

/** Places and completes tasks `rounds` times. Returns them in order. */
function work(fleet: LimitedFleet, rounds: number, pauseMs = 0): TaskId[] {
  return Array.from({ length: rounds }, () => {
    const placed = fleet.place();
    for (const id of placed) fleet.completed(id);
    fleet.wait(pauseMs);
    return placed;
  }).flat();
}

function timeOut(fleet: LimitedFleet, id: TaskId): void {
  fleet.started(id);
  decideTimer(fleet, { kind: 'task.timeout', at: fleet.at, id, attempt: 1 });
}

describe('a running limit', () => {
  test.each([
    ['*', 2],
    ['type:scan', 2],
    ['capability:gpu', 2],
    ['tenant:a', 2 + 5],
    ['tenant:*', 2 + 2],
    ['type:other', 10],
  ])('of 2 on %s lets %i of two groups of five run', (name, expected) => {
    const fleet = fleetOf(99);
    fleet.limit(name, { running: 2 });
    for (const group of ['tenant:a', 'tenant:b']) fleet.add({ group, requiredCapabilities: ['gpu'] }, 5);
    expect(fleet.place()).toHaveLength(expected);
    fleet.failOver();
    expect(fleet.place()).toEqual([]);
    fleet.limit(name, null);
    expect(fleet.place()).toHaveLength(10 - expected);
  });

  test('on a group does not replace the limit on its kind', () => {
    const fleet = fleetOf(99);
    fleet.limit('tenant:*', { running: 2 });
    fleet.limit('tenant:a', { running: 5 });
    fleet.add({ group: 'tenant:a' }, 9);
    expect(fleet.place()).toHaveLength(2);
  });

  test.each(['returns', 'leaves', 'dies'])(
    'counts a timed-out handler of a dropped task until it %s',
    (end) => {
      const fleet = fleetOf(9);
      fleet.limit('tenant:*', { running: 1 });
      const [first, second] = fleet.add({ group: 'tenant:a', maxRetries: 0 }, 2) as [TaskId, TaskId];
      fleet.place();
      timeOut(fleet, first);
      fleet.emit({ type: 'tasks.dropped', ids: [first] });
      fleet.join('b');
      fleet.failOver();
      expect(fleet.place()).toEqual([]);
      const member = fleet.member('a');
      if (end === 'returns')
        fleet.emit({ type: 'attempt.released', id: first, attempt: 1, agent: member.id });
      else if (end === 'leaves') decideLeave(fleet, member);
      else decideDeath(fleet, member, 'fell silent');
      expect(fleet.place()).toEqual([second]);
      expect(violations(fleet.state)).toEqual([]);
      if (end === 'dies') fleet.emit({ type: 'member.forgotten', id: member.id });
      expect(fleet.state.droppedHandlers.size).toBe(0);
    },
  );
});

describe('a rate limit', () => {
  test('does not let cheap tasks starve a costly one', () => {
    const fleet = fleetOf(99);
    fleet.limit('type:scan', { starts: 10, perMs: 1_000 });
    for (let i = 0; i < 10; i += 1) {
      fleet.add({ group: 'tenant:cheap' });
      work(fleet, 1, 100);
    }
    const [costly] = fleet.add({ cost: 8, requiredCapabilities: ['gpu'] });
    fleet.add({ group: 'tenant:cheap' }, 100);
    expect(work(fleet, 10, 100).slice(0, 1)).toEqual([costly]);
  });

  test('releases the window when the task that reserved it is cancelled', () => {
    const fleet = fleetOf(99);
    fleet.limit('tenant:*', { starts: 10, perMs: 1_000 });
    const [, costly] = fleet.add({ group: 'tenant:a', cost: 6 }, 2) as [TaskId, TaskId];
    fleet.place();
    const cheap = fleet.add({ group: 'tenant:a', type: 'other' });
    expect(fleet.place()).toEqual([]);
    decideCancel(fleet, costly);
    expect(fleet.place()).toEqual(cheap);
  });

  test('keeps its window when it is changed, and sets aside the waiting tasks that no longer fit', () => {
    const fleet = fleetOf(99);
    fleet.limit('*', { starts: 5, perMs: 1_000 });
    const [, second] = fleet.add({ cost: 5 }, 2) as [TaskId, TaskId];
    fleet.add();
    fleet.place();
    fleet.limit('*', { starts: 4, perMs: 2_000 });
    expect(fleet.place()).toEqual([]);
    expect(fleet.task(second).status).toBe('pending');
    expect(fleet.placement.roomAt).toBe(fleet.at + 2_000);
  });

  test('tells the tasks before it from those after it, also within one millisecond', () => {
    const fleet = fleetOf(99);
    const [before] = fleet.add({ cost: 5 });
    fleet.limit('*', { starts: 4, perMs: 1_000 });
    const [after] = fleet.add({ cost: 5 });
    fleet.place();
    fleet.failOver();
    fleet.wait(1);
    const [later] = fleet.add({ cost: 5 });
    fleet.place();
    expect([before, after, later].map((id) => fleet.task(id).status)).toEqual([
      'pending',
      'failed',
      'failed',
    ]);
  });

  test('has small windows that are counted, saved, copied, and removed when they expire', () => {
    const fleet = fleetOf(99);
    fleet.limit('*', { starts: 400_000, perMs: 640 });
    fleet.limit('tenant:*', { starts: 9, perMs: 640 });
    const copy = copyOf(fleet.state);
    for (let i = 0; i < 1_000; i += 1) {
      fleet.add({ group: `tenant:${i}` });
      work(fleet, 1, 1);
    }
    const { limits } = fleet.state;
    expect(limits.get('*')?.windows.get('*')?.length).toBeLessThanOrEqual(130);
    expect(copy.limits.get('*')?.windows.size).toBe(0);
    const { state } = restore(snapshotOf(fleet.state, { lastHash: '' }));
    expect([state.limits, state.bytes]).toEqual([limits, fleet.state.bytes]);
    const { kept } = fleet.state.bytes;
    fleet.wait(1_300);
    fleet.lead();
    expect(limits.get('tenant:*')?.windows.size).toBe(0);
    expect(kept - fleet.state.bytes.kept).toBeGreaterThan(640 * 20);
    expect(violations(fleet.state)).toEqual([]);
  });
});

describe('groups take turns', () => {
  test('with 1,000 tasks against 1, and ungrouped tasks share one turn', () => {
    const fleet = fleetOf(1);
    fleet.add({ group: 'tenant:big' }, 1_000);
    fleet.add({}, 500);
    fleet.add({ type: 'other' }, 500);
    fleet.add({ group: 'tenant:small' });
    const order = ['tenant:big', undefined, 'tenant:small', 'tenant:big', undefined, 'tenant:big'];
    expect(fleet.groupsOf(work(fleet, 6))).toEqual(order);
  });

  test('only at equal priority', () => {
    const fleet = fleetOf(1);
    fleet.add({ group: 'tenant:low' });
    fleet.add({ group: 'tenant:high', priority: 6 }, 2);
    expect(fleet.groupsOf(work(fleet, 3))).toEqual(['tenant:high', 'tenant:high', 'tenant:low']);
  });

  test('however many types they have', () => {
    const fleet = fleetOf(1);
    for (const type of ['a', 'b', 'c', 'd']) fleet.add({ type, group: 'tenant:many' }, 10);
    fleet.add({ type: 'a', group: 'tenant:one' }, 20);
    const groups = fleet.groupsOf(work(fleet, 20));
    expect(groups.filter((each) => each === 'tenant:one').length).toBeGreaterThanOrEqual(9);
  });

  test('on a scarce agent, also while one of them is served elsewhere', () => {
    const fleet = new LimitedFleet();
    fleet.join('scarce', { handles: ['render'] });
    fleet.join('plenty', { handles: ['scan'], slots: 3 });
    fleet.add({ type: 'render', group: 'tenant:other' }, 20);
    fleet.add({ type: 'scan', group: 'tenant:busy' }, 100);
    fleet.add({ type: 'render', group: 'tenant:busy' }, 20);
    const rendered = work(fleet, 10).filter((id) => fleet.task(id).spec.type === 'render');
    expect(fleet.groupsOf(rendered).filter((each) => each === 'tenant:busy')).toHaveLength(5);
  });

  test('and a group without room is skipped until it has some', () => {
    const fleet = fleetOf(999);
    fleet.limit('tenant:*', { running: 1 });
    for (let i = 0; i < 200; i += 1) fleet.add({ group: `tenant:${i}` }, 2);
    const [first] = fleet.place() as [TaskId];
    const { limits } = fleet.state;
    const get = limits.get.bind(limits);
    const asked = new Set<string>();
    limits.get = (name) => (asked.add(name), get(name));
    fleet.completed(first);
    expect(fleet.place()).toHaveLength(1);
    expect([...asked].filter((name) => /^tenant:\d/.test(name))).toEqual(['tenant:0']);
  });
});

test('a fleet has at most 1,000 limits, and writing one again changes nothing', () => {
  const fleet = new LimitedFleet();
  for (let i = 0; i < 1_000; i += 1) fleet.limit(`tenant:${i}`, { running: 1 });
  expect(refusalOf(decideLimit(fleet, '*', { running: 1 }))).toBe('LIMIT_REACHED');
  expect(fleet.typesOf(() => fleet.limit('tenant:0', { running: 1 }))).toEqual([]);
  expect(fleet.typesOf(() => fleet.limit('*', null))).toEqual([]);
  expect(fleet.typesOf(() => fleet.limit('tenant:0', { running: 2 }))).toEqual(['limit.set']);
});

test.each([{ running: 1 }, { starts: 1, perMs: 1_000 }])('verify finds an assignment beyond %j', (spec) => {
  const fleet = fleetOf(9);
  fleet.limit('tenant:*', spec);
  for (const id of fleet.add({ group: 'tenant:a' }, 2)) {
    fleet.assign(id, 'a');
    fleet.wait(999);
  }
  const history = new HistoryChecker(charts);
  for (const [i, entry] of fleet.entries.entries()) history.add({ sequence: i + 1, entry, hash: '' });
  expect(history.report().problems).toEqual([expect.stringContaining('exceeds the limit tenant:*')]);
});
