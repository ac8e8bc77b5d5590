/**
 * Keeps an agent out of a live fleet whose ledger format is below `FORMAT_FLOOR`. The agent acts only on proof, and leaves with
 * `CONFLICT` at the first of these:
 *
 * - A reply to its join that lacks `terms`, which every leader of that format sends.
 * - The fleet's status, which it asks for if the reply names no format. Its permissions may forbid that.
 * - A work message with assignments, which always names the format. None of them is started.
 * - If it follows the ledger, its own membership in a state of such a format.
 */
import { problem, type Problem } from '../../../domain/base/errors.ts';
import { FORMAT_FLOOR, FORMAT_UNKNOWN } from '../../../domain/base/format-table.ts';
import { contentTypes, encode } from '../../../wire/encoding/codec.ts';
import { Count } from '../../../wire/messages/fields.ts';
import { Type } from '../../../wire/validation/schema.ts';
import { validatorFor } from '../../../wire/validation/validator.ts';
import { answered } from '../../messaging/answered.ts';
import type { Dependencies } from '../../messaging/dependencies.ts';
import { RESEND_MS } from '../../messaging/inbox-call.ts';

/** The part of a status that a leader of any release can give. */
const statusValidator = validatorFor(Type.Object({ format: Type.Optional(Type.Object({ current: Count })) }));

/** `format` is `FORMAT_UNKNOWN` if the leader is too old to name it. */
export function belowFloor(fleet: string, format: number): Problem {
  const found = format === FORMAT_UNKNOWN ? 'an old ledger format' : `ledger format ${format}`;
  return problem(
    'CONFLICT',
    `fleet ${fleet} is live in ${found}, and this release needs format ${FORMAT_FLOOR}: roll to 0.9.0 first, or stop everything and start this release`,
  );
}

/** Asks once for the format in the fleet's status. Gives `FORMAT_UNKNOWN` if the status has none, and null if there is no answer. */
export function askFormat(
  { bus, subjects, rejections }: Dependencies,
  done: (format: number | null) => void,
): void {
  const subject = subjects.api('status');
  const request = {
    subject,
    data: encode({}, 'json'),
    headers: { 'Content-Type': contentTypes.json },
    timeoutMs: 2 * RESEND_MS,
    endsIfForbidden: true,
    mayBeForbidden: true,
  };
  bus.request(request, (outcome) => {
    const status = answered(outcome, { validator: statusValidator, subject, rejections });
    done(status.kind === 'answer' ? (status.value.format?.current ?? FORMAT_UNKNOWN) : null);
  });
}
