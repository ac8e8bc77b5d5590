/** An instance without `cancelEvent` ends where it is, so the effects of its promises would stay. Cancelling it needs `force`. */
import { refused, type Refusal } from '../base/decision.ts';
import type { Task } from '../base/state.ts';
import { kindOf } from '../base/task-kind.ts';
import { isStopping } from '../workflows/workflow-state.ts';

/** An instance stores `cleanupMs` exactly if its machine has a `cancelEvent`. */
export function isSparedInstance(task: Task): boolean {
  const { durable, endedAt } = task;
  return (
    durable?.hasBegunPromise === true &&
    durable.cleanupMs === undefined &&
    endedAt === null &&
    !isStopping(task)
  );
}

/** For a cancellation without `force`. */
export function refusalToEndInstance(task: Task): Refusal | null {
  if (!isSparedInstance(task)) return null;
  return refused(
    'CONFLICT',
    `task ${task.spec.id} is an instance that has begun a promise, and a cancellation would undo nothing: send it an event that ends it, give its machine a \`cancelEvent\`, which applies from its next event, or cancel with \`force\` (\`--force\`)`,
  );
}

/** Continues "task … is failed". Only the user can decide to drop the event, which would otherwise fail the cleanup too. */
export function remedyForFailedInstance(task: Task): string {
  const { status, durable } = task;
  if (
    status !== 'failed' ||
    kindOf(task) !== 'machine' ||
    durable?.cleanupMs === undefined ||
    isStopping(task)
  )
    return '';
  return '; to run its `cancelEvent`, first retry it with `skip` (`--skip`), which drops the event that made it fail, and then cancel it';
}
