/** The leader chooses the best agents as standbys, and avoids needless changes. */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { AgentId } from '../../../src/domain/base/ids.ts';
import {
  chooseStandbys,
  isCrowd,
  placesFor,
  type Eligible,
} from '../../../src/domain/leadership/standbys.ts';

const one = (id: string, score: number, more: Partial<Eligible> = {}): Eligible => ({
  id: id as AgentId,
  score,
  priority: Math.floor(score),
  isDraining: false,
  isNear: false,
  isStandby: false,
  ...more,
});
const standby = { isStandby: true };
const ids = (chosen: readonly Eligible[]): string => chosen.map(({ id }) => id).join('');

describe('choosing standbys', () => {
  test('chooses the best, with ties broken by id', () => {
    expect(ids(chooseStandbys([one('d', 1), one('c', 3), one('b', 1), one('a', 2)], 3))).toBe('cab');
  });

  test('an agent near the ledger takes a place, and keeps it, against any score', () => {
    expect(ids(chooseStandbys([one('a', 99, standby), one('b', 0, { isNear: true })], 1))).toBe('b');
    expect(ids(chooseStandbys([one('a', 99), one('b', 0, { ...standby, isNear: true })], 1))).toBe('b');
  });

  test('chooses all when there is room', () => {
    expect(ids(chooseStandbys([one('b', 1), one('a', 2)], 5))).toBe('ab');
  });

  test('keeps a current standby when another agent is slightly better', () => {
    const priority = 0;
    const eligible = [one('a', 0, { ...standby, priority }), one('b', 1, { priority })];
    expect(ids(chooseStandbys(eligible, 1))).toBe('a');
  });

  test('replaces a standby with an agent whose score is more than 1 higher', () => {
    const priority = 0;
    const eligible = [one('a', -0.2, { ...standby, priority }), one('b', 1, { priority })];
    expect(ids(chooseStandbys(eligible, 1))).toBe('b');
  });

  test('replaces a standby with a higher-priority agent, unless that agent now scores lower', () => {
    const a = one('a', 1.2, { ...standby, priority: 1 });
    expect(ids(chooseStandbys([a, one('b', 2, { priority: 2 })], 1))).toBe('b');
    expect(ids(chooseStandbys([a, one('b', 1.1, { priority: 2 })], 1))).toBe('a');
  });

  test('ranks a draining agent last, and replaces it with any other', () => {
    const leaving = one('a', 9, { ...standby, isDraining: true });
    expect(ids(chooseStandbys([leaving, one('b', 1)], 1))).toBe('b');
    expect(ids(chooseStandbys([leaving, one('b', 1)], 2))).toBe('ba');
  });
});

const anybody = fc.record({
  score: fc.integer({ min: -20, max: 40 }).map((tenths) => tenths / 10),
  priority: fc.integer({ min: 0, max: 3 }),
  isDraining: fc.boolean(),
  isStandby: fc.boolean(),
});
const fleet = fc
  .array(anybody, { maxLength: 12 })
  .map((all): Eligible[] => all.map((each, i) => ({ ...each, id: `n${i}` as AgentId })));

test('fills every place, and choosing again changes nothing', async () => {
  await fc.assert(
    fc.property(fleet, fc.integer({ min: 1, max: 6 }), (eligible, max) => {
      const chosen = chooseStandbys(eligible, max);
      expect(chosen).toHaveLength(Math.min(max, eligible.length));
      const again = eligible.map((each) => ({ ...each, isStandby: chosen.includes(each) }));
      expect(ids(chooseStandbys(again, max))).toBe(ids(chosen));
    }),
  );
});

test('omits no agent that outscores a chosen one by more than 1', async () => {
  await fc.assert(
    fc.property(fleet, fc.integer({ min: 1, max: 6 }), (eligible, max) => {
      const chosen = chooseStandbys(eligible, max).filter(({ isDraining }) => !isDraining);
      const out = eligible.filter((each) => !each.isDraining && !chosen.includes(each));
      const worst = Math.min(...chosen.map(({ score }) => score));
      for (const { score } of out) expect(score - worst).toBeLessThanOrEqual(1);
    }),
  );
});

test('keeps two standbys during a mass join', () => {
  expect(placesFor(false, { standbysMax: 5 })).toBe(5);
  expect(placesFor(true, { standbysMax: 5 })).toBe(2);
  expect(placesFor(true, { standbysMax: 1 })).toBe(1);
});

test('treats a mass join as over only when joins have nearly stopped, to avoid churn', () => {
  expect(
    [10, 30, 10, 3, 10].reduce<boolean[]>((was, joins) => [...was, isCrowd(joins, was.at(-1) ?? false)], []),
  ).toEqual([false, true, true, false, false]);
});
