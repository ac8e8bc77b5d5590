import { expect, it } from 'vitest';
import { RecentKeys } from '../../src/runtime/agent/attempts/recent-keys.ts';

const AT_LEAST = 10_000;

it('remembers at least the configured number of keys, and at most twice that', () => {
  const keys = new RecentKeys(3);
  for (let i = 0; i < 20; i += 1) {
    keys.add(`key ${i}`);
    const known = Array.from({ length: i + 1 }, (_, each) => each).filter((each) => keys.has(`key ${each}`));
    expect(known.length).toBeGreaterThanOrEqual(Math.min(3, i + 1));
    expect(known.length).toBeLessThanOrEqual(6);
    expect(known).toEqual(Array.from({ length: known.length }, (_, each) => i + 1 - known.length + each));
  }
});

it('adds a key as fast when full as when empty', () => {
  slowdown();
  const slowdowns = Array.from({ length: 9 }, slowdown);
  // With one Set that loses its oldest key each time, it is 20 and more.
  expect(Math.min(...slowdowns)).toBeLessThan(5);
});

/** How much longer it takes to add as many keys as are kept when it has been full for a while. */
function slowdown(): number {
  const keys = new RecentKeys(AT_LEAST);
  const [whenEmpty = 0, , , whenFull = 0] = [0, 1, 2, 3].map((round) => {
    const names = Array.from({ length: AT_LEAST }, (_, i) => `${round}/${i}`);
    const began = performance.now();
    for (const name of names) keys.add(name);
    return performance.now() - began;
  });
  return whenFull / whenEmpty;
}
