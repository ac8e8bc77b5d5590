/** When a leader hands over to a better one. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  looked,
  type PreemptionInput,
  type PreemptionState,
} from '../../../src/domain/leadership/preemption.ts';

const policy = { preemptMargin: 2, preemptTenureMs: 60_000 };
const preemption: PreemptionState = { since: 0, outscored: 0 };
const look = (now: number, best: number | null): PreemptionInput => ({ now, own: 1, best });

/** Times at which a leader hands over; each time another term begins. */
function givenWay(looks: readonly PreemptionInput[], settings = policy): number[] {
  let present = preemption;
  return looks.flatMap((each) => {
    const { preemption: next, givesWay } = looked(present, each, settings);
    present = givesWay ? { since: each.now, outscored: 0 } : next;
    return givesWay ? [each.now] : [];
  });
}

test('a leader past its tenure yields when outscored by more than the margin in three consecutive checks', () => {
  expect(givenWay([58_000, 59_000, 60_000, 61_000].map((now) => look(now, 4)))).toEqual([60_000]);
  expect(givenWay([70_000, 71_000].map((now) => look(now, 4)))).toEqual([]);
});

test('a leader does not yield at exactly the margin, or without a rival', () => {
  const times = [70_000, 71_000, 72_000, 73_000];
  expect(givenWay(times.map((now) => look(now, 3)))).toEqual([]);
  expect(givenWay(times.map((now) => look(now, null)))).toEqual([]);
});

test('a check without a better agent resets the count', () => {
  const looks = [look(70_000, 9), look(71_000, 9), look(72_000, 1), look(73_000, 9), look(74_000, 9)];
  expect(givenWay(looks)).toEqual([]);
});

test('preemption is off by default', () => {
  const looks = Array.from({ length: 100 }, (_, i) => look(i * 60_000, 1_000_000));
  expect(givenWay(looks, { ...policy, preemptMargin: 0 })).toEqual([]);
});

test('preemptions are at least one tenure apart, whatever the scores', async () => {
  const looks = fc.array(
    fc.record({
      step: fc.integer({ min: 100, max: 5_000 }),
      best: fc.double({ min: -5, max: 9, noNaN: true }),
    }),
    { maxLength: 300 },
  );
  await fc.assert(
    fc.property(looks, fc.integer({ min: 1, max: 30_000 }), (steps, preemptTenureMs) => {
      let now = 0;
      const times = givenWay(
        steps.map(({ step, best }) => look((now += step), best)),
        { preemptMargin: 0.5, preemptTenureMs },
      );
      times.forEach((time, i) => expect(time - (times[i - 1] ?? 0)).toBeGreaterThanOrEqual(preemptTenureMs));
    }),
  );
});
