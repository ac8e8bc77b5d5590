/** Every snapshot is restored once to verify it, so the size of a restored task decides how much memory a full fleet needs. */
import { setFlagsFromString } from 'node:v8';
import { runInThisContext } from 'node:vm';
import { expect, test } from 'vitest';
import { restore, snapshotOf } from '../../../src/domain/fleet/snapshot.ts';
import { takeTaskFrom } from '../../../src/domain/fleet/task-rows.ts';
import { Harness } from '../support/harness.ts';

test('restored and submitted tasks share one hidden class', () => {
  setFlagsFromString('--allow-natives-syntax');
  const haveSameClass = runInThisContext('(a, b) => %HaveSameMap(a, b)') as (
    a: unknown,
    b: unknown,
  ) => boolean;
  const fleet = new Harness();
  for (let i = 0; i < 200; i += 1) fleet.submit();
  const { state } = restore(snapshotOf(fleet.state, { lastHash: 'a' }));
  const [a, b] = [...state.tasks.values()].slice(-2);
  expect(haveSameClass(a, b)).toBe(true);
  expect(haveSameClass(b, [...fleet.state.tasks.values()].at(-1))).toBe(true);
});

test('the rows of a snapshot can be released as they are read, and the state is the same', () => {
  const fleet = new Harness();
  for (let i = 0; i < 3; i += 1) fleet.submit();
  const point = { lastHash: 'a' };
  const snapshot = snapshotOf(fleet.state, point);
  const { state } = restore(snapshot, takeTaskFrom);
  expect(snapshot.tasks).toEqual([[], [], []]);
  expect(snapshotOf(state, point)).toEqual(snapshotOf(fleet.state, point));
});

test('tasks with the same own options share one list of them, also after a restore', () => {
  const fleet = new Harness();
  fleet.submitAll([{ priority: 1 }, { priority: 2 }, { target: 'a' }, { priority: 1, target: 'a' }]);
  for (const { tasks } of [fleet.state, restore(snapshotOf(fleet.state, { lastHash: 'a' })).state]) {
    const lists = [...tasks.values()].map((task) => task.ownOptions);
    expect(lists).toEqual([['priority'], ['priority'], ['target'], ['priority', 'target']]);
    expect(lists[0]).toBe(lists[1]);
  }
});
