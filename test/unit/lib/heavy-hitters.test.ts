import { expect, test } from 'vitest';
import { HeavyHitters } from '../../../src/lib/heavy-hitters.ts';
import { SeededRandom } from '../../../src/simulation/index.ts';

test('keeps few keys, and every share is within its bound of the true one', () => {
  const [KEYS_MAX, random] = [64, new SeededRandom(1)];
  const [hitters, totals] = [new HeavyHitters<string>(KEYS_MAX), new Map<string, number>()];
  let sum = 0;
  for (let i = 0; i < 20_000; i += 1) {
    // The heaviest key adds less at a time than any other.
    const [key, amount] =
      i % 2 === 0 ? ['steady', 100] : [`once ${random.below(5_000)}`, 200 + random.below(1_000)];
    hitters.add(key, amount, key);
    totals.set(key, (totals.get(key) ?? 0) + amount);
    sum += amount;
  }
  const found = hitters.top(Infinity);
  expect(found.length).toBeLessThanOrEqual(KEYS_MAX);
  expect(found[0]?.label).toBe('steady');
  for (const { label, share } of found) {
    expect(share).toBeLessThanOrEqual(totals.get(label)! / sum);
    expect(share).toBeGreaterThanOrEqual(totals.get(label)! / sum - 2 / KEYS_MAX);
  }
});

test('after fading, later amounts count for more', () => {
  const hitters = new HeavyHitters<string>(8);
  hitters.add('old', 100, 'old');
  hitters.fade(0.25);
  hitters.add('new', 75, 'new');
  expect(hitters.top(2)).toEqual([
    { label: 'new', share: 0.75 },
    { label: 'old', share: 0.25 },
  ]);
});
