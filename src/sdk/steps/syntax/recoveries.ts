/** Finds, in a `try` statement, the code that undoes work after a failure, and the calls that go on as if nothing had failed. */
import type { AnyNode, IfStatement, TryStatement } from 'acorn';
import { rootOf, type HandlerTree } from './handler-tree.ts';
import { contains, isLoop, lastStatementOf, nameOf } from './step-calls.ts';

/** The `catch`, and the conditions in the `finally`. The rest of a `finally` also runs after a success, and so undoes nothing. */
export function undoingIn(statement: TryStatement, tree: HandlerTree): AnyNode[] {
  const conditions = finalConditionsOf(statement, tree);
  return statement.handler ? [statement.handler, ...conditions] : conditions;
}

/**
 * Whether a failure that leads to this node of the `try` block has been swallowed, and so will not reach the code that undoes work. It still
 * does from an inner `finally`, and if a `throw` can follow. If only a condition in the statement's `finally` undoes work, it also does if
 * nothing changes that condition.
 */
export function swallowsFailure(node: AnyNode, statement: TryStatement, tree: HandlerTree): boolean {
  const { block, handler } = statement;
  if (!contains(block, node)) return false;
  const around = tree.ancestorsOf(node).filter((each) => each !== block && contains(block, each));
  if (around.some((each) => roleOf(each, tree) === 'finally')) return false;
  const exit = around.find((each) => returnsAfter(node, each, statement, tree));
  const scope =
    around.find((each) => each === exit || roleOf(each, tree) === 'catch' || returnsFromCatch(each, tree)) ??
    block;
  const throws = tree.nodes.filter(
    (each) => isRethrow(each, tree) && contains(block, each) && mayFollow(each, node, tree),
  );
  if (throws.some((each) => contains(scope, each))) return false;
  if (exit === undefined && throws.some((each) => reportsFailureOf(scope, each, statement, tree)))
    return false;
  // After the node, a loop may run any of its own code again.
  const { start } = (exit === undefined ? around.findLast(isLoop) : undefined) ?? node;
  const following = tree.usesIn(exit ?? block).filter((each) => statementAround(each, tree).end > start);
  const tests = finalConditionsOf(statement, tree).map(({ test }) => test);
  return Boolean(handler) || mayChange(tests, following, tree);
}

/** Whether the handler may reach `later` after the node. It does not from an `if` to its `else`. */
function mayFollow(later: AnyNode, node: AnyNode, tree: HandlerTree): boolean {
  const separates = (each: AnyNode): boolean =>
    (each.type === 'IfStatement' || each.type === 'ConditionalExpression') &&
    contains(each.consequent, node) &&
    !contains(each.consequent, later);
  return later.end > node.end && !tree.isInStep(later) && !tree.ancestorsOf(later).some(separates);
}

function finalConditionsOf({ finalizer = null }: TryStatement, tree: HandlerTree): IfStatement[] {
  return tree.nodes
    .filter((node) => node.type === 'IfStatement')
    .filter((node) => finalizer !== null && contains(finalizer, node));
}

/**
 * Whether this later `throw` reports the failure that the inner `catch` has caught, as after a loop over carriers. Either it has no condition
 * and no `return` comes between, or it depends on a variable that a success would have set, and that the `catch` leaves alone.
 */
function reportsFailureOf(
  clause: AnyNode,
  later: AnyNode,
  { block }: TryStatement,
  tree: HandlerTree,
): boolean {
  const returns = tree.nodes.filter((each) => each.type === 'ReturnStatement' && !tree.isInStep(each));
  if (
    tree.parents.get(later) === block &&
    !returns.some(({ start }) => clause.end <= start && start < later.start)
  )
    return true;
  const inner = tree.parents.get(clause);
  if (inner?.type !== 'TryStatement') return false;
  const tests = tree
    .ancestorsOf(later)
    .flatMap((each) => (each.type === 'IfStatement' && contains(block, each) ? each.test : []));
  const assigned = tree.nodes.flatMap((each) =>
    each.type === 'AssignmentExpression' && contains(inner.block, each) ? rootOf(each.left) : [],
  );
  return mayChange(tests, assigned, tree) && !mayChange(tests, tree.usesIn(clause), tree);
}

/**
 * Whether code that uses these variables may change what one of the tests gives. A function of the handler may read or write any variable.
 * What a step's function does is not counted, because a replay does not run it.
 */
function mayChange(tests: readonly AnyNode[], uses: readonly AnyNode[], tree: HandlerTree): boolean {
  const tested = tests.flatMap((test) => tree.usesIn(test));
  const outsideSteps = uses.filter((each) => !tree.isInStep(each));
  const names = new Set(tested.map(nameOf));
  return (
    [...tested, ...outsideSteps].some((each) => tree.functionOf(each) !== undefined) ||
    outsideSteps.some((each) => names.has(nameOf(each)))
  );
}

function statementAround(node: AnyNode, tree: HandlerTree): AnyNode {
  return tree.ancestorsOf(node).find(({ type }) => /(?:Statement|Declaration)$/.test(type)) ?? node;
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

/** Whether this part of a `try` block ends with a `return` that leaves the whole statement, and no jump after the node can avoid that. */
function returnsAfter(node: AnyNode, part: AnyNode, statement: TryStatement, tree: HandlerTree): boolean {
  const isLaterJump = (each: AnyNode): boolean =>
    /^(?:Break|Continue)Statement$/.test(each.type) && contains(part, each) && each.start > node.start;
  return (
    lastStatementOf(part)?.type === 'ReturnStatement' &&
    tree.functionAround(part) === tree.functionAround(statement) &&
    !tree.nodes.some(isLaterJump)
  );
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
