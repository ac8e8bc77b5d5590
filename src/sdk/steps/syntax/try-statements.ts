/** Finds the names of the steps and waits in each `try` statement of a handler. Names that are not written out are unknown. */
import type { AnyNode } from 'acorn';
import { isStepKind } from '../../../domain/workflows/step-kinds.ts';
import { callsAmong, contains } from './step-calls.ts';

/** Each pattern matches whole names, and has a group for each placeholder of a template. */
export interface TryStatement {
  /** The names in its `try` block. */
  readonly guarded: readonly RegExp[];
  /** The names in its `catch` and `finally`. */
  readonly recovering: readonly RegExp[];
  /** The names anywhere but in its `catch` and `finally`. */
  readonly others: readonly RegExp[];
}

export function tryStatementsIn(nodes: readonly AnyNode[]): TryStatement[] {
  const names = callsAmong(nodes, isStepKind).flatMap(({ arguments: [node] }) => {
    const pattern = node === undefined ? null : patternFor(node);
    return node === undefined || pattern === null ? [] : { node, pattern };
  });
  const patternsWhere = (test: (node: AnyNode) => boolean): RegExp[] =>
    names.filter(({ node }) => test(node)).map(({ pattern }) => pattern);
  return nodes
    .filter((node) => node.type === 'TryStatement')
    .map((statement) => {
      const isGuarded = (node: AnyNode): boolean => contains(statement.block, node);
      const isRecovering = (node: AnyNode): boolean => contains(statement, node) && !isGuarded(node);
      return {
        guarded: patternsWhere(isGuarded),
        recovering: patternsWhere(isRecovering),
        others: patternsWhere((node) => !isRecovering(node)),
      };
    });
}

function patternFor(name: AnyNode): RegExp | null {
  const parts = partsOf(name);
  if (parts.join('') === '') return null;
  const escaped = parts.map((part) => part.replaceAll(/[$()*+.?[\\\]^{|}]/g, String.raw`\$&`));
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
