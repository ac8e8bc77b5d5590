/** Decides a manual retry. It repeats no completed work unless asked to, so failed children are retried in place with their parent. */
import { namesAndRest } from '../../lib/name-list.ts';
import type { ChildMessage, DurableValue } from '../workflows/workflow-state.ts';
import { isOutdated, unreadFailuresOf, whyUnwanted } from '../workflows/failed-children.ts';
import { forgottenBy, isForgottenKey, latestFailureOf, stepNamesOf } from '../workflows/forgetting.ts';
import { lacksItsName } from '../workflows/names.ts';
import { overdueSleeps, rivalWaits } from '../workflows/rival-waits.ts';
import { obstacleTo, reachableFormat, requireFormat } from '../formats/format.ts';
import { overlapWarningsOf } from '../workflows/retry-overlap.ts';
import { accepted, refused, type DecisionContext, type Refusal, type Verdict } from '../base/decision.ts';
import { formatFor } from '../base/format-table.ts';
import { invalid } from '../base/errors.ts';
import { CHILD_FAILED, type Blame, type Discards } from '../base/events.ts';
import type { TaskId } from '../base/ids.ts';
import { currentAttempt, type FleetState, type Task } from '../base/state.ts';
import { failedBeforeStart } from './late-starts.ts';
import { noTask } from './missing-task.ts';
import { isStepKind, recordKinds, waitOf } from '../workflows/step-kinds.ts';
import { given } from '../base/fields.ts';
import { needsRead } from '../base/stored-value.ts';

export type RetryRequest = Omit<Discards, 'dropped'>;

/** What to know before a failed task is retried. `allows` says which retries are accepted: `restart` is `from`, `fresh` or `only`. */
export interface RetryAdvice {
  readonly allows: 'any' | 'restart' | 'none';
  readonly text: string;
}

/** How many steps an error names. */
const STEPS_LISTED = 50;

/** The task gets a fresh retry budget. Returns warnings. */
export function decideRetry(
  context: DecisionContext,
  id: TaskId,
  request: RetryRequest = {},
): Verdict<readonly string[]> {
  const { state } = context;
  const task = state.tasks.get(id);
  if (task === undefined) return refused('NOT_FOUND', noTask(id, state));
  const { from, only, fresh = false, skip = false } = request;
  // An operator who retries a parent and then its child has asked for nothing else.
  if (isRetriedWithParent(task) && (from ?? only) === undefined && !fresh && !skip)
    return accepted([`task ${id} has already been retried with its parent, and is ${task.status}`]);
  const refusal =
    refusalOfRetry(state, task, request) ??
    (only === undefined ? null : requireFormat(context, formatFor.singleRepairs, 'a retry of only one step'));
  if (refusal !== null) return refusal;
  // If the format cannot be raised, the bound stays, and the task expires again with an error that says why.
  if (failedBeforeStart(state, task))
    requireFormat(context, formatFor.retriedTicks, 'retrying a tick past its lateMs');
  if (fresh || from !== undefined || task.durable !== undefined || task.spec.parent !== undefined) {
    const obstacle = requireFormat(context, formatFor.repairs, 'a retry from a step');
    if (obstacle !== null) return from === undefined ? retryInOlderFormat(context, task, request) : obstacle;
  }
  const { discards, retried, warnings } = effectsOf(state, task, request);
  const around = effectsAroundMessages(context, task, discards);
  if (around.restarted.length > 0) requireFormat(context, formatFor.messageRepairs, 'this repair');
  // The deepest go first. If the leader is lost between two entries, the task has not changed, and the request can be repeated.
  for (const child of retried) {
    context.emit({ type: 'task.retried', id: child.spec.id, ...context.asked, isWithParent: true });
    context.mayBreak?.();
  }
  context.emit({ type: 'task.retried', id, ...context.asked, ...discards });
  return accepted([...warnings, ...around.warnings]);
}

function effectsOf(
  state: FleetState,
  task: Task,
  { from, only, fresh = false, skip = false }: RetryRequest,
): { readonly discards: Discards; readonly retried: readonly Task[]; readonly warnings: readonly string[] } {
  const discards: Discards = {
    ...(fresh && { fresh }),
    ...given({ from, only }),
    ...(skip && task.durable !== undefined && { skip, dropped: skippedOf(state, task) }),
  };
  const { retried, stuck } = descendantsOf(state, task, discards);
  const warnings = [...warningsOf(state, task, stuck), ...overlapWarningsOf(state, task, discards)];
  if (discards.dropped?.length === 0 && retried.length === 0)
    warnings.push(`no message made task ${task.spec.id} fail, so none was dropped`);
  const later = only === undefined ? [] : begunAfterFailure(task, only);
  if (later.length > 0)
    warnings.push(
      `what began after the failure stays done, even if it has undone earlier steps: ${namesAndRest(later, later.length, STEPS_LISTED)}`,
    );
  return { discards, retried, warnings };
}

/** The sleeps that a retry starts again so that a restored message still wins, and warnings about dropped and restored messages. */
function effectsAroundMessages(
  context: DecisionContext,
  task: Task,
  discards: Discards,
): {
  readonly restarted: readonly string[];
  readonly warnings: readonly string[];
} {
  if (discards.from === undefined || task.durable === undefined)
    return { restarted: [], warnings: keyWarningsOf(task, discards) };
  const hasFormat = reachableFormat(context) >= formatFor.messageRepairs;
  const { saved } = task.durable;
  const forgotten = forgottenBy(saved, discards);
  const restarted = hasFormat ? overdueSleeps(saved, forgotten, context.at) : [];
  const kept = rivalWaits(saved, new Set([...forgotten, ...restarted])).map(({ name }) => name);
  const warning = (text: string, names: readonly string[]): string[] =>
    names.length === 0 ? [] : [`${text}: ${namesAndRest(names, names.length, STEPS_LISTED)}`];
  const warnings = [
    ...warning(
      'these overdue sleeps start again, but one until a date ends at once and may beat a restored message',
      restarted,
    ),
    ...warning('these earlier waits go on, and in a race with a forgotten wait they may now end first', kept),
  ];
  return { restarted, warnings };
}

/** The next message may correct the dropped one, or be another job. Only the operator knows which, so `skip` renews no key. */
function keyWarningsOf(task: Task, { dropped = [], fresh }: Discards): string[] {
  const { step, message } = currentAttempt(task)?.blame ?? {};
  // Each call of an actor has keys of its own.
  const isActor = (task.durable?.call ?? task.durable?.isActor) !== undefined;
  if (step === undefined || message === undefined || !dropped.includes(message) || fresh === true || isActor)
    return [];
  return [
    `step ${step} keeps its key, so if it has had an effect for the dropped message, a service may ignore it for the next; skip together with from or fresh renews the keys`,
  ];
}

function begunAfterFailure({ durable }: Task, step: string): string[] {
  if (durable === undefined) return [];
  const order = latestFailureOf(durable.saved, step)?.journal?.order ?? Infinity;
  return [...durable.saved.values()]
    .filter(({ kind, journal }) => isStepKind(kind) && (journal?.after ?? 0) >= order)
    .map(({ name }) => name);
}

/** What a retry would do. */
export interface RetryPlan {
  /** The saved steps and waits that it would forget, and so repeat. At most the first 100. */
  readonly repeats: readonly string[];
  /** How many there are in all. */
  readonly total: number;
  /** How many failed descendants it would retry in place. */
  readonly descendants: number;
  readonly warnings: readonly string[];
}

const REPEATS_LISTED = 100;

/** The dry run of `decideRetry`. It emits nothing, and so does not raise the format either. */
export function planOfRetry(context: DecisionContext, id: TaskId, request: RetryRequest): Verdict<RetryPlan> {
  const { state } = context;
  const task = state.tasks.get(id);
  if (task === undefined) return refused('NOT_FOUND', noTask(id, state));
  const refusal = refusalOfRetry(state, task, request);
  if (refusal !== null) return refusal;
  const format = request.only === undefined ? formatFor.repairs : formatFor.singleRepairs;
  const obstacle =
    (request.only ?? request.from) !== undefined && state.format < format
      ? obstacleTo(context, format)
      : null;
  if (obstacle !== null) return refused('CONFLICT', `this retry needs ledger format ${format}: ${obstacle}`);
  const { discards, retried, warnings } = effectsOf(state, task, request);
  const saved = task.durable?.saved ?? new Map<string, DurableValue>();
  const forgotten = discards.fresh === true ? saved : forgottenBy(saved, discards);
  const around = effectsAroundMessages(context, task, discards);
  const repeats = [
    ...around.restarted,
    ...stepNamesOf(
      new Map([...saved].filter(([name, { kind }]) => forgotten.has(name) && kind !== undefined)),
    ),
  ];
  return accepted({
    repeats: repeats.slice(0, REPEATS_LISTED),
    total: repeats.length,
    descendants: retried.length,
    warnings: [...warnings, ...around.warnings],
  });
}

/** What must come back from the value stream before this retry: the core, or the saved values that become unread messages again. */
export function lackedByRetry(
  task: Task,
  { from, only, fresh, skip }: RetryRequest,
): 'core' | DurableValue[] | null {
  const { status, segments, durable, cold } = task;
  const isRestart = (from ?? only) !== undefined || fresh === true || skip === true;
  if (segments === undefined || !isRestart || (status !== 'failed' && status !== 'suspended')) return null;
  if (cold !== undefined) return 'core';
  if (durable === undefined) return null;
  const dropped = skip === true ? [blameOf(task)?.message ?? 0] : [];
  const forgotten =
    fresh === true ? durable.saved : forgottenBy(durable.saved, { ...given({ from }), dropped });
  const lacked = [...durable.saved.values()].filter(
    ({ name, value, journal }) => needsRead(value) && journal?.message !== undefined && forgotten.has(name),
  );
  return lacked.length === 0 ? null : lacked;
}

/** A bulk retry leaves out tasks that it cannot retry, and children whose result nobody would take. */
export function isRetriedInBulk(state: FleetState, task: Task): boolean {
  return obstacleOf(state, task) === null && whyUnwanted(state, task) === null;
}

/** Null if nothing speaks against a plain retry of this failed task. */
export function retryAdviceOf(state: FleetState, task: Task): RetryAdvice | null {
  const obstacle = obstacleOf(state, task);
  if (obstacle !== null) return obstacle;
  const warnings = warningsOf(state, task, descendantsOf(state, task, {}).stuck);
  return warnings.length === 0 ? null : { allows: 'any', text: warnings.join('; ') };
}

function isRetriedWithParent({ isRetriedWithParent: isSet, status }: Task): boolean {
  return isSet === true && status !== 'failed' && status !== 'cancelling' && status !== 'cancelled';
}

function blameOf(task: Task): Blame | undefined {
  return currentAttempt(task)?.blame;
}

/** What stands in the way of a plain retry. */
function obstacleOf(state: FleetState, task: Task): RetryAdvice | null {
  const { id } = task.spec;
  // A retry would bypass the vote.
  if (wasNotApproved(task)) {
    const text = `task ${id} was not approved, or expired before it ran; submit it again to request a new approval`;
    return { allows: 'none', text };
  }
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

function refusalOfRetry(state: FleetState, task: Task, request: RetryRequest): Refusal | null {
  const { status, spec } = task;
  const { from, only, fresh, skip } = request;
  if (lackedByRetry(task, request) !== null)
    return refused('LIMIT_REACHED', `task ${spec.id} has just moved to the value stream; retry later`);
  if (only !== undefined && (from !== undefined || fresh === true || skip === true))
    return wrongField('only', 'must not be given with from, fresh or skip');
  if (from !== undefined && fresh === true) return wrongField('from', 'must not be given with fresh');
  if (fresh === true && task.durable?.isActor === true)
    return wrongField(
      'fresh',
      'would discard the state of this actor; use from to repeat steps of its call, or skip to drop that call',
    );
  if (status !== 'failed' && (status !== 'suspended' || from === undefined || skip === true))
    return refused(
      'CONFLICT',
      `task ${spec.id} is ${status}; only a failed one can be retried${status === 'suspended' ? ', or a suspended one with `from` alone' : ''}`,
    );
  const obstacle = obstacleOf(state, task);
  const isRestart = from !== undefined || fresh === true;
  const dropsCause =
    (only !== undefined || (skip === true && (task.durable?.call ?? blameOf(task)?.message) !== undefined)) &&
    task.durable?.cleanup === undefined;
  if (obstacle !== null && (obstacle.allows === 'none' || !(isRestart || dropsCause)))
    return refused('CONFLICT', obstacle.text);
  if (only !== undefined) return refusalOfOnly(task, only);
  if (from !== undefined) return refusalOfStep(task, from);
  return skip === true && !isRestart ? refusalOfSkip(state, task) : null;
}

function refusalOfStep(task: Task, from: string): Refusal | null {
  const names = task.durable === undefined ? new Set<string>() : stepNamesOf(task.durable.saved);
  const { step } = blameOf(task) ?? {};
  if (step !== undefined) names.add(step);
  // Views list a stored failure as a step of its own.
  if (names.has(from) || task.durable?.saved.get(from)?.kind === 'failure') return null;
  const known =
    names.size === 0 ? 'it has none' : `its steps are ${namesAndRest([...names], names.size, STEPS_LISTED)}`;
  return wrongField('from', `must name a step of task ${task.spec.id}, not ${from}; ${known}`);
}

/** Later steps may depend on a result, so only a step that has none can run again by itself. */
function refusalOfOnly(task: Task, only: string): Refusal | null {
  const saved = task.durable?.saved ?? new Map<string, DurableValue>();
  const stored = [...saved.values()].flatMap(({ kind, journal }) =>
    kind === recordKinds.failure ? (journal?.of ?? []) : [],
  );
  const failed = [...new Set(stored.concat(blameOf(task)?.step ?? []))].filter(
    (name) => !saved.has(name) || saved.get(name)?.kind === recordKinds.try,
  );
  if (failed.includes(only)) return null;
  const known =
    failed.length === 0
      ? 'it has none'
      : `these have failed: ${namesAndRest(failed, failed.length, STEPS_LISTED)}`;
  return wrongField(
    'only',
    `must name a failed step of task ${task.spec.id}, not ${only} (a wait or a completed step needs from); ${known}`,
  );
}

function wrongField(field: string, message: string): Refusal {
  return { kind: 'refused', problem: invalid([{ field, message }]) };
}

/** A child that is submitted again starts from the beginning, so that is no remedy for one that has stored a failure. */
function refusalOfSkip(state: FleetState, task: Task): Refusal | null {
  for (const { id } of blamesChildren(task) ? unreadFailuresOf(state, task) : []) {
    const child = state.tasks.get(id);
    const obstacle = child?.status === 'failed' ? obstacleOf(state, child) : null;
    if (obstacle?.allows === 'restart')
      return refused('CONFLICT', `skip would repeat the completed steps of a child: ${obstacle.text}`);
  }
  return null;
}

/** Below format 4, a retry concerns the task alone, and `apply` chooses what `skip` drops. */
function retryInOlderFormat(
  context: DecisionContext,
  task: Task,
  { fresh, skip }: RetryRequest,
): Verdict<readonly string[]> {
  const warnings = warningsOf(context.state, task, []);
  // A task without durable state has nothing to discard, and may be in format 2.
  const discards =
    task.durable === undefined ? {} : { ...(fresh === true && { fresh }), ...(skip === true && { skip }) };
  context.emit({ type: 'task.retried', id: task.spec.id, ...context.asked, ...discards });
  return accepted(warnings);
}

/** Whether the task failed with `ChildFailed`, or with another error that a `call` led to. */
function blamesChildren(task: Task): boolean {
  const { step, message } = blameOf(task) ?? {};
  if (task.error?.name === CHILD_FAILED) return true;
  return message === undefined && waitOf(task.durable?.saved.get(step ?? '')?.kind) === 'children';
}

/** The numbers of the messages that `skip` drops. A `call` submits a child again if its end is dropped. */
function skippedOf(state: FleetState, task: Task): number[] {
  if (task.durable?.call !== undefined) return [task.durable.call];
  if (blamesChildren(task))
    return unreadFailuresOf(state, task).flatMap((end) =>
      'spec' in childToRetry(state, end) ? [] : end.number,
    );
  const { mailbox, shown = 0 } = task.durable ?? {};
  const blame = blameOf(task);
  // Without the id of a task that it has started, it would start another.
  const first = [...(mailbox?.values() ?? [])].find(({ kind }) => kind !== 'started')?.number;
  const number = blame === undefined ? first : blame.message;
  if (number === undefined) return [];
  const message = mailbox?.get(number);
  // It was kept for the retry.
  if (message?.kind === 'sent' && message.at > (task.endedAt ?? Infinity)) return [];
  // The end of a child that has been retried is not the one that the attempt failed on.
  const isNewEnd = message?.kind === 'child' && (number > shown || isOutdated(state, message));
  return isNewEnd ? [] : [number];
}

/** The child of this end, or why it cannot be retried in place. */
function childToRetry(state: FleetState, { id }: ChildMessage): Task | { readonly why: string } {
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
function descendantsOf(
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

function warningsOf(state: FleetState, task: Task, stuck: readonly string[]): string[] {
  const unwanted = task.status === 'failed' ? whyUnwanted(state, task) : null;
  const warnings = unwanted === null ? [] : [`the result of task ${task.spec.id} may go unused: ${unwanted}`];
  const [first] = stuck;
  if (first === undefined) return warnings;
  const count = stuck.length === 1 ? 'a child' : `${stuck.length} children`;
  return [
    ...warnings,
    `${count} cannot be retried with task ${task.spec.id}, so it may fail again: ${first}`,
  ];
}

// A task can fail before its first attempt because it was not approved, or for a reason that a retry may overcome.

/** For a failed task. One that needs approval and expired before it ran may have expired during its vote. */
export function wasNotApproved({ attempt, error, spec }: Task): boolean {
  return (
    attempt === 0 && spec.proposal !== null && (error?.code === 'NOT_APPROVED' || error?.code === 'EXPIRED')
  );
}
