/**
 * How the events of a task settle the requests that it was sent. These are effects of `apply`, so no decision can forget a caller, and
 * an agent that knows nothing of requests still answers those that it reads.
 */
import { present, assert } from '../../lib/assert.ts';
import { addAnswer, dropAnswer, removeRequest, requestsTo, addRequest } from '../answers/answer-tables.ts';
import {
  type AnswerStatus,
  type OpenRequest,
  OUTCOME,
  requestFrom,
  type StoredAnswer,
  toldTicketOf,
} from '../answers/answers-model.ts';
import { introducedIn } from '../../migrations/old-formats.ts';
import type { EventOf } from '../base/events.ts';
import type { TaskId } from '../base/ids.ts';
import { type FleetState, type Task, isEnded, type EndStatus } from '../base/state.ts';
import { type LedgerValue, isStub } from '../base/stored-value.ts';
import { nameRecordOf } from './names.ts';
import { changeWorkflow, tellOwner, listRequest } from './apply-workflow.ts';
import { mayBeRunning } from './failed-children.ts';
import { reopenChild, type Child } from './workflow-state.ts';
import { valueBytes } from '../base/value-bytes.ts';
import { IN_MEMORY_BYTES_MAX, OPEN_CHILDREN_MAX } from '../base/workflow-bounds.ts';
import { taskInMemory } from '../base/cold-tasks.ts';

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

/** Call when the task has ended, and a task that waited for its name has got that. A failed task keeps its requests for a retry. */
export function settleUnanswered(state: FleetState, task: Task): void {
  const { spec, status, durable } = task;
  const open = requestsTo(state, spec.id);
  if (open === undefined) return;
  for (const request of open.values())
    if (request.number === OUTCOME && durable?.successor === undefined) settleOutcome(state, request, task);
  if (status === 'failed') for (const request of Array.from(open.values())) tellFailure(state, request);
  if (status !== 'completed' && status !== 'cancelled') return;
  for (const request of open.values())
    if (request.number !== OUTCOME && !isPassedOn(state, task, request))
      settle(state, request, durable?.successor === undefined ? status : 'continued');
}

function tellFailure(state: FleetState, request: OpenRequest): void {
  const { caller } = request;
  if (caller === undefined || caller.isTold === true) return;
  settle(state, request, 'failed');
  if (state.format < introducedIn.lateAnswers) return;
  const end = present(state.tasks.get(caller.id)?.durable?.numbered, 'task ', caller.id);
  addRequest(state, {
    ...request,
    ticket: toldTicketOf(caller.id, end),
    caller: { ...caller, isTold: true },
  });
}

/**
 * Until a caller goes on with the failure of its callee, that outcome stays unread in its mailbox. This takes it back if the callee has been
 * retried: the caller gets the answer if there is one, and otherwise waits for it again. Call it only while no handler of the caller runs.
 */
export function renewAnswer(state: FleetState, caller: Task, listed: Child): void {
  const { spec, durable, status } = caller;
  const end = durable?.mailbox.get(listed.message ?? 0);
  if (end?.kind !== 'child' || end.answer !== 'failed' || (isEnded(caller) && status !== 'failed')) return;
  const ticket = toldTicketOf(spec.id, end.number);
  const answer = state.dueAnswers.byTicket.get(ticket);
  const request = state.openRequests.byTicket.get(ticket);
  const reopen = (): void => changeWorkflow(state, caller, (each) => reopenChild(each, listed, end));
  if (answer !== undefined) {
    reopen();
    tellCaller(state, { id: spec.id, key: listed.key }, answer);
    dropAnswer(state, state.dueAnswers, ticket);
  } else if (
    request !== undefined &&
    state.tasks.head(request.id)?.status !== 'failed' &&
    (durable?.open ?? 0) < OPEN_CHILDREN_MAX
  ) {
    reopen();
    removeRequest(state, request);
    addRequest(state, { ...request, ...requestFrom(spec.id, listed.key) });
  }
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
  if (caller === undefined) addAnswer(state, request, status, value);
  else if (caller.isTold !== true) tellCaller(state, caller, { id, status, value });
  else {
    const task = taskInMemory(state, caller.id);
    const listed = task?.durable?.children.get(caller.key);
    if (task === undefined || listed === undefined) return;
    if (toldTicketOf(caller.id, listed.message ?? 0) !== request.ticket) return;
    // What a running handler was shown must not change, so the answer waits for the end of its attempt.
    addAnswer(state, request, status, value);
    if (!mayBeRunning(task)) renewAnswer(state, task, listed);
  }
}

function tellCaller(
  state: FleetState,
  caller: NonNullable<OpenRequest['caller']>,
  { id, status, value }: Pick<StoredAnswer, 'id' | 'status' | 'value'>,
): void {
  // The caller lists the request under the task that got it first.
  const listed = present(
    state.tasks.get(caller.id)?.durable?.children.get(caller.key),
    'request ',
    caller.key,
  );
  const isExhausted = status === 'failed' && taskInMemory(state, id)?.attempts.at(-1)?.blame?.isExhausted;
  tellOwner(state, caller.id, caller.key, listed.id, ({ endBytes }) => {
    const end = {
      kind: 'child',
      id,
      status: 'completed',
      answer: status,
      ...(isExhausted && { isExhausted }),
    } as const;
    if (endBytes + valueBytes(value) <= IN_MEMORY_BYTES_MAX) return { result: value, ...end };
    const message = `the reply of task ${id} would take its caller past ${IN_MEMORY_BYTES_MAX} bytes of unread results; make fewer requests at once`;
    return { error: { message, code: 'TOO_LARGE' }, ...end };
  });
}
