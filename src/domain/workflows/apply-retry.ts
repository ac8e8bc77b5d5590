/** How a manual retry changes saved values, mailboxes and children: those of the task, and those of its parent. */
import { present } from '../../lib/assert.ts';
import { latestOf } from './chains.ts';
import { abandonDescendants } from './descendants.ts';
import { introducedIn } from '../../migrations/old-formats.ts';
import { CHILD_FAILED, type Discards, type EventOf, type TaskError } from '../base/events.ts';
import type { TaskId } from '../base/ids.ts';
import { isEnded, type FleetState, type Task } from '../base/state.ts';
import { changeWorkflow, giveUp, endCall } from './apply-workflow.ts';
import { renewAnswer } from './apply-requests.ts';
import { tellParent } from './apply-relations.ts';
import { OPEN_CHILDREN_MAX } from '../base/workflow-bounds.ts';
import {
  isAwaitedBy,
  removeMessage,
  removeValue,
  reopenChild,
  restoreMessages,
  type Child,
  type WorkflowState,
  type SentMessage,
  type StoredMessage,
} from './workflow-state.ts';
import { isOutdated, mayBeRunning } from './failed-children.ts';
import { forgottenBy, isForgottenKey } from './forgetting.ts';
import { overdueSleeps } from './rival-waits.ts';
import { durableFields } from './durable-fields.ts';
import { fieldsWith } from '../base/field-tables.ts';
import { pendingUndosIn } from './undos.ts';
import { copiedFields } from '../base/message-fields.ts';
import { taskInMemory } from '../base/cold-tasks.ts';

/** Applies the options of a manual retry. `error` is the one with which the task failed. */
export function prepareRetry(
  state: FleetState,
  durable: WorkflowState,
  event: EventOf<'task.retried'>,
  error: TaskError | null,
): void {
  const { fresh, from, skip, dropped } = event;
  if (skip === true && dropped === undefined)
    for (const message of skippedInFormat3(durable, error)) removeMessage(durable, message);
  forget(state, durable, event);
  for (const number of dropped ?? []) {
    const message = durable.mailbox.get(number);
    if (message !== undefined) removeMessage(durable, message);
  }
  if (durable.call !== undefined && (fresh === true || !durable.mailbox.has(durable.call)))
    endCall(state, durable);
  if (from !== undefined) delete durable.late;
  // The retry may have forgotten a commit.
  if (from !== undefined && durable.pendingUndos !== undefined)
    durable.pendingUndos = pendingUndosIn(durable.saved).size;
  if (fresh !== true) return;
  for (const name of fieldsWith(durableFields, 'fresh', 'drop')) Reflect.deleteProperty(durable, name);
  durable.note = null;
  durable.states = [];
}

/** The first unread message, or the failures that ended the task. */
function skippedInFormat3({ mailbox }: WorkflowState, error: TaskError | null): StoredMessage[] {
  const unread = [...mailbox.values()];
  const failures = unread.filter((each) => each.kind === 'child' && each.status !== 'completed');
  return error?.name === CHILD_FAILED && failures.length > 0 ? failures : unread.slice(0, 1);
}

function forget(state: FleetState, durable: WorkflowState, discards: Discards): void {
  const { saved, mailbox, children } = durable;
  const isAll = discards.fresh === true;
  const forgotten = isAll ? new Set(saved.keys()) : forgottenBy(saved, discards);
  if (discards.from !== undefined && state.format >= introducedIn.messageRepairs)
    for (const name of overdueSleeps(saved, forgotten, state.at)) forgotten.add(name);
  // The forgotten steps may start the same children again, which must not get the keys of the earlier ones.
  if (forgotten.size > 0 && state.format >= introducedIn.causalKeys)
    durable.repairs = (durable.repairs ?? 0) + 1;
  const isForgotten = (key: string): boolean => isAll || isForgottenKey(key, forgotten, saved);
  for (const child of children.values()) {
    if (!isForgotten(child.key)) continue;
    giveUp(state, durable, child);
    // What a failed child left running would run beside its replacement.
    const ended = taskInMemory(state, child.id as TaskId);
    if (ended?.status === 'failed' && state.format >= introducedIn.repairs) abandonDescendants(state, ended);
  }
  for (const message of mailbox.values())
    if (message.kind === 'started' && isForgotten(message.key)) removeMessage(durable, message);
  const read: SentMessage[] = [];
  for (const value of saved.values()) {
    if (!forgotten.has(value.name)) continue;
    removeValue(durable, value);
    if (value.journal?.message === undefined) continue;
    const { number, at, type } = value.journal.message;
    read.push({
      kind: 'sent',
      number,
      at,
      type,
      data: value.value,
      ...copiedFields('retry', value.journal.message),
    });
  }
  restoreMessages(durable, read);
}

/**
 * Call after an event of the task. Takes back the unread failures of children and callees that have been retried since, in this task and in its
 * parent. What a running handler was shown must not change, so its task catches up when the attempt has ended.
 */
export function followRetries(state: FleetState, task: Task): void {
  if (!mayBeRunning(task)) renewEnds(state, task);
  const { id, parent } = task.spec;
  const owner = parent === undefined ? undefined : taskInMemory(state, parent.id);
  const child = owner?.durable?.children.get(parent?.key ?? '');
  if (owner !== undefined && child?.id === id && !mayBeRunning(owner)) renewEnd(state, owner, child);
}

/** Call before the task is assigned, since an attempt that was given up can no longer continue then. */
export function renewEnds(state: FleetState, task: Task): void {
  const { durable } = task;
  if (durable === undefined || durable.children.size === durable.open) return;
  for (const child of durable.children.values())
    if (child.kind === 'request') renewAnswer(state, task, child);
    else renewEnd(state, task, child);
}

/** Reopens a child that has been retried. If it has ended again, the owner gets the new outcome. */
function renewEnd(state: FleetState, owner: Task, child: Child): void {
  if (
    child.status !== 'failed' ||
    isAwaitedBy(owner.durable?.cleanup, child) ||
    state.format < introducedIn.repairs ||
    (isEnded(owner) && owner.status !== 'failed')
  )
    return;
  const end = owner.durable?.mailbox.get(child.message ?? 0);
  if (end?.kind !== 'child' || !isOutdated(state, end)) return;
  const retried = present(latestOf(state, end.id), 'task ', end.id);
  if (!isEnded(retried) && (owner.durable?.open ?? 0) >= OPEN_CHILDREN_MAX) return;
  changeWorkflow(state, owner, (durable) => reopenChild(durable, { ...child, id: retried.spec.id }, end));
  if (isEnded(retried)) tellParent(state, retried);
}
