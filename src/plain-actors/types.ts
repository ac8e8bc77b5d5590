/** The public types of plain actors. */
import type { ActorListener, ListenOptions, StopListening } from '../lib/listening.ts';
import type { HandleOptions } from '../sdk/definition/on-failure.ts';
import type { HistoryOptions } from '../sdk/fleet/history.ts';
import type { StepDefaults, StepFor } from '../sdk/steps/steps.ts';
import type { Exact } from '../values/exact-type.ts';
import type { Stored } from '../values/stored.ts';
import type { ErrorClasses } from '../values/errors/error-class.ts';
import type { TaskContext } from '../sdk/tasks/handler.ts';
import type { NamedHandle, NamedSendOptions } from '../sdk/tasks/named.ts';
import type { StandardSchema } from '../values/standard-schema.ts';
import type { Receipt, SendOptions, TaskRequestOptions } from '../sdk/tasks/task.ts';
import type { InstanceHistory } from '../wire/messages/instance-history.ts';
import type { TemporalOption, ValuesOption } from '../values/codec.ts';
import type { Carried } from '../domain/base/carried.ts';
import type { TaskHandler } from '../sdk/definition/binding.ts';
import type { CallableType, TaskType } from '../sdk/definition/types.ts';
import type { Submitter } from '../domain/base/submitter.ts';
import type { IndexedType, IndexFields, IndexFunctions } from '../sdk/definition/indexing.ts';

/** The functions of a method that have records. `receive` is not among them, since an actor's messages are its calls. */
export const stepFunctions = [
  'step',
  'sleep',
  'call',
  'ask',
  'start',
  'send',
  'request',
  'outcome',
  'cancel',
  'cancelReminder',
] as const;

/** The type of `caller` in an actor that has no schema for it. */
export type AnyCaller = Readonly<Record<string, unknown>>;

export interface CallerOption {
  /** What the method gets as `caller`, such as `{ user: 'ada' }`: at most 1 KiB of JSON. Default: `caller` is null. */
  readonly as?: object | undefined;
}

/** The first argument of a method. Later releases may add members. */
export interface MethodContext<State = object, Caller = AnyCaller, Event = unknown> extends Pick<
  TaskContext,
  (typeof stepFunctions)[number] | 'signal' | 'write' | 'log' | 'progress' | 'tag' | 'uuid' | 'now'
> {
  /** Change it in place, and not inside a step. The changes are stored when the method returns, and discarded if it throws. */
  readonly state: State;
  /** The actor's name. */
  readonly name: string;
  /** The caller's identity: the option `as` of this call, or of the task token that made it. Null if there is none. */
  readonly caller: Caller | null;
  /** Who has made this call, or has submitted the task that made it. Undefined for an anonymous request. */
  readonly submitter: Submitter | undefined;
  /**
   * The context that was propagated with this call, such as a tenant and trace headers. It may be empty, and proves nothing about the
   * caller.
   */
  readonly carried: Carried;
  /**
   * Emits an event. The actor's listeners get it after this method has returned, and not at all if it throws. Use it outside steps. Throws
   * `INVALID` or `TOO_LARGE`.
   */
  readonly emit: (event: Event) => void;
  /** The `version` that began this call, for guarding a new step. */
  readonly startVersion: number;
  /** Ends the actor when this method has returned. The next call to its name starts afresh. */
  readonly end: () => void;
  /** The actor's own reminders. Like `state`, change them outside steps; the changes are stored when the method returns, and discarded if it throws. */
  readonly reminders: ActorReminders;
}

export interface ActorReminders {
  /**
   * Schedules a call of one of the actor's own methods, after a delay or at an interval. It replaces any reminder of this name. Throws
   * `INVALID`.
   */
  set(name: string, options: ActorReminderOptions | RepeatingReminderOptions): void;
  /** Removes the reminder of this name, even if it is due and waits behind this call. */
  cancel(name: string): void;
}

export interface ActorReminderOptions {
  /** Counted from when the method's changes are stored. */
  readonly delayMs: number;
  /**
   * Repeats the reminder at this interval, even if its method throws. It is also the default of `delayMs`. A repetition is skipped while
   * the previous call waits or runs. Default: once.
   */
  readonly everyMs?: number | undefined;
  /** The method to call. Default: the name of the reminder. */
  readonly method?: string | undefined;
  /** The method's argument. Default none. */
  readonly argument?: unknown;
}

/** A reminder that repeats needs no `delayMs`. */
export interface RepeatingReminderOptions extends Omit<ActorReminderOptions, 'delayMs'> {
  /** Like that of any reminder. Default: `everyMs`. */
  readonly delayMs?: number | undefined;
  /** Like that of `ActorReminderOptions`. */
  readonly everyMs: number;
}

export type ActorMethods<State, Values = undefined, Caller = AnyCaller, Event = unknown> = Readonly<
  Record<string, (context: StepFor<Values> & MethodContext<State, Caller, Event>, argument: never) => unknown>
>;

interface ReturnsExactly {
  readonly values: 'exact';
}

/** The methods of a type with exact values. The added field exists only in the type, where it selects the type of their results. */
export type ExactMethods<Methods> = {
  readonly [Name in keyof Methods]: Methods[Name] & ReturnsExactly;
};

type ArgumentOf<Method> = Method extends (context: never, ...rest: infer Rest) => unknown ? Rest[0] : never;
type ResultOf<Method> = Method extends (...all: never[]) => infer Result
  ? Method extends ReturnsExactly
    ? Exact<Awaited<Result>>
    : Stored<Awaited<Result>>
  : never;
/** The compiler checks `schemas` once before it has inferred the methods, when every argument is still `never`. */
type SchemaOf<Argument> = StandardSchema<unknown, [Argument] extends [never] ? unknown : Argument>;
type CallParameters<Method, Options> =
  undefined extends ArgumentOf<Method>
    ? [argument?: ArgumentOf<Method>, options?: Options]
    : [argument: ArgumentOf<Method>, options?: Options];

/** The message that calls a method, for `request` and `send` in a workflow or method. */
export type CallMessage<Methods> = {
  [Name in keyof Methods]: { readonly type: Name } & (undefined extends ArgumentOf<Methods[Name]>
    ? { readonly argument?: ArgumentOf<Methods[Name]> }
    : { readonly argument: ArgumentOf<Methods[Name]> });
}[keyof Methods];

/** An event as its listeners get it. */
export type HeardEvent<Event, Values> = [Values] extends ['exact'] ? Exact<Event> : Stored<Event>;

/** The `values` of an actor, which are exact unless they are given. */
export type ActorValues<Values> = [Values] extends ['json'] ? 'json' : 'exact';

export interface ActorDefinition<
  State,
  Methods,
  Values extends ValuesOption = ValuesOption,
  Caller = AnyCaller,
  Event = unknown,
  Fields = IndexFields,
> {
  /** Returns the state of a new actor. The state may contain values that JSON lacks, such as a `Date` or a `Map`. */
  readonly state: (name: string) => State;
  /** Each method gets a context and at most one argument. Its result is serialised like the result of a step. */
  readonly methods: Methods;
  /** By method: a Standard Schema of its argument. The method gets the schema's output, and a mismatch rejects the call. Default none. */
  readonly schemas?:
    | NoInfer<{ readonly [Name in keyof Methods]?: SchemaOf<ArgumentOf<Methods[Name]>> }>
    | undefined;
  /**
   * A Standard Schema for the caller's identity, which a client passes as `as` and a method reads as `caller`. A mismatch rejects the
   * call. Default none.
   */
  readonly caller?: StandardSchema<unknown, Caller> | undefined;
  /** Whether the history keeps the `as` of each call, where whoever may read the fleet sees it. Default false. */
  readonly keepCaller?: boolean | undefined;
  /** A synchronous Standard Schema that types the events. Listeners get its output, and `emit` throws for a mismatch. Default none. */
  readonly events?: StandardSchema<unknown, Event> | undefined;
  /** Up to eight fields by which `where` finds actors. Each function gets the state. Raise `version` when a field changes its meaning. Default none. */
  readonly index?: IndexFunctions<NoInfer<State>, Fields> | undefined;
  /** Also publishes each change of the `index` on a NATS subject that ends in the type and the actor's name. Default false. */
  readonly publish?: boolean | undefined;
  /**
   * Raise it when stored states need `migrate`, or the actor has new methods. As in `defineTask`, it keeps newer state away from agents
   * with older code. Default 1.
   */
  readonly version?: number | undefined;
  /** Converts a state that a lower version has stored. Annotate the type of `old` yourself. Default: the state stays as it is. */
  readonly migrate?:
    | ((old: never, fromVersion: number) => NoInfer<State> | Promise<NoInfer<State>>)
    | undefined;
  /**
   * Ends an actor, and discards its state, when it has had no call and no reminder for this long. A change of this option reaches an
   * existing actor at its next call. Default: never.
   */
  readonly idleMs?: number | undefined;
  /** Options for the task of each actor. Default `{ maxRetries: 5 }`. */
  readonly defaults?: NamedSendOptions['startOptions'];
  /**
   * The expected errors, such as `{ Overdrawn }`. No step is retried for them, and they keep their classes when they are stored. A web
   * page may see their name, code and message. Default none.
   */
  readonly errors?: ErrorClasses | undefined;
  /** Default options for the steps of its methods, as in `defineWorkflow`. Later calls wait while a step is retried. */
  readonly steps?: StepDefaults | undefined;
  /**
   * With `'strict'`, the replay of a call must match its journal, as in `defineWorkflow`. With `'lenient'`, steps match by name, and new
   * ones run. Default `'strict'`.
   */
  readonly replay?: 'strict' | 'lenient' | undefined;
  /** Names of steps and waits that this code adds, removes or moves on purpose, as in `defineWorkflow`. Default none. */
  readonly changed?: readonly string[] | undefined;
  /** With `'exact'`, the results of its methods and of their steps keep what JSON lacks, as in `defineWorkflow`. Default `'exact'`. */
  readonly values?: Values | undefined;
  /** The `Temporal` of a polyfill, for its state and its other exact values, as in `defineTask`. Default: the global `Temporal`. */
  readonly temporal?: TemporalOption;
}

type Replies<Methods> = {
  readonly [Name in keyof Methods]: StandardSchema<unknown, ResultOf<Methods[Name]>>;
};

/** A task type whose tasks are actors, as returned by `defineActor`. */
export interface ActorType<State = unknown, Methods = unknown, Event = unknown, Fields = IndexFields>
  extends
    IndexedType<Fields>,
    Omit<
      TaskType<unknown, unknown, unknown, unknown, CallMessage<Methods>, unknown, Replies<Methods>>,
      'handle'
    >,
    CallableType<ActorHandle<State, Methods, Event>> {
  /** Builds the handler that runs the actors, for the `tasks` option of `joinFleet`. */
  handle(): TaskHandler;
  /** The same with options, such as `onFailure`. */
  // oxlint-disable-next-line typescript/unified-signatures -- Only the first signature lets this type pass for a `TaskType`.
  handle(options: HandleOptions | undefined): TaskHandler;
}

/** What `fleet.actor` returns. Later releases may add members. */
export interface ActorHandle<State = unknown, Methods = unknown, Event = unknown> extends Pick<
  NamedHandle,
  'type' | 'name' | 'current' | 'output'
> {
  /**
   * Calls a method, and resolves with its result or throws its error, once that is stored. It creates the actor if there is none. Throws
   * `INVALID` for an unknown method or a bad argument, and otherwise like `fleet.request`.
   */
  call<Name extends keyof Methods & string>(
    method: Name,
    ...rest: CallParameters<Methods[Name], TaskRequestOptions & CallerOption>
  ): Promise<ResultOf<Methods[Name]>>;
  /** Like `call`, but resolves when the call is stored, and `delayMs` makes it a reminder. If the method throws, that goes to the actor's log. */
  send<Name extends keyof Methods & string>(
    method: Name,
    ...rest: CallParameters<Methods[Name], SendOptions & CallerOption>
  ): Promise<Receipt>;
  /** Like `fleet.cancelReminder`. */
  cancelReminder(reminder: string): Promise<boolean>;
  /** Returns the stored state, without waiting for a running method. If there is no such actor, it returns the initial state and creates nothing. */
  state(): Promise<State>;
  /**
   * Calls the listener with the current state, and then with each stored change. Calls that are stored together produce one change.
   * `onError` gets the error that ends the subscription, which is otherwise logged.
   */
  subscribe(
    listener: (state: State) => unknown,
    onError?: (error: unknown) => unknown,
  ): { unsubscribe(): void };
  /**
   * Calls the listener with each event that the actor emits from now on, once and in order. The actor need not exist yet. No event of this
   * client's later calls is missed.
   */
  on(listener: ActorListener<Event>, options?: ListenOptions): StopListening;
  /** Returns a page of the actor's calls, newest first. Throws `NOT_FOUND` if there is no such actor. */
  history(options?: HistoryOptions): Promise<InstanceHistory>;
}
