/** The filters that a source gives to servers of each release. */
import { expect, test } from 'vitest';
import { commonFilter, coversSubject, filtersOverlap } from '../../src/lib/subject-filter.ts';
import { safeFilters } from '../../src/nats/sources/stream-traits.ts';

const upTo = (length, tokens, last = tokens) =>
  length === 1
    ? last
    : [...last, ...tokens.flatMap((head) => upTo(length - 1, tokens, last).map((rest) => `${head}.${rest}`))];

test('overlaps and common filters agree with the subjects that match', () => {
  const [filters, subjects] = [upTo(3, ['a', 'b', '*'], ['a', 'b', '*', '>']), upTo(3, ['a', 'b'])];
  const isRight = (pair) =>
    pair.every((each) => coversSubject(commonFilter(...pair), each)) &&
    filtersOverlap(...pair) ===
      subjects.some((subject) => pair.every((each) => coversSubject(each, subject)));
  expect(filters.flatMap((a) => filters.map((b) => [a, b])).filter((pair) => !isRight(pair))).toEqual([]);
});

test.each([
  ['2.15.1', true, ['s.a', 's.b']],
  ['2.14.8', true, ['s.a', 's.b']],
  ['2.15.0', true, ['s.*']],
  [undefined, false, ['s.*']],
  [undefined, true, []],
])('server %s, with rollups %s', (version, hasRollups, expected) => {
  const config = { metadata: { '_nats.ver': version }, allow_rollup_hdrs: hasRollups };
  expect(safeFilters({ config }, ['s.a', 's.b'])).toEqual(expected);
});
