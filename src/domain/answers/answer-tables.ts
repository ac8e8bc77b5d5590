/** The only functions that change the tables of requests and answers. They keep the fleet's bytes and the holders of large values in step. */
import { assert } from '../../lib/assert.ts';
import type { TaskId } from '../base/ids.ts';
import type { FleetState } from '../base/state.ts';
import type { LedgerValue } from '../base/stored-value.ts';
import { holdValue, releaseValue } from '../values/apply-values.ts';
import { answerHolder } from '../values/holders.ts';
import {
  ANSWER_KEPT_MS,
  insertAnswer,
  insertRequest,
  largeBytesOf,
  recordBytes,
  type AnswersState,
  type AnswerStatus,
  type AnswerTable,
  type OpenRequest,
  type StoredAnswer,
  OUTCOME,
  slotOf,
} from './answers-model.ts';

/** The task's open requests by `slotOf`, or undefined if it has none. */
export function requestsTo(
  { openRequests: { byTask } }: AnswersState,
  id: TaskId,
): ReadonlyMap<number | string, OpenRequest> | undefined {
  return byTask.size === 0 ? undefined : byTask.get(id);
}

export function answerOf(
  { dueAnswers, keyedAnswers }: AnswersState,
  ticket: string,
): StoredAnswer | undefined {
  return dueAnswers.byTicket.get(ticket) ?? keyedAnswers.byTicket.get(ticket);
}

export function isTicketUsed(state: AnswersState, ticket: string): boolean {
  return state.openRequests.byTicket.has(ticket) || answerOf(state, ticket) !== undefined;
}

export function addRequest(state: FleetState, request: OpenRequest): void {
  assert(!isTicketUsed(state, request.ticket), 'two requests have one ticket');
  insertRequest(state.openRequests, request);
  state.bytes.kept += recordBytes(request);
}

export function removeRequest({ openRequests, bytes }: FleetState, request: OpenRequest): void {
  const { byTicket, byTask } = openRequests;
  const ofTask = byTask.get(request.id);
  byTicket.delete(request.ticket);
  if (ofTask?.delete(slotOf(request)) === true && ofTask.size === 0) byTask.delete(request.id);
  bytes.kept -= recordBytes(request);
}

type Place = Pick<OpenRequest, 'id' | 'number'>;

/** Call when a message goes to another task. Does nothing unless it is an open request. */
export function moveRequest(state: FleetState, from: Place, to: Place): void {
  const request = requestsTo(state, from.id)?.get(from.number);
  if (request === undefined) return;
  removeRequest(state, request);
  addRequest(state, { ...request, ...to });
}

/** Those who wait for the outcome of a task wait for that of its successor. */
export function moveOutcomeRequests(state: FleetState, from: TaskId, to: TaskId): void {
  for (const request of requestsTo(state, from)?.values() ?? []) {
    if (request.number !== OUTCOME) continue;
    removeRequest(state, request);
    addRequest(state, { ...request, id: to });
  }
}

/** Keeps the answer for the caller of a request that has just been removed. */
export function addAnswer(
  state: FleetState,
  { ticket, key, id, number }: OpenRequest,
  status: AnswerStatus,
  value: LedgerValue,
): void {
  const fields = { ticket, id, number, status, value, at: state.at };
  const answer = key === undefined ? fields : { key, ...fields };
  insertAnswer(state.dueAnswers, answer);
  state.bytes.kept += recordBytes(answer);
  state.answersExpireAt ??= state.at + ANSWER_KEPT_MS;
  if (typeof value !== 'string') holdValue(state, value, answerHolder(answer));
}

/** The answer is no longer due. It stays if a repeat of its request can still ask for it. */
export function retireAnswer(state: FleetState, answer: StoredAnswer): void {
  const { ticket, key } = answer;
  if (key !== undefined && state.keys.get(key)?.receipts?.[0]?.ticket === ticket) {
    deleteAnswer(state.dueAnswers, answer);
    insertAnswer(state.keyedAnswers, answer);
  } else dropAnswer(state, state.dueAnswers, ticket);
}

/** Adds an answer that was archived with its key. Such an answer is never a large value. */
export function addKeyedAnswer(state: FleetState, answer: StoredAnswer): void {
  insertAnswer(state.keyedAnswers, answer);
  state.bytes.kept += recordBytes(answer);
}

/** Does nothing if the table has no such answer. */
export function dropAnswer(state: FleetState, table: AnswerTable, ticket: string): void {
  const answer = table.byTicket.get(ticket);
  if (answer === undefined) return;
  deleteAnswer(table, answer);
  state.bytes.kept -= recordBytes(answer);
  if (typeof answer.value !== 'string') releaseValue(state, answer.value, answerHolder(answer));
}

function deleteAnswer(table: AnswerTable, answer: StoredAnswer): void {
  table.byTicket.delete(answer.ticket);
  table.bytes -= recordBytes(answer);
  table.largeBytes -= largeBytesOf(answer);
}
