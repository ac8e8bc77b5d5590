/**
 * What becomes of a message that has not passed its schema. The handler learns nothing of it, and the journal has no record of it, so a
 * replay takes the same path whatever the schema has become.
 */
import { rejectionBounds } from '../../../domain/base/ended-calls.ts';
import { firstCharacters } from '../../../lib/cut-text.ts';
import { errorMessage } from '../../../lib/error-message.ts';
import { deferralOf } from '../../../runtime/agent/attempts/retry-later.ts';
import { isMismatch } from '../../../values/codec.ts';
import { rejection } from '../../../values/errors/stored-error.ts';
import { markBytesOf } from '../../../wire/encoding/marked-text.ts';
import type { Changes } from '../../../wire/messages/workflows.ts';
import type { Journal } from '../journal/journal.ts';
import type { MessageOf } from '../journal/mailbox.ts';
import type { Operation } from '../journal/operation.ts';
import { bytesOf } from './parts.ts';

/** About what the task that keeps a message takes in the ledger, beside the message and its error. */
const KEEPER_BYTES = 1_000;

/** Resolves if the wait goes on. The attempt has taken the message out of its own mailbox. */
export async function passOver(
  journal: Journal,
  operation: Operation,
  sent: MessageOf<'sent'>,
  error: unknown,
): Promise<void> {
  const { attempt, outbox } = journal;
  const { number, isRequest = false } = sent;
  const isInvalid = isMismatch(error);
  // A schema that throws has not judged the message, so that stays unread. But one caller's request must not fail the task for all others.
  if (!isInvalid && (!isRequest || deferralOf(error) !== null)) {
    attempt.blame({ step: operation.name, message: number });
    return await journal.work.fail(error, operation, false);
  }
  attempt.warn(`receive ${operation.name} has refused message ${number}: ${errorMessage(error)}`);
  const message = firstCharacters(errorMessage(error), rejectionBounds.message);
  const changes: Changes = {
    read: [number],
    ...(isRequest && { answers: [rejection(number, error)] }),
    ...(isInvalid && { refused: [{ number, error: { name: 'ConclaveError', code: 'INVALID', message } }] }),
  };
  const keptBytes = KEEPER_BYTES + bytesOf(sent.data) + markBytesOf(sent.exactMarks ?? sent.marks);
  outbox.add(changes, 'soon', bytesOf(changes) + (isInvalid ? keptBytes : 0));
}
