/** Turns an instance's messages into XState events. */
import { isXStateType, ROUTE_EVENT } from '../domain/base/actor-tasks.ts';
import type { AnyEventObject } from 'xstate';
import { ConclaveError, invalidField } from '../domain/base/errors.ts';
import { given, isRecord } from '../domain/base/fields.ts';
import type { MailboxMessage } from '../wire/messages/workflows.ts';
import { ActorError, type ActorWork } from './actors.ts';
import type { ErrorCause } from '../domain/base/events.ts';
import { taskErrorOf } from '../runtime/agent/attempts/task-error.ts';
import type { CompiledChart } from './chart.ts';
import { codecFor } from '../values/codec.ts';
import type { StandardSchema } from '../values/standard-schema.ts';

/** `KeptDefaults.receive` for one input of an instance. */
export type WithDefaults = <Output>(
  schema: StandardSchema | null,
  json: unknown,
  validate: () => Promise<Output>,
) => Promise<Output>;

/** Outside an attempt, no default is kept. */
export const keepingNone: WithDefaults = (_schema, _json, validate) => validate();

/** Validates an event from outside, and returns the output of the `events` schema. Throws `INVALID`. */
export async function checkedEvent(
  { events, errors }: CompiledChart,
  value: unknown,
  marks: string | undefined,
  withDefaults = keepingNone,
): Promise<AnyEventObject> {
  checkType(value);
  if (events === null && marks === undefined) return value;
  const event = await withDefaults(events, value, () =>
    codecFor('machine', 'message').receive(events, { json: value, marks }, 'event', { errors }),
  );
  checkType(event);
  return event;
}

export function isReserved(type: string): boolean {
  return isXStateType(type) && type !== ROUTE_EVENT;
}

/** Throws `INVALID` unless it is an event that may come from outside. */
export function checkType(event: unknown): asserts event is AnyEventObject {
  if (!isRecord(event)) throw invalidField('event', "must be an object with a type, like { type: 'alarm' }");
  const { type } = event;
  if (typeof type !== 'string' || type === '' || type === '*')
    throw invalidField('event.type', 'must be the name of an event');
  if (isReserved(type))
    throw invalidField(
      'event.type',
      `must not start with xstate., unless it is ${ROUTE_EVENT}: such events come only from the machine itself`,
    );
}

export type ActorEnd = Extract<MailboxMessage, { readonly kind: 'child' | 'vote' }>;

export type ActorOutcome =
  | { readonly status: 'done'; readonly output: unknown }
  | { readonly status: 'error'; readonly error: unknown };

/** How a task or vote has ended, for the actor that stands for it. `work` is null for the task of a promise or callback. */
export async function outcomeOf(
  work: ActorWork | null,
  end: ActorEnd,
  withDefaults: WithDefaults,
): Promise<ActorOutcome> {
  const failed = (message: string, code?: string, cause?: Error): ActorOutcome => ({
    status: 'error',
    error: new ActorError(end, message, code, cause),
  });
  if (end.kind === 'vote')
    return end.approved
      ? {
          status: 'done',
          output: {
            id: end.id,
            status: end.status,
            approved: true,
            ...(end.choice !== undefined && { choice: end.choice }),
          },
        }
      : failed(`the vote is ${end.status}`, 'NOT_APPROVED');
  if (end.status !== 'completed') {
    if (end.error === undefined) return failed(`the task is ${end.status}`);
    return failed(end.error.message, end.error.code, errorOf([end.error, ...(end.error.causes ?? [])]));
  }
  try {
    const type = work?.kind === 'task' ? work.type : null;
    const sent = { json: end.result ?? null, marks: end.exactMarks };
    const schema = type?.result ?? null;
    const output = await withDefaults(schema, sent.json, () =>
      codecFor(type, 'answer').receive(schema, sent, 'result'),
    );
    return { status: 'done', output };
  } catch (error) {
    if (!(error instanceof ConclaveError)) throw error;
    return failed(error.message, error.code);
  }
}

/** The first error, with each later one as the cause of the one before. */
function errorOf([first, ...causes]: readonly ErrorCause[]): Error | undefined {
  if (first === undefined) return undefined;
  const cause = errorOf(causes);
  const error = new Error(first.message, cause && { cause });
  // The frames of this process say nothing about the task.
  return Object.assign(error, { stack: '' }, given({ name: first.name, code: first.code }));
}

/** The error of the attempt when no transition takes an actor's error. */
export function unhandled(src: string, error: unknown): Error {
  const { message, code } = taskErrorOf(error);
  const text = `the actor ${src} ended with an error, and no onError takes it: ${message}`;
  return Object.assign(new Error(text, { cause: error }), { code });
}
