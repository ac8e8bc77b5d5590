/** Tells `explain` which agents `avoidance.ts` keeps a task from. It uses only what every process knows: the state, and the leader's list. */
import type { FleetState, Task } from '../../../base/state.ts';
import { pausedStepsOf } from '../../../workflows/failing-steps.ts';
import type { FailingAgent } from './failing-agent.ts';
import { failedAttemptsOf, retriesLeftOf, withoutLosses } from './outcomes.ts';
import { mayHoldRetry } from './streaks.ts';

interface BarredAgent extends FailingAgent {
  /** Only excluded agents could take this retry now, and it waits because a sound agent has lately gone. */
  readonly awaitsAbsent: boolean;
}

type Agents = readonly { readonly id: string }[];

/** `able` has the agents that could take the task if they had a free slot, and `absent` those that could until they lately went. */
export function barredAgents(
  state: FleetState,
  task: Task,
  { able, absent }: { readonly able: Agents; readonly absent: Agents },
  failing: readonly FailingAgent[] = [],
): BarredAgent[] {
  const ofType = new Map(
    failing.filter(({ type }) => type === task.spec.type).map((each) => [each.agent, each]),
  );
  if (ofType.size === 0 || task.durable?.cleanup !== undefined) return [];
  const errors = withoutLosses(failedAttemptsOf(task));
  const isStepRetry =
    task.attempts.some(({ end }) => end === 'suspended') &&
    (task.cold?.failing ?? pausedStepsOf(task)[0]) !== undefined;
  // A waiting retry is kept from every failing agent, also after the one that failed it has recovered or gone.
  const isWaiting =
    (isStepRetry || mayHoldRetry(state, task, errors.length, retriesLeftOf(task))) &&
    able.some(({ id }) => !ofType.has(id));
  const hasUnexcluded = able.some(({ id }) => ofType.get(id)?.isExcluded !== true);
  const hasFailedThere = isStepRetry || errors.some(({ agent }) => ofType.has(agent));
  const awaitsAbsent = hasFailedThere && !hasUnexcluded && absent.some(({ id }) => !ofType.has(id));
  return [...ofType.values()]
    .filter(({ isExcluded }) => (isExcluded ? hasUnexcluded || awaitsAbsent : isWaiting))
    .map((each) => ({ ...each, awaitsAbsent }));
}
