/**
 * How the events of a task settle the requests that it was sent. These are effects of `apply`, so no decision can forget a caller, and
 * an agent that knows nothing of requests still answers those that it reads.
 */
import { present, assert } from '../../lib/assert.ts';
import { addAnswer, removeRequest, requestsTo, addRequest } from '../answers/answer-tables.ts';
import { type AnswerStatus, type OpenRequest, OUTCOME, requestFrom } from '../answers/answers-model.ts';
import type { EventOf } from '../base/events.ts';
import type { TaskId } from '../base/ids.ts';
import { type FleetState, type Task, isEnded, type EndStatus } from '../base/state.ts';
import { type LedgerValue, isStub } from '../base/stored-value.ts';
import { nameRecordOf } from './names.ts';
import { tellOwner, listRequest } from './apply-workflow.ts';
import { valueBytes } from '../base/value-bytes.ts';
import { IN_MEMORY_BYTES_MAX } from '../base/workflow-bounds.ts';

/**
 * A request that is read, and neither answered nor accepted, is answered with null. Call it before the messages are removed, since an
 * answer may be the same large value as one of them.
 */
export function settleAnswered(state: FleetState, event: EventOf<'task.saved'>): void {
  const open = requestsTo(state, event.id);
  if (open === undefined) return;
  for (const { number, value, isError } of event.answers ?? [])
    settle(
      state,
      present(open.get(number), 'request to task ', event.id),
      isError === true ? 'rejected' : 'replied',
      value,
    );
  for (const number of event.read ?? []) {
    const request = open.get(number);
    if (request !== undefined && event.accepted?.includes(number) !== true) settle(state, request, 'replied');
  }
}

/** Call when the task has ended, and a task that waited for its name has got that. A failed task keeps the requests of clients for a retry. */
export function settleUnanswered(state: FleetState, task: Task): void {
  const { spec, status, durable } = task;
  const open = requestsTo(state, spec.id);
  if (open === undefined) return;
  for (const request of open.values())
    if (request.number === OUTCOME && durable?.successor === undefined) settleOutcome(state, request, task);
  if (status === 'failed')
    for (const request of open.values()) if (request.caller !== undefined) settle(state, request, status);
  if (status !== 'completed' && status !== 'cancelled') return;
  for (const request of open.values())
    if (request.number !== OUTCOME && !isPassedOn(state, task, request))
      settle(state, request, durable?.successor === undefined ? status : 'continued');
}

/** Call after the rest of the event, which may free the key. A task that has ended answers at once. */
export function requestOutcome(state: FleetState, { id: caller, awaits }: EventOf<'task.saved'>): void {
  if (awaits === undefined) return;
  const { key, id, cancellable, result } = awaits;
  const task = present(state.tasks.get(id), 'task ', id);
  const request = { id, number: OUTCOME, ...requestFrom(caller, key) };
  addRequest(state, request);
  listRequest(state, request, task, cancellable);
  if (isEnded(task)) settleOutcome(state, request, task, result);
}

/** The answer has the status of the task, and its result or error. */
function settleOutcome(state: FleetState, request: OpenRequest, task: Task, result = task.result): void {
  assert(!isStub(result), 'an awaited result is in a segment');
  const { message, name, code, causes } = task.error ?? {};
  const value = task.error === null ? result : JSON.stringify({ message, name, code, causes });
  settle(state, request, task.status as EndStatus, value ?? 'null');
}

/** Whether the same entry goes on to start a task that takes the request: a successor, or the next task of the name. */
function isPassedOn(state: FleetState, { spec, durable }: Task, { number }: OpenRequest): boolean {
  const message = durable?.mailbox.get(number);
  if (message?.kind !== 'sent') return false;
  return (
    durable?.successor !== undefined ||
    (message.start !== undefined && nameRecordOf(state, spec)?.latest === spec.id)
  );
}

export function settleSkipped(
  state: FleetState,
  { id, dropped = [] }: Pick<EventOf<'task.retried'>, 'id' | 'dropped'>,
): void {
  for (const number of dropped) {
    const request = requestsTo(state, id)?.get(number);
    if (request !== undefined) settle(state, request, 'skipped');
  }
}

/** Call when the task is dropped. Only a failed one still has requests, and their callers have been told of the failure. */
export function forgetRequests(state: FleetState, id: TaskId): void {
  for (const request of requestsTo(state, id)?.values() ?? []) removeRequest(state, request);
}

function settle(
  state: FleetState,
  request: OpenRequest,
  status: AnswerStatus,
  value: LedgerValue = 'null',
): void {
  removeRequest(state, request);
  const { caller, id } = request;
  if (caller === undefined) {
    addAnswer(state, request, status, value);
    return;
  }
  // The caller lists the request under the task that got it first.
  const listed = present(
    state.tasks.get(caller.id)?.durable?.children.get(caller.key),
    'request ',
    caller.key,
  );
  tellOwner(state, caller.id, caller.key, listed.id, ({ endBytes }) => {
    const end = { kind: 'child', id, status: 'completed', answer: status } as const;
    if (endBytes + valueBytes(value) <= IN_MEMORY_BYTES_MAX) return { result: value, ...end };
    const message = `the answer of task ${id} would take its caller past ${IN_MEMORY_BYTES_MAX} bytes of unread results; make fewer requests at once`;
    return { error: { message, code: 'TOO_LARGE' }, ...end };
  });
}
