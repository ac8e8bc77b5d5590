/** The invariants of tasks that wait, and the checks of their recorded events. */
import type { InvariantCheck } from '../base/feature.ts';
import type { EventOf } from '../base/events.ts';
import type { ProposalId, TaskId } from '../base/ids.ts';
import { isEnded, type FleetState, type Task } from '../base/state.ts';
import { LEVELS_MAX, OPEN_CHILDREN_MAX, SAVED_VALUES_MAX } from '../base/workflow-bounds.ts';
import {
  isEnd,
  isStopping,
  messagesToPassOn,
  totalsOf,
  wakingMessage,
  type Child,
  type WorkflowState,
} from './workflow-state.ts';
import { lacksItsName, nameRecordOf } from './names.ts';
import { stopOf } from './stops.ts';
import { isCold } from '../base/cold-tasks.ts';

export function checkWorkflow(state: FleetState, task: Task, check: InvariantCheck): void {
  const { spec, status, durable } = task;
  if (
    durable === undefined &&
    spec.parent === undefined &&
    spec.options?.name === undefined &&
    status !== 'suspended'
  )
    return;
  const what = `task ${spec.id} (${status})`;
  const isQueued = nameRecordOf(state, spec)?.next === spec.id;
  check(isEnded(task) || lacksItsName(state, task) === isQueued, `${what}: is open without its name`);
  check(!isQueued || (status === 'suspended' && task.attempt === 0), `${what}: did not wait for its name`);
  check((spec.parent?.level ?? 0) <= LEVELS_MAX, `${what}: is too many levels deep`);
  const hasWake = (durable?.wake ?? null) !== null;
  check(
    hasWake === (status === 'suspended' && task.attempt > 0),
    `${what}: its wake condition does not match its status`,
  );
  if (durable === undefined) return;
  checkContents(durable, what, check);
  check(
    wakingMessage(durable) === undefined || state.waking.has(spec.id),
    `${what}: has a message that should wake it`,
  );
  for (const child of durable.children.values())
    check(
      child.status !== 'open' || isOpenChildOf(state, task, child),
      `${what}: child ${child.key} has ended without a message`,
    );
  if (status !== 'completed' && status !== 'cancelled') return;
  check(durable.open === 0, `${what}: still has ${durable.open} open children`);
  check(messagesToPassOn(durable).length === 0, `${what}: kept messages that should have started a task`);
}

function checkContents(durable: WorkflowState, what: string, check: InvariantCheck): void {
  const { large, ...totals } = totalsOf(durable);
  check(usesText(large) === usesText(durable.large), `${what}: its large values are miscounted`);
  for (const [name, total] of Object.entries(totals)) {
    const recorded = durable[name as keyof typeof totals];
    check(recorded === total, `${what}: ${name} is ${total}, but recorded as ${recorded}`);
  }
  check(durable.saved.size <= SAVED_VALUES_MAX, `${what}: has ${durable.saved.size} saved values`);
  check(durable.open <= OPEN_CHILDREN_MAX, `${what}: has ${durable.open} open children`);
  check(durable.shown <= durable.numbered, `${what}: was shown a message that it never had`);
  let last = 0;
  for (const message of durable.mailbox.values()) {
    check(
      message.number > last && message.number <= durable.numbered,
      `${what}: message ${message.number} is out of order`,
    );
    last = message.number;
    if (isEnd(message))
      check(durable.children.get(message.key)?.message === last, `${what}: message ${last} is of no child`);
  }
}

function usesText(large: WorkflowState['large']): string {
  return Array.from(large ?? [], ([hash, { uses, savedUses }]) => `${hash} ${uses} ${savedUses}`)
    .sort()
    .join();
}

function isOpenChildOf(state: FleetState, { spec }: Task, { kind, id, ticket = '' }: Child): boolean {
  if (kind === 'request') return state.openRequests.byTicket.get(ticket)?.caller?.id === spec.id;
  if (kind === 'vote') return state.voteOwners.get(id as ProposalId)?.task === spec.id;
  if (isCold(state, id) || stopOf(state, id as TaskId)?.parent?.id === spec.id) return true;
  const child = state.tasks.get(id as TaskId);
  return child?.spec.parent?.id === spec.id && !isEnded(child);
}

/** The records outside of tasks refer to tasks and proposals in the right status. */
export function checkReferences(state: FleetState, check: InvariantCheck): void {
  const { names, voteOwners, waking, orphans, tasks, proposals } = state;
  for (const { key, latest, next } of names.values()) {
    if (next === null && isCold(state, latest)) continue;
    const holder = tasks.get(latest);
    check(holder !== undefined, `name ${key}: its task ${latest} does not exist`);
    check(
      next === null || (holder !== undefined && !isEnded(holder)),
      `name ${key}: a task waits for it, but it is free`,
    );
  }
  for (const id of voteOwners.keys())
    check(proposals.get(id)?.status === 'open', `vote ${id} has an owner, but is not open`);
  for (const id of waking)
    check(tasks.get(id)?.status === 'suspended', `task ${id} is to be woken, but is not suspended`);
  for (const id of orphans) {
    const task = tasks.get(id as TaskId);
    const isOpen =
      task === undefined
        ? voteOwners.has(id as ProposalId) || isCold(state, id)
        : !isEnded(task) && !isStopping(task);
    check(isOpen, `${id} is to be cancelled, but is not open`);
  }
}

/** Why this save should not have been recorded, or null. */
export function saveProblem(
  { tasks }: FleetState,
  { id, commit, read = [], shown }: EventOf<'task.saved'>,
): string | null {
  const durable = tasks.get(id)?.durable;
  if (commit !== undefined && commit <= (durable?.commit ?? 0))
    return `task ${id} records commit ${commit} twice`;
  // The leader removes the due reminders that the task has renewed or cancelled, whenever they came.
  const mayBeStale = (number: number): boolean => 'reminder' in (durable?.mailbox.get(number) ?? {});
  const unseen = read.find((number) => number > (shown ?? durable?.shown ?? 0) && !mayBeStale(number));
  return unseen === undefined ? null : `task ${id} reads message ${unseen}, which it was not shown`;
}

/** Why this task should not have been woken, or null. */
export function wakeProblem(state: FleetState, { id, cause }: EventOf<'task.woken'>): string | null {
  const task = state.tasks.get(id);
  if (cause === 'offer') return state.diverged.has(id) ? null : `task ${id} is offered, but has not diverged`;
  if (task === undefined || state.waking.has(id)) return null;
  if (cause === 'migration' && task.durable?.call === undefined) return null;
  if (cause === 'retry' && task.durable?.wake?.isRetry === true) return null;
  const isDue = (task.dueAt ?? Infinity) <= state.at && !lacksItsName(state, task);
  return isDue ? null : `task ${id} is woken without a reason`;
}
