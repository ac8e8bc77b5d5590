/** What stands in the way of a plain retry of a failed task, and which of its descendants can be retried with it. */
import type { ChildMessage } from '../workflows/workflow-state.ts';
import { failedCalleesOf, unreadFailuresOf, whyUnwanted } from '../workflows/failed-children.ts';
import { forgottenBy, isForgottenKey } from '../workflows/forgetting.ts';
import { lacksItsName } from '../workflows/names.ts';
import { CHILD_FAILED, type Blame, type Discards } from '../base/events.ts';
import { currentAttempt, type FleetState, type Task } from '../base/state.ts';
import { recordKinds, waitOf } from '../workflows/step-kinds.ts';
import { wasNotApproved } from '../base/not-approved.ts';

/** What to know before a failed task is retried. `allows` says which retries are accepted: `restart` is `from`, `fresh` or `only`. */
export interface RetryAdvice {
  readonly allows: 'any' | 'restart' | 'none';
  readonly text: string;
}

/** How many steps an error or a warning names. */
export const STEPS_LISTED = 50;

/** A bulk retry leaves out tasks that it cannot retry, and children whose result nobody would take. */
export function isRetriedInBulk(state: FleetState, task: Task): boolean {
  return obstacleOf(state, task) === null && whyUnwanted(state, task) === null;
}

/** Null if nothing speaks against a plain retry of this failed task. */
export function retryAdviceOf(state: FleetState, task: Task): RetryAdvice | null {
  const obstacle = obstacleOf(state, task);
  if (obstacle !== null) return obstacle;
  const warnings = [
    ...warningsOf(state, task, descendantsOf(state, task, {}).stuck),
    ...hintOfCaughtFailure(task),
  ];
  return warnings.length === 0 ? null : { allows: 'any', text: warnings.join('; ') };
}

/** A `catch` that throws an error of its own, without a `cause`, leaves no trace of the stored failure that has led to it. */
function hintOfCaughtFailure(task: Task): string[] {
  const { step, message } = blameOf(task) ?? {};
  if (currentAttempt(task)?.end !== 'failed' || (step ?? message) !== undefined) return [];
  const caught = [...(task.durable?.saved.values() ?? [])].findLast(
    ({ kind }) => kind === recordKinds.failure,
  );
  const name = caught?.journal?.of;
  return name === undefined
    ? []
    : [
        `a retry gets the stored failure of step ${name} again; if that has led to the error, retry with \`only\`, \`from\` or \`fresh\``,
      ];
}

export function blameOf(task: Task): Blame | undefined {
  return currentAttempt(task)?.blame;
}

/** What stands in the way of a plain retry. */
export function obstacleOf(state: FleetState, task: Task): RetryAdvice | null {
  const { id } = task.spec;
  // A retry would bypass the vote.
  if (wasNotApproved(task)) {
    const how = task.spec.options?.name === undefined ? '' : ', with `replaces`, since it keeps its name';
    const text = `task ${id} was not approved, or expired before it ran; submit it again to request a new approval${how}`;
    return { allows: 'none', text };
  }
  // A retry would run it beside the task that has the name or key. A source's refused message is checked again instead.
  if (task.attempt === 0 && task.error?.code === 'CONFLICT' && task.spec.source === undefined)
    return {
      allows: 'none',
      text: `task ${id} never started, because its name or idempotency key was in use; submit it again`,
    };
  if (task.status === 'failed' && lacksItsName(state, task))
    return {
      allows: 'none',
      text: `task ${id} no longer has its name, which went to another task; submit it again`,
    };
  if (task.status === 'failed' && task.durable?.cleanup !== undefined) {
    const text = `task ${id} has expired and cleaned up, which may have undone its steps; retry it with from or fresh`;
    return { allows: 'restart', text };
  }
  const { isStored, step } = blameOf(task) ?? {};
  if (isStored !== true) return null;
  const failure = step === undefined ? 'a stored failure' : `the stored failure of step ${step}`;
  const alone =
    task.error?.name === CHILD_FAILED
      ? ''
      : 'with `only` and that step to repeat nothing else, unless later steps have undone earlier ones; otherwise ';
  const text = `task ${id} was ended by ${failure}, which every replay throws again; retry it ${alone}with \`from\` and the name of a step, or with \`fresh\`; a dry run lists what those repeat`;
  return { allows: 'restart', text };
}

/** Whether the task failed with `ChildFailed`, or with another error that a `call` led to. */
export function blamesChildren(task: Task): boolean {
  const { step, message } = blameOf(task) ?? {};
  if (task.error?.name === CHILD_FAILED) return true;
  return message === undefined && waitOf(task.durable?.saved.get(step ?? '')?.kind) === 'children';
}

/** The child of this end, or why it cannot be retried in place. */
export function childToRetry(state: FleetState, { id }: ChildMessage): Task | { readonly why: string } {
  const child = state.tasks.get(id);
  const remedy = 'a retry of its parent with `skip` drops its end, and a `call` then submits it again';
  if (child === undefined) return { why: `task ${id} is no longer kept; ${remedy}` };
  if (child.status !== 'failed') return { why: `task ${id} is ${child.status}; ${remedy}` };
  const obstacle = obstacleOf(state, child);
  return obstacle === null ? child : { why: obstacle.text };
}

interface Descendants {
  /** Each comes before its parent. */
  readonly retried: Task[];
  /** Why the others cannot be retried. */
  readonly stuck: string[];
}

/** The descendants whose failures the task would meet again after this retry. */
export function descendantsOf(
  state: FleetState,
  task: Task,
  discards: Discards,
  found: Descendants = { retried: [], stuck: [] },
): Descendants {
  const { durable } = task;
  if (durable === undefined || task.status !== 'failed' || discards.fresh === true) return found;
  // The children of an actor's call go with it.
  if (durable.call !== undefined && discards.skip === true) return found;
  // The task failed on a message, and has yet to see what it makes of its children's failures.
  if (!blamesChildren(task) && durable.mailbox.get(blameOf(task)?.message ?? 0)?.kind === 'sent')
    return found;
  const forgotten = forgottenBy(durable.saved, discards);
  const dropped = new Set(discards.dropped);
  for (const end of unreadFailuresOf(state, task)) {
    if (dropped.has(end.number) || isForgottenKey(end.key, forgotten, durable.saved)) continue;
    const child = childToRetry(state, end);
    if ('spec' in child) descendantsOf(state, child, {}, found).retried.push(child);
    else found.stuck.push(child.why);
  }
  return found;
}

export function warningsOf(state: FleetState, task: Task, stuck: readonly string[]): string[] {
  const unwanted = task.status === 'failed' ? whyUnwanted(state, task) : null;
  const warnings = unwanted === null ? [] : [`the result of task ${task.spec.id} may go unused: ${unwanted}`];
  const [callee] = failedCalleesOf(state, task);
  if (callee !== undefined)
    warnings.push(
      `task ${callee} has failed, and keeps a request of task ${task.spec.id}; retry it first, and this task then gets the answer`,
    );
  const [first] = stuck;
  if (first === undefined) return warnings;
  const count = stuck.length === 1 ? 'a child' : `${stuck.length} children`;
  return [
    ...warnings,
    `${count} cannot be retried with task ${task.spec.id}, so it may fail again: ${first}`,
  ];
}
