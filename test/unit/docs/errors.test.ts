/** docs/reference/errors.md matches the table of errors exactly. */
import { expect, test } from 'vitest';
import { errorKinds } from '../../../src/domain/base/errors.ts';
import { codeIn, tableRows, textOf } from '../../support/docs.ts';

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
