/** Finds the loop over a list on whose item a step works. */
import type { Node } from 'estree';
import type { LintedFile } from './linted-file.ts';
import { ancestorsOf, bare, contains, isFunction, listFor, nameOf, receiverOf } from './nodes.ts';
import type { StepCall } from './workflows.ts';

export interface ListLoop {
  /** The statement, or the function that is applied to each item. */
  readonly node: Node;
  readonly list: Node;
  readonly index: Node | undefined;
  /** A counting loop has none, and reads the list instead. */
  readonly item: Node | undefined;
}

/** `entries()` gives the keys of a `Map` in the same place as the indexes of an array, so only the variable's name tells them apart. */
const indexName = /^(?:[ijn]|idx|index|position|\w+Index)$/;

export function loopOf({ call, fn }: StepCall, file: LintedFile): ListLoop | undefined {
  return ancestorsOf(call)
    .flatMap((node) => loopAt(node) ?? [])
    .find((loop) => usesItem(fn, loop, file));
}

/** Whether all of a step's name is written out. */
export function isFixed(name: Node): boolean {
  return name.type === 'Literal' || (name.type === 'TemplateLiteral' && name.expressions.length === 0);
}

function loopAt(node: Node): ListLoop | undefined {
  if (node.type === 'ForOfStatement') {
    const item = node.left.type === 'VariableDeclaration' ? node.left.declarations[0]?.id : node.left;
    const [first, second] = item?.type === 'ArrayPattern' ? item.elements : [];
    const right = bare(node.right);
    const isEntries =
      right.type === 'CallExpression' && nameOf(right.callee) === 'entries' && right.arguments.length === 0;
    const list = isEntries && indexName.test(nameOf(first)) ? receiverOf(right) : undefined;
    return list === undefined
      ? { node, list: right, index: undefined, item }
      : { node, list, index: first ?? undefined, item: second ?? undefined };
  }
  if (node.type === 'ForStatement' && node.test?.type === 'BinaryExpression') {
    const { left, right } = node.test;
    const isOverList = right.type === 'MemberExpression' && nameOf(right) === 'length';
    return isOverList ? { node, list: right.object, index: left, item: undefined } : undefined;
  }
  if (!isFunction(node)) return undefined;
  const list = listFor(node);
  return list && { node, list, index: node.params[1], item: node.params[0] };
}

/** Also through the constants that are declared with the item. */
function usesItem(fn: Node, { list, item, index }: ListLoop, file: LintedFile): boolean {
  // The iteration visits the additions.
  const code = new Set([fn]);
  for (const each of code) {
    if (item === undefined && file.textOf(each).includes(`${file.textOf(list)}[${nameOf(index)}]`))
      return true;
    for (const name of file.variablesIn(each)) {
      if (file.variableOf(name)?.identifiers.some((declared) => contains(item, declared))) return true;
      code.add(file.declaredValueOf(name) ?? fn);
    }
  }
  return false;
}
