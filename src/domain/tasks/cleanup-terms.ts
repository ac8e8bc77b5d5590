/**
 * Whether a cancellation gives a task a cleanup. A run stores `cleanupMs` only if its type gives one. Otherwise its type's announcement
 * decides, which also covers a first step that has no record yet, and runs that were stored by an earlier release.
 */
import { wasNotApproved } from '../base/not-approved.ts';
import { currentAttempt, isPresent, type FleetState, type Task } from '../base/state.ts';
import { kindOf } from '../base/task-kind.ts';
import { CLEANUP_MS } from '../base/workflow-bounds.ts';
import { handlesType } from '../divergence/apply-divergence.ts';
import type { AnnouncedType } from '../types/announced-type.ts';
import { announcedBy, currentAnnouncement } from '../types/known-types.ts';
import { pausedStepsOf } from '../workflows/failing-steps.ts';
import { lacksItsName } from '../workflows/names.ts';
import { hasRecordedWork } from '../workflows/recorded-work.ts';
import { getsLastTry, NO_CLEANUP_RECORD, recordKinds } from '../workflows/step-kinds.ts';
import type { TaskId } from '../base/ids.ts';
import { stopOf } from '../workflows/stops.ts';
import { hasPendingUndos } from '../workflows/undos.ts';
import { isActive } from './end-task.ts';

/** What `task.cleanupStarted` says beside its cause. */
export interface CleanupTerms {
  readonly cleanupMs?: number;
  readonly isAnnounced?: true;
}

/** Null if a cancellation stops the task where it is. */
export function cleanupTermsOf(state: FleetState, task: Task): CleanupTerms | null {
  const { durable, cold, status } = task;
  // It has no steps to undo, although it may have stored `cleanupMs` before a retry with `fresh`.
  if (status === 'awaiting_approval' || status === 'cancelling') return null;
  const stored = durable?.cleanupMs === undefined ? null : {};
  if (!isOrdinaryWork(task)) return stored;
  const type = announcementFor(state, task);
  if (type === 'unknown') {
    const isJournaled = (durable?.journaled ?? 0) > 0 || cold?.isJournaled === true;
    const isWanted = isJournaled && hasRecordedWork(task) && durable?.saved.has(NO_CLEANUP_RECORD) !== true;
    return stored ?? (isWanted ? { cleanupMs: CLEANUP_MS } : null);
  }
  if (type?.cleanupMs === undefined) return stored;
  if (stored !== null) return { isAnnounced: true };
  return hasBegun(task, type) ? { cleanupMs: type.cleanupMs, isAnnounced: true } : null;
}

/** Whether this is a workflow that may have run, or a bare handler that has recorded a step. It need not have a cleanup. */
export function isBegunWorkflow(state: FleetState, task: Task): boolean {
  if (!isOrdinaryWork(task)) return false;
  const type = announcementFor(state, task);
  return type !== 'unknown' && type?.keepsResults === true && hasBegun(task, type);
}

/** The payload of a successor may stand for something to release. */
function hasBegun(task: Task, { kind }: AnnouncedType): boolean {
  const mayHaveRun = task.attempt > preliminaryAttemptsOf(task) || task.durable?.predecessor !== undefined;
  return (kind === 'workflow' && mayHaveRun) || hasRecordedWork(task);
}

/** Whether a cancellation of this failed task runs its cleanup. Unless it has undos, one that has handled its failure in any way stays failed. */
export function owesCleanup(state: FleetState, task: Task): boolean {
  const last = currentAttempt(task);
  if (task.status !== 'failed' || last === undefined || task.durable?.cleanup !== undefined) return false;
  if (task.durable?.isUndone === true) return false;
  if (hasPendingUndos(task)) return !lacksItsName(state, task) && cleanupTermsOf(state, task) !== null;
  if (task.hookedFailures !== undefined || task.error?.code === 'EXPIRED' || hasGoneOn(task)) return false;
  if (last.blame?.isPayload === true || wasNotApproved(task) || lacksItsName(state, task)) return false;
  return cleanupTermsOf(state, task)?.isAnnounced === true;
}

/** Whether a result that the task's agent reports after a cancellation is that of finished work. */
export function keepsResult(state: FleetState, task: Task): boolean {
  if (!isOrdinaryWork(task)) return false;
  return announcedByAgent(state, task)?.keepsResults === true;
}

/** Whether this is the attempt of a child that is cancelled with its parent, which waits for it. It may still finish its work. */
export function hasGrace(state: FleetState, id: TaskId, attempt: number): boolean {
  const task = stopOf(state, id)?.parent === undefined ? undefined : state.tasks.get(id);
  return task?.status === 'cancelling' && task.attempt === attempt && keepsResult(state, task);
}

/** How many steps between two tries a cancellation of this open task would give a last one. Of a cold task, at most one is known. */
export function lastTriesOf(state: FleetState, task: Task): number {
  if (task.endedAt !== null || task.durable?.cleanup !== undefined) return 0;
  const paused = task.cold?.failing === undefined ? pausedStepsOf(task) : [task.cold.failing];
  if (paused.length === 0 || cleanupTermsOf(state, task) === null) return 0;
  return paused.filter(({ step }) => getsLastTry(task.durable?.saved.get(step)?.value)).length;
}

/** The attempts that only requested an approval or evaluated the defaults. */
export function preliminaryAttemptsOf({ typeApproval, defaultedIn }: Task): number {
  return typeApproval?.attempt ?? defaultedIn ?? 0;
}

/** An error without a step at fault may come from a `catch`, if the run has stored a failure. */
function hasGoneOn(task: Task): boolean {
  const { end, blame } = currentAttempt(task) ?? {};
  if (end !== 'failed' || blame?.step !== undefined) return blame?.isStored === true;
  return [...(task.durable?.saved.values() ?? [])].some(({ kind }) => kind === recordKinds.failure);
}

/** Actors, machines and their tasks, failure hooks, sources and daemons have rules of their own. */
export function isOrdinaryWork(task: Task): boolean {
  const { spec, daemon } = task;
  if ((daemon ?? spec.failure ?? spec.source ?? spec.parent?.actor) !== undefined) return false;
  const kind = kindOf(task);
  return kind === 'plain' || kind === 'workflow';
}

/** That of the code which has the task, or will get it. Undefined if that code announces nothing, and `unknown` if the fleet has seen none. */
function announcementFor(state: FleetState, task: Task): AnnouncedType | 'unknown' | undefined {
  if (isActive(task)) return announcedByAgent(state, task);
  const { type } = task.spec;
  const current = currentAnnouncement(state, type);
  if (current !== undefined && current.holders > 0) return current.definition;
  for (const member of state.members.values())
    if (isPresent(member) && handlesType(member, type)) return undefined;
  return current?.definition ?? 'unknown';
}

function announcedByAgent(state: FleetState, task: Task): AnnouncedType | undefined {
  const agent = currentAttempt(task)?.agent;
  const member = agent === undefined ? undefined : state.members.get(agent);
  return member && announcedBy(state, member, task.spec.type);
}
