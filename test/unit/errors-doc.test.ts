/** docs/reference/errors.md says what the table of errors says, of every code and of no other. */
import { expect, test } from 'vitest';
import { errorKinds } from '../../src/domain/base/errors.ts';
import { codeIn, tableRows, textOf } from '../support/docs.ts';

const rows = tableRows(textOf('docs/reference/errors.md'));

test('every error code is documented with its status and whether it is retryable, and no other', () => {
  const documented = rows.map(([code, status, retryable]) => [codeIn(code), Number(status), retryable]);
  const known = Object.entries(errorKinds).map(([code, { status, isRetryable }]) => [
    code,
    status,
    isRetryable ? 'yes' : 'no',
  ]);
  expect(documented).toEqual(known);
});
