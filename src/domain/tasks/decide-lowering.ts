/** Lowers the version that tasks need, after a rollback. */
import { valueBytes } from '../base/value-bytes.ts';
import { accepted, refused, type DecisionContext, type Refusal, type Verdict } from '../base/decision.ts';
import type { TaskId } from '../base/ids.ts';
import { isEnded, type FleetState, type Task } from '../base/state.ts';
import { noTask } from './missing-task.ts';
import { neededVersion } from '../versions/task-versions.ts';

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
  const all = (): Iterable<Task> =>
    tasks.where(({ shape }) => shape.isVersioned && shape.type === type && shape.status === 'suspended');
  for (const task of id === undefined ? all() : [tasks.get(id)])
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
