/** Tells `explain` which agents `avoidance.ts` keeps a task from. It uses only what every process knows: the state, and the leader's list. */
import { currentAttempt, type Task } from '../../../base/state.ts';
import { pausedStepsOf } from '../../../workflows/failing-steps.ts';
import type { AgentVerdict, Obstacle } from '../../explain/explanation.ts';
import { failingText, type FailingAgent } from './failing-agent.ts';
import { failedAttemptsOf } from './outcomes.ts';

export const FAILING_REMEDY = 'repair it, and then restart it or wait for its next probe';

/** By agent. `verdicts` has each agent's other obstacles. */
export function failingObstacles(
  task: Task,
  verdicts: readonly AgentVerdict[],
  failing: readonly FailingAgent[] = [],
): Map<string, Obstacle> {
  const ofType = new Map(
    failing.filter(({ type }) => type === task.spec.type).map((each) => [each.agent, each]),
  );
  if (ofType.size === 0 || task.durable?.cleanup !== undefined) return new Map();
  const able = verdicts.filter(({ obstacles }) =>
    obstacles.every(({ kind }) => kind === 'slots' || kind === 'apart' || kind === 'suspect'),
  );
  const last = currentAttempt(task);
  const isStepRetry =
    last?.end === 'suspended' && (task.cold?.failing ?? pausedStepsOf(task)[0]) !== undefined;
  const failures = isStepRetry ? [last] : failedAttemptsOf(task);
  const isWaiting = failures.some(({ agent }) => ofType.has(agent)) && able.some(({ id }) => !ofType.has(id));
  const hasUnexcluded = able.some(({ id }) => ofType.get(id)?.isExcluded !== true);
  const barred = [...ofType.values()].filter(({ isExcluded }) => (isExcluded ? hasUnexcluded : isWaiting));
  // Reported as a lack of slots, because the MCP server of release 0.2.0 rejects any kind that it does not know.
  return new Map(
    barred.map((each) => [each.agent, { kind: 'slots', text: failingText(each), remedy: FAILING_REMEDY }]),
  );
}
