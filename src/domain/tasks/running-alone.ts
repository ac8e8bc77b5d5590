/**
 * Which tasks must run alone, and what a lost attempt says about its task (SPEC T9, ADR 0019). An agent that dies takes
 * all its attempts with it, so a loss beside others is held against none of them. A task that is lost beside others again and again is
 * given an agent to itself: what ends that agent then is the task, or an accident, and counts.
 */
import type { Loss } from '../model/events.ts';
import {
  currentAttempt,
  usedSlots,
  type Attempt,
  type FleetState,
  type Member,
  type Task,
} from '../model/state.ts';

/** Losses beside others after which a task runs alone. */
export const LOST_BESIDE_MAX = 2;

/** The same for attempts that were not seen to start: mostly accidents, and no reason to empty an agent. */
export const LOST_UNSTARTED_MAX = 10;

/** How long a task waits at first for an agent to run empty, before it looks for another one; doubles each time. */
const PATIENCE_MS = 60_000;

type Lost = Pick<Attempt, 'loss' | 'startedAt'>;

export function mustRunAlone({ attempts }: { readonly attempts: readonly Lost[] }): boolean {
  let started = 0;
  let unstarted = 0;
  for (const { loss, startedAt } of attempts) {
    if (loss !== 'beside') continue;
    if (startedAt === null) unstarted += 1;
    else started += 1;
  }
  return started >= LOST_BESIDE_MAX || unstarted >= LOST_UNSTARTED_MAX;
}

/** Whether this loss speaks against the task: nothing else can have caused it but an accident. */
export function isItsOwn(loss: Loss | null): boolean {
  return loss === 'alone' || loss === 'forgotten';
}

/** Whether the attempt was lost and counts against `maxRetries`. */
export function countsAsFailure({ loss, startedAt }: Lost): boolean {
  return startedAt !== null && isItsOwn(loss);
}

/**
 * What the death of this member says about each of its attempts. Part of them may be in the ledger as lost already. One that
 * is left of several is not alone: what the others did, and perhaps reported, may be what ends the process, as after a signal
 * that a handler sent to it.
 */
export function lossAtDeathOf({ tasks }: Pick<FleetState, 'tasks'>, member: Member): Loss {
  if (usedSlots(member) + member.lost.size > 1) return 'beside';
  const [id] = member.held;
  const task = id === undefined ? undefined : tasks.get(id);
  const startedAt = task === undefined ? null : (currentAttempt(task)?.startedAt ?? null);
  return startedAt !== null && startedAt < member.sharedUntil ? 'beside' : 'alone';
}

/** The task that is to run alone on this member and waits for it to run empty: it has not been sent there yet. */
export function waitingAloneOn({ tasks }: Pick<FleetState, 'tasks'>, member: Member): Task | null {
  if (member.apart === null || usedSlots(member) === 1) return null;
  const task = tasks.get(member.apart);
  return task?.status === 'assigned' ? task : null;
}

/** The member that runs empty for this task; null: it waits for none. */
export function emptiedFor(state: Pick<FleetState, 'tasks' | 'members'>, task: Task): Member | null {
  const agent = task.status === 'assigned' ? currentAttempt(task)?.agent : undefined;
  const member = agent === undefined ? undefined : state.members.get(agent);
  return member !== undefined && waitingAloneOn(state, member) === task ? member : null;
}

/** How long the task gives its agent to run empty. */
export function patienceOf({ attempts }: Task): number {
  const before = attempts.slice(0, -1);
  const handedBack = before.length - 1 - before.findLastIndex(({ end }) => end !== 'returned');
  return PATIENCE_MS * 2 ** handedBack;
}
