import { functionAround, nameOf, parentOf } from '../nodes.ts';
import { ruleOf } from '../rule.ts';

export const noStepInForEach = ruleOf(
  'Steps and waits must not be awaited in the function of forEach',
  {
    forEach:
      '`forEach` does not wait for this function, so its steps are given up when the handler returns. Use `for…of`, or `await Promise.all(list.map(…))`.',
  },
  ({ calls }) =>
    calls.flatMap(({ call }) => {
      const fn = functionAround(call);
      const loop =
        fn?.async === true && parentOf(call)?.type === 'AwaitExpression' ? parentOf(fn) : undefined;
      if (loop?.type !== 'CallExpression' || nameOf(loop.callee) !== 'forEach') return [];
      // The `forEach` of a stream returns a promise.
      return parentOf(loop)?.type === 'ExpressionStatement'
        ? { node: loop.callee, messageId: 'forEach' }
        : [];
    }),
);
