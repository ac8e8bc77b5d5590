/** What an answer means for its caller. */
import type { AnswerView } from '../../../wire/messages/waits.ts';
import { restored } from './load-errors.ts';
import { Unanswered } from './unanswered.ts';

/** Returns the reply, or throws the rejection or `Unanswered`. The value must be parsed. */
export function replyIn({ id, status, value }: AnswerView): unknown {
  if (status === 'replied') return value;
  throw status === 'rejected' ? restored(value) : new Unanswered(id, status);
}
