/**
 * Ends the pause between two tries before its time: at an operator's request, or because there may be corrected code. The try that follows
 * is extra, so a process that keeps restarting uses up no tries. A pause that the work itself has asked for stays.
 */
import { RETRY_LATER } from '../capacity/capacity-wait.ts';
import type { DecisionContext } from '../base/decision.ts';
import type { Profile } from '../base/events.ts';
import { currentAttempt, isInService, type FleetState, type Member, type Task } from '../base/state.ts';
import { findAnnouncement } from '../types/known-types.ts';
import { FIRST_VERSION } from '../versions/versions.ts';
import { isInBackoff } from './decide-daemons.ts';
import type { CompressedTask } from '../base/task-store.ts';
import { withAwaitedTasks } from '../workflows/awaited-tasks.ts';

/** Whether the task, or a step of it, waits for a next try that may come early. */
export function mayTryEarly(task: Task): boolean {
  const { status, durable, spec } = task;
  if (status === 'suspended') return durable?.wake?.isRetry === true;
  if (task.daemon !== undefined) return isInBackoff(task);
  if (status !== 'scheduled' || spec.options?.backoff !== undefined) return false;
  const { end, error } = currentAttempt(task) ?? {};
  const hasFailed = (end === 'failed' && error?.code !== RETRY_LATER) || end === 'timedOut';
  return hasFailed && (task.failures > 0 || task.usedTries !== undefined);
}

/** The tasks whose pauses a retry of this one with `now` ends. It includes those that it waits for, such as a machine's promise. */
export function pausedFor(state: FleetState, task: Task): Task[] {
  return [...withAwaitedTasks(state, task)].filter(mayTryEarly);
}

/** Call only if `mayTryEarly`. */
export function tryEarly(context: DecisionContext, { spec: { id }, status, daemon }: Task): void {
  if (status === 'suspended') context.emit({ type: 'task.woken', id, cause: 'retry' });
  else context.emit({ type: 'task.due', id, ...(daemon === undefined && { isExtra: true }) });
}

/** Call when a process has joined. Ends the pauses of the types that no other process has, or only in a lower version. */
export function tryEarlyFor(context: DecisionContext, joined: Member): void {
  const { state } = context;
  if (!mayHavePauses(state)) return;
  const others = [...state.members.values()].filter((each) => each !== joined && takesWork(each));
  const isNew = (type: string): boolean =>
    versionIn(state, joined.profile, type) > 0 &&
    others.every(({ profile }) => versionIn(state, profile, type) < versionIn(state, joined.profile, type));
  endPauses(context, isNew, () => true);
}

/**
 * Call when a process has been declared dead. Its replacement may have joined before that, and then did not seem to be the only one with
 * its types. So this ends the pauses that the dead process began before all others with the type had joined.
 */
export function tryEarlyWithout(context: DecisionContext, dead: Member): void {
  const { state } = context;
  if (!mayHavePauses(state)) return;
  const others = [...state.members.values()].filter(takesWork);
  const joinTimes = new Map<string, number>();
  const isReplaced = (type: string): boolean => {
    const holders = others.filter(({ profile }) => versionIn(state, profile, type) > 0);
    joinTimes.set(type, Math.min(...holders.map(({ joinedAt }) => joinedAt)));
    return holders.length > 0 && versionIn(state, dead.profile, type) > 0;
  };
  endPauses(context, isReplaced, (task) => {
    const { incarnation, endedAt } = currentAttempt(task) ?? {};
    return incarnation === dead.incarnation && (endedAt ?? Infinity) < (joinTimes.get(task.spec.type) ?? 0);
  });
}

function mayHavePauses({ counts }: FleetState): boolean {
  return counts.tasks.suspended + counts.tasks.scheduled > 0;
}

function takesWork(member: Member): boolean {
  return member.status === 'alive' && isInService(member);
}

/** The highest version of the type that a process has, or 0. */
function versionIn(state: FleetState, { handles, types = [] }: Profile, type: string): number {
  if (!handles.includes(type) && !handles.includes('*')) return 0;
  const announced = types.filter((each) => each.type === type);
  return Math.max(
    FIRST_VERSION,
    ...announced.map((each) => findAnnouncement(state, each)?.definition.version ?? 0),
  );
}

/** A task with a count of its own pauses for a minute at most, and gets no attempt beyond that count unless an operator asks. */
function endPauses(
  context: DecisionContext,
  isOfType: (type: string) => boolean,
  isChosen: (task: Task) => boolean,
): void {
  const { state } = context;
  const types = new Set([...state.counts.tasksByType.keys()].filter(isOfType));
  if (types.size === 0) return;
  const ids: Task['spec']['id'][] = [];
  const hasTimer = ({ shape, timerAt }: CompressedTask): boolean =>
    shape.status === 'suspended' && timerAt !== null && types.has(shape.type);
  for (const task of state.tasks.where(hasTimer)) {
    const isPatient = task.status === 'suspended' || task.usedTries !== undefined;
    if (isPatient && types.has(task.spec.type) && mayTryEarly(task) && isChosen(task)) ids.push(task.spec.id);
  }
  for (const id of ids) {
    context.mayBreak?.();
    const task = state.tasks.get(id);
    if (task !== undefined && mayTryEarly(task)) tryEarly(context, task);
  }
}
