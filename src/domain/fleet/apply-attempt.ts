/** How an attempt begins, ends and resumes, and the slot that it takes on its agent. */
import { introducedIn } from '../../migrations/old-formats.ts';
import { noteAssigned, noteDeclined, noteNeeded } from '../versions/apply-versions.ts';
import { isDecline } from '../versions/task-versions.ts';
import { InvariantBroken, present } from '../../lib/assert.ts';
import type { AttemptEnd, Blame, EventOf, Loss, TaskError } from '../base/events.ts';
import { countsAsFailure, mustRunAlone } from '../tasks/running-alone.ts';
import {
  attemptKey,
  listedOrUnlisted,
  currentAttempt,
  noteCompany,
  slotsBesideDaemons,
  type Attempt,
  type FleetState,
  type Task,
} from '../base/state.ts';
import { lastCapacityWaitOf } from '../capacity/capacity-wait.ts';
import { recordStart } from '../limits/apply-starts.ts';
import { moveCallWindow } from '../workflows/call-window.ts';
import { countSlotless } from '../workflows/slotless.ts';
import { keepStart } from '../workflows/start-time.ts';
import { dropNewSeeds } from '../step-keys/choice.ts';
import { progressTimeoutOf, STABLE_MS } from '../base/daemon.ts';
import { endDaemonAttempt, noteUpgrade } from '../tasks/apply-daemon.ts';
import { countPooled } from '../base/pool-counts.ts';
import { noteKind } from '../types/announced-kinds.ts';
import { formatFor } from '../base/format-table.ts';

/** Attempts retained per task. The oldest are dropped. */
const ATTEMPTS_KEPT_MAX = 100;
/** Fewer, because every daemon reaches its bound sooner or later, and stays in memory. */
const DAEMON_ATTEMPTS_KEPT_MAX = 10;

export function assign(state: FleetState, task: Task, event: EventOf<'task.assigned'>): void {
  const member = present(state.members.get(event.agent), 'member ', event.agent);
  if (event.attempt !== task.attempt + 1)
    throw new InvariantBroken(`task ${task.spec.id}: attempt ${event.attempt} after ${task.attempt}`);
  if (member.status !== 'alive')
    throw new InvariantBroken(`task ${task.spec.id} assigned to a member that is ${member.status}`);
  if (mustRunAlone(task)) member.apart = task.spec.id;
  if (event.dropsSeeds === true) dropNewSeeds(task);
  noteAssigned(task, event.version);
  if (state.format >= formatFor.taskKinds) noteKind(state, task, member, event);
  if (mayUpgradeDaemon(task, event)) noteUpgrade(state, task);
  keepStart(state, task);
  task.attempt = event.attempt;
  const attempt: Attempt = {
    attempt: event.attempt,
    agent: member.id,
    incarnation: member.incarnation,
    fencingToken: state.fencingToken,
    attemptToken: state.format >= introducedIn.attemptTokens ? state.sequence : state.fencingToken,
    assignedAt: state.at,
    startedAt: null,
    endedAt: null,
    end: null,
    loss: null,
    error: null,
  };
  if (task.daemon !== undefined && progressTimeoutOf(task.spec) !== undefined) attempt.awaitsProgress = true;
  const keptMax = task.daemon === undefined ? ATTEMPTS_KEPT_MAX : DAEMON_ATTEMPTS_KEPT_MAX;
  task.attempts = task.attempts.length === 0 ? [attempt] : [...task.attempts.slice(1 - keptMax), attempt];
  member.held.add(task.spec.id);
  countSlotless(state, member, task, 1);
  if (task.durable !== undefined) {
    moveCallWindow(state, task, task.durable);
    task.durable.shown = task.durable.numbered;
    if (task.durable.assignedUpTo !== undefined) task.durable.assignedUpTo = undefined;
    task.durable.commit = 0;
  }
  if (state.limits.size > 0) recordStart(state, task.spec);
}

export function mayUpgradeDaemon({ daemon }: Task, { version }: EventOf<'task.assigned'>): boolean {
  return daemon !== undefined && version !== undefined;
}

export function handBack(state: FleetState, task: Task, event: EventOf<'task.attemptReturned'>): void {
  const { attempt, proposal } = event;
  isCurrent(task, attempt);
  const error = event.reason === undefined ? null : { message: event.reason };
  endAttempt(state, task, { end: 'returned', error, lingers: event.lingers === true });
  if (error !== null) task.interruptions += 1;
  if (event.needsVersion !== undefined) noteNeeded(task, event.needsVersion);
  if (proposal === undefined) return;
  task.typeApproval = { attempt, isGranted: false, earlier: task.spec.proposal };
  task.spec = { ...task.spec, proposal };
}

/** Undoes the end of the attempt, except that it stays counted as an interruption. */
export function resume(state: FleetState, task: Task, attempt: Attempt): void {
  const { id } = task.spec;
  const wasHeld = state.format >= introducedIn.heldUploads && lastCapacityWaitOf(task) === 'held';
  if (attempt.end !== 'lost' && attempt.end !== 'returned' && !wasHeld)
    throw new InvariantBroken(`task ${id}: an attempt that ended as ${String(attempt.end)} is resumed`);
  const member = present(listedOrUnlisted(state, attempt.agent), 'member ', attempt.agent);
  if (countsAsFailure(attempt)) task.failures -= 1;
  attempt.startedAt ??= attempt.assignedAt;
  attempt.endedAt = attempt.end = attempt.loss = attempt.error = null;
  const key = attemptKey(id, attempt.attempt);
  member.lost.delete(key);
  if (member.lingering.delete(key)) countPooled(member, task.spec.type, -1);
  if (mustRunAlone(task) && slotsBesideDaemons(member) === 0) member.apart = id;
  member.held.add(id);
  countSlotless(state, member, task, 1);
}

export function isCurrent(task: Task, attempt: number): Attempt {
  const current = present(currentAttempt(task), 'attempt of task ', task.spec.id);
  if (current.attempt !== attempt)
    throw new InvariantBroken(`task ${task.spec.id}: attempt ${attempt} is not current`);
  return current;
}

interface Ending {
  readonly end: AttemptEnd;
  readonly error?: TaskError | null;
  readonly lingers: boolean;
  readonly loss?: Loss | null;
  readonly blame?: Blame;
}

export function endAttempt(state: FleetState, task: Task, ending: Ending): void {
  const attempt = present(currentAttempt(task), 'attempt of task ', task.spec.id);
  attempt.endedAt = state.at;
  attempt.end = ending.end;
  attempt.loss = ending.loss ?? null;
  attempt.error = ending.error ?? null;
  if (ending.blame !== undefined) attempt.blame = ending.blame;
  if (attempt.error !== null && isDecline(attempt)) noteDeclined(task);
  const member = present(listedOrUnlisted(state, attempt.agent), 'member ', attempt.agent);
  member.held.delete(task.spec.id);
  countSlotless(state, member, task, -1);
  // A listener may outlive any number of agents, as long as it does not crash them one after another.
  if (task.spec.parent?.actor === 'listener' && state.at - attempt.assignedAt >= STABLE_MS)
    task.interruptions = 0;
  if (task.daemon !== undefined) endDaemonAttempt(state, task, attempt);
  if (member.apart === task.spec.id) member.apart = null;
  if (ending.lingers) {
    member.lingering.add(attemptKey(task.spec.id, attempt.attempt));
    countPooled(member, task.spec.type, 1);
  } else if (task.daemon === undefined) noteCompany(member, state.at);
  if (ending.end === 'lost' && ending.loss !== 'forgotten')
    member.lost.add(attemptKey(task.spec.id, attempt.attempt));
  if (ending.end === 'completed') member.completed += 1;
}

/** A cancelled task has no error of its own. */
export function noteCleanupError(task: Task, error: TaskError, blame: Blame | undefined): void {
  const attempt = currentAttempt(task);
  if (attempt === undefined) return;
  attempt.error = error;
  if (blame !== undefined) attempt.blame = blame;
}
