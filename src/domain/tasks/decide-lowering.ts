/** Lowers the version that tasks need, after a rollback. */
import { valueBytes } from '../base/value-bytes.ts';
import { accepted, refused, type DecisionContext, type Refusal, type Verdict } from '../base/decision.ts';
import type { TaskId } from '../base/ids.ts';
import { isEnded, type FleetState, type Task } from '../base/state.ts';
import { noTask } from './missing-task.ts';
import { requestedTask } from './requested-task.ts';
import { remindedAbove } from './reminders.ts';
import { neededVersion, ranVersion } from '../versions/task-versions.ts';
import { kindOf } from '../base/task-kind.ts';

/** Tasks that one decision lowers. */
export const LOWERED_MAX = 1_000;

interface Lowering {
  readonly type: string;
  readonly version: number;
  /** Default: every task of the type. */
  readonly task?: TaskId | undefined;
}

export interface LoweredCounts {
  readonly count: number;
  /** The workflows among them that a higher version has run, and which may therefore have steps that the older code does not know. */
  readonly ranAbove: number;
}

/** The tasks that need more than the version, or will when a reminder is due. Failed ones are included, because they can be retried. */
function* tasksAbove(state: FleetState, { type, version, task: id }: Lowering): Iterable<Task> {
  const { tasks } = state;
  const reminded = remindedAbove(state, version);
  const all = (): Iterable<Task> =>
    tasks.where(
      ({ shape, id: each }) =>
        shape.type === type && shape.status === 'suspended' && (shape.isVersioned || reminded.has(each)),
    );
  for (const task of id === undefined ? all() : [tasks.get(id)])
    if (
      task?.spec.type === type &&
      (!isEnded(task) || task.status === 'failed') &&
      (neededVersion(task) > version || reminded.has(task.spec.id))
    )
      yield task;
}

export function refusalOfLowering(state: FleetState, { type, task: id }: Lowering): Refusal | null {
  if (id === undefined) return null;
  const task = requestedTask(state, id);
  if (task === undefined) return refused('NOT_FOUND', noTask(id, state));
  return task.spec.type === type
    ? null
    : refused('CONFLICT', `task ${id} is of type ${task.spec.type}, not ${type}`);
}

/** What the whole lowering would change. */
export function countLowering(state: FleetState, lowering: Lowering): LoweredCounts {
  let [count, ranAbove] = [0, 0];
  for (const task of tasksAbove(state, lowering)) {
    count += 1;
    if (isWorkflowRunAbove(task, lowering)) ranAbove += 1;
  }
  return { count, ranAbove };
}

/** Lowers up to `LOWERED_MAX` tasks, and returns how many. A repeat finds only the others. */
export function decideLowering(context: DecisionContext, lowering: Lowering): Verdict<LoweredCounts> {
  const refusal = refusalOfLowering(context.state, lowering);
  if (refusal !== null) return refusal;
  let [count, ranAbove] = [0, 0];
  for (const task of tasksAbove(context.state, lowering)) {
    context.mayBreak?.(valueBytes(context.asked));
    count += 1;
    if (isWorkflowRunAbove(task, lowering)) ranAbove += 1;
    context.emit({ type: 'task.lowered', id: task.spec.id, version: lowering.version, ...context.asked });
    if (count === LOWERED_MAX) break;
  }
  return accepted({ count, ranAbove });
}

/** Only a workflow replays what it has stored. */
export function isWorkflowRunAbove(task: Task, { version }: Pick<Lowering, 'version'>): boolean {
  return kindOf(task) === 'workflow' && task.durable !== undefined && ranVersion(task) > version;
}
