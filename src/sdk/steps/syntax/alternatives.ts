/** Finds the blocks of a handler that run instead of other steps, by the names of their steps and waits. A name that is not written out is unknown. */
import type { AnyNode, TryStatement } from 'acorn';
import { isStepKind } from '../../../domain/workflows/step-kinds.ts';
import type { HandlerTree } from './handler-tree.ts';
import { patternFor } from './name-patterns.ts';
import { racesAmong } from './races.ts';
import { swallowsFailure, undoingIn } from './recoveries.ts';
import { callsAmong, contains, isLoop, lastStatementOf } from './step-calls.ts';

/**
 * - `catch`: the `catch` and `finally` of a statement, against its `try` block.
 * - `exit`: a branch of an `if` that ends with `return` or `throw`, against the other branch and the statements that this leaves out.
 * - `branch`: any other branch of an `if`, against the other branch.
 */
type AlternativeKind = 'catch' | 'exit' | 'branch';

/** Each pattern matches whole names, and has a group for each placeholder of a template. */
export interface Alternative {
  readonly kind: AlternativeKind;
  readonly isInLoop: boolean;
  /** The names in the block. */
  readonly taken: readonly RegExp[];
  /** The names in the code that a handler in the block has left out, or may have. */
  readonly skipped: readonly RegExp[];
  /** The names anywhere outside the block. */
  readonly others: readonly RegExp[];
  /** The names in a `finally` that is never reached if the handler returns while work of its `try` block is open. */
  readonly final: readonly RegExp[];
  /** The names in a `catch`. */
  readonly catching: readonly RegExp[];
  /** The names in a `catch`, or under a condition in a `finally`. */
  readonly undoing: readonly RegExp[];
  /** The names in a `try` block that follow a failure only if the block has swallowed it, as a fallback does. */
  readonly recovering: readonly RegExp[];
}

interface Block {
  readonly kind: AlternativeKind;
  readonly taken: readonly AnyNode[];
  readonly skipped: readonly AnyNode[];
  readonly final?: readonly AnyNode[];
  readonly statement?: TryStatement;
}

export function alternativesIn(tree: HandlerTree): Alternative[] {
  const { nodes } = tree;
  const names = callsAmong(nodes, isStepKind).flatMap(({ arguments: [node] }) => {
    const pattern = node === undefined ? null : patternFor(node);
    return node === undefined || pattern === null ? [] : { node, pattern };
  });
  const patternsOf = (blocks: readonly AnyNode[], isInside = true): RegExp[] =>
    names
      .filter(({ node }) => blocks.some((block) => contains(block, node)) === isInside)
      .map(({ pattern }) => pattern);
  return nodes
    .flatMap((node) => blocksOf(node, tree))
    .map(({ kind, taken, skipped, final = [], statement }) => ({
      kind,
      isInLoop: taken.some((each) => [each, ...tree.ancestorsOf(each)].some(isLoop)),
      final: patternsOf(final),
      catching: patternsOf(statement?.handler ? [statement.handler] : []),
      undoing: statement === undefined ? [] : patternsOf(undoingIn(statement, tree)),
      recovering: names
        .filter(({ node }) => statement !== undefined && swallowsFailure(node, statement, tree))
        .map(({ pattern }) => pattern),
      taken: patternsOf(taken),
      skipped: patternsOf(skipped),
      others: patternsOf(taken, false),
    }))
    .filter(({ taken, skipped }) => taken.length > 0 && skipped.length > 0);
}

function blocksOf(node: AnyNode, tree: HandlerTree): Block[] {
  if (node.type === 'TryStatement') {
    const taken = [node.handler, node.finalizer].flatMap((each) => each ?? []);
    // Work that is left open by the handler's own `try` block, or by a race within the block, keeps no `finally` from running.
    const mayStayOpen =
      tree.functionAround(node) !== tree.handler &&
      !racesAmong(tree.nodes).some((race) => contains(node.block, race));
    const final = mayStayOpen && node.finalizer ? [node.finalizer] : [];
    return [{ kind: 'catch', taken, skipped: [node.block], final, statement: node }];
  }
  if (node.type !== 'IfStatement' && node.type !== 'ConditionalExpression') return [];
  const branches = [node.consequent, node.alternate].flatMap((each) => each ?? []);
  return branches.map((branch) => {
    const other = branches.filter((each) => each !== branch);
    const last = lastStatementOf(branch);
    return last?.type === 'ReturnStatement' || last?.type === 'ThrowStatement'
      ? { kind: 'exit', taken: [branch], skipped: [...other, ...statementsLeftOutBy(last, tree)] }
      : { kind: 'branch', taken: [branch], skipped: other };
  });
}

/** The later statements of each block around a `return` or `throw`, up to its function, or to a `try` block that may catch the error. */
function statementsLeftOutBy(exit: AnyNode, tree: HandlerTree): AnyNode[] {
  const statements: AnyNode[] = [];
  for (const node of tree.ancestorsOf(exit)) {
    const mayCatch = node.type === 'TryStatement' && Boolean(node.handler) && contains(node.block, exit);
    if (node.type.includes('Function') || (mayCatch && exit.type === 'ThrowStatement')) break;
    if (node.type === 'BlockStatement')
      statements.push(...node.body.filter(({ start }) => start >= exit.end));
  }
  // A function that is declared further down may be called from anywhere.
  return statements.filter(({ type }) => type !== 'FunctionDeclaration');
}
