/**
 * Reads about steps, versions and storage. A leader holds the first of them until it has examined every task, which in a large fleet
 * takes longer than a call's timeout. That timeout is meant for a leader that is gone, so these reads wait while it answers others.
 */
import { problemOf } from '../../domain/base/errors.ts';
import { needsDetails, type TaskChoice } from '../../domain/tasks/filters.ts';
import type { AnswerTo, OperationName, RequestBody } from '../../wire/operations.ts';
import type { FleetSession } from './session.ts';

/** The leader holds and answers every repeat of a request too, so repeats are at least this far apart. */
const HELD_MS = 10_000;
const WAIT_MS_MAX = 300_000;

export async function readSlowly<V extends OperationName>(
  { caller, clock }: FleetSession,
  operation: V,
  body: RequestBody<V>,
): Promise<AnswerTo<V>> {
  const deadline = clock.now() + WAIT_MS_MAX;
  for (;;) {
    const sentAt = clock.now();
    try {
      return await caller.call(operation, body, { heldMs: HELD_MS });
    } catch (error) {
      const wasHeld = problemOf(error).code === 'TIMEOUT' && clock.now() - sentAt >= HELD_MS;
      if (!wasHeld || clock.now() >= deadline) throw error;
      const status = await caller.call('status', {}).catch(() => null);
      if (status?.hasLeader !== true) throw error;
    }
  }
}

/** For a request that changes nothing, and is slow only with some filters. */
export function readFiltered<V extends OperationName>(
  session: FleetSession,
  operation: V,
  body: RequestBody<V> & TaskChoice,
): Promise<AnswerTo<V>> {
  return needsDetails(body) ? readSlowly(session, operation, body) : session.caller.call(operation, body);
}
