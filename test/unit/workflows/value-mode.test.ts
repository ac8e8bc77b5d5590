import { expect, test } from 'vitest';
import { valuesRecordOf } from '../../../src/domain/workflows/step-kinds.ts';
import { keptValuesOf } from '../../../src/sdk/steps/journal/value-mode.ts';

test.each([
  [{ isExact: false }, { values: undefined, temporal: undefined }],
  [{ isExact: false, isExactByDefault: true }, undefined],
])('under an exact type, a begun run with the values record %j keeps %j', (fields, kept) => {
  const records = [valuesRecordOf({ ...fields, outside: [] }), { name: 'charge', kind: 'step', value: 1 }];
  const saved = new Map(records.map((each) => [each.name, each]));
  expect(keptValuesOf({ saved }, { values: 'exact' }, [])).toEqual(kept);
});
