/** The option `onFailure`: a workflow that the leader submits when a task has failed for good. */
import type { TaskId } from './ids.ts';
import type { TaskError } from './task-error.ts';

/** The type of a hook's tasks is that of the failed tasks with this ending. */
export const HOOK_SUFFIX = ':failed';

export interface FailureHook {
  /** The type whose failures it follows. */
  readonly type: string;
  /** The type of its own tasks. */
  readonly hookType: string;
}

/** What a hook's task knows of the task that has failed. Its own payload is a copy of that task's. */
export interface HookedFailure {
  readonly id: TaskId;
  readonly type: string;
  readonly error: TaskError;
  readonly name?: string;
  readonly parent?: TaskId;
  /** The version that the task was submitted for, if it named one. */
  readonly payloadVersion?: number;
  /** The marks of a machine's input. */
  readonly inputMarks?: string;
  /** The value stream has lost the payload, and the hook has null instead. */
  readonly isPayloadLost?: true;
}
