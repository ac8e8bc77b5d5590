/** The static types of tasks and workflows. One definition gives the payload and the result both types and validation. */
import type { RunningTask } from '../../runtime/agent/attempts/running-task.ts';
import type { TemporalOption, ValuesOption } from '../../values/codec.ts';
import type { ErrorClasses } from '../../values/errors/error-class.ts';
import type { StandardSchema } from '../../values/standard-schema.ts';
import type { Continuation } from '../steps/continuation.ts';
import type { StepDefaults, StepFor } from '../steps/steps.ts';
import type { AnswerSchemas } from '../tasks/answers.ts';
import type { PlainTaskContext, TaskContext } from '../tasks/handler.ts';
import type { HandleOptions } from './on-failure.ts';
import type { NamedHandle, NamedTaskHandle } from '../tasks/named.ts';
import type { TaskApproval, TaskDefaults, TaskInput, TaskOptions } from '../tasks/task.ts';
import type { TaskHandler } from './binding.ts';
import type { PayloadFunctions } from './definition.ts';
import type { definitionKey } from './keys.ts';
import type { IndexedType, IndexFields, IndexFunctions } from './indexing.ts';

/** The options of `defineTask`. */
export interface TaskTypeOptions<
  PayloadInput = unknown,
  Payload = PayloadInput,
  ResultInput = unknown,
  Result = ResultInput,
> {
  /**
   * Schema of the payload. Submitters pass the schema's input, which is sent unchanged; handlers receive its output. Default: any
   * value, typed `unknown`.
   */
  readonly payload?: StandardSchema<PayloadInput, Payload> | undefined;
  /** Schema of the result. Handlers return its input; `result()` returns its output. Default: any value, typed `unknown`. */
  readonly result?: StandardSchema<ResultInput, Result> | undefined;
  /**
   * Default options for its tasks, or a function that computes them from the payload. They apply however a task is submitted, and its
   * submitter's own options win. Default none.
   */
  readonly defaults?: TaskDefaults | ((payload: PayloadInput) => TaskDefaults) | undefined;
  /**
   * Who must approve each task before its handler runs, however it was submitted. A function gets the handler's payload, and returns
   * null for a task that needs no approval. Default none.
   */
  readonly approval?: TaskApproval | PayloadFunctions<Payload>['approval'] | undefined;
  /**
   * The version of the type. Raise it when older code could not handle the tasks of this code. A task then requires the highest version
   * that has submitted it, run it, or sent it a message that is still unread. Default 1.
   */
  readonly version?: number | undefined;
  /**
   * Converts the payload of an older version. It runs in every attempt, before the schema. `fromVersion` is the task's `minVersion`, or
   * null if the task has none, as with version 1. In that case, inspect the payload's shape. If the function throws, the payload is
   * refused.
   */
  readonly migrate?: PayloadFunctions['migrate'] | undefined;
  /**
   * With `'exact'`, payloads, messages, results and step results keep their dates, maps, sets, bytes, big integers and `undefined`. With
   * `'json'`, they are plain JSON. Changing the option does not affect runs that have begun. The default is `'exact'`, but unless you set
   * it explicitly, a plain task may also go to an agent that reads only JSON.
   */
  readonly values?: ValuesOption;
  /** A polyfill's `Temporal`. Stored Temporal values are then restored as instances of its classes. Default: the global `Temporal`. */
  readonly temporal?: TemporalOption;
  /**
   * The expected errors, such as `{ CardDeclined }`. They are final, so neither a step nor the task is retried for them. They keep their
   * classes in a replay. Default none.
   */
  readonly errors?: ErrorClasses | undefined;
}

/** The options of `defineWorkflow`. */
export interface WorkflowTypeOptions<
  PayloadInput = unknown,
  Payload = PayloadInput,
  ResultInput = unknown,
  Result = ResultInput,
  Fields = IndexFields,
> extends TaskTypeOptions<PayloadInput, Payload, ResultInput, Result> {
  /**
   * Up to eight fields by which `where` finds runs. Each function computes its field from the payload. The handler can change a field
   * later with `context.index`. Default none.
   */
  readonly index?: IndexFunctions<Payload, Fields> | undefined;
  /** Schema of the messages that its tasks take. It types and validates `send` and `receive`. Default: any value, typed `unknown`. */
  readonly messages?: StandardSchema | undefined;
  /** Schemas of its replies, by the `type` of the request. They type and validate `reply` and `request`. Default: any value, typed `unknown`. */
  readonly answers?: AnswerSchemas | undefined;
  /** How long the handler's `catch` and `finally` may take after a cancellation or an expiry, at most a year. Default seven days. */
  readonly cleanupMs?: number | undefined;
  /** False: a cancellation stops a run where it is, and no further step runs. Default: the handler gets `Cancelled`, and cleans up. */
  readonly cleanup?: false | undefined;
  /**
   * With `'strict'`, a replay must reach every journal entry before a new step runs. Otherwise the task diverges, and waits for code that
   * matches. With `'lenient'`, steps are matched by name, and new steps simply run. Default `'strict'`.
   */
  readonly replay?: 'strict' | 'lenient' | undefined;
  /**
   * Names of steps and waits that this code adds, removes or moves on purpose, such as `['audit', 'metric-*']`. A strict replay exempts
   * them from its check. `*` stands for any text. Default none.
   */
  readonly changed?: readonly string[] | undefined;
  /**
   * Default options for the steps. A step's own options override them one by one. They do not apply to nested steps, or to the steps of
   * `conclave/ai`. Default: a step is tried for an hour.
   */
  readonly steps?: StepDefaults | undefined;
}

/** A task made by `TaskType.task`. `submit` validates its payload, and its result is typed. */
export interface TypedTask<Result = unknown> extends TaskInput {
  readonly [definitionKey]: TaskType<unknown, unknown, unknown, Result>;
}

/** The function that a type's `handle` takes. */
type Run<Payload, Context, Result> = (
  task: RunningTask<Payload>,
  context: Context,
) => Result | Continuation | Promise<Result | Continuation>;

/** A task type, as returned by `defineTask`. */
export interface TaskType<
  PayloadInput = unknown,
  Payload = PayloadInput,
  ResultInput = unknown,
  Result = ResultInput,
  MessageInput = unknown,
  Message = MessageInput,
  Answers = unknown,
> {
  /** Name of the type. */
  readonly type: string;
  /** Schema of the payload, or null to accept any value. */
  readonly payload: StandardSchema<PayloadInput, Payload> | null;
  /** Schema of the result, or null to accept any value. */
  readonly result: StandardSchema<ResultInput, Result> | null;
  /** Schema of the messages, or null to accept any value. */
  readonly messages?: StandardSchema<MessageInput, Message> | null;
  /** Schemas of the replies, if the type has any. */
  readonly answers?: Answers;
  /** The version passed to `defineTask`. Default 1. */
  readonly version?: number;
  /** Absent in a type with `values: 'json'`. */
  readonly values?: 'exact';
  /** Builds a task for `submit` or `submitMany`. The payload is validated on submission. */
  task(payload: PayloadInput, options?: TaskOptions): TypedTask<Result>;
  /**
   * Builds a handler for the `tasks` option of `joinFleet`. A payload that does not match its schema fails a new task with
   * `INVALID`, without retries. A result that does not match fails the
   * attempt, which is retried like any other failure.
   */
  handle(
    run: Run<Payload, PlainTaskContext<PayloadInput>, ResultInput>,
    options?: HandleOptions,
  ): TaskHandler;
}

/** The types that the options of a workflow give it. An input is what a sender passes, and the other is the schema's output. */
export interface WorkflowTypes {
  readonly payloadInput: unknown;
  readonly payload: unknown;
  readonly resultInput: unknown;
  readonly result: unknown;
  readonly messageInput: unknown;
  readonly message: unknown;
  readonly answers: unknown;
  readonly values: ValuesOption;
  readonly index?: unknown;
}

/** What the handler of a workflow with an `index` has besides. */
export interface Indexing<Fields> {
  /**
   * In a workflow that has an `index`, changes indexed fields. They are stored with the run's next step, wait or result. Throws `INVALID`
   * for an unknown field, or inside a step.
   */
  readonly index: (fields: Partial<Fields>) => void;
}

type FieldsOf<Index> = unknown extends Index ? IndexFields : Index;

/** A type of workflows, as returned by `defineWorkflow`. */
export interface WorkflowType<Types extends WorkflowTypes = WorkflowTypes>
  extends
    TaskType<
      Types['payloadInput'],
      Types['payload'],
      Types['resultInput'],
      Types['result'],
      Types['messageInput'],
      Types['message'],
      Types['answers']
    >,
    IndexedType<FieldsOf<Types['index']>> {
  /** Like that of `TaskType`, with steps and waits. A payload that does not match makes a run that has begun diverge. */
  handle(
    run: Run<
      Types['payload'],
      StepFor<Types['values']> &
        TaskContext<Types['message'], Types['payloadInput'], Types['answers']> &
        (string extends keyof FieldsOf<Types['index']> ? unknown : Indexing<Types['index']>),
      Types['resultInput']
    >,
    options?: HandleOptions,
  ): TaskHandler;
}

/** The arguments of `submit` after the task type. The payload is optional only if the type accepts any value. */
export type PayloadOf<Input, Options = TaskOptions> = unknown extends Input
  ? [payload?: Input, options?: Options]
  : [payload: Input, options?: Options];

/** What `defineMachine` returns, whose named handles are of the type `Handle`. `session` is the client's `FleetSession`, which is not public. */
export interface NamingType<Handle> {
  readonly [definitionKey]: { instanceHandle(handle: NamedHandle, session: never): Handle };
}

/** What `defineActor` returns, whose handles are of the type `Handle`. */
export interface CallableType<Handle> {
  readonly [definitionKey]: { actorHandle(handle: NamedTaskHandle, session: never): Handle };
}
