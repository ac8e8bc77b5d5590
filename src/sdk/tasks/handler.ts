/** A handler as users write it. */
import type { AttemptContext, Tagging } from '../../runtime/agent/attempts/handler-context.ts';
import type { AssignedTask, RunningTask } from '../../runtime/agent/attempts/running-task.ts';
import type {
  ExactFunctions,
  StepFunctions,
  WorkflowFunctions,
  RequestFunctions,
  StableValues,
  WaitOptions,
} from '../steps/steps.ts';

/**
 * The basic part of a handler's second argument. For `start`, `send` and `continueAsNew`, use `WorkflowContext`. `TaskContext` has
 * everything that an agent passes.
 */
export interface HandlerContext extends AttemptContext, StepFunctions {}

export type Handler = (task: RunningTask, context: HandlerContext) => unknown;

/** The second argument with all functions of workflows, which a `HandlerContext` built by hand need not have. */
export interface WorkflowContext<Message = unknown, Payload = unknown>
  extends AttemptContext, WorkflowFunctions<Message, Payload> {}

/** A handler that uses `start`, `send`, `continueAsNew`, `startVersion`, or a step's `signal`. Every `Handler` is one. */
export type WorkflowHandler = (task: AssignedTask, context: WorkflowContext) => unknown;

/** The second argument as an agent passes it. Later releases may add members, so a test builds it with `fakeContext`. */
export interface TaskContext<Message = unknown, Payload = unknown, Answers = unknown>
  extends WorkflowContext<Message, Payload>, RequestFunctions<Message, Answers>, StableValues, Tagging {
  /** Like that of `StepFunctions`, for this many milliseconds or until this date. */
  readonly sleep: (name: string, time: number | Date, options?: WaitOptions) => Promise<void>;
}

/** The second argument in a type with `values: 'exact'`. */
export type ExactContext<
  Message = unknown,
  Payload = unknown,
  Answers = unknown,
  KeepsTemporal = false,
> = ExactFunctions<KeepsTemporal> & TaskContext<Message, Payload, Answers>;

/** Whatever an agent can call. Every `WorkflowHandler` is one. */
export type AnyHandler = (task: AssignedTask, context: TaskContext) => unknown;
