/** Which call an actor is in. A call stays in the mailbox until its method has ended, and calls run in the order of their numbers. */
import type { Task } from '../base/state.ts';
import { kindOf } from '../base/task-kind.ts';
import { recordKinds } from './step-kinds.ts';
import { isDiverged, type SentMessage } from './workflow-state.ts';

/** The stored calls, oldest first. */
export function* callsOf({ durable }: Task): Generator<SentMessage, undefined> {
  for (const message of durable?.mailbox.values() ?? []) if (message.kind === 'sent') yield message;
}

/** The call that has begun a step, or else the one whose turn it is. */
export function firstCallOf(task: Task): SentMessage | undefined {
  const begun = task.durable?.mailbox.get(task.durable.call ?? 0);
  return begun?.kind === 'sent' ? begun : callsOf(task).next().value;
}

export interface CurrentCall {
  readonly call: SentMessage;
  /** Ledger time at which it began. */
  readonly since: number;
  /** How many calls wait behind it. */
  readonly waiting: number;
}

/** Null unless the task is an open actor whose first call has begun. */
export function currentCallOf(task: Task): CurrentCall | null {
  const { durable, endedAt } = task;
  const call = kindOf(task) === 'actor' && endedAt === null ? firstCallOf(task) : undefined;
  if (call === undefined || durable === undefined) return null;
  // If an old record lacks the start of this call, the end of the previous one stands in for it.
  const begunAt =
    durable.call === undefined
      ? triedSince(task)
      : (durable.callAt ?? durable.saved.get(recordKinds.machine)?.at);
  return begunAt === undefined
    ? null
    : { call, since: Math.max(begunAt, call.at), waiting: durable.sent - 1 };
}

/** A method without steps leaves no record, so its call is as old as the attempts that have not got past it. */
function triedSince({ attempts, durable }: Task): number | undefined {
  const before = attempts.findLastIndex(
    ({ attempt, end }) =>
      end === 'suspended' || end === 'returned' || (end !== null && attempt <= (durable?.droppedIn ?? 0)),
  );
  return attempts[before + 1]?.assignedAt;
}

/** Whether other calls wait for the current one. An actor that is diverged or waits for an agent is held up by something else. */
export function isBlockedByCall(task: Task): boolean {
  if ((task.durable?.sent ?? 0) < 2 || task.status === 'pending' || isDiverged(task)) return false;
  return currentCallOf(task) !== null;
}

/** `call 7 (withdraw)` */
export function callLabel(call: Pick<SentMessage, 'number' | 'type'>): string {
  return `call ${numberAndMethodOf(call)}`;
}

export function numberAndMethodOf({ number, type }: Pick<SentMessage, 'number' | 'type'>): string {
  return type === null ? String(number) : `${number} (${type})`;
}
