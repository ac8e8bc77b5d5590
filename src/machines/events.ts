/** Turns an instance's messages into XState events. */
import type { AnyEventObject } from 'xstate';
import { ConclaveError, invalidField } from '../domain/base/errors.ts';
import { isRecord } from '../domain/base/fields.ts';
import { received } from '../sdk/tasks/standard-schema.ts';
import type { MailboxMessage } from '../wire/messages/workflows.ts';
import { workOf } from './actors.ts';
import type { DurableChart } from './chart.ts';
import type { StoredActor } from './stored.ts';

/** Validates an event from outside, and returns the output of the `events` schema. Throws `INVALID`. */
export async function checkedEvent({ events }: DurableChart, value: unknown): Promise<AnyEventObject> {
  checkType(value);
  if (events === null) return value;
  const event = await received(events, value, 'event');
  checkType(event);
  return event;
}

/** Throws `INVALID` unless it is an event that may come from outside. */
export function checkType(event: unknown): asserts event is AnyEventObject {
  if (!isRecord(event)) throw invalidField('event', "must be an object with a type, like { type: 'alarm' }");
  const { type } = event;
  if (typeof type !== 'string' || type === '' || type === '*')
    throw invalidField('event.type', 'must be the name of an event');
  if (type.startsWith('xstate.'))
    throw invalidField(
      'event.type',
      'must not start with xstate.: such events come only from the machine itself',
    );
}

/** `event.error` in `onError`. Kept in context, it becomes a plain object with the same fields. */
export class ActorError extends Error {
  override readonly name = 'ActorError';
  /** Id of the task or proposal. */
  readonly id: string;
  /** `failed` or `cancelled` for a task; `rejected`, `expired` or `withdrawn` for a vote. */
  readonly status: string;
  /** The `code` of the task's error, or `NOT_APPROVED` for a vote. */
  readonly code: string | undefined;

  /** @internal */
  constructor(end: { readonly id: string; readonly status: string }, message: string, code?: string) {
    super(message);
    this.id = end.id;
    this.status = end.status;
    this.code = code;
  }

  toJSON(): object {
    const { name, message, id, status, code } = this;
    return { name, message, id, status, code };
  }
}

export type ActorEnd = Extract<MailboxMessage, { readonly kind: 'child' | 'vote' }>;

/** The event that XState itself would send when this actor ends. */
export async function endEvent(
  chart: DurableChart,
  actor: StoredActor,
  end: ActorEnd,
): Promise<AnyEventObject> {
  const { id: actorId } = actor;
  const done = (output: unknown): AnyEventObject => ({
    type: `xstate.done.actor.${actorId}`,
    output,
    actorId,
  });
  const failed = (message: string, code?: string): AnyEventObject => ({
    type: `xstate.error.actor.${actorId}`,
    error: new ActorError(end, message, code),
    actorId,
  });
  if (end.kind === 'vote')
    return end.approved
      ? done({ id: end.id, status: end.status, approved: true })
      : failed(`the vote is ${end.status}`, 'NOT_APPROVED');
  if (end.status !== 'completed')
    return failed(end.error?.message ?? `the task is ${end.status}`, end.error?.code);
  const work = workOf(chart.machine.implementations.actors[actor.src]);
  try {
    return done(
      await received(work?.kind === 'task' ? work.type.result : null, end.result ?? null, 'result'),
    );
  } catch (error) {
    if (!(error instanceof ConclaveError)) throw error;
    return failed(error.message, error.code);
  }
}

/** The error of the attempt when no transition takes an actor's error. */
export function unhandled({ src }: StoredActor, error: ActorError): Error {
  const message = `the actor ${src} ended with an error, and no onError takes it: ${error.message}`;
  return Object.assign(new Error(message, { cause: error }), { code: error.code });
}
