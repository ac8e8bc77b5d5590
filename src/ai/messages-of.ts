/** The messages that a call adds to its conversation, in either version of the SDK. */
import type { ModelMessage } from 'ai';
import { invalidField } from '../domain/base/errors.ts';
import { asJson } from './recent-turns.ts';
import { valueAt } from './sdk.ts';

/**
 * `messagesOf(result)` takes the result of `generateText` or `agent.generate`, or the event of `onFinish`. It returns the messages of all
 * rounds, with the results of tools as JSON, ready for the next prompt. Throws `INVALID`.
 */
export function messagesOf(result: {
  readonly response: { readonly messages: readonly ModelMessage[] };
}): ModelMessage[] {
  // In version 7, `response.messages` has only the last round.
  const messages = valueAt(result, ['responseMessages']) ?? valueAt(result, ['response', 'messages']);
  if (!Array.isArray(messages))
    throw invalidField('result', 'must be the awaited result of generateText, or the event of onFinish');
  return asJson(messages as ModelMessage[]);
}
