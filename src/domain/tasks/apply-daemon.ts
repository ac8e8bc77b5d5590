/**
 * How ledger events change a daemon. Its `failures` and `interruptions` count the errors and losses since it last ran stably, and determine
 * only its backoff.
 */
import { present } from '../../lib/assert.ts';
import { taskBytes } from '../base/bytes.ts';
import { hasRunStably } from '../base/daemon.ts';
import type { EventOf } from '../base/events.ts';
import { given } from '../base/fields.ts';
import { ranVersion } from '../versions/task-versions.ts';
import { introducedIn } from '../../migrations/old-formats.ts';
import { currentAttempt, type Attempt, type FleetState, type Task } from '../base/state.ts';

export function applyMoving(state: FleetState, { id, stopBy, cause, to }: EventOf<'task.moving'>): void {
  const task = present(state.tasks.get(id), 'task ', id);
  state.bytes.kept -= taskBytes(task);
  task.daemon = { ...present(task.daemon, 'daemon ', id), stopBy, move: { cause, ...given({ to }) } };
  task.changed = state.sequence;
  state.bytes.kept += taskBytes(task);
}

export function applyStabilized({ tasks }: FleetState, { id }: EventOf<'task.stabilized'>): void {
  const task = present(tasks.get(id), 'task ', id);
  delete present(currentAttempt(task), 'attempt of task ', id).awaitsProgress;
}

/** Call when a daemon is submitted, approved or retried. */
export function expectDaemon({ at }: FleetState, task: Task): void {
  task.daemon = { downSince: Math.max(at, task.dueAt ?? 0), ...given({ upgrade: task.daemon?.upgrade }) };
}

/** Call when an assignment has updated the daemon's versions, and before its attempt is added. */
export function noteUpgrade({ format }: FleetState, task: Task): void {
  const { daemon, versions, failures } = task;
  const previous = currentAttempt(task);
  if (daemon === undefined || versions === undefined || previous === undefined) return;
  if (format < introducedIn.daemonUpgrades || versions.ran <= versions.ranBefore) return;
  const from = Math.min(versions.ranBefore, daemon.upgrade?.from ?? Infinity);
  const wasMoved = daemon.upgrade?.wasMoved ?? (previous.end === 'returned' && failures === 0);
  const mayReturn = daemon.upgrade === undefined ? daemon.wasBalanced : daemon.upgrade.mayReturn;
  task.daemon = { ...daemon, upgrade: { from, wasMoved, ...given({ mayReturn }) } };
}

/** Call after any save. A daemon's former version may be unable to read what the higher one has saved. */
export function noteDaemonSaved(state: FleetState, task: Task): void {
  const { daemon } = task;
  if (daemon?.upgrade?.mayReturn === undefined || ranVersion(task) <= daemon.upgrade.from) return;
  const { mayReturn: _, ...upgrade } = daemon.upgrade;
  state.bytes.kept -= taskBytes(task);
  task.daemon = { ...daemon, upgrade };
  state.bytes.kept += taskBytes(task);
}

/** Call after the attempt has ended, and before it is counted as a failure or an interruption. */
export function endDaemonAttempt({ at, format }: FleetState, task: Task, attempt: Attempt): void {
  const { downSince, move, upgrade } = present(task.daemon, 'daemon ', task.spec.id);
  const isStable = hasRunStably(attempt);
  if (isStable) task.failures = task.interruptions = 0;
  const wasWorking =
    attempt.startedAt !== null && (move !== undefined || task.failures + task.interruptions === 0);
  task.daemon = {
    downSince: wasWorking ? at : downSince,
    ...(upgrade && !isStable && { upgrade }),
    ...(move?.cause === 'balance' && format >= introducedIn.daemonReturns && { wasBalanced: true }),
  };
}
