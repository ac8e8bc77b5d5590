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
  /** The `as` of this call, or of the task token that has made it. Null for any other call. */
  readonly caller: Caller | null;
  /** Who has made this call, or has submitted the task that made it. Undefined if the request had no name. */
  readonly submitter: Submitter | undefined;
  /** What this call carries, such as a tenant and the headers of its trace. It may be empty, and proves nothing about the caller. */
  readonly carried: Carried;
  /** Gives an event to the actor's listeners when this method has returned, and none if it throws. Use it outside steps. Throws `INVALID` or `TOO_LARGE`. */
  readonly emit: (event: Event) => void;
  /** The `version` that began this call, for guarding a new step. */
  readonly startVersion: number;
  /** Ends the actor when this method has returned. The next call to its name starts afresh. */
  readonly end: () => void;
  /** The actor's own reminders. Like `state`, change them outside steps; the changes are stored when the method returns, and discarded if it throws. */
  readonly reminders: ActorReminders;
}

export interface ActorReminders {
  /** Has the actor called after a delay or at an interval, in place of any reminder of this name. Throws `INVALID`. */
  set(name: string, options: ActorReminderOptions | RepeatingReminderOptions): void;
  /** Removes the reminder of this name, even if it is due and waits behind this call. */
  cancel(name: string): void;
}

export interface ActorReminderOptions {
  /** Counted from when the method's changes are stored. */
  readonly delayMs: number;
  /** Repeats the reminder at this interval, whatever its method throws, and is the default of `delayMs`. Times are skipped while its last call waits or runs. Default: once. */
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
  /** Returns the state of a new actor. It keeps what the context of a machine keeps, such as a `Date` or a `Map`. */
  readonly state: (name: string) => State;
  /** Each gets a context and at most one argument. Its result reaches the caller as that of a step does. */
  readonly methods: Methods;
  /** By method: a Standard Schema of its argument. The method gets the schema's output, and a mismatch rejects the call. Default none. */
  readonly schemas?:
    | NoInfer<{ readonly [Name in keyof Methods]?: SchemaOf<ArgumentOf<Methods[Name]>> }>
    | undefined;
  /** A Standard Schema that types `caller`. An `as` that does not match rejects its call. Default none. */
  readonly caller?: StandardSchema<unknown, Caller> | undefined;
  /** Whether the history keeps the `as` of each call, where whoever may read the fleet sees it. Default false. */
  readonly keepCaller?: boolean | undefined;
  /** A synchronous Standard Schema that types the events. Listeners get its output, and `emit` throws for a mismatch. Default none. */
  readonly events?: StandardSchema<unknown, Event> | undefined;
  /** Up to eight fields by which `where` finds actors. Each function gets the state. Raise `version` when a field changes its meaning. Default none. */
  readonly index?: IndexFunctions<NoInfer<State>, Fields> | undefined;
  /** Also publishes each change of the `index` on a NATS subject that ends in the type and the actor's name. Default false. */
  readonly publish?: boolean | undefined;
  /** Raise it when stored states need `migrate`, or the actor has new methods. It steers placement as in `defineTask`. Default 1. */
  readonly version?: number | undefined;
  /** Returns the state for one that a lower version has stored. Give `old` its type yourself. Default: the state stays as it is. */
  readonly migrate?:
    | ((old: never, fromVersion: number) => NoInfer<State> | Promise<NoInfer<State>>)
    | undefined;
  /** Ends an actor, and discards its state, when it has had no call and no reminder for this long. An actor takes a changed value at its next call. Default: never. */
  readonly idleMs?: number | undefined;
  /** Options for the task of each actor. Default `{ maxRetries: 5 }`. */
  readonly defaults?: NamedSendOptions['startOptions'];
  /**
   * The expected errors, such as `{ Overdrawn }`. A page may see their name, code and message, and no step is retried for them.
   * Stored errors get these classes at once, and any other at the first `instanceof`. Default none.
   */
  readonly errors?: ErrorClasses | undefined;
  /** Options for each step of a method, merged by key under its own, with the defaults of `defineWorkflow`. Later calls wait while a step is retried. */
  readonly steps?: StepDefaults | undefined;
  /** With `'strict'`, a call that has begun steps must follow their records, as in `defineWorkflow`. With `'lenient'`, steps match by name, and new ones run. Default `'strict'`. */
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
   * Gives the listener what `state` returns, and then each stored change. Calls that share a write are one change. `onError` gets the
   * error that ends the subscription, which is otherwise logged.
   */
  subscribe(
    listener: (state: State) => unknown,
    onError?: (error: unknown) => unknown,
  ): { unsubscribe(): void };
  /**
   * Gives the listener each event that is emitted from now on, in order and once, also by an actor of this name that does not exist yet.
   * That includes the events of this client's later calls.
   */
  on(listener: ActorListener<Event>, options?: ListenOptions): StopListening;
  /** Returns a page of the calls that it has taken, newest first. Throws `NOT_FOUND` if there is no such actor. */
  history(options?: HistoryOptions): Promise<InstanceHistory>;
}
