/** What the fleet keeps of the error with which a call was rejected. Its caller gets the whole error. */
import type { ErrorCause, TaskError } from '../domain/base/events.ts';
import { given } from '../domain/base/fields.ts';
import { rejectionBounds } from '../domain/base/ended-calls.ts';
import { firstCharacters, truncated } from '../lib/cut-text.ts';
import { taskErrorOf } from '../runtime/agent/attempts/task-error.ts';

/** Never throws. */
export function rejectionErrorOf(thrown: unknown): TaskError {
  const { causes, stack, ...error } = taskErrorOf(thrown);
  return {
    ...shortened(error),
    ...given({ causes: causes?.slice(-1).map(shortened), stack: stack && firstFrames(stack) }),
  };
}

function shortened({ message, name, code }: ErrorCause): ErrorCause {
  const word = (text: string | undefined): string | undefined =>
    text && firstCharacters(text, rejectionBounds.word);
  return {
    message: truncated(message, rejectionBounds.message),
    ...given({ name: word(name), code: word(code) }),
  };
}

function firstFrames(stack: string): string {
  const kept = firstCharacters(stack, rejectionBounds.stack);
  return kept === stack ? stack : kept.replace(/\n[^\n]*$/, '');
}
