/** Keeps Conclave's own conditions apart from the errors and messages of a conversation. */
import { deferralOf } from '../runtime/agent/attempts/retry-later.ts';
import { Cancelled } from '../values/errors/cancelled.ts';
import type { StandardSchema } from '../values/standard-schema.ts';
import type { TaskContext } from '../sdk/tasks/handler.ts';

/** Whether the error is Conclave's own, which neither a model nor a page may get. */
export function isCondition(error: unknown, { signal }: TaskContext): boolean {
  return error instanceof Cancelled || deferralOf(error) !== null || signal.aborted;
}

/** Replaces the type's `messages`, for a message that is checked after it is read. */
export const anyMessage: StandardSchema<unknown, unknown> = {
  '~standard': { version: 1, vendor: 'conclave', validate: (value) => ({ value }) },
};
