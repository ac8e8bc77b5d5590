/** The census knows the longest wait to within a twentieth, in bounded memory. */
import { expect, test } from 'vitest';
import { addTime, countTimesBy, earliestTime, removeTime } from '../../../src/domain/census/time-spans.ts';

test('the earliest of a year of times stays close while the oldest leave', () => {
  const [spans, count, gapMs] = [[], 20_000, 1_500_000];
  const now = count * gapMs;
  for (let i = 0; i < count; i += 1) addTime(spans, i * gapMs, i * gapMs);
  expect(spans.length).toBeLessThan(400);
  let worst = 1;
  for (let i = 0; i < count; i += 1) {
    const ratio = (now - earliestTime(spans)) / (now - i * gapMs);
    worst = Math.max(worst, ratio < 1 ? Infinity : ratio);
    removeTime(spans, i * gapMs);
  }
  expect(worst).toBeLessThanOrEqual(1.05);
  expect(spans).toEqual([]);
});

test('a few times are exact, in any order', () => {
  const spans = [];
  for (const time of [30, 10, 20, 10]) addTime(spans, time, 1e9);
  removeTime(spans, 10);
  expect([earliestTime(spans), countTimesBy(spans, 20)]).toEqual([10, 2]);
  removeTime(spans, 10);
  expect(earliestTime(spans)).toBe(20);
});
