/** docs/reference/errors.md matches the table of errors exactly. */
import { expect, test } from 'vitest';
import { errorKinds } from '../../../src/domain/base/errors.ts';
import { definitions, textOf } from '../../support/docs.ts';

test('every error code is documented with its status and whether it is retryable, and no other', () => {
  const documented = definitions(textOf('docs/reference/errors.md')).map(({ term, note }) => [term, note]);
  const known = Object.entries(errorKinds).map(([code, { status, isRetryable }]) => [
    code,
    isRetryable ? `${status}, retryable` : `${status}`,
  ]);
  expect(documented).toEqual(known);
});
