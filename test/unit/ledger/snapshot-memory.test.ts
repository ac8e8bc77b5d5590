/** Every snapshot is restored once to verify it, so the size of a restored task decides how much memory a full fleet needs. */
import { setFlagsFromString } from 'node:v8';
import { runInThisContext } from 'node:vm';
import { expect, test } from 'vitest';
import { restore, snapshotOf } from '../../../src/domain/fleet/snapshot.ts';
import { Harness } from '../support/harness.ts';

test('restored tasks share one hidden class', () => {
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
});
