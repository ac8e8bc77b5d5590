/**
 * Isolates tasks that may crash their agents. A dying agent loses all of its attempts, so a loss beside other attempts counts
 * against none of them. A task that is repeatedly lost that way gets an agent to itself. If that agent dies too, the cause is the
 * task or an accident, and the loss counts against the task.
 */
import type { Loss } from '../base/events.ts';
import {
  currentAttempt,
  partsOfKey,
  slotsBesideDaemons,
  type Attempt,
  type FleetState,
  type Member,
  type Task,
} from '../base/state.ts';
import { isListening } from '../base/source.ts';
import { peekInMemory } from '../base/cold-tasks.ts';

/** Losses beside others after which a task runs alone. */
export const LOST_BESIDE_MAX = 2;

/** The same limit for attempts not known to have started. It is higher, because most such losses are accidents. */
export const LOST_UNSTARTED_MAX = 10;

/** How long a task first waits for its agent to empty before trying another. Doubles with each move. */
const PATIENCE_MS = 60_000;

type Lost = Pick<Attempt, 'loss' | 'startedAt'>;

export function mustRunAlone({ attempts }: { readonly attempts: readonly Lost[] }): boolean {
  if (attempts.length < LOST_BESIDE_MAX) return false;
  let started = 0;
  let unstarted = 0;
  for (const { loss, startedAt } of attempts) {
    if (loss !== 'beside') continue;
    if (startedAt === null) unstarted += 1;
    else started += 1;
  }
  return started >= LOST_BESIDE_MAX || unstarted >= LOST_UNSTARTED_MAX;
}

/** Whether the loss is attributable to the task, because no other task can have caused it. */
export function isItsOwn(loss: Loss | null): boolean {
  return loss === 'alone' || loss === 'forgotten';
}

/** Gives the task a fresh retry budget. `beside` losses are not excused: the task may still be what crashes its agents. */
export function forgiveFailures(task: Task): void {
  task.failures = 0;
  task.interruptions = 0;
  task.falseDeaths = 0;
  for (const each of task.attempts) if (isItsOwn(each.loss)) each.loss = 'excused';
}

/** Whether the attempt was lost and counts against `maxRetries`. */
export function countsAsFailure({ loss, startedAt }: Lost): boolean {
  return startedAt !== null && isItsOwn(loss);
}

/**
 * Classifies the attempts lost at this member's death. Some of them may already be recorded as lost. An attempt that overlapped
 * with others is not `alone` even if they have finished, since their effects (such as a signal that a handler sent to the process)
 * may have caused the death.
 */
export function lossAtDeathOf(state: FleetState, member: Member): Loss {
  // Listeners and daemons do not count: they are always there, so no task could ever be found to be the cause.
  const others = [...member.held]
    .map((id) => state.tasks.get(id))
    .filter((each) => !isListening(each?.spec) && each?.daemon === undefined);
  const ended = [...member.lingering, ...member.lost].filter(
    (key) => peekInMemory(state, partsOfKey(key).id)?.daemon === undefined,
  );
  if (others.length + ended.length > 1) return 'beside';
  const [task] = others;
  const startedAt = task === undefined ? null : (currentAttempt(task)?.startedAt ?? null);
  return startedAt !== null && startedAt < member.sharedUntil ? 'beside' : 'alone';
}

/** The task that reserved this member and is waiting for it to empty, or null. It has not been sent to the member yet. */
export function waitingAloneOn({ tasks }: Pick<FleetState, 'tasks'>, member: Member): Task | null {
  if (member.apart === null || slotsBesideDaemons(member) === 1) return null;
  const task = tasks.get(member.apart);
  return task?.status === 'assigned' ? task : null;
}

/** The member that is being emptied for this task, or null. */
export function emptiedFor(state: Pick<FleetState, 'tasks' | 'members'>, task: Task): Member | null {
  const agent = task.status === 'assigned' ? currentAttempt(task)?.agent : undefined;
  const member = agent === undefined ? undefined : state.members.get(agent);
  return member !== undefined && waitingAloneOn(state, member) === task ? member : null;
}

/** How long the task waits for its agent to empty. */
export function patienceOf({ attempts }: Task): number {
  const before = attempts.slice(0, -1);
  const handedBack = before.length - 1 - before.findLastIndex(({ end }) => end !== 'returned');
  return PATIENCE_MS * 2 ** handedBack;
}
