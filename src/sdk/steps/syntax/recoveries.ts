/** Finds, in a `try` statement, the code that undoes work after a failure, and the calls that go on as if nothing had failed. */
import type { AnyNode, TryStatement } from 'acorn';
import type { HandlerTree } from './handler-tree.ts';
import { contains, lastStatementOf, nameOf } from './step-calls.ts';

/** The `catch`, and the conditions in the `finally`. The rest of a `finally` also runs after a success, and so undoes nothing. */
export function undoingIn({ handler = null, finalizer = null }: TryStatement, tree: HandlerTree): AnyNode[] {
  const conditions = tree.nodes.filter(
    (node) => node.type === 'IfStatement' && finalizer !== null && contains(finalizer, node),
  );
  return handler === null ? conditions : [handler, ...conditions];
}

/**
 * Whether a failure that leads to this node of the `try` block has been swallowed, and so will not reach the statement's `catch`. That is
 * not so inside an inner `finally`, nor if a `throw` can follow: in the same inner `catch`, or if there is none, in the rest of the block.
 */
export function swallowsFailure(node: AnyNode, { block }: TryStatement, tree: HandlerTree): boolean {
  if (!contains(block, node)) return false;
  const around = tree.ancestorsOf(node).filter((each) => each !== block && contains(block, each));
  if (around.some((each) => roleOf(each, tree) === 'finally')) return false;
  const scope =
    around.find((each) => roleOf(each, tree) === 'catch' || returnsFromCatch(each, tree)) ?? block;
  return !tree.nodes.some(
    (each) => isRethrow(each, tree) && contains(scope, each) && each.end > node.end && !tree.isInStep(each),
  );
}

/** Recognises the clauses of a statement, and the callbacks of a promise's methods. */
function roleOf(node: AnyNode, tree: HandlerTree): 'catch' | 'finally' | null {
  const parent = tree.parents.get(node);
  if (node.type === 'CatchClause') return 'catch';
  if (parent?.type === 'TryStatement') return parent.finalizer === node ? 'finally' : null;
  if (parent?.type !== 'CallExpression' || parent.callee === node) return null;
  const method = parent.callee.type === 'MemberExpression' ? nameOf(parent.callee.property) : '';
  return method === 'catch' || method === 'finally' ? method : null;
}

/** Whether this statement in a `catch` ends with `return`, so that a later `throw` of that `catch` is not reached. */
function returnsFromCatch(node: AnyNode, tree: HandlerTree): boolean {
  if (lastStatementOf(node)?.type !== 'ReturnStatement') return false;
  const around = tree
    .ancestorsOf(node)
    .find((each) => each.type.includes('Function') || roleOf(each, tree) !== null);
  return around !== undefined && roleOf(around, tree) === 'catch';
}

function isRethrow(node: AnyNode, tree: HandlerTree): boolean {
  return (
    node.type === 'ThrowStatement' ||
    (node.type === 'CallExpression' && tree.textOf(node.callee) === 'Promise.reject')
  );
}
