import { comparedWith, startOf } from '../nodes.ts';
import { ruleOf } from '../rule.ts';
import { isWait } from '../workflows.ts';

export const noAttemptComparison = ruleOf(
  "A handler that waits must not count failures by the task's attempt",
  {
    attempt:
      "The task's `attempt` also grows after each wait. To count the tries of a step, use the `attempt` that its function gets: `step(name, ({ attempt }) => …)`.",
  },
  ({ reaches }) =>
    reaches.flatMap(({ paths, calls }) =>
      [...paths]
        .filter(([node, path]) => path === 'task.attempt' && comparedWith(node, /^[<>]=?$/))
        .filter(([node]) => calls.some((each) => isWait(each) && startOf(each.call) < startOf(node)))
        .map(([node]) => ({ node, messageId: 'attempt' })),
    ),
);
