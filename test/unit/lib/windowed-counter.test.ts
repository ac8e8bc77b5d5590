import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { sumOf } from '../../../src/lib/sum.ts';
import { lastMinute, WindowedCounter } from '../../../src/lib/windowed-counter.ts';

const empty = () => ({ count: 0 });
const total = (buckets: readonly { count: number }[]): number => sumOf(buckets, ({ count }) => count);

test('sums equal those of a list of all events, in whatever order they were added', async () => {
  const time = fc.nat(300);
  const events = fc.array(fc.record({ at: time, key: fc.constantFrom('a', 'b', 'c') }), { maxLength: 60 });
  const shapes = fc
    .tuple(fc.integer({ min: 1, max: 40 }), fc.nat(10))
    .map(([bucketMs, buckets]) => ({ bucketMs, windowMs: buckets * bucketMs }));
  const property = fc.property(shapes, events, time, (shape, added, from) => {
    const counter = new WindowedCounter({ ...shape, empty });
    for (const { at, key } of added) counter.at(at, key).count += 1;
    const start = Math.max(from, ...added.map(({ at }) => at - shape.windowMs));
    const counted = added.filter(({ at }) => at >= start - (start % shape.bucketMs));
    for (const key of ['a', 'b', 'c'])
      expect(total(counter.buckets(from, key))).toBe(counted.filter((each) => each.key === key).length);
  });
  await fc.assert(property, { numRuns: 500 });
});

test('ignores keys beyond the limit until another has been idle for a whole window', () => {
  const counter = new WindowedCounter({ ...lastMinute, keysMax: 1, empty });
  counter.at(0, 'a').count += 1;
  counter.at(59_999, 'b').count += 1;
  expect([...counter.keys()]).toEqual(['a']);
  counter.at(60_000, 'b').count += 1;
  expect([...counter.keys()]).toEqual(['b']);
  expect(total(counter.buckets(0, 'b'))).toBe(1);
});

test('a read with a late clock does not drop anything', () => {
  const counter = new WindowedCounter({ ...lastMinute, empty });
  counter.at(1_000).count += 1;
  expect(counter.buckets(500_000)).toEqual([]);
  expect(total(counter.buckets())).toBe(1);
});
