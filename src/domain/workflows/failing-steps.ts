/**
 * The steps of an open task that have failed, and are being tried again. A step with `retries` has a record of its tries. One that
 * fails its attempt has none, and is named by the attempts instead.
 *
 * A cold task keeps the first result of `pausedStepsOf`, so a change to that function needs a new ledger format.
 */
import { given } from '../base/fields.ts';
import type { Task } from '../base/state.ts';
import type { TaskError } from '../base/task-error.ts';
import { failureName, nextTryIn, recordKinds } from './step-kinds.ts';
import { hasUnlistedWaits, listedNamesOf } from './stored-waits.ts';
import type { DurableValue, WorkflowState } from './workflow-state.ts';
import type { TryErrorDetails, FailingStep } from './workflows-model.ts';

/** The one that began first is in front. Of a cold task, only that one is known. */
export function failingStepsOf(task: Task): FailingStep[] {
  if (task.endedAt !== null) return [];
  const steps = task.cold?.failing === undefined ? pausedStepsOf(task) : [task.cold.failing];
  const blamed = blamedStepOf(task);
  if (blamed === undefined) return steps;
  // A step that has used up its own retries goes on with those of its task.
  const since = Math.min(blamed.since, steps.find(({ step }) => step === blamed.step)?.since ?? Infinity);
  return [...steps.filter(({ step }) => step !== blamed.step), { ...blamed, since }].sort(byFirstTry);
}

/** Work that fails and is tried again. `step` is null for the handler of a task. */
export interface FailingWork extends Pick<FailingStep, 'since' | 'failedAt'> {
  readonly step: string | null;
  readonly error: TaskError;
}

/** Like `failingStepsOf`, with the handler of a patient task. */
export function failingWorkOf(task: Task): FailingWork[] {
  const steps = failingStepsOf(task).map(({ step, since, failedAt, error: message, ...details }) => ({
    step,
    since,
    failedAt,
    error: { message, ...details },
  }));
  if (task.usedTries === undefined || task.endedAt !== null) return steps;
  const { error, endedAt } =
    task.attempts.findLast(({ end }) => end === 'failed' || end === 'timedOut') ?? {};
  const { since } = task.usedTries;
  return [...steps, { step: null, since, error: error ?? { message: '' }, failedAt: endedAt ?? since }];
}

/** The error with which the task has failed or, while it is open, those of its work that is being tried again. */
export function currentErrorsOf(task: Task): TaskError[] {
  if (task.error !== null) return [task.error];
  return (task.durable ?? task.usedTries) === undefined ? [] : failingWorkOf(task).map(({ error }) => error);
}

function detailsOf({ name, code, causes }: TryErrorDetails): TryErrorDetails {
  return given({ name, code, causes });
}

const byFirstTry = (a: FailingStep, b: FailingStep): number => a.since - b.since;

/** The steps that have paused after an error, and have not ended since. */
export function pausedStepsOf({ durable, status, generation = 0 }: Task): FailingStep[] {
  const steps: FailingStep[] = [];
  if (durable === undefined) return steps;
  let isAwaited: ((record: DurableValue) => boolean) | undefined;
  for (const record of durable.saved.values()) {
    if (record.kind !== recordKinds.try) continue;
    const { name: step, journal } = record;
    const [since, last] = [journal?.startedAt, journal?.errors?.at(-1)];
    // A record inherits the errors of an earlier use of its name.
    if (since === undefined || last === undefined || last.at < since) continue;
    if (!isOfGeneration(record, generation) || hasEnded(durable, step, last.at)) continue;
    if (journal?.of !== undefined && hasEnded(durable, journal.of, last.at)) continue;
    // The record stays if a deployment has removed its step.
    if (status === 'suspended' && !(isAwaited ??= awaitedTriesOf(durable))(record)) continue;
    steps.push({ step, since, error: last.message, failedAt: last.at, ...detailsOf(last) });
  }
  return steps.sort(byFirstTry);
}

/** Tests whether a suspended task waits for the next try of a record. Of an unlisted step, it does if it wakes in time for that. */
function awaitedTriesOf(durable: WorkflowState): (record: DurableValue) => boolean {
  const listed = new Set(listedNamesOf(durable));
  const wakeAt = hasUnlistedWaits(durable) ? durable.wake?.at : undefined;
  return ({ name, value }) => listed.has(name) || (wakeAt !== undefined && wakeAt <= nextTryIn(value));
}

/** A step with `atMostOnce` that has begun, and has no outcome. */
export function runningOnlyTryOf({ durable }: Task): string | undefined {
  return durable?.saved.values().find(({ name, kind, value, at }) => {
    if (kind !== recordKinds.try || typeof value !== 'string') return false;
    return (
      value.includes('"isOnce":true') && value.includes('"isRunning":true') && !hasEnded(durable, name, at)
    );
  })?.name;
}

/** A repair begins the tries afresh, but may leave their record. A quote within a JSON string is escaped, so an error cannot match. */
function isOfGeneration({ value }: DurableValue, generation: number): boolean {
  const recorded = typeof value === 'string' ? /"generation":(\d+)/.exec(value)?.[1] : undefined;
  return recorded === undefined || Number(recorded) === generation;
}

/** Whether the step has a result, or a failure that the handler has gone on from since `failedAt`. */
function hasEnded({ saved }: WorkflowState, step: string, failedAt: number): boolean {
  const record = saved.get(step);
  if (record?.kind === 'step') return true;
  let failure: DurableValue | undefined;
  for (let use = 1; saved.has(failureName(step, use)); use += 1) failure = saved.get(failureName(step, use));
  if (failure === undefined) return false;
  // The records of one use have the same beginning.
  const began = record?.journal?.startedAt;
  return began === undefined ? failure.at >= failedAt : (failure.journal?.startedAt ?? Infinity) >= began;
}

/** An attempt does not record when its step began, so the time counts from the first failure. Progress and a manual retry reset `failures`. */
function blamedStepOf({ attempts, failures }: Task): FailingStep | undefined {
  if (failures === 0) return undefined;
  const failed = attempts.filter(({ end }) => end === 'failed').slice(-failures);
  const last = failed.at(-1);
  const step = last?.blame?.step;
  if (step === undefined || last === undefined || last.error === null || last.endedAt === null)
    return undefined;
  const first = failed[failed.findLastIndex(({ blame }) => blame?.step !== step) + 1];
  const since = first?.endedAt ?? last.endedAt;
  return { step, since, error: last.error.message, failedAt: last.endedAt, ...detailsOf(last.error) };
}
