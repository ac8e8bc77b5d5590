/** The first argument of a handler. */
import type { Tick } from '../../../domain/base/request-fields.ts';
import { FIRST_VERSION } from '../../../domain/versions/versions.ts';
import type { Assignment } from '../../../wire/messages/work.ts';
import { receivedValue } from '../../../wire/encoding/json-text.ts';
import { marksAfter } from '../../../wire/encoding/marked-text.ts';
import type { PackedValue } from '../../../values/codec.ts';
import { carriedIn, type Carried } from '../../../domain/base/carried.ts';
import type { Submitter } from '../../../domain/base/submitter.ts';

/**
 * The task that a handler receives. A task runs at least once, and two of its attempts can overlap. Deduplicate side effects by `id`,
 * which every attempt shares, or fence writes with `attemptToken`.
 */
export interface RunningTask<Payload = unknown> {
  /** Id of the task, the same in each attempt. */
  readonly id: string;
  /** Type of the task. */
  readonly type: string;
  /** Number of the attempt, from 1. */
  readonly attempt: number;
  /** Grows with every leader. Attempts under one leader share it, so it does not fence off an earlier attempt. */
  readonly fencingToken: number;
  /**
   * A fencing token that grows with each attempt, even across a restore. To shut out stale attempts, have your resource refuse any token
   * below the highest that it has seen. Store it in 64 bits.
   */
  readonly attemptToken: number;
  /** The payload. If the type has a schema, the schema's output. */
  readonly payload: Payload;
  /** The target given at submission, such as an address or a path. */
  readonly target: string | null;
  /** Tasks with a higher priority run first. */
  readonly priority: number;
  /** The submitter's trace context in W3C Trace Context format, or null. */
  readonly traceparent: string | null;
  /** The W3C `tracestate` that accompanies `traceparent`, if there is one. */
  readonly tracestate?: string;
  /** Set if a schedule submitted the task. `tick.at` is the planned time, the same in each attempt. */
  readonly tick?: Tick;
  /**
   * Who submitted the task. A task that another task or call has started inherits the submitter. Absent for a schedule's task, and for an
   * anonymous request.
   */
  readonly submitter?: Submitter;
  /** The task's name, if it has one. */
  readonly name?: string;
  /** Id of the task that submitted this one as its child, if any. */
  readonly parent?: string;
  /** Set if the task was submitted with `daemon`. */
  readonly isDaemon?: true;
  /** The task's group, if it has one. */
  readonly group?: string;
  /**
   * The version of the type that first ran this task. It is the same in every later attempt, so `if (startVersion >= 2)` guards a step
   * that version 2 added.
   */
  readonly startVersion: number;
  /**
   * The context that was propagated with the task, such as a tenant and trace headers. It is the same in each attempt, and may be empty.
   */
  readonly carried: Carried;
}

export function assignedTaskOf(assignment: Assignment): RunningTask {
  const {
    id,
    attempt,
    type,
    fencingToken,
    attemptToken,
    tokenOffset = 0,
    target,
    priority,
    traceparent = null,
    startVersion = FIRST_VERSION,
  } = assignment;
  const payload = receivedValue(assignment.payload);
  const task = {
    id,
    type,
    attempt,
    fencingToken: fencingToken + tokenOffset,
    attemptToken: attemptToken + tokenOffset,
    payload,
    target,
    priority,
    traceparent,
    startVersion,
    carried: carriedIn(assignment),
  };
  if (assignment.tracestate !== undefined) Object.assign(task, { tracestate: assignment.tracestate });
  if (assignment.tick !== undefined) Object.assign(task, { tick: assignment.tick });
  if (assignment.submitter !== undefined) Object.assign(task, { submitter: assignment.submitter });
  if (assignment.name !== undefined) Object.assign(task, { name: assignment.name });
  if (assignment.isDaemon === true) Object.assign(task, { isDaemon: true });
  if (assignment.group !== undefined) Object.assign(task, { group: assignment.group });
  if (assignment.parent !== undefined) Object.assign(task, { parent: assignment.parent });
  if (assignment.failure !== undefined) Object.assign(task, { failure: assignment.failure });
  return task;
}

export function attemptNumbersOf({
  attempt,
  fencingToken,
  attemptToken,
  tokenOffset = 0,
}: Assignment): Pick<RunningTask, 'attempt' | 'attemptToken' | 'fencingToken'> {
  return { attempt, fencingToken: fencingToken + tokenOffset, attemptToken: attemptToken + tokenOffset };
}

/** The task's payload with its marks, or undefined if it has none. */
export function markedPayloadOf(assignment: Assignment, { payload }: RunningTask): PackedValue | undefined {
  const marks = marksAfter(assignment.payload);
  return marks === undefined ? undefined : { json: payload, marks };
}
