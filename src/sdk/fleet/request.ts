/** Sends a request to a task, and waits for its answer. */
import { checkNames } from '../../wire/validation/unknown-name.ts';
import type { StoredRequest } from '../requests/answers.ts';
import { atCall } from '../requests/stack.ts';
import { waitChecks, type WaitForOptions } from '../requests/wait-limit.ts';
import { replyIn } from '../../values/errors/reply-in.ts';
import type { TaskRequestOptions } from '../tasks/task.ts';
import type { FleetSession } from './session.ts';
import type { PackedValue } from '../../values/codec.ts';
import { withinExplainedLimit } from './explained-timeout.ts';

export async function requestById(
  session: FleetSession,
  id: string,
  message: unknown,
  options: TaskRequestOptions,
): Promise<unknown> {
  checkNames<TaskRequestOptions>(options, { idempotencyKey: true, ...waitChecks });
  const { idempotencyKey } = options;
  const reply = await replyTo(
    session,
    `task ${id}`,
    () => session.sends.request({ id, message, idempotencyKey }),
    options,
  );
  return reply.json;
}

/** Returns the reply to the request that `send` stores, or throws its rejection. `callee` is for the text of a timeout. */
export async function replyTo(
  session: FleetSession,
  callee: string,
  send: () => Promise<StoredRequest & { readonly id: string }>,
  options: WaitForOptions,
): Promise<PackedValue> {
  const text = (timeout: string): string =>
    `${callee} did not reply within ${timeout}; the request is not withdrawn, and may be taken later`;
  const answer = await limitedWait(session, options, text, (signal, awaits) =>
    send().then((stored) => {
      awaits(stored.id);
      return session.answers.until(stored, signal);
    }),
  );
  return { json: replyIn(answer), marks: answer.marks };
}

/** `withinExplainedLimit`, for a call that a user awaits. */
export async function limitedWait<T>(
  session: FleetSession,
  options: WaitForOptions,
  timeoutText: (timeout: string) => string,
  wait: (signal: AbortSignal | undefined, awaits: (id: string) => void) => Promise<T>,
): Promise<T> {
  try {
    return await session.wait(withinExplainedLimit(session, options, timeoutText, wait));
  } catch (error) {
    throw error === options.signal?.reason ? error : atCall(error);
  }
}
