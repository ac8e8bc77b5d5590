/**
 * Reconciles the attempts listed in an agent's heartbeat with those assigned to it in the ledger. An attempt unknown to the
 * ledger is aborted. A delivered attempt is lost if it is missing from two heartbeats with no report pending.
 */
import type { DecisionContext } from '../../../domain/base/decision.ts';
import { interrupt, lose } from '../../../domain/tasks/decide-attempts.ts';
import { decideProgress } from '../../../domain/tasks/decide-progress.ts';
import { progressTimeoutOf } from '../../../domain/base/daemon.ts';
import type { TaskId } from '../../../domain/base/ids.ts';
import { holdsResults } from '../../../domain/capacity/capacity-wait.ts';
import { mayBeUndelivered } from '../../../domain/placement/own-starts.ts';
import { isResumable } from '../../../domain/tasks/late-results.ts';
import {
  attemptKey,
  currentAttempt,
  presentMember,
  type FleetState,
  type Member,
  type Task,
} from '../../../domain/base/state.ts';
import { NOT_ASSIGNED } from '../../../wire/messages/work.ts';
import type { Committer } from '../committer.ts';
import type { Dispatch } from './dispatch.ts';
import type { ReceivedHeartbeat } from '../../heartbeats/roster.ts';
import { DROPPED } from './aborts.ts';
import { taskInMemory } from '../../../domain/base/cold-tasks.ts';

/** What these functions need of the leader. */
export interface Reconciler {
  readonly state: FleetState;
  readonly committer: Committer;
  readonly dispatch: Dispatch;
  context(): DecisionContext;
}

/** A delivered attempt is lost once it is missing from this many heartbeats. */
const MISSING_MAX = 2;

/** `missed` counts, by attempt, the heartbeats that omitted it. The caller keeps it between calls. */
export function reconcile(
  leader: Reconciler,
  heartbeat: ReceivedHeartbeat,
  missed: Map<string, number>,
): void {
  const member = presentMember(leader.state, heartbeat);
  if (member === undefined) {
    tellToRejoin(leader, heartbeat);
    return;
  }
  confirmStarted(leader, member, heartbeat);
  stopUnknown(leader, member, heartbeat);
  loseMissing(leader, member, heartbeat, missed);
  if (member.daemons !== undefined) checkProgress(leader, member, heartbeat);
  // A large value that arrives after the assignment keeps that from being sent to this agent.
  if (heartbeat.features?.includes('largeValues') !== true)
    takeBackUndelivered(leader, member, ({ durable }) => durable?.large !== undefined);
  // So does a message with marks.
  if (heartbeat.features?.includes('exactValues') !== true)
    takeBackUndelivered(leader, member, ({ durable }) => durable?.hasMarks === true);
  leader.dispatch.flush();
}

/**
 * Requeues assignments that the member has not acknowledged, without counting them as attempts. Acknowledged ones continue. If
 * only the acknowledgement was lost, the handler is aborted once the task has another attempt.
 */
export function takeBackUndelivered(
  leader: Reconciler,
  member: Member,
  isMeant: (task: Task) => boolean = () => true,
): void {
  for (const id of member.held) {
    const task = leader.state.tasks.get(id);
    if (task === undefined || !leader.dispatch.isUndelivered(member.id, id)) continue;
    if (!mayBeUndelivered(leader.state, task) || !isMeant(task)) continue;
    const context = leader.context();
    interrupt(context, task, `agent ${member.id} did not acknowledge the assignment`);
    context.mayBreak?.();
  }
}

/** Tells a non-member to rejoin, after confirming that this leader still leads and the agent has not joined meanwhile. */
function tellToRejoin(leader: Reconciler, heartbeat: ReceivedHeartbeat): void {
  leader.committer.afterFreshCommit(() => {
    if (presentMember(leader.state, heartbeat) !== undefined) return;
    leader.dispatch.tellUnknown(heartbeat.id, heartbeat.incarnation);
  });
}

/** A new leader resends what its predecessor started itself. If that agent's inbox fails, the attempts that it does run must continue. */
function confirmStarted({ state, dispatch }: Reconciler, member: Member, heartbeat: ReceivedHeartbeat): void {
  for (const { id, attempt } of heartbeat.running) {
    if (!dispatch.isUndelivered(member.id, id as TaskId)) continue;
    const task = state.tasks.get(id as TaskId);
    if (task?.status === 'running' && task.attempt === attempt)
      dispatch.confirmDelivery(member.id, task.spec.id);
  }
}

function stopUnknown(leader: Reconciler, member: Member, heartbeat: ReceivedHeartbeat): void {
  const strangers = heartbeat.running.filter(
    ({ id, attempt }) => !isHolder(leader.state, member, id as TaskId, attempt),
  );
  if (strangers.length === 0) return;
  leader.committer.afterFreshCommit(() => {
    for (const each of strangers) {
      if (isHolder(leader.state, member, each.id as TaskId, each.attempt)) continue;
      const droppedIn = leader.state.tasks.peek(each.id as TaskId)?.durable?.droppedIn ?? 0;
      leader.dispatch.abort(member.id, each, each.attempt <= droppedIn ? DROPPED : NOT_ASSIGNED);
    }
    leader.dispatch.flush();
  });
}

function checkProgress(leader: Reconciler, member: Member, heartbeat: ReceivedHeartbeat): void {
  for (const { id, attempt, progress } of heartbeat.running) {
    const task = member.held.has(id as TaskId) ? leader.state.tasks.get(id as TaskId) : undefined;
    if (task?.attempt !== attempt || progressTimeoutOf(task.spec) === undefined) continue;
    const context = leader.context();
    decideProgress(context, task, progress?.agoMs);
    context.mayBreak?.();
  }
}

function isHolder(state: FleetState, member: Member, id: TaskId, attempt: number): boolean {
  if (member.lingering.has(attemptKey(id, attempt))) return true;
  const task = taskInMemory(state, id);
  // A heartbeat may cross the deferral, and an abort would make the agent forget the results that it holds.
  if (task !== undefined && holdsResults(task, { attempt })) return true;
  if (!member.held.has(id))
    return isResumable(state, { agent: member.id, incarnation: member.incarnation }, { id, attempt });
  return task !== undefined && currentAttempt(task)?.attempt === attempt;
}

function loseMissing(
  leader: Reconciler,
  member: Member,
  heartbeat: ReceivedHeartbeat,
  missed: Map<string, number>,
): void {
  if (heartbeat.reportsPending > 0) return;
  const running = new Set(heartbeat.running.map(({ id, attempt }) => attemptKey(id as TaskId, attempt)));
  for (const id of member.held) {
    const task = leader.state.tasks.get(id);
    if (task === undefined) continue;
    const key = attemptKey(id, task.attempt);
    if (running.has(key) || !leader.dispatch.isDelivered(member.id, id)) {
      missed.delete(key);
      continue;
    }
    const times = (missed.get(key) ?? 0) + 1;
    if (times < MISSING_MAX) {
      missed.set(key, times);
      continue;
    }
    missed.delete(key);
    const context = leader.context();
    lose(context, task, { reason: `agent ${member.id} does not know of it any more`, loss: 'forgotten' });
    context.mayBreak?.();
  }
}
