/** What stands in the way of a plain retry of a failed task, and which of its descendants can be retried with it. */
import type { ChildMessage } from '../workflows/workflow-state.ts';
import {
  failedCalleesOf,
  hasFailedCleanup,
  mayHaveUndone,
  unreadFailuresOf,
  whyUnwanted,
} from '../workflows/failed-children.ts';
import { forgottenBy, isForgottenKey } from '../workflows/forgetting.ts';
import { lacksItsName } from '../workflows/names.ts';
import { CHILD_FAILED, type Blame, type Discards } from '../base/events.ts';
import { currentAttempt, type FleetState, type Proposal, type Task } from '../base/state.ts';
import { redeliveryWarningsOf, whyUndeliverable } from './refused-messages.ts';
import { reopenableVotesOf } from '../votes/ask-again.ts';
import { recordKinds, waitOf } from '../workflows/step-kinds.ts';
import { reopenableVoteOf, wasNotApproved, wasVotedDown } from '../base/not-approved.ts';
import { hasPendingUndos } from '../workflows/undos.ts';
import { undoneText } from './undo-repairs.ts';

/** What to know before a failed task is retried. `allows` says which retries are accepted: `restart` is `from`, `fresh` or `only`. */
export interface RetryAdvice {
  readonly allows: 'any' | 'restart' | 'none';
  readonly text: string;
  /** A retry with `askAgain` would open a new vote for the task, or for a descendant that is retried with it. */
  readonly canAskAgain?: true;
}

export interface AskAgain {
  /** A task whose vote expired without a rejecting ballot is retried too, and waits for a new vote. */
  readonly askAgain?: boolean | undefined;
}

/** How many steps an error or a warning names. */
export const STEPS_LISTED = 50;

/** A bulk retry leaves out tasks that it cannot retry, and children whose result nobody would take. */
export function isRetriedInBulk(state: FleetState, task: Task, how: AskAgain): boolean {
  return obstacleOf(state, task, how) === null && whyUnwanted(state, task) === null;
}

/** The expired votes, of the task and its descendants, that a retry with `askAgain` and no other option would open again. */
export function votesToAskAgain(state: FleetState, task: Task): Proposal[] {
  const how = { askAgain: true };
  if (state.counts.proposals.expired === 0 || obstacleOf(state, task, how) !== null) return [];
  return reopenableVotesOf(state, [task, ...descendantsOf(state, task, how).retried]);
}

/** Null if nothing speaks against a plain retry of this failed task. */
export function retryAdviceOf(state: FleetState, task: Task): RetryAdvice | null {
  const advice = plainAdviceOf(state, task);
  return advice !== null && votesToAskAgain(state, task).length > 0
    ? { ...advice, canAskAgain: true }
    : advice;
}

function plainAdviceOf(state: FleetState, task: Task): RetryAdvice | null {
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

/** What stands in the way of a retry that discards nothing. */
export function obstacleOf(state: FleetState, task: Task, { askAgain }: AskAgain = {}): RetryAdvice | null {
  if (task.reduced !== undefined)
    return {
      allows: 'none',
      text: `a limit has dropped the payload and steps of task ${task.spec.id}; submit it again, with \`replaces\`, since it keeps its name`,
    };
  if (!wasNotApproved(task)) return obstacleBesideVote(state, task);
  const { id, options } = task.spec;
  // From here on, a retry without a new vote would bypass the approval.
  if (reopenableVoteOf(state, task) !== undefined) {
    const text = `the vote on task ${id} expired; retry it with \`askAgain\` (\`--ask-again\`) to open a new vote`;
    const other = obstacleBesideVote(state, task);
    return askAgain === true || other?.allows === 'none' ? other : { allows: 'none', text };
  }
  const why = wasVotedDown(state, task)
    ? 'was not approved, and a vote with a rejection is not asked again'
    : 'was not approved, or expired before it ran';
  const how = options?.name === undefined ? '' : ', with `replaces`, since it keeps its name';
  return { allows: 'none', text: `task ${id} ${why}; submit it again to request a new approval${how}` };
}

function obstacleBesideVote(state: FleetState, task: Task): RetryAdvice | null {
  const { id } = task.spec;
  if (task.spec.refused !== undefined) {
    const text = whyUndeliverable(state, task);
    return text === null ? null : { allows: 'none', text };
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
  if (task.durable?.isUndone === true) return { allows: 'restart', text: undoneText(task) };
  if (task.status === 'failed' && hasPendingUndos(task) && hasFailedCleanup(task)) return null;
  if (task.status === 'failed' && mayHaveUndone(task)) {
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
export function childToRetry(
  state: FleetState,
  { id }: ChildMessage,
  how: AskAgain,
): Task | { readonly why: string } {
  const child = state.tasks.get(id);
  const remedy = 'a retry of its parent with `skip` drops its end, and a `call` then submits it again';
  if (child === undefined) return { why: `task ${id} is no longer kept; ${remedy}` };
  if (child.status !== 'failed') return { why: `task ${id} is ${child.status}; ${remedy}` };
  const obstacle = obstacleOf(state, child, how);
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
  discards: Discards & AskAgain,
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
    const child = childToRetry(state, end, discards);
    if ('spec' in child)
      descendantsOf(state, child, { askAgain: discards.askAgain }, found).retried.push(child);
    else found.stuck.push(child.why);
  }
  return found;
}

export function warningsOf(state: FleetState, task: Task, stuck: readonly string[]): string[] {
  const unwanted = task.status === 'failed' ? whyUnwanted(state, task) : null;
  const warnings = unwanted === null ? [] : [`the result of task ${task.spec.id} may go unused: ${unwanted}`];
  warnings.push(...redeliveryWarningsOf(task));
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
