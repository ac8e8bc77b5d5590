import type { Node } from 'estree';
import { isFixed, loopOf, type ListLoop } from '../loops.ts';
import { ancestorsOf, isFunction, isJump, propertyOf } from '../nodes.ts';
import { ruleOf } from '../rule.ts';
import type { StepCall, Workflows } from '../workflows.ts';

export const noSharedStepName = ruleOf(
  'The steps for different items must not have one name, and so one key',
  {
    shared:
      "Step {{step}} has the same name, and so the same key, for every item of `{{list}}`. Add the item's id to the name.",
  },
  (workflows) =>
    workflows.steps.flatMap((step) => {
      const loop = loopThatShares(step, workflows);
      if (loop === undefined) return [];
      return { node: step.name, messageId: 'shared', shown: { step: step.name, list: loop.list } };
    }),
);

/** The loop for whose items this step uses one key. */
export function loopThatShares(step: StepCall, workflows: Workflows): ListLoop | undefined {
  const takesKey = propertyOf(step.fn.params[0], 'key') !== undefined;
  const loop = takesKey && isFixed(step.name) ? loopOf(step, workflows.file) : undefined;
  return loop !== undefined && mayRepeat(step, loop.node, workflows) ? loop : undefined;
}

/** Whether several items may reach this step under one name. In an outer step of each item, it gets a name of its own. */
function mayRepeat({ call }: StepCall, loop: Node, { steps }: Workflows): boolean {
  const between = ancestorsOf(call, loop);
  if (steps.some((outer) => between.includes(outer.call) && !isFixed(outer.name))) return false;
  // After a failure that is caught, the loop goes on to the next item instead of leaving.
  const mayCatch = (node: Node): boolean => node.type === 'TryStatement' || node.type === 'MemberExpression';
  const leaves = (node: Node): boolean => isJump(node.type === 'BlockStatement' ? node.body.at(-1) : node);
  if (between.some(mayCatch)) return true;
  // A condition may pick a single item.
  const isConditional = between.some(({ type }) => /^(?:If|Switch|Conditional|Logical)/.test(type));
  return !isConditional && (isFunction(loop) || !between.some(leaves));
}
