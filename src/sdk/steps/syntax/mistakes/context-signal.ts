/** Finds a test of `context.signal`. With `cleanupMs`, a cancellation replaces that signal for the sake of the cleanup, so it is never aborted. */
import type { HandlerTree } from '../handler-tree.ts';
import { nameOf } from '../step-calls.ts';

export function testsContextSignal(tree: HandlerTree): boolean {
  const [, context] = tree.handler.params;
  return tree.nodes.some(
    (node) =>
      node.type === 'MemberExpression' &&
      /^(?:aborted|throwIfAborted)$/.test(nameOf(node.property)) &&
      context?.type === 'Identifier' &&
      tree.textOf(node.object) === `${context.name}.signal`,
  );
}
