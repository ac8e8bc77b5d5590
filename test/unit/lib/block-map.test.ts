import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { BlockMap } from '../../../src/lib/block-map.ts';

test('a block map holds what a Map holds, across the edges of its blocks', async () => {
  const key = fc.constantFrom(0, 1, 4_095, 4_096, 4_097, 8_192, 2 ** 32, 2 ** 32 + 1);
  await fc.assert(
    fc.property(fc.array(fc.tuple(key, fc.boolean()), { maxLength: 60 }), (changes) => {
      const [map, model] = [new BlockMap<number>(), new Map<number, number>()];
      for (const [value, [at, isSet]] of changes.entries()) {
        for (const each of [map, model])
          if (isSet) each.set(at, value);
          else each.delete(at);
        for (const [other] of changes)
          expect([map.has(other), map.get(other)]).toEqual([model.has(other), model.get(other)]);
      }
      const values: number[] = [];
      map.forEach((value) => values.push(value));
      expect(values.sort()).toEqual([...model.values()].sort());
    }),
  );
});
