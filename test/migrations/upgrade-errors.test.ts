import { expect, test } from 'vitest';
import { invalidField } from '../../src/domain/base/errors.ts';
import { upgradeErrorFor } from '../../src/migrations/upgrade-errors.ts';

const newerFields = [{ field: 'backoff.shape', feature: 'a backoff with a shape' }];

test.each(['backoff.shape', 'tasks.3.backoff.shape'])(
  'the rejection of %s as unknown becomes CONFLICT',
  (field) => {
    const cause = invalidField(field, 'is unknown');
    expect(upgradeErrorFor(newerFields, cause)).toMatchObject({ code: 'CONFLICT', cause });
  },
);

test.each([
  invalidField('backoff.shape', 'must be a string'),
  invalidField('backoff.shapes', 'is unknown'),
  invalidField('mybackoff.shape', 'is unknown'),
  new Error('is unknown'),
])('any other error stays: $message', (error) => {
  expect(upgradeErrorFor(newerFields, error)).toBeNull();
});
