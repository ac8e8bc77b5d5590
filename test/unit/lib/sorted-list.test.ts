import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { SortedList } from '../../../src/lib/sorted-list.ts';

const change = fc.oneof(
  fc.record({ add: fc.array(fc.nat(50), { maxLength: 40 }) }),
  fc.record({ remove: fc.array(fc.nat(), { maxLength: 30 }) }),
  fc.record({ read: fc.option(fc.nat(50), { nil: undefined }), step: fc.constantFrom(1, -1) }),
);

test('reads like a sorted array after any additions and removals, from any key in both directions', async () => {
  await fc.assert(
    fc.property(fc.array(change, { maxLength: 40, size: 'max' }), (changes) => {
      const live = new Set<{ key: number }>();
      const list = new SortedList<{ key: number }, { key: number }>(
        (a, b) => a.key - b.key,
        (item) => live.has(item),
      );
      for (const each of changes) {
        if ('add' in each)
          for (const key of each.add) {
            if ([...live].some((item) => item.key === key)) continue;
            const item = { key };
            live.add(item);
            list.add(item);
          }
        else if ('remove' in each)
          for (const index of each.remove) {
            if (live.delete([...live][index % live.size])) list.noteRemoved();
          }
        else {
          const { read, step } = each;
          const keys = [...live].map(({ key }) => key).sort((a, b) => step * (a - b));
          const found = Array.from(
            list.from(read === undefined ? read : { key: read }, step),
            ({ key }) => key,
          );
          expect(found).toEqual(keys.filter((key) => read === undefined || step * (key - read) > 0));
        }
        expect(list.size).toBe(live.size);
      }
    }),
    { numRuns: 300 },
  );
});
