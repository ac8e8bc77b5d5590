/** How a new task takes the place of its predecessor, which has completed in the same entry. */
import { assert, present } from '../../lib/assert.ts';
import { changeWorkflow } from '../workflows/apply-workflow.ts';
import { addMessage, removeMessage, setChild } from '../workflows/workflow-state.ts';
import { nameRecordOf } from '../workflows/names.ts';
import { passKeysOn } from '../keys/key-lifetimes.ts';
import { chainOf, type TaskId } from '../base/ids.ts';
import type { FleetState, Task } from '../base/state.ts';
import { passRunOn } from '../schedules/apply-schedule.ts';
import { moveRequest, moveOutcomeRequests } from '../answers/answer-tables.ts';
import { fieldsWith, picked } from '../base/field-tables.ts';
import { taskFields } from '../tasks/task-fields.ts';
import { durableFields } from '../workflows/durable-fields.ts';
import { taskInMemory } from '../base/cold-tasks.ts';

const keptOfTask = fieldsWith(taskFields, 'successor', 'keep');
const keptOfDurable = fieldsWith(durableFields, 'successor', 'keep');

/** Call when the successor has been added to the state. */
export function takeOver(state: FleetState, task: Task, predecessor: TaskId): void {
  const { id, options } = task.spec;
  const previous = present(state.tasks.get(predecessor), 'task ', predecessor);
  assert(previous.durable?.successor === id, 'a task continues one that did not name it as its successor');
  const chain = chainOf(id);
  state.chains.set(chain, { first: state.chains.get(chain)?.first ?? predecessor, latest: id });
  if (options?.expiresMs !== undefined) task.retriedAt = previous.retriedAt ?? previous.submittedAt;
  Object.assign(task, picked(previous, keptOfTask));
  takeMailbox(state, task, previous);
  moveOutcomeRequests(state, predecessor, id);
  takePlaceInParent(state, task, predecessor);
  const record = nameRecordOf(state, task.spec);
  if (record !== undefined) state.names.set(record.key, { ...record, latest: id });
  passKeysOn(state, predecessor, id);
  passRunOn(state, predecessor, task);
}

/** Messages keep their numbers, so that their receipts stay true. */
function takeMailbox(state: FleetState, task: Task, previous: Task): void {
  const before = present(previous.durable, 'state of task ', previous.spec.id);
  const unread = [...before.mailbox.values()].filter(({ kind }) => kind === 'sent');
  changeWorkflow(state, task, (durable) => {
    for (const message of unread) addMessage(durable, message);
    Object.assign(durable, picked(before, keptOfDurable));
    durable.predecessor = previous.spec.id;
  });
  for (const { number } of unread)
    moveRequest(state, { id: previous.spec.id, number }, { id: task.spec.id, number });
  changeWorkflow(state, previous, (durable) => {
    for (const message of unread) removeMessage(durable, message);
  });
}

function takePlaceInParent(state: FleetState, { spec: { id, parent } }: Task, predecessor: TaskId): void {
  if (parent === undefined) return;
  if (state.orphans.delete(predecessor)) state.orphans.add(id);
  const owner = taskInMemory(state, parent.id);
  const child = owner?.durable?.children.get(parent.key);
  if (owner === undefined || child?.id !== predecessor || child.status !== 'open') return;
  changeWorkflow(state, owner, (durable) => setChild(durable, { ...child, id }));
}
