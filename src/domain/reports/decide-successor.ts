/** Ends a task and starts its successor in one entry. */
import type { DecisionContext } from '../base/decision.ts';
import { successorId } from '../base/ids.ts';
import type { Task } from '../base/state.ts';
import { successorSpec } from '../versions/task-versions.ts';

/** The successor replaces an open task, so no limit refuses it. It waits for no delay and no approval. */
export function endContinued(context: DecisionContext, task: Task, result: unknown, payload: unknown): void {
  const { spec, attempt } = task;
  const id = successorId(spec.id, context.at);
  context.emit({ type: 'task.completed', id: spec.id, attempt, result, successor: id });
  context.emit({
    type: 'task.submitted',
    task: { ...successorSpec(task), id, payload, notBefore: null, proposal: null },
    predecessor: spec.id,
  });
}
