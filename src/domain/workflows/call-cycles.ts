/**
 * Finds the request that would leave plain actors waiting for each other for ever. An actor that is in a call takes no other, so whoever
 * has made a request to it waits for all that this call waits for. A workflow or machine can answer while it waits, so a request to one
 * continues no cycle, unless it is for the outcome.
 * Only a new request, or a wait for capacity in a mailbox, can close a cycle, because a call waits for nothing when it begins, and nor does a
 * new child.
 */
import type { TaskId } from '../base/ids.ts';
import type { FleetState, Task } from '../base/state.ts';
import { OUTCOME } from '../answers/answers-model.ts';
import { taskInMemory } from '../base/cold-tasks.ts';

/** How many tasks the text of a cycle names. */
const NAMED_MAX = 10;

export function isInCall(task: Task | null | undefined): boolean {
  return task?.durable?.call !== undefined;
}

/** The field that marks a `CONFLICT` as the refusal of such a request. */
export const CYCLE_FIELD = 'recipient';
/** How the refusal of such a request begins. A caller that may not read is told only this much. */
export const CYCLE_TEXT = 'the request would close a cycle of actors that wait for each other';

/**
 * The cycle that `caller` would close by waiting for all that `callee` waits for, as `account a → account b → account a`, or null.
 * `alsoAwaitedBy` adds the waits that the state does not have.
 */
export function cycleThrough(
  state: FleetState,
  caller: Task,
  callee: Task,
  alsoAwaitedBy: (task: Task) => readonly Task[] = () => [],
): string | null {
  // Each task that the callee waits for, with the one through which it does. The iteration visits the additions.
  const waiters = new Map<Task, Task | undefined>([[callee, undefined]]);
  for (const task of waiters.keys()) {
    if (task === caller) return cycleText(caller, waiters);
    for (const awaited of [...awaitedBy(state, task), ...alsoAwaitedBy(task)])
      if (!waiters.has(awaited)) waiters.set(awaited, task);
  }
  return null;
}

function* awaitedBy(state: FleetState, { durable }: Task): Iterable<Task> {
  for (const { kind, id, status, ticket = '' } of durable?.children.values() ?? []) {
    if (status !== 'open' || kind === 'vote') continue;
    const request = state.openRequests.byTicket.get(ticket);
    const task = taskInMemory(state, request?.id ?? (id as TaskId));
    if (task !== undefined && (kind === 'child' || request?.number === OUTCOME || isInCall(task))) yield task;
  }
}

function cycleText(caller: Task, waiters: ReadonlyMap<Task, Task | undefined>): string {
  const backwards: Task[] = [];
  for (let task: Task | undefined = caller; task !== undefined; task = waiters.get(task))
    backwards.push(task);
  const names = [caller, ...backwards.reverse()].map(
    ({ spec }) => `${spec.type} ${spec.options?.name ?? spec.id}`,
  );
  const omitted = names.length - 1 - NAMED_MAX;
  return (omitted > 0 ? names.toSpliced(NAMED_MAX, omitted, `${omitted} more`) : names).join(' → ');
}
