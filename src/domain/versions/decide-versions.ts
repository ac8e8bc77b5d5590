/** Decisions about the versions that tasks need. */
import { valueBytes } from '../base/value-bytes.ts';
import { requireFormat } from '../formats/format.ts';
import { accepted, refused, type DecisionContext, type Refusal, type Verdict } from '../base/decision.ts';
import type { TaskError } from '../base/events.ts';
import type { AgentId, TaskId } from '../base/ids.ts';
import { currentAttempt, isEnded, type FleetState, type Task } from '../base/state.ts';
import { presentAbilities } from '../placement/ability.ts';
import { codesToAvoid } from '../placement/other-code.ts';
import { requirementOf } from '../placement/pending-task.ts';
import { noTask } from '../tasks/missing-task.ts';
import { isUnknownState, neededVersion, ranVersion } from './task-versions.ts';
import { askedVersion, FIRST_VERSION, versionIn, VERSIONS_FORMAT, type VersionFields } from './versions.ts';

/** Raises the format if it can. */
function canStoreVersions(context: DecisionContext): boolean {
  return requireFormat(context, VERSIONS_FORMAT, 'a version') === null;
}

/**
 * Call last before storing tasks or messages, since it may raise the format. If it cannot, `minVersion` is refused and `machineVersion`
 * is dropped: machines had versions before format 4.
 */
export function refusalOfVersions(
  context: DecisionContext,
  asked: Iterable<VersionFields | undefined>,
): Refusal | null {
  if (context.state.format >= VERSIONS_FORMAT) return null;
  for (const fields of asked) {
    if (fields?.minVersion !== undefined)
      return requireFormat(context, VERSIONS_FORMAT, 'the version of a task type (minVersion)');
    if (askedVersion(fields) > FIRST_VERSION && canStoreVersions(context)) return null;
  }
  return null;
}

/** The version to record with an assignment, or undefined if it is the first or cannot be stored. */
export function assignedVersion(context: DecisionContext, task: Task, agent: AgentId): number | undefined {
  const member = context.state.members.get(agent);
  const version =
    member === undefined ? FIRST_VERSION : versionIn(context.versionsOf?.(member), task.spec.type);
  return version > FIRST_VERSION && canStoreVersions(context) ? version : undefined;
}

/** What a task submits or sends to its own type comes from the version that runs it, whether or not its code says so. */
export function inheritedVersion(from: Task | undefined, type: string): number {
  return from?.spec.type === type ? ranVersion(from) : FIRST_VERSION;
}

/** Takes back an attempt whose agent has named a higher version than the task is known to need. Returns whether it did. */
export function takeBackForVersion(context: DecisionContext, task: Task, needsVersion = 0): boolean {
  if (needsVersion <= ranVersion(task) || !canStoreVersions(context)) return false;
  context.emit({ type: 'task.attemptReturned', id: task.spec.id, attempt: task.attempt, needsVersion });
  return true;
}

/** If the attempt did not know the stored state and an agent with other code is present, ends it without using a retry and returns true. */
export function leaveToOtherCode(context: DecisionContext, task: Task, error: TaskError): boolean {
  const latest = currentAttempt(task);
  if (!isUnknownState(error) || latest === undefined || task.durable === undefined) return false;
  const { state, featuresOf, versionsOf } = context;
  const { versions } = task;
  const requirement = requirementOf({
    ...task,
    attempts: [...task.attempts.slice(0, -1), { ...latest, error }],
    ...(versions !== undefined && { versions: { ...versions, ran: versions.ranBefore } }),
  });
  if (codesToAvoid(requirement, presentAbilities(state, { featuresOf, versionsOf })).size === 0) return false;
  const { stack: _, ...short } = error;
  context.emit({
    type: 'task.attemptFailed',
    id: task.spec.id,
    attempt: task.attempt,
    end: 'failed',
    error: short,
    retryAt: context.at,
    lingers: false,
    isDeferred: true,
  });
  return true;
}

/** Tasks that one decision lowers. */
export const LOWERED_MAX = 1_000;

interface Lowering {
  readonly type: string;
  readonly version: number;
  /** Default: every task of the type. */
  readonly task?: TaskId | undefined;
}

/** The tasks that need more than the version. Failed ones are included, because they can be retried. */
export function* tasksAbove({ tasks }: FleetState, { type, version, task: id }: Lowering): Iterable<Task> {
  for (const task of id === undefined ? tasks.values() : [tasks.get(id)])
    if (
      task?.spec.type === type &&
      (!isEnded(task) || task.status === 'failed') &&
      neededVersion(task) > version
    )
      yield task;
}

export function refusalOfLowering(state: FleetState, { type, task: id }: Lowering): Refusal | null {
  if (id === undefined) return null;
  const task = state.tasks.get(id);
  if (task === undefined) return refused('NOT_FOUND', noTask(id, state));
  return task.spec.type === type
    ? null
    : refused('CONFLICT', `task ${id} is of type ${task.spec.type}, not ${type}`);
}

/** Lowers up to `LOWERED_MAX` tasks, and returns how many. A repeat finds only the others. */
export function decideLowering(context: DecisionContext, lowering: Lowering): Verdict<number> {
  const refusal = refusalOfLowering(context.state, lowering);
  if (refusal !== null) return refusal;
  let count = 0;
  for (const { spec } of tasksAbove(context.state, lowering)) {
    context.mayBreak?.(valueBytes(context.asked));
    context.emit({ type: 'task.lowered', id: spec.id, version: lowering.version, ...context.asked });
    count += 1;
    if (count === LOWERED_MAX) break;
  }
  return accepted(count);
}
