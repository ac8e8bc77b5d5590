import { expect, it, vi } from 'vitest';
import { RecentKeys } from '../../../src/runtime/agent/attempts/recent-keys.ts';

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

// Finding the oldest key of a set is slow after many deletions, because V8 walks over the places of the deleted keys.
it('forgets keys without deleting them one by one or iterating over them', () => {
  const keys = new RecentKeys(100);
  const spies = (['delete', 'keys', 'values', 'entries', 'forEach', Symbol.iterator] as const).map((method) =>
    vi.spyOn(Set.prototype, method),
  );
  for (let i = 0; i < 1_000; i += 1) keys.add(`key ${i}`);
  const calls = spies.map(({ mock }) => mock.calls.length);
  for (const spy of spies) spy.mockRestore();
  expect(calls).toEqual(spies.map(() => 0));
});
