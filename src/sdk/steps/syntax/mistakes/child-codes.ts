/** Finds a comparison of a child's error code with a number. The code of a task's error is always a string, also if the thrown one was not. */
import type { HandlerTree } from '../handler-tree.ts';
import { callsAmong } from '../step-calls.ts';

export function childCodesIn(tree: HandlerTree): string[] {
  if (callsAmong(tree.nodes, (name) => name === 'call' || name === 'outcome').length === 0) return [];
  return tree.nodes
    .filter((node) => node.type === 'BinaryExpression')
    .map((node) => tree.textOf(node))
    .filter((text) => /\.(?:cause|error)\??\.code\s*[!=]==\s*\d+$/.test(text))
    .map(
      (text) =>
        `the code of a child's error is a string, so ${text} does not recognise it; compare it with a string`,
    );
}
