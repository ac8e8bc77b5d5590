/** The refusal with which an agent leaves a live fleet below `FORMAT_FLOOR`. It takes no work before the reply to its join has named the format. */
import { problem, type Problem } from '../../../domain/base/errors.ts';
import { FORMAT_FLOOR, FORMAT_UNKNOWN } from '../../../domain/base/format-table.ts';

/** `format` is `FORMAT_UNKNOWN` if the leader is too old to name it. */
export function belowFloor(fleet: string, format: number): Problem {
  const found = format === FORMAT_UNKNOWN ? 'an old ledger format' : `ledger format ${format}`;
  return problem(
    'CONFLICT',
    `fleet ${fleet} is live in ${found}, and this release needs format ${FORMAT_FLOOR}: roll to 0.10.0 first, or stop everything and start this release`,
  );
}
