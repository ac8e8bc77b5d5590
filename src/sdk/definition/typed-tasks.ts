/** How the tasks that a type has made are checked and sent, and how their outcomes are read. */
import { ConclaveError, invalidFields, PROBLEMS_MAX, type FieldProblem } from '../../domain/base/errors.ts';
import { isRecord } from '../../domain/base/fields.ts';
import { FIRST_VERSION, type VersionFields } from '../../domain/versions/versions.ts';
import { DEPTH_MAX } from '../../wire/encoding/codec.ts';
import { receivedValue } from '../../wire/encoding/json-text.ts';
import type { EndedView } from '../requests/outcome-poller.ts';
import { asSent } from '../../values/standard-schema.ts';
import type { TaskInput, TaskOutcome } from '../tasks/task.ts';
import { marksAfter } from '../../wire/encoding/marked-text.ts';
import { checkSentPayload, codecFor, isExact, sendable } from '../../values/codec.ts';
import { checkNoDaemon } from '../tasks/no-daemon.ts';
import { definitionOf } from './definition.ts';
import { definitionKey } from './keys.ts';
import type { TaskType, TypedTask } from './types.ts';

/** The fields with which a task of this type, or a message to one, asks for its version. None for the first version. */
export function versionFieldsOf(type: Pick<TaskType, 'version'> | null | undefined): VersionFields {
  const version = type?.version ?? FIRST_VERSION;
  if (version <= FIRST_VERSION) return {};
  return definitionOf(type)?.kind === 'machine' ? { machineVersion: version } : { minVersion: version };
}

export function isTaskType(value: unknown): value is TaskType {
  return isRecord(value) && typeof value['task'] === 'function' && typeof value['handle'] === 'function';
}

/** Returns the task's definition, or null for a plain task object. */
export function typeOf(task: TaskInput | undefined): TaskType | null {
  return isRecord(task) ? ((task as Partial<TypedTask>)[definitionKey] ?? null) : null;
}

/** Tells the leader that a task of this type needs no agent to evaluate its defaults, since `task` has called the function. */
export function defaultsMarkOf(type: unknown): { readonly defaultsMark: 'applied' } | undefined {
  return typeof definitionOf(type)?.defaults === 'function' ? { defaultsMark: 'applied' } : undefined;
}

/** Replaces the reference to the definition by marks: that of its defaults, and those of an exact payload. Throws `INVALID` or `TOO_LARGE`. */
export function untyped(task: TaskInput): TaskInput {
  if (typeOf(task) === null) return task;
  const { [definitionKey]: type, ...sent } = task as TypedTask;
  Object.assign(sent, defaultsMarkOf(type));
  if (!isExact(type)) return sent;
  return Object.assign(sent, { payload: sendable(codecFor(type, 'payload').write(sent.payload, 'payload')) });
}

/** The task as the `orStart` of a message. A task type's defaults may have the omitted fields, but there the address names the task, and the message has the version. */
export function asStart(
  task: TaskInput,
): Omit<
  TaskInput,
  'type' | 'name' | 'once' | 'replaces' | 'maxDelayMs' | 'idempotencyKey' | keyof VersionFields
> {
  const {
    type: _,
    name: _name,
    once: _once,
    replaces: _replaces,
    maxDelayMs: _ms,
    idempotencyKey: _key,
    minVersion: _version,
    machineVersion: _machineVersion,
    ...start
  } = untyped(task);
  return checkNoDaemon(start, 'take messages or calls');
}

/** The default of `orStart`: any message creates a plain actor, which has no payload. */
export function defaultStartOf(type: TaskType | null): null | undefined {
  return definitionOf(type)?.kind === 'actor' ? null : undefined;
}

export function hasSchema(task: TaskInput): boolean {
  return (typeOf(task)?.payload ?? null) !== null;
}

/**
 * Copies the tasks and validates their payloads. The copy is needed because the caller may mutate them during asynchronous
 * validation. Throws `INVALID`, listing the fields that cannot be serialized or, if there are none, those that a schema rejects.
 */
export async function checkedCopies(
  tasks: readonly TaskInput[],
  types: readonly (TaskType | null)[],
): Promise<TaskInput[]> {
  const copies = asSent(tasks, 'tasks', DEPTH_MAX) as TaskInput[];
  const fields: FieldProblem[] = [];
  for (const [i, task] of copies.entries()) {
    const type = types[i] ?? null;
    const field = `tasks.${i}.payload`;
    if (type === null || type.payload === null) continue;
    try {
      await checkSentPayload(type, asSent(task.payload, field), task, field);
    } catch (error) {
      if (!(error instanceof ConclaveError) || error.code !== 'INVALID') throw error;
      fields.push(...error.fields);
    }
    if (fields.length >= PROBLEMS_MAX) break;
  }
  if (fields.length > 0) throw invalidFields(fields.slice(0, PROBLEMS_MAX));
  return copies;
}

/** Converts a received outcome to its public form, parsing the stored result. */
export function outcomeOf(ended: EndedView): TaskOutcome {
  const { id, agent, attempt, status, result, error, unread, unfinished } = ended;
  const outcome: TaskOutcome =
    status === 'completed'
      ? { id, agent, attempt, status, result: receivedValue(result) }
      : { id, agent, attempt, status, ...(error && { error }), ...(unfinished && { unfinished }) };
  return unread === undefined ? outcome : { ...outcome, unread };
}

/** Like `outcomeOf`, with the result as this type has it. Throws `INVALID`. */
export async function checkedOutcomeOf<Result>(
  ended: EndedView,
  type: TaskType<unknown, unknown, unknown, Result>,
): Promise<TaskOutcome<Result>> {
  const outcome = outcomeOf(ended);
  if (outcome.status !== 'completed') return outcome;
  const sent = { json: outcome.result, marks: marksAfter(ended.result) };
  return { ...outcome, result: await codecFor(type, 'answer').receive(type.result, sent, 'result') };
}
