/** Checks the options of a manual retry against the task. */
import { namesAndRest } from '../../lib/name-list.ts';
import { isDiverged, type DurableValue } from '../workflows/workflow-state.ts';
import { mayHaveUndone, unreadFailuresOf } from '../workflows/failed-children.ts';
import { forgottenBy, stepNamesOf } from '../workflows/forgetting.ts';
import { refused, type Refusal } from '../base/decision.ts';
import { invalid } from '../base/errors.ts';
import type { Discards } from '../base/events.ts';
import type { FleetState, Task } from '../base/state.ts';
import { recordKinds } from '../workflows/step-kinds.ts';
import { given } from '../base/fields.ts';
import { needsRead } from '../base/stored-value.ts';
import { mayTryEarly } from './early-tries.ts';
import { blameOf, blamesChildren, obstacleOf, STEPS_LISTED, type AskAgain } from './retry-advice.ts';
import type { DespiteHook } from './hook-retries.ts';
import { hasActorState } from '../base/task-kind.ts';
import { callLabel, currentCallOf } from '../workflows/current-call.ts';
import { obstacleToFinishing } from './unfinished.ts';
import { finishingText } from './finishing-text.ts';
import { refusalOfRepair } from './undo-repairs.ts';

export interface RetryRequest extends Omit<Discards, 'dropped' | 'finishes'>, AskAgain, DespiteHook {
  /** Continues a cancelled run that is unfinished. */
  readonly finish?: boolean;
  /** With `skip`: the number of the actor's call that is dropped. */
  readonly call?: number;
  /** Ends a pause between tries. It is an option so that a watchdog's plain retries cannot defeat the backoff. */
  readonly now?: boolean;
}

/** What must come back from the value stream before this retry: the core, or the saved values that become unread messages again. */
export function lackedByRetry(
  task: Task,
  { from, only, fresh, skip, call, finish }: RetryRequest,
): 'core' | DurableValue[] | null {
  const { status, segments, durable, cold } = task;
  if (finish === true) return cold !== undefined && task.unfinished !== undefined ? 'core' : null;
  // Only the call that an actor is in has records.
  if (call !== undefined) return cold !== undefined && call === durable?.call ? 'core' : null;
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

export function refusalOfRetry(state: FleetState, task: Task, request: RetryRequest): Refusal | null {
  const { status, spec } = task;
  const { from, only, fresh, skip, call, now } = request;
  if (lackedByRetry(task, request) !== null)
    return refused('LIMIT_REACHED', `task ${spec.id} has just moved to the value stream; retry later`);
  const [option] = Object.keys(
    given({ from, only, call, fresh: fresh || undefined, skip: skip || undefined }),
  );
  if (request.finish === true) {
    if (option !== undefined || now === true || request.askAgain === true)
      return wrongField('finish', 'cannot be combined with another option');
    const obstacle = obstacleToFinishing(state, task);
    return obstacle === null ? null : refused('CONFLICT', obstacle);
  }
  if (task.unfinished !== undefined)
    return refused(
      'CONFLICT',
      obstacleToFinishing(state, task) ??
        `task ${spec.id} is cancelled; a retry with \`finish\` (\`--finish\`) ${finishingText(task.unfinished)}`,
    );
  if (spec.refused !== undefined && option !== undefined)
    return wrongField(option, `must not be given, since task ${spec.id} only keeps a refused message`);
  if (call !== undefined) {
    if ((from ?? only) !== undefined || fresh === true)
      return wrongField('call', 'cannot be combined with `from`, `only` or `fresh`');
    if (request.askAgain === true) return wrongField('call', 'cannot be combined with `askAgain`');
    return skip === true ? null : wrongField('call', 'needs `skip`, since the call is dropped');
  }
  if (only !== undefined && (from !== undefined || fresh === true || skip === true))
    return wrongField('only', 'cannot be combined with `from`, `fresh` or `skip`');
  if (from !== undefined && fresh === true) return wrongField('from', 'cannot be combined with `fresh`');
  if (fresh === true && hasActorState(task))
    return wrongField(
      'fresh',
      'would discard the state of this actor; use `from` to repeat steps of its call, or `skip` to drop that call',
    );
  if (mayTryEarly(task) && (status !== 'suspended' || from === undefined || skip === true))
    return refused(
      'CONFLICT',
      `task ${spec.id} is ${status}; only a failed one can be retried; to end its pause between tries, retry it with \`now\` (\`--now\`) alone${dropHint(task)}`,
    );
  if (isDiverged(task) && (status === 'assigned' || status === 'running'))
    return refused('LIMIT_REACHED', `an agent is just trying diverged task ${spec.id}; retry later`);
  if (
    status !== 'failed' &&
    (status !== 'suspended' || (!isDiverged(task) && (from === undefined || skip === true)))
  )
    return refused(
      'CONFLICT',
      `task ${spec.id} is ${status}; only a failed one can be retried${status === 'suspended' ? ', or a suspended one with `from` alone' : ''}${now === true ? NO_PAUSE : ''}${dropHint(task)}`,
    );
  const dropped = skip === true ? [blameOf(task)?.message ?? 0] : [];
  const lostUndo = refusalOfRepair(task, { ...given({ from, only, fresh, skip }), dropped });
  if (lostUndo !== null) return lostUndo;
  const obstacle = obstacleOf(state, task, request);
  const isRestart = from !== undefined || fresh === true;
  const dropsCause =
    (only !== undefined || (skip === true && (task.durable?.call ?? blameOf(task)?.message) !== undefined)) &&
    !mayHaveUndone(task);
  if (obstacle !== null && (obstacle.allows === 'none' || !(isRestart || dropsCause)))
    return refused('CONFLICT', obstacle.text);
  if (only !== undefined) return refusalOfOnly(task, only);
  if (from !== undefined) return refusalOfStep(task, from);
  return skip === true && !isRestart ? refusalOfSkip(state, task) : null;
}

const NO_PAUSE =
  '; `now` ends only a pause between tries, and none from retryAfter, RetryLater or an explicit backoff';

function dropHint(task: Task): string {
  const current = currentCallOf(task);
  return current === null
    ? ''
    : `; to drop its ${callLabel(current.call)}, pass that number as \`call\`, with \`skip\``;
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
    `must name a failed step of task ${task.spec.id}, not ${only} (a wait or a completed step needs \`from\`); ${known}`,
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
