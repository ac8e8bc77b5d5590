/** Finds the blocks of a handler that run instead of other steps, by the names of their steps and waits. A name that is not written out is unknown. */
import type { AnyNode, SwitchStatement, TryStatement } from 'acorn';
import { isStepKind } from '../../../domain/workflows/step-kinds.ts';
import type { HandlerTree } from './handler-tree.ts';
import { patternFor } from './name-patterns.ts';
import { racesAmong } from './races.ts';
import { swallowsFailure, undoingIn } from './recoveries.ts';
import { callsAmong, contains, isLoop, lastStatementOf } from './step-calls.ts';

/**
 * - `catch`: the `catch` and `finally` of a statement, against its `try` block.
 * - `exit`: a branch of an `if` or `switch` that ends with `return` or `throw`, against the other branches and the statements that this leaves out.
 * - `branch`: any other branch, against the other branches and the statements that its `break` or `continue` leaves out.
 */
type AlternativeKind = 'catch' | 'exit' | 'branch';

/** Each pattern stands for one place in the text. It matches whole names, and has a group for each placeholder of a template. */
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

/** Whether the text has these two names only in places of which a handler reaches at most one. A name may be written in several. */
export function areExclusive(first: string, second: string, alternatives: readonly Alternative[]): boolean {
  // Each alternative lists every place of the text, either inside its block or outside.
  const { taken: inside = [], others: outside = [] } = alternatives[0] ?? {};
  const placesOf = (name: string): RegExp[] => [...inside, ...outside].filter((each) => each.test(name));
  const leavesOut = (a: RegExp, b: RegExp): boolean =>
    alternatives.some(
      ({ kind, taken, skipped }) => kind !== 'catch' && taken.includes(a) && skipped.includes(b),
    );
  return placesOf(first).every((a) => placesOf(second).every((b) => leavesOut(a, b) || leavesOut(b, a)));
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
  const branches = branchesOf(node);
  return branches.map((taken) => {
    const others = branches.filter((each) => each !== taken).flat();
    const jump = jumpAtEndOf(taken);
    return {
      kind: jump !== undefined && leavesFunction(jump) ? 'exit' : 'branch',
      taken,
      skipped: jump === undefined ? others : [...others, ...statementsLeftOutBy(jump, tree)],
    };
  });
}

/** The parts of a conditional statement or expression, of which at most one runs. */
function branchesOf(node: AnyNode): AnyNode[][] {
  if (node.type === 'SwitchStatement') return casesOf(node);
  if (node.type !== 'IfStatement' && node.type !== 'ConditionalExpression') return [];
  return [node.consequent, node.alternate].flatMap((each) => (each ? [[each]] : []));
}

/** A case that falls through is one branch with the next. */
function casesOf({ cases }: SwitchStatement): AnyNode[][] {
  const branches: AnyNode[][] = [];
  for (const { consequent } of cases) {
    const previous = branches.at(-1);
    if (previous !== undefined && jumpAtEndOf(previous) === undefined) previous.push(...consequent);
    else branches.push([...consequent]);
  }
  return branches;
}

function jumpAtEndOf(statements: readonly AnyNode[]): AnyNode | undefined {
  const final = statements.at(-1);
  const last = final && lastStatementOf(final);
  return last !== undefined && /^(?:Return|Throw|Break|Continue)Statement$/.test(last.type)
    ? last
    : undefined;
}

function leavesFunction({ type }: AnyNode): boolean {
  return type === 'ReturnStatement' || type === 'ThrowStatement';
}

/** The later statements of each block that a jump leaves. */
function statementsLeftOutBy(jump: AnyNode, tree: HandlerTree): AnyNode[] {
  const statements: AnyNode[] = [];
  for (const node of tree.ancestorsOf(jump)) {
    if (mayEnd(jump, node)) break;
    if (node.type === 'BlockStatement') statements.push(...node.body);
    if (node.type === 'SwitchCase') statements.push(...node.consequent);
  }
  // A function that is declared further down may be called from anywhere.
  return statements.filter(({ type, start }) => start >= jump.end && type !== 'FunctionDeclaration');
}

/** Whether the code may go on in or right after this node, which is around the jump. */
function mayEnd(jump: AnyNode, node: AnyNode): boolean {
  if (node.type.includes('Function')) return true;
  if (node.type === 'TryStatement')
    return jump.type === 'ThrowStatement' && Boolean(node.handler) && contains(node.block, jump);
  if (node.type === 'SwitchStatement') return jump.type === 'BreakStatement';
  return !leavesFunction(jump) && (isLoop(node) || node.type === 'LabeledStatement');
}
