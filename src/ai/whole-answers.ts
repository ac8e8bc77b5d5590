/** Notices a stream that has ended before its answer. When a proxy closes a stream cleanly, most providers report no error. */
import type { Generation } from './generation.ts';
import { valueAt, type Part } from './sdk.ts';

/** `unknown` is of version 2 of the provider specification, whose reasons are plain strings. */
const VAGUE_REASONS: readonly unknown[] = [undefined, 'other', 'unknown'];

/** Call with all parts of a stream, inside its try. With `wholeAnswers`, throws an error that is worth a retry. */
export function checkWhole({ options, work, round }: Generation, parts: readonly Part[]): void {
  if (options.wholeAnswers === false || !looksCut(parts)) return;
  const problem = `the stream of ${round} has ended without a finish reason, so its answer may be cut off`;
  if (options.wholeAnswers === true)
    throw Object.assign(new Error(problem), { name: 'IncompleteAnswerError', isRetryable: true });
  work.journal.warnOnce(
    'wholeAnswers',
    `${problem}; give durable the option { wholeAnswers: true } to retry such a call, or false if this provider ends whole answers so`,
  );
}

function looksCut(parts: readonly Part[]): boolean {
  const reason = parts.findLast(({ type }) => type === 'finish')?.['finishReason'];
  const unified = valueAt(reason, ['unified']) ?? reason;
  const hasRawReason = (valueAt(reason, ['raw']) ?? '') !== '';
  return unified === 'interrupted' || (VAGUE_REASONS.includes(unified) && !hasRawReason);
}
