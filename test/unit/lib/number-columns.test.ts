import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  columnAt,
  ColumnDecoder,
  encodeNumberColumns,
  lengthAt,
  numberAt,
} from '../../../src/lib/number-columns.ts';

const near = (least: number): fc.Arbitrary<number[]> =>
  fc.integer({ min: 0, max: 53 }).chain((bits) =>
    fc.array(
      fc.maxSafeNat().map((each) => least + (each % 2 ** bits)),
      { maxLength: 300 },
    ),
  );
const column = fc.oneof(
  near(0),
  near(-5),
  near(1_750_000_000_000),
  fc.array(fc.double({ noNaN: true }).map((each) => each + 0)),
);

test('every number comes back as it was, whatever the width of its column', async () => {
  await fc.assert(
    fc.property(fc.array(column, { maxLength: 4 }), (columns) => {
      const [data, decoder] = [encodeNumberColumns(columns), new ColumnDecoder()];
      for (const [number, numbers] of columns.entries()) {
        const at = columnAt(data, number);
        expect([...decoder.decode(data, at).subarray(0, lengthAt(data, at))]).toEqual(numbers);
        expect(numbers.map((_, index) => numberAt(data, at, index))).toEqual(numbers);
      }
    }),
    { seed: 1 },
  );
});

test('close numbers take a byte each, and equal ones none', () => {
  const sizeOf = (numbers) => encodeNumberColumns([numbers]).length - encodeNumberColumns([[]]).length;
  expect([sizeOf([1e12, 1e12 + 255]), sizeOf([1e12, 1e12 + 256]), sizeOf([7, 7, 7])]).toEqual([2, 4, 0]);
});
