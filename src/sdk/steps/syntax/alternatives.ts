/** Finds the blocks of a handler that run instead of other steps, by the names of their steps and waits. A name that is not written out is unknown. */
import { escapeRegExp } from '../../../lib/escape-regexp.ts';
import type { AnyNode } from 'acorn';
import { isStepKind } from '../../../domain/workflows/step-kinds.ts';
import { callsAmong, contains, type Parents } from './step-calls.ts';

/**
 * - `catch`: the `catch` and `finally` of a statement, against its `try` block.
 * - `exit`: a branch of an `if` that ends with `return` or `throw`, against the other branch and the rest of the enclosing block.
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
}

interface Block {
  readonly kind: AlternativeKind;
  readonly taken: readonly AnyNode[];
  readonly skipped: readonly AnyNode[];
}

export function alternativesIn(parents: Parents): Alternative[] {
  const nodes = [...parents.keys()];
  const names = callsAmong(nodes, isStepKind).flatMap(({ arguments: [node] }) => {
    const pattern = node === undefined ? null : patternFor(node);
    return node === undefined || pattern === null ? [] : { node, pattern };
  });
  const patternsOf = (blocks: readonly AnyNode[], isInside = true): RegExp[] =>
    names
      .filter(({ node }) => blocks.some((block) => contains(block, node)) === isInside)
      .map(({ pattern }) => pattern);
  return nodes
    .flatMap((node) => blocksOf(node, parents.get(node)))
    .map(({ kind, taken, skipped }) => ({
      kind,
      isInLoop: isInLoop(taken[0], parents),
      taken: patternsOf(taken),
      skipped: patternsOf(skipped),
      others: patternsOf(taken, false),
    }))
    .filter(({ taken, skipped }) => taken.length > 0 && skipped.length > 0);
}

function blocksOf(node: AnyNode, parent: AnyNode | undefined): Block[] {
  if (node.type === 'TryStatement') {
    const taken = [node.handler, node.finalizer].flatMap((each) => each ?? []);
    return [{ kind: 'catch', taken, skipped: [node.block] }];
  }
  if (node.type !== 'IfStatement' && node.type !== 'ConditionalExpression') return [];
  const branches = [node.consequent, node.alternate].flatMap((each) => each ?? []);
  const rest = parent?.type === 'BlockStatement' ? parent.body.filter(({ start }) => start >= node.end) : [];
  return branches.map((branch) => {
    const other = branches.filter((each) => each !== branch);
    const last = branch.type === 'BlockStatement' ? branch.body.at(-1) : branch;
    return last?.type === 'ReturnStatement' || last?.type === 'ThrowStatement'
      ? { kind: 'exit', taken: [branch], skipped: [...other, ...rest] }
      : { kind: 'branch', taken: [branch], skipped: other };
  });
}

function isInLoop(node: AnyNode | undefined, parents: Parents): boolean {
  return (
    node !== undefined && (/^(?:For|While|DoWhile)/.test(node.type) || isInLoop(parents.get(node), parents))
  );
}

function patternFor(name: AnyNode): RegExp | null {
  const parts = partsOf(name);
  if (parts.join('') === '') return null;
  const escaped = parts.map(escapeRegExp);
  return new RegExp(`^${escaped.join('(.*)')}$`, 's');
}

/** The fixed texts around the placeholders of a template, or around the variables of a concatenation such as `'ship-' + id`. */
function partsOf(node: AnyNode): string[] {
  if (node.type === 'Literal' && typeof node.value === 'string') return [node.value];
  if (node.type === 'TemplateLiteral') return node.quasis.map(({ value }) => value.cooked ?? '');
  if (node.type !== 'BinaryExpression' || node.operator !== '+') return ['', ''];
  const [left, [first = '', ...right]] = [partsOf(node.left), partsOf(node.right)];
  return [...left.slice(0, -1), `${left.at(-1) ?? ''}${first}`, ...right];
}
