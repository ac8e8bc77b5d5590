/**
 * How ledger events change a daemon. Its `failures` and `interruptions` count the errors and losses since it last ran stably, and determine
 * only its backoff.
 */
import { present } from '../../lib/assert.ts';
import { taskBytes } from '../base/bytes.ts';
import { hasRunStably } from '../base/daemon.ts';
import type { EventOf } from '../base/events.ts';
import { given } from '../base/fields.ts';
import type { Attempt, FleetState, Task } from '../base/state.ts';

export function applyMoving(state: FleetState, { id, stopBy, cause, to }: EventOf<'task.moving'>): void {
  const task = present(state.tasks.get(id), 'task ', id);
  state.bytes.kept -= taskBytes(task);
  task.daemon = { ...present(task.daemon, 'daemon ', id), stopBy, move: { cause, ...given({ to }) } };
  task.changed = state.sequence;
  state.bytes.kept += taskBytes(task);
}

/** Call when a daemon is submitted, approved or retried. */
export function expectDaemon({ at }: FleetState, task: Task): void {
  task.daemon = { downSince: Math.max(at, task.dueAt ?? 0) };
}

/** Call after the attempt has ended, and before it is counted as a failure or an interruption. */
export function endDaemonAttempt({ at }: FleetState, task: Task, attempt: Attempt): void {
  const { downSince, move } = present(task.daemon, 'daemon ', task.spec.id);
  if (hasRunStably(attempt)) task.failures = task.interruptions = 0;
  const wasWorking =
    attempt.startedAt !== null && (move !== undefined || task.failures + task.interruptions === 0);
  task.daemon = { downSince: wasWorking ? at : downSince };
}
