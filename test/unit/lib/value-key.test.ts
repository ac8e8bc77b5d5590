import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { hasSameFields, valueKey } from '../../../src/lib/value-key.ts';

const name = fc.constantFrom('a', 'b', 'a,b');
const fields = fc
  .tuple(
    fc.option(name, { nil: undefined, freq: 2 }),
    fc.option(fc.array(name, { maxLength: 2 }), { nil: undefined, freq: 2 }),
  )
  .map(([type, list]) => ({ type, list }));

test('two flat values have the same fields exactly if they have the same key', async () => {
  await fc.assert(
    fc.property(fields, fields, (a, b) => {
      expect(hasSameFields(a, b)).toBe(valueKey(a) === valueKey(b));
    }),
    { numRuns: 1_000 },
  );
});
