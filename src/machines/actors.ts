/** Actors that are tasks and votes of the fleet. They only describe work: the driver submits it and delivers its end as an event. */
import type {
  ActorLogic,
  ActorRef,
  AnyEventObject,
  EventObject,
  NonReducibleUnknown,
  Snapshot,
} from 'xstate';
import { ConclaveError, invalidField } from '../domain/base/errors.ts';
import { isRecord } from '../domain/base/fields.ts';
import { isTypeName, nameProblem } from '../lib/parse/name.ts';
import type { ProposalInput } from '../sdk/tasks/proposal.ts';
import type { TaskOptions } from '../sdk/tasks/task.ts';
import { checkNames } from '../wire/validation/unknown-name.ts';
import { isAddress as hasAddress } from '../values/addresses.ts';
import { asStart, isTaskType } from '../sdk/definition/typed-tasks.ts';
import { defineTask } from '../sdk/definition/task.ts';
import type { TaskType } from '../sdk/definition/types.ts';
import { definitionKey } from '../sdk/definition/keys.ts';
import { removeDefaultsMark } from '../wire/messages/defaults-marks.ts';
import { recogniseAcrossCopies } from '../lib/across-copies.ts';

/** The same symbol in every copy of this package. */
const workKey = Symbol.for('conclave.actor');

export type ActorWork =
  | { readonly kind: 'vote' }
  | { readonly kind: 'task'; readonly type: TaskType; readonly optionsFor: (input: unknown) => TaskOptions };

/** Actor logic for `setup({ actors })`. `Event` is what `sendTo` may send it. */
export type FleetActor<Input, Output, Event extends EventObject = AnyEventObject> = ActorLogic<
  Snapshot<Output>,
  Event,
  // A bare `unknown` would leave the argument of an `input` function untyped.
  unknown extends Input ? NonReducibleUnknown : Input
>;

/** The output of `fromVote`. */
export interface VoteOutput {
  /** Id of the proposal, for `fleet.proposal`. */
  readonly id: string;
  readonly status: 'approved';
  readonly approved: true;
  /** The choice that got at least `needs` votes. */
  readonly choice?: string;
}

/** The events of a task type from `defineMachine`. Any other task may be sent any event. */
type EventOf<Type> = Type extends { readonly events: infer Schema }
  ? NonNullable<Schema> extends {
      readonly '~standard': { readonly types?: { readonly input: infer Event } | undefined };
    }
    ? Extract<Event, EventObject>
    : never
  : AnyEventObject;
type InputOf<Type> = Type extends TaskType<infer Input, unknown, unknown, unknown> ? Input : unknown;
type ResultOf<Type> = Type extends TaskType<unknown, unknown, unknown, infer Result> ? Result : unknown;

/**
 * Returns an XState actor that runs as a child task, on any agent. `type` comes from `defineTask` or `defineMachine`, or is a type's name.
 * The actor's input is the payload, and its output is the result. `options` are the task's, or a function of the input that returns them.
 *
 * ```ts
 * setup({ actors: { scan: fromTask(scan, { maxRetries: 5 }) } });
 * ```
 */
export function fromTask<Type extends TaskType | string>(
  type: Type,
  options: TaskOptions | ((input: InputOf<Type>) => TaskOptions) = {},
): FleetActor<InputOf<Type>, ResultOf<Type>, EventOf<Type>> {
  if (typeof options !== 'function' && !isRecord(options))
    throw invalidField('options', 'must be task options, or a function that returns them');
  const optionsFor =
    typeof options === 'function' ? (options as (input: unknown) => TaskOptions) : () => options;
  return logicOf({ kind: 'task', type: taskTypeOf(type), optionsFor });
}

/**
 * Returns an XState actor that opens a vote, with the proposal as its input. An approval triggers `onDone`, and any other decision
 * `onError`.
 */
export function fromVote(): FleetActor<ProposalInput, VoteOutput> {
  return logicOf({ kind: 'vote' });
}

function logicOf<Input, Output, Event extends EventObject>(
  work: ActorWork,
): FleetActor<Input, Output, Event> {
  const logic: FleetActor<Input, Output, Event> = {
    getInitialSnapshot: (_, input) => {
      const snapshot = { status: 'active', output: undefined, error: undefined, input } as const;
      return snapshot;
    },
    transition: (snapshot) => snapshot,
    getPersistedSnapshot: (snapshot) => snapshot,
    // Only a live XState actor starts its children.
    start: () => {
      throw new ConclaveError(
        'INVALID',
        'fromTask and fromVote run only in a fleet: use conclave/testing, or replace them with machine.provide({ actors })',
      );
    },
  };
  return Object.assign(logic, { [workKey]: work });
}

/** What the logic stands for, or null if it comes from neither `fromTask` nor `fromVote`. */
export function workOf(logic: unknown): ActorWork | null {
  return (logic as { readonly [workKey]?: ActorWork } | undefined)?.[workKey] ?? null;
}

/** A target of `sendTo` outside the machine. It is plain data, so it can be kept in context and passed in inputs and events. */
export interface TaskAddress {
  /** `actor` is the key of an actor inside that instance. */
  readonly conclave$$to:
    | { readonly id: string; readonly actor?: string }
    | { readonly type: string; readonly name: string };
  readonly orStart?: { readonly payload: unknown };
}

export function isAddress(value: unknown): value is TaskAddress {
  return hasAddress(value);
}

/**
 * Returns the instance of this type and name, as a target for XState's `sendTo`. If no such instance is open, a message starts one with
 * `orStart` as its input. A reference loses its `orStart` when it is passed on in an input, event or result.
 */
export function named<Type extends TaskType | string>(
  type: Type,
  name: string,
  options: { readonly orStart?: InputOf<Type> } = {},
): ActorRef<Snapshot<unknown>, EventOf<Type>> {
  checkNames<typeof options>(options, { orStart: true });
  const definition = taskTypeOf(type);
  if (typeof name !== 'string' || name === '') throw invalidField('name', 'must be the name of an instance');
  const to = { type: definition.type, name };
  let address: TaskAddress = { conclave$$to: to };
  if (options.orStart !== undefined) {
    const start = asStart({ ...definition.task(options.orStart), payload: null });
    // An address may be stored, and then be sent by other code.
    removeDefaultsMark(start);
    address = { ...address, orStart: { ...start, payload: options.orStart } };
  }
  // Not enumerable, so not stored: an address in a context would still ask for this version after a rollback.
  Object.defineProperty(address, definitionKey, { value: definition });
  return address as unknown as ActorRef<Snapshot<unknown>, EventOf<Type>>;
}

function taskTypeOf(type: unknown): TaskType {
  if (isTaskType(type)) return type;
  if (typeof type !== 'string')
    throw invalidField(
      'type',
      'must be what defineTask or defineMachine returns, or the name of a task type',
    );
  if (!isTypeName(type)) throw invalidField('type', nameProblem('type'));
  // A name does not make a typed end.
  return defineTask(type, { values: 'json' });
}

/** `event.error` in `onError` when a task or vote has ended without a result. Its `cause` has the `name` of what the task threw. */
export class ActorError extends Error {
  static {
    recogniseAcrossCopies(this, 'ActorError');
  }

  override readonly name = 'ActorError';
  /** Id of the task or proposal. */
  readonly id: string;
  /** `failed` or `cancelled` for a task; `rejected`, `expired` or `withdrawn` for a vote. */
  readonly status: string;
  /** The `code` of the task's error, or `NOT_APPROVED` for a vote. */
  readonly code: string | undefined;

  /** @internal */
  constructor(
    end: { readonly id: string; readonly status: string },
    message: string,
    code?: string,
    cause?: Error,
  ) {
    super(message, cause && { cause });
    this.id = end.id;
    this.status = end.status;
    this.code = code;
  }

  /** Returns `name`, `message`, `id`, `status` and `code`. */
  toJSON(): object {
    const { name, message, id, status, code } = this;
    return { name, message, id, status, code };
  }
}
