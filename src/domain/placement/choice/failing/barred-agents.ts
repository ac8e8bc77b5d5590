/** Tells `explain` which agents `avoidance.ts` keeps a task from. It uses only what every process knows: the state, and the leader's list. */
import { currentAttempt, type Task } from '../../../base/state.ts';
import { pausedStepsOf } from '../../../workflows/failing-steps.ts';
import type { FailingAgent } from './failing-agent.ts';
import { failedAttemptsOf } from './outcomes.ts';

/** `able` has the agents that could take the task if they had a free slot. */
export function barredAgents(
  task: Task,
  able: readonly { readonly id: string }[],
  failing: readonly FailingAgent[] = [],
): FailingAgent[] {
  const ofType = new Map(
    failing.filter(({ type }) => type === task.spec.type).map((each) => [each.agent, each]),
  );
  if (ofType.size === 0 || task.durable?.cleanup !== undefined) return [];
  const last = currentAttempt(task);
  const isStepRetry =
    last?.end === 'suspended' && (task.cold?.failing ?? pausedStepsOf(task)[0]) !== undefined;
  // A waiting retry is kept from every failing agent, also after the one that failed it has recovered or gone.
  const isWaiting =
    (isStepRetry || failedAttemptsOf(task).length > 0) && able.some(({ id }) => !ofType.has(id));
  const hasUnexcluded = able.some(({ id }) => ofType.get(id)?.isExcluded !== true);
  return [...ofType.values()].filter(({ isExcluded }) => (isExcluded ? hasUnexcluded : isWaiting));
}
