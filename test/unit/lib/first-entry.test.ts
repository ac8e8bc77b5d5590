import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { firstEntry } from '../../../src/lib/first-entry.ts';

test('returns the first entry of the map after any changes', async () => {
  const change = fc.tuple(
    fc.constantFrom('set', 'delete', 'move', 'shift', 'clear'),
    fc.nat(12),
    fc.boolean(),
  );
  await fc.assert(
    fc.property(fc.array(change, { size: 'large' }), (changes) => {
      const map = new Map<number, object>();
      for (const [kind, key, isChecked] of changes) {
        if (kind === 'delete' || kind === 'move') map.delete(key);
        if (kind === 'set' || kind === 'move') map.set(key, {});
        if (kind === 'shift') map.delete(map.keys().next().value ?? 0);
        if (kind === 'clear' && key === 0) map.clear();
        if (isChecked) expect(firstEntry(map)?.[1]).toBe(map.values().next().value);
      }
    }),
    { numRuns: 50 },
  );
});
