/** Finds the large value that a request names, and says who may have it. A reference is no capability. */
import { accepted, refused, type Refusal, type Verdict } from '../../../domain/base/decision.ts';
import { invalid } from '../../../domain/base/errors.ts';
import type { AgentId, TaskId } from '../../../domain/base/ids.ts';
import { currentAttempt, type FleetState } from '../../../domain/base/state.ts';
import {
  uploadedValue,
  type LargeValue,
  type Reference,
  type UploadedValue,
} from '../../../domain/base/stored-value.ts';
import { editedStateOf } from '../../../domain/cold/merged-edits.ts';
import { lengthOf } from '../../../domain/values/apply-values.ts';
import { editedLength } from '../../../lib/text-edit.ts';
import { capacityWaitOf } from '../../../domain/capacity/capacity-wait.ts';
import { noSchedule } from '../../../domain/schedules/decide-schedules.ts';
import { isResumable } from '../../../domain/tasks/late-results.ts';
import { noTask } from '../../../domain/tasks/missing-task.ts';
import { refusalOfUpload } from '../../../domain/values/decide-values.ts';
import { largeValuesOf } from '../../../domain/values/task-values.ts';
import { latestOf } from '../../../domain/workflows/chains.ts';
import type { ReadValueMessage, UploadMessage } from '../../../wire/messages/values.ts';
import { largeIn } from '../../../wire/encoding/json-text.ts';
import { answerOf } from '../../../domain/answers/answer-tables.ts';
import { answerGone } from '../../../domain/answers/decide-answers.ts';
import type { ValuePlace } from './value-parts.ts';
import { seatsFor } from '../../../domain/votes/decide-seats.ts';

/** For messages: `the payload of task t-1`. */
export function valueText({ task, field }: ReadValueMessage): string {
  if (field === 'answer') return 'the reply to the request';
  if (field === 'schedule') return `the payload of schedule ${task}`;
  return field === 'workflow' ? `a saved value or message of task ${task}` : `the ${field} of task ${task}`;
}

export function placeOfValue({ values }: FleetState, { hash, edit }: LargeValue): ValuePlace {
  return { records: values.get(edit?.base.hash ?? hash)?.records ?? [], edit };
}

export function placeOf(state: FleetState, read: ReadValueMessage): Verdict<ValuePlace> {
  const edited = read.field === 'workflow' ? editedStateOf(state.tasks.get(read.task as TaskId)) : undefined;
  if (edited !== undefined && edited.hash === read.hash) return accepted(placeOfValue(state, edited));
  const found = recordsOf(state, read);
  return found.kind === 'refused' ? found : accepted({ records: found.value });
}

function recordsOf(state: FleetState, read: ReadValueMessage): Verdict<readonly Reference[]> {
  const { task: id, field } = read;
  if (field === 'answer') return recordsOfAnswer(state, id);
  let { hash } = read;
  if (field === 'schedule' && !state.schedules.has(id)) return refused('NOT_FOUND', noSchedule(id));
  if (field !== 'workflow') {
    // An outcome goes by the id that was asked for, even if a successor produced it.
    const task = field === 'result' ? latestOf(state, id as TaskId) : state.tasks.get(id as TaskId);
    if (task === undefined && field !== 'schedule') return refused('NOT_FOUND', noTask(id, state));
    const holder = field === 'schedule' ? state.schedules.get(id)?.task : task?.spec;
    const large = largeIn(field === 'result' ? task?.result : holder?.payload);
    if (large === undefined) return refused('CONFLICT', `${valueText(read)} is not large`);
    hash = (hash ?? large.hash) === large.hash ? large.hash : undefined;
  }
  const value = state.values.get(hash ?? '');
  if (
    value !== undefined &&
    (field !== 'workflow' || (state.tasks.has(id as TaskId) && value.holders.has(id)))
  )
    return accepted(value.records);
  return refused('CONFLICT', `${valueText(read)} has been replaced or removed`);
}

function recordsOfAnswer(state: FleetState, ticket: string): Verdict<readonly Reference[]> {
  const answer = answerOf(state, ticket);
  if (answer === undefined) return { kind: 'refused', problem: answerGone };
  const value = state.values.get(largeIn(answer.value)?.hash ?? '');
  return value === undefined
    ? refused('CONFLICT', 'the reply to the request is not large')
    : accepted(value.records);
}

/** Why the read cannot be served from this place, or null. */
export function refusalOfRead({ records, edit }: ValuePlace, read: ReadValueMessage): Refusal | null {
  if (records.length === 0)
    return refused('LEDGER_BROKEN', `${valueText(read)} was lost with the value stream`);
  const bytes = (edit && editedLength(edit, Infinity)) ?? lengthOf(records);
  if (read.offset < bytes) return null;
  return { kind: 'refused', problem: invalid([{ field: 'offset', message: `must be below ${bytes}` }]) };
}

/** The value that an attempt is about to upload, if its task has it: a message that was read, or the result of a child. */
export function heldAlready(
  state: FleetState,
  { attempt, hash, bytes }: UploadMessage,
): UploadedValue | null {
  const value = largeValuesOf(state.tasks.get(attempt?.id as TaskId)).find((each) => each.hash === hash);
  const { records = [] } = state.values.get(hash ?? '') ?? {};
  if (value?.bytes !== bytes || records.length === 0) return null;
  const held = uploadedValue({ ...value, stream: state.valueStream?.id ?? '', records });
  return refusalOfUpload(state, held) === null ? held : null;
}

/** Whether the request names an attempt whose reports the leader still wants from this agent. */
export function isCurrent(
  state: FleetState,
  agent: AgentId,
  { attempt: named }: Pick<UploadMessage, 'attempt'>,
): boolean {
  const task = state.tasks.get(named?.id as TaskId);
  if (named === undefined || task === undefined || task.status === 'cancelling') return false;
  const attempt = currentAttempt(task);
  if (attempt?.attempt !== named.attempt || attempt.agent !== agent) return false;
  if (attempt.incarnation !== named.incarnation) return false;
  if (attempt.end === null || capacityWaitOf(task) === 'held') return true;
  return isResumable(state, attempt, { id: task.spec.id, attempt: named.attempt });
}

/** An agent reads the values of its current attempts, and the payload of a task on whose approval it votes. */
export function mayRead(state: FleetState, agent: AgentId, read: ReadValueMessage): boolean {
  if (read.field === 'schedule' || read.field === 'answer') return false;
  if (read.attempt !== undefined) return read.attempt.id === read.task && isCurrent(state, agent, read);
  const gate = state.tasks.get(read.task as TaskId)?.spec.proposal ?? null;
  const proposal = gate === null ? undefined : state.proposals.get(gate);
  return (
    read.field === 'payload' &&
    proposal?.status === 'open' &&
    (proposal.spec.electorate.some(({ id }) => id === agent) ||
      seatsFor(proposal.spec, state.members.get(agent)).length > 0)
  );
}
