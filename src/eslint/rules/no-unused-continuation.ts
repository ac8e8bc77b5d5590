import { parentOf } from '../nodes.ts';
import { ruleOf } from '../rule.ts';

export const noUnusedContinuation = ruleOf(
  'The value of continueAsNew must be returned',
  { unused: 'This starts no successor, and the handler goes on. Write `return continueAsNew(payload)`.' },
  (workflows) =>
    workflows.file.calls.flatMap((node) => {
      const parent = parentOf(node);
      const user = parent?.type === 'AwaitExpression' ? parentOf(parent) : parent;
      const isUnused =
        user?.type === 'ExpressionStatement' && workflows.holds(node.callee, 'context.continueAsNew');
      return isUnused ? { node, messageId: 'unused' } : [];
    }),
);
