/**
 * Which tasks may be cold rows. Only a request or the task's own timer recalls a row, so a task stays in memory while another record, or a
 * scan of the state, may need it. Its payload and saved values can still move to segments (`cold/departures.ts`).
 */
import { requestsTo } from '../answers/answer-tables.ts';
import { hasLingeringHandler } from '../archive/obstacles.ts';
import { gatesOf, type FleetState, type Task } from '../base/state.ts';
import { largeValuesNeededBy } from '../base/stored-value.ts';
import { lastCapacityWaitOf } from '../capacity/capacity-wait.ts';
import { isListable } from '../census/listings.ts';
import { keyRecipientOf } from '../keys/key-recipients.ts';
import { backlogAt } from '../tasks/backlogs.ts';
import { mayTryEarly } from '../tasks/early-tries.ts';
import { remindersKeyOf } from '../tasks/reminders.ts';
import { isKeptForRows, keptLogsOf } from '../values/cold-logs.ts';
import { valuesOfMessage } from '../values/decide-values.ts';
import { largeValuesOf } from '../values/task-values.ts';
import { refusedMessagesOf } from '../workflows/kept-messages.ts';
import { nameRecordOf } from '../workflows/names.ts';
import { stopOf } from '../workflows/stops.ts';
import { refusedMessageTypeOf } from '../base/refused-message.ts';
import { isCold, peekInMemory } from '../base/cold-tasks.ts';
import { ACTOR_SUFFIX } from '../base/actor-tasks.ts';

/** The size of the row is judged when it is made, and its timer by the leader. */
export function mayBeColdRow(state: FleetState, task: Task): boolean {
  return isIdle(state, task) && !isNeeded(state, task) && !isUnfit(state, task);
}

/** It waits for a message or a time, and nothing is wrong with it. */
function isIdle(state: FleetState, task: Task): boolean {
  const { status, attempt, durable, spec } = task;
  if (status !== 'suspended' || attempt === 0 || durable === undefined) return false;
  return (
    durable.mailbox.size === 0 &&
    (durable.cleanup ?? durable.divergence) === undefined &&
    !state.waking.has(spec.id) &&
    !mayTryEarly(task) &&
    lastCapacityWaitOf(task) === null &&
    isListable(task)
  );
}

function isNeeded(state: FleetState, task: Task): boolean {
  const { id } = task.spec;
  return (
    hasNeededRelatives(state, task) ||
    backlogAt(state, { id }) !== undefined ||
    (requestsTo(state, id)?.size ?? 0) > 0 ||
    state.orphans.has(id) ||
    stopOf(state, id) !== undefined ||
    keyRecipientOf(state, id)?.restart !== undefined ||
    hasLingeringHandler(state, task) ||
    state.rejectionGroups.values().some(({ actors }) => actors.has(id))
  );
}

/** A parent follows its children, once all of them are rows. A cancellation looks below the children that have failed. */
function hasNeededRelatives(state: FleetState, task: Task): boolean {
  const { spec, durable, hookedFailures } = task;
  const name = nameRecordOf(state, spec);
  return (
    (spec.tick ?? spec.source ?? spec.failure ?? spec.refused) !== undefined ||
    (hookedFailures ?? task.daemon) !== undefined ||
    !mayLeaveParent(state, task) ||
    durable?.children
      .values()
      .some(({ kind, id, status }) => kind !== 'child' || status !== 'open' || !isCold(state, id)) === true ||
    durable?.past.some(({ status }) => status === 'failed') === true ||
    (spec.options?.name !== undefined && (name?.latest !== spec.id || name.next !== null)) ||
    gatesOf(task).length > 0 ||
    mayHaveRefusedMessages(state, task)
  );
}

/** An instance looks at the tasks of its actors without a request. */
function mayLeaveParent(state: FleetState, { spec: { id, type, parent } }: Task): boolean {
  if (parent === undefined) return true;
  const listed = peekInMemory(state, parent.id)?.durable?.children.get(parent.key);
  return (
    listed?.id === id &&
    listed.status === 'open' &&
    parent.actor === undefined &&
    !type.endsWith(ACTOR_SUFFIX)
  );
}

/** The retry of such a message goes to the latest task of its recipient's chain. */
function mayHaveRefusedMessages(state: FleetState, task: Task): boolean {
  return task.durable?.predecessor === undefined
    ? refusedMessagesOf(state, task).length > 0
    : state.counts.tasksByType.has(refusedMessageTypeOf(task.spec.type));
}

/** A row refers to no large value, and to nothing that is lost or evicted. */
function isUnfit(state: FleetState, task: Task): boolean {
  const reminders = state.backlogs.get(remindersKeyOf(state, task.spec.id))?.messages ?? [];
  return (
    largeValuesOf(task).length > 0 ||
    largeValuesNeededBy(reminders.flatMap(valuesOfMessage)).length > 0 ||
    task.segments?.some(({ parts }) => parts.length === 0) === true ||
    keptLogsOf(task).some(({ parts }) => !parts.every((part) => isKeptForRows(state, part)))
  );
}
