/**
 * Finds the steps of a loop whose names do not say which item they work on. A record has only the name, and nothing at run time can see
 * which item a step's function uses.
 */
import type { AnyNode } from 'acorn';
import { rootOf, type HandlerTree, type StepCall } from '../handler-tree.ts';
import { fixedNameOf } from '../name-patterns.ts';
import { contains, isLoop, lastStatementOf, nameOf } from '../step-calls.ts';

interface Loop {
  /** The statement, or the function that is applied to each item. */
  readonly node: AnyNode;
  readonly list: AnyNode;
  /** The names of its variables. A counting loop has no item, and reads the list instead. */
  readonly index: string | undefined;
  readonly item: AnyNode | undefined;
}

/** `entries()` gives the keys of a `Map` in the same place as the indexes of an array, so only the variable's name tells them apart. */
const indexName = /^(?:[ijn]|idx|index|position|\w+Index)\d*$/;

export function loopNamesIn(tree: HandlerTree): string[] {
  return tree.steps.flatMap((step) => {
    const loop = tree
      .ancestorsOf(step.call)
      .flatMap((node) => loopOf(node, tree) ?? [])
      .find((each) => usesItem(step.fn, each, tree));
    return (loop && warningOf(step, loop, tree)) ?? [];
  });
}

function warningOf(
  { call, name, fn }: StepCall,
  { node, list, index }: Loop,
  tree: HandlerTree,
): string | null {
  const [step, items] = [tree.textOf(name), tree.textOf(list)];
  if (fixedNameOf(name) !== null)
    return takesKey(fn, tree) && canShareName(call, node, tree)
      ? `step ${step} has the same name, and so the same key, for every item of ${items}; add the item's id to the name`
      : null;
  // In `mail-${list[i]}`, the list is a placeholder too.
  const placeholders = tree.usesIn(name);
  const isCounted = placeholders.length > 0 && placeholders.every((each) => nameOf(each) === index);
  return isCounted && isInCode(list, tree)
    ? `step ${step} is named after its position in ${items}, so open tasks repeat or skip items if a deployment changes that list; name it after the item, and guard the new name with startVersion`
    : null;
}

function loopOf(node: AnyNode, tree: HandlerTree): Loop | null {
  if (node.type === 'ForOfStatement') {
    const { left, right } = node;
    const declared = left.type === 'VariableDeclaration' ? left.declarations[0]?.id : left;
    const [first, second] = declared?.type === 'ArrayPattern' ? declared.elements : [];
    const callee = right.type === 'CallExpression' && right.arguments.length === 0 ? right.callee : right;
    const isEntries = callee.type === 'MemberExpression' && nameOf(callee.property) === 'entries';
    return isEntries && first && indexName.test(nameOf(first))
      ? { node, list: callee.object, index: nameOf(first), item: second ?? undefined }
      : { node, list: right, index: undefined, item: declared };
  }
  if (node.type === 'ForStatement' && node.test?.type === 'BinaryExpression') {
    const { left, right } = node.test;
    const isOverList = right.type === 'MemberExpression' && nameOf(right.property) === 'length';
    return isOverList ? { node, list: right.object, index: nameOf(left), item: undefined } : null;
  }
  if (node.type !== 'ArrowFunctionExpression' && node.type !== 'FunctionExpression') return null;
  const [list, [item, index]] = [tree.listFor(node), node.params];
  return list === undefined ? null : { node, list, index: index && nameOf(index), item };
}

/** Whether this code uses the loop's item, also through variables that are declared with it. */
function usesItem(code: AnyNode, loop: Loop, tree: HandlerTree, seen = new Set<AnyNode>()): boolean {
  const { list, item, index } = loop;
  if (item === undefined && tree.textOf(code).includes(`${tree.textOf(list)}[${index}]`)) return true;
  seen.add(code);
  return tree.usesIn(code).some((use) => {
    const variable = tree.variableOf(use);
    const declaration = variable?.identifiers[0] as AnyNode | undefined;
    if (item !== undefined && declaration !== undefined && contains(item, declaration)) return true;
    const value = tree.onlyValueOf(variable);
    return value !== undefined && !seen.has(value) && usesItem(value, loop, tree, seen);
  });
}

/** Whether the list is written in the handler or comes from its module, and not from the payload or a saved value. */
function isInCode(list: AnyNode, tree: HandlerTree): boolean {
  const root = rootOf(list);
  if (root.type === 'ArrayExpression') return root.elements.every((each) => each?.type !== 'SpreadElement');
  if (root.type !== 'Identifier') return false;
  const variable = tree.variableOf(root);
  if (variable === null) return true;
  const value = tree.onlyValueOf(variable);
  // An empty array is filled later, from somewhere else.
  const isEmpty = value?.type === 'ArrayExpression' && value.elements.length === 0;
  return value !== undefined && !isEmpty && isInCode(value, tree);
}

/** Whether several items may reach this call under one name. In an outer step of each item, it gets a name of its own. */
function canShareName(call: AnyNode, loop: AnyNode, tree: HandlerTree): boolean {
  const ancestors = tree.ancestorsOf(call);
  const between = ancestors.slice(0, ancestors.indexOf(loop));
  if (tree.steps.some((outer) => between.includes(outer.call) && fixedNameOf(outer.name) === null))
    return false;
  // After a failure that is caught, the loop goes on to the next item instead of leaving.
  const mayGoOn = (node: AnyNode): boolean =>
    node.type === 'TryStatement' || node.type === 'MemberExpression' || node.type.includes('Function');
  return !isLoop(loop) || between.some(mayGoOn) || !between.some(endsByLeaving);
}

function endsByLeaving(node: AnyNode): boolean {
  return /^(?:Return|Break|Throw)Statement$/.test(lastStatementOf(node)?.type ?? '');
}

function takesKey(fn: AnyNode, tree: HandlerTree): boolean {
  return 'params' in fn && fn.params.length > 0 && /\bkey\b/.test(tree.textOf(fn));
}
