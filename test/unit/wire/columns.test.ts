/** Column encoding of similar objects: any rows survive a round trip, in fewer bytes. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { decodeTrusted, encode } from '../../../src/wire/encoding/codec.ts';
import { fromColumns, toColumns } from '../../../src/wire/encoding/columns.ts';

const value = fc.jsonValue({ maxDepth: 2 });
/** Few names and values, so that neighbours are often alike. */
const row = fc.record(
  {
    type: fc.constantFrom('a', 'b'),
    id: fc.string(),
    few: fc.constantFrom(null, 0, 1, 'x', [], [1], {}),
    inner: fc.record({ x: fc.nat(2), y: value }, { requiredKeys: ['x'] }),
    any: value,
  },
  { requiredKeys: ['type'] },
);

const there = (rows: readonly unknown[]): unknown[] =>
  fromColumns(decodeTrusted(encode(toColumns(rows), 'msgpack')) as unknown[]);

it('every list survives a round trip', async () => {
  await fc.assert(
    fc.property(fc.array(fc.oneof({ weight: 9, arbitrary: row }, value), { maxLength: 30 }), (rows) => {
      // MessagePack writes −0 as 0.
      expect(there(rows)).toEqual(decodeTrusted(encode(rows, 'msgpack')));
    }),
    { numRuns: 1_000 },
  );
});

it('alternating rows and lists of one item survive a round trip, in fewer bytes', async () => {
  const pair = fc.tuple(row, value).map(([item, other]) => [
    { type: 'saved', values: [item], read: [[other]] },
    { type: 'suspended', other },
  ]);
  const parts = fc.array(fc.oneof({ weight: 9, arbitrary: pair }, fc.tuple(row)), {
    minLength: 4,
    maxLength: 30,
  });
  const bytes = { dense: 0, plain: 0 };
  await fc.assert(
    fc.property(parts, (nested) => {
      const rows = nested.flat();
      const data = encode(toColumns(rows, { isDense: true }), 'msgpack');
      expect(fromColumns(decodeTrusted(data) as unknown[])).toEqual(there(rows));
      bytes.dense += data.length;
      bytes.plain += encode(toColumns(rows), 'msgpack').length;
    }),
  );
  expect(bytes.dense).toBeLessThan(bytes.plain);
});

it.each([[[true, [{}], [{}]]], [[1, 'a', 4, [1, [0]]]]])(
  'a message may not use the forms of entries: %j',
  (run) => {
    expect(fromColumns([run])).not.toHaveLength(0);
    expect(() => fromColumns([run], 100)).toThrow(/run|column/);
  },
);

it('rows that differ in one value take little more than that value', () => {
  const rows = Array.from({ length: 1_000 }, (_, n) => ({
    type: 'task.assigned',
    agent: 'ada',
    n,
    attempt: 1,
  }));
  const bytes = encode(toColumns(rows), 'msgpack').length;
  expect(there(rows)).toEqual(rows);
  expect(bytes).toBeLessThan(3 * rows.length + 100);
});

it('decoded size is bounded by encoded size: long text is repeated per row, and few bytes cannot expand to many values', () => {
  const text = 'x'.repeat(10_000);
  const rows = Array.from({ length: 10 }, () => ({ type: 'echo', payload: text }));
  const written = toColumns(rows, { isMessage: true });
  expect(encode(written, 'msgpack').length).toBeGreaterThan(10 * text.length);
  expect(fromColumns(written, 100)).toEqual(rows);
  for (const bomb of [
    [[1e5, 'a', 0, 1, 'b', 0, 2]],
    [[4, 'payload', 0, text]],
    [[4, 'a', 2, [4, 'b', 0, 1]]],
  ])
    expect(() => fromColumns(bomb, 1e5)).toThrow();
});

it.each([
  ['an invalid count', [['x', 'id', 0, 1]]],
  ['a column that is too short', [[4, 'id', 1, [1, 2]]]],
  ['half a column', [[4, 'id', 0]]],
])('%s is refused', (_, list) => {
  expect(() => fromColumns(list)).toThrow();
});
