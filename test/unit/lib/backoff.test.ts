/** Delays between tries: they grow, are bounded, and no two clients keep step. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { backoffMs, doubledMs, patienceMs } from '../../../src/lib/backoff.ts';

const given = fc.record({
  failures: fc.integer({ min: 1, max: 2_000 }),
  baseMs: fc.integer({ min: 1, max: 10_000 }),
  maxMs: fc.integer({ min: 10_000, max: 1_000_000 }),
  randomness: fc.double({ min: 0, max: 1, maxExcluded: true, noNaN: true }),
});

it.each([
  [1, 0, 250],
  [1, 0.5, 375],
  [2, 0, 500],
  [3, 0, 1_000],
  [7, 0, 16_000],
  [8, 0, 30_000],
  [1_000, 0, 30_000],
  [1_000, 0.999_999, 60_000],
])('after failure %d with random value %d: %d ms', (failures, randomness, ms) => {
  expect(backoffMs({ failures, baseMs: 500, maxMs: 60_000, randomness })).toBe(ms);
});

it('stays between half of the full delay and all of it', async () => {
  await fc.assert(
    fc.property(given, (of) => {
      const full = Math.min(of.maxMs, of.baseMs * 2 ** (of.failures - 1));
      const ms = backoffMs(of);
      expect(ms).toBeGreaterThanOrEqual(Math.floor(full / 2));
      expect(ms).toBeLessThanOrEqual(full);
      expect(Number.isInteger(ms)).toBe(true);
    }),
  );
});

it('never decreases with more failures or a higher random value', async () => {
  await fc.assert(
    fc.property(given, (of) => {
      expect(backoffMs({ ...of, failures: of.failures + 1 })).toBeGreaterThanOrEqual(backoffMs(of));
      expect(backoffMs(of)).toBeGreaterThanOrEqual(backoffMs({ ...of, randomness: 0 }));
    }),
  );
});

it('spreads clients over half of the delay', () => {
  const of = { failures: 5, baseMs: 500, maxMs: 60_000 };
  const all = Array.from({ length: 100 }, (_, i) => backoffMs({ ...of, randomness: i / 100 }));
  expect(new Set(all).size).toBe(100);
});

it('a long wait polls at the normal rate first, then backs off up to a bound', () => {
  const waits = Array.from({ length: 50 }, (_, i) =>
    patienceMs({ tries: i + 1, baseMs: 200, maxMs: 2_000, randomness: () => 0.5 }),
  );
  expect(waits.slice(29, 34)).toEqual([200, 300, 600, 1_200, 1_500]);
  expect(waits.at(-1)).toBe(1_500);
});

it('without jitter, the delay doubles from the base and stays at the maximum', () => {
  const delays = [0, 1, 2, 3, 5_000].map((doublings) => doubledMs({ doublings, baseMs: 250, maxMs: 1_500 }));
  expect(delays).toEqual([250, 500, 1_000, 1_500, 1_500]);
});
