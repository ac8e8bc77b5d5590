/**
 * From format 3 on, the delay is not part of the digest of an idempotency key: a client that plans a task for a fixed time computes
 * another delay on each submit. Keys that were stored in format 2 include the delay, and still match their repeats.
 */
import type { SubmitRequest, TaskRequest } from '../../domain/tasks/decide-tasks.ts';
import type { DecisionContext } from '../../domain/model/decision.ts';
import { idsIn } from '../../domain/model/id-runs.ts';
import { liveKey } from '../../domain/keys/key-lifetimes.ts';
import type { FleetState, Remembered } from '../../domain/model/state.ts';
import { digestOfBatch, digestOfTask } from './submission.ts';

/** `request` has the digests of format 2. Returns it with those under which it is to be compared and stored. */
export function withoutDelayDigests(context: DecisionContext, request: SubmitRequest): SubmitRequest {
  if (context.state.format < 3) return request;
  const hasKeys = request.tasks.some(({ idempotencyKey }) => idempotencyKey !== null);
  const tasks = hasKeys ? request.tasks.map((task) => withOwnDigest(context, task)) : request.tasks;
  if (request.isIdempotency !== true) return hasKeys ? { ...request, tasks } : request;
  return { ...request, tasks, digest: digestFor(context, request, digestOfBatch) };
}

function withOwnDigest(context: DecisionContext, task: TaskRequest): TaskRequest {
  const { idempotencyKey: key, digest } = task;
  if (key === null) return task;
  return {
    ...task,
    digest: digestFor(context, { key, digest, tasks: [task] }, ([one = task]) => digestOfTask(one)),
  };
}

function digestFor(
  { state, at }: DecisionContext,
  { key, digest, tasks }: SubmitRequest,
  digestOf: (tasks: readonly TaskRequest[]) => string,
): string {
  const withDelays = (delays: readonly (number | null)[]): string => {
    const delayed = tasks.map((task, i) => ({ ...task, delayMs: delays[i] ?? null }));
    return delayed.every(({ delayMs }, i) => delayMs === tasks[i]?.delayMs) ? digest : digestOf(delayed);
  };
  const known = liveKey(state, key, at);
  if (known?.digest === digest) return digest;
  const undelayed = withDelays([]);
  if (known === undefined || known.digest === undelayed) return undelayed;
  return withDelays(storedDelays(state, known));
}

/** The delays with which the tasks of a key were submitted, as far as they are still kept. */
function storedDelays(state: FleetState, { tasks }: Remembered): (number | null)[] {
  return idsIn(tasks).map((id) => {
    const task = state.tasks.get(id);
    const notBefore = task?.spec.notBefore ?? null;
    return task === undefined || notBefore === null ? null : Math.round(notBefore - task.submittedAt);
  });
}
