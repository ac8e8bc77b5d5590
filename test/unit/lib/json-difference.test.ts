/** JSON data comes back from its difference to any model, and a similar model makes the difference short. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { differenceOf, fromDifference, type Known } from '../../../src/lib/json-difference.ts';
import { runsOf } from '../../support/sample.ts';

const NOW = 1_800_000_000_000;
const asJson = <T>(value: T): T => JSON.parse(JSON.stringify(value)) as T;

/** Few leaves and keys, so that a value and its model often agree. */
const time = fc.constantFrom(NOW, NOW + 1, NOW - 7, NOW + 0.5, 0, Number.MAX_SAFE_INTEGER);
const text = fc.constantFrom('a', 'b', '', ',', '"\\', '😀', '\ud83d');
const { value } = fc.letrec<{ value: unknown }>((tie) => ({
  value: fc.oneof(
    { maxDepth: 4 },
    fc.oneof(time, text, fc.constantFrom(null, undefined, true, -1)),
    fc.array(tie('value'), { maxLength: 4 }),
    fc.dictionary(fc.constantFrom('x', 'y', '__proto__'), tie('value'), { noNullPrototype: true }),
  ),
}));
const sample = fc.record({
  value: fc.array(value, { maxLength: 6 }),
  known: fc.tuple(time, fc.option(time), fc.option(text)),
});

test('returns what a round trip through JSON returns, with any model', async () => {
  await fc.assert(
    fc.property(sample, sample, fc.boolean(), (own, other, isSame) => {
      const model = asJson({ ...other, value: isSame ? own.value : other.value });
      const restored = fromDifference(differenceOf(own, model), own.known, model);
      expect(JSON.stringify(restored)).toBe(JSON.stringify(own.value));
    }),
    { numRuns: runsOf(1_500) },
  );
});

test('stores nothing for known values, and times as offsets', () => {
  const rowOf = (id: string, at: number, ms: number) => ({
    value: [id, { at, endedAt: at + ms }, ['same']],
    known: [at, id] satisfies Known,
  });
  const model = rowOf('first', NOW, 5);
  expect(differenceOf(rowOf('second', NOW + 1_000, 12), model)).toMatch(/^\d+,12$/);
  expect(differenceOf(model, model)).toBe('');
});

test('shares no object with the model', () => {
  const model = { value: [{ list: [1] }], known: [NOW] satisfies Known };
  const restored = fromDifference('', model.known, model) as typeof model.value;
  restored[0]?.list.push(2);
  expect(model.value).toEqual([{ list: [1] }]);
});
