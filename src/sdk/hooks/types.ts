/** The public types of `around` and `onLog`. */
import type { Carried } from '../../domain/base/carried.ts';
import type { RunningTask } from '../../runtime/agent/attempts/running-task.ts';

/** What a hook of `around` surrounds. */
export interface Work {
  /** An attempt of a task, a run of an actor's method, or a try of a step. */
  readonly kind: 'attempt' | 'call' | 'step';
  /** The task's type, the method, or the step. */
  readonly name: string;
  /** The number of the attempt, or of the step's try, from 1. For an actor's call, it grows only after a crash. */
  readonly try: number;
  /** The task, with its payload as JSON, before any schema. */
  readonly task: RunningTask;
  /** The context that was propagated with the task, or with the actor's call. The same as `task.carried`. */
  readonly carried: Carried;
}

/** How the work has ended on this agent. */
export interface WorkOutcome {
  /** `failed` work may be retried. `suspended` work continues later. `stopped` work was cancelled, or taken from this agent. */
  readonly status: 'completed' | 'failed' | 'suspended' | 'stopped';
  /** What `failed` work has thrown, or why work was `stopped`, if that is known. */
  readonly error?: unknown;
}

/**
 * A hook must call `run` synchronously, in the async context that the work should have. `run` never rejects, and the hook's result is
 * ignored.
 */
export type AroundHook = (work: Work, run: () => Promise<WorkOutcome>) => unknown;

/** A line that a handler, method or machine has logged. */
export interface TaskLogLine extends Pick<Work, 'task' | 'carried'> {
  /** The first argument of `log`. */
  readonly text: string;
  /** The second argument of `log`, as JSON. */
  readonly fields?: Readonly<Record<string, unknown>>;
  /** The step that has logged it, if any. */
  readonly step?: string;
}

export type LogHook = (line: TaskLogLine) => unknown;
