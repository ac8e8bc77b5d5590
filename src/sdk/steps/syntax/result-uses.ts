/** Finds what a handler expects of the result of each step. That shows when a stored copy, or a result of older code, is not enough. */
import type { AnyNode } from 'acorn';
import type { HandlerTree } from './handler-tree.ts';
import { patternFor } from './name-patterns.ts';
import { nameOf } from './step-calls.ts';

export interface ResultUse {
  /** Matches the names of the step. */
  readonly pattern: RegExp;
  readonly fields: readonly string[];
  /** The fields that it expects of each item, if the result is a list. */
  readonly itemFields: readonly string[];
  readonly comparisons: readonly Comparison[];
}

/**
 * - `identity`: the result is compared with another object, as by `===`, or is looked up in a list.
 * - `items`: an object is looked up in the result.
 * - `class`: it is tested with `instanceof`.
 * - `undefined`: it is compared with `undefined`, and not with null.
 */
export type Comparison = 'identity' | 'items' | 'class' | 'undefined';

/**
 * - `optional`: the code provides for its absence, as with `??`, `?.` or a default. So does code that assigns it.
 * - `tested`: it decides a condition. That is how code reads both a flag and an optional field.
 * - `plain`: anything else.
 */
type Use = 'optional' | 'tested' | 'plain';
type FieldUse = readonly [field: string, use: Use];

export function resultUsesIn(tree: HandlerTree): ResultUse[] {
  return tree.stepCalls.flatMap((call) => {
    const [name, second] = call.arguments;
    if (name === undefined || second === undefined) return [];
    const reads = readsOfResult(call, tree);
    const unguarded = reads.filter((read) => !isGuarded(read, tree));
    const fields = expectedFields(
      unguarded.flatMap((read) => fieldsReadFrom(read, tree)),
      returnedFieldsOf(tree.functionOf(second), tree),
    );
    const itemFields = expectedFields(
      unguarded.flatMap((read) => fieldsReadFromItems(read, tree)),
      new Set(),
    );
    const found = new Set(reads.flatMap((read) => comparisonOf(read, tree) ?? []));
    if (found.has('null')) found.delete('undefined');
    const comparisons = [...found].filter((each) => each !== 'null');
    const pattern = patternFor(name);
    return pattern === null || fields.length + itemFields.length + comparisons.length === 0
      ? []
      : { pattern, fields, itemFields, comparisons };
  });
}

/** A field that is only tested counts if the step's function always returns it. */
function expectedFields(uses: readonly FieldUse[], returned: ReadonlySet<string>): string[] {
  const isExpected = (field: string): boolean =>
    uses.every(
      ([each, use]) => each !== field || use === 'plain' || (use === 'tested' && returned.has(field)),
    );
  return [...new Set(uses.map(([field]) => field))].filter(isExpected);
}

/** The expression `await step(…)` itself, or the uses of the constant that it is assigned to. */
function readsOfResult(call: AnyNode, tree: HandlerTree): AnyNode[] {
  const awaited = tree.parents.get(call);
  if (awaited?.type !== 'AwaitExpression') return [];
  const declarator = tree.parents.get(awaited);
  if (declarator?.type !== 'VariableDeclarator' || declarator.id.type !== 'Identifier') return [awaited];
  return tree.onlyValueOf(tree.variableOf(declarator.id)) === undefined ? [] : tree.readsOf(declarator.id);
}

/** Code that depends on `startVersion` knows which shape to expect. */
function isGuarded(node: AnyNode, tree: HandlerTree): boolean {
  return tree
    .ancestorsOf(node)
    .some((each) => 'test' in each && each.test && /startVersion/.test(tree.textOf(each.test)));
}

function comparisonOf(value: AnyNode, tree: HandlerTree): Comparison | 'null' | undefined {
  const parent = tree.parents.get(value);
  const isLookup = (node: AnyNode): boolean =>
    node.type === 'MemberExpression' && /^(?:includes|indexOf)$/.test(nameOf(node.property));
  if (parent?.type === 'CallExpression') return isLookup(parent.callee) ? 'identity' : undefined;
  if (parent?.type === 'MemberExpression') return isLookup(parent) ? 'items' : undefined;
  if (parent?.type !== 'BinaryExpression') return undefined;
  if (parent.operator === 'instanceof') return 'class';
  if (!/^[!=]==$/.test(parent.operator)) return undefined;
  const other = parent.left === value ? parent.right : parent.left;
  if (other.type === 'Literal') return other.value === null ? 'null' : undefined;
  return /^(?:undefined|void 0)$/.test(tree.textOf(other)) ? 'undefined' : 'identity';
}

function fieldsReadFrom(value: AnyNode, tree: HandlerTree): FieldUse[] {
  const parent = tree.parents.get(value);
  if (parent?.type === 'MemberExpression' && parent.object === value && !parent.computed)
    return [[nameOf(parent.property), parent.optional ? 'optional' : useOf(parent, tree)]];
  return parent?.type === 'VariableDeclarator' ? fieldsTakenBy(parent.id, tree) : [];
}

/** Follows `for (const item of list)`, `list.map((item) => …)` and the like, and `list[0]`. */
function fieldsReadFromItems(list: AnyNode, tree: HandlerTree): FieldUse[] {
  const [parent, grandparent] = tree.ancestorsOf(list);
  if (parent?.type === 'MemberExpression' && parent.object === list && parent.computed)
    return fieldsReadFrom(parent, tree);
  const callback = [parent, grandparent]
    .flatMap((call) => (call?.type === 'CallExpression' ? call.arguments : []))
    .find((each) => tree.listFor(each) === list);
  const fn = callback && tree.functionOf(callback);
  const item =
    parent?.type === 'ForOfStatement' && parent.left.type === 'VariableDeclaration'
      ? parent.left.declarations[0]?.id
      : fn && 'params' in fn
        ? fn.params[0]
        : undefined;
  if (item?.type !== 'Identifier') return item === undefined ? [] : fieldsTakenBy(item, tree);
  return tree
    .readsOf(item)
    .filter((read) => !isGuarded(read, tree))
    .flatMap((read) => fieldsReadFrom(read, tree));
}

function fieldsTakenBy(pattern: AnyNode, tree: HandlerTree): FieldUse[] {
  if (pattern.type !== 'ObjectPattern') return [];
  return pattern.properties.flatMap((each): FieldUse[] => {
    if (each.type !== 'Property' || each.computed || each.key.type !== 'Identifier') return [];
    const { name } = each.key;
    if (each.value.type !== 'Identifier') return [[name, 'optional']];
    return tree.readsOf(each.value).map((read) => [name, useOf(read, tree)]);
  });
}

function useOf(node: AnyNode, tree: HandlerTree): Use {
  const parent = tree.parents.get(node);
  if (parent === undefined) return 'plain';
  if ('optional' in parent && parent.optional) return 'optional';
  if (parent.type === 'AssignmentExpression')
    return parent.left === node && !/^[-+*/]=$/.test(parent.operator) ? 'optional' : 'plain';
  if (parent.type === 'LogicalExpression') return parent.operator === '??' ? 'optional' : 'tested';
  if (parent.type === 'UnaryExpression') return parent.operator === '-' ? 'plain' : 'tested';
  if (parent.type === 'BinaryExpression' && /^[!=]=/.test(parent.operator))
    return /\b(?:undefined|null|void 0)\b/.test(tree.textOf(parent)) ? 'optional' : 'tested';
  return 'test' in parent && parent.test === node ? 'tested' : 'plain';
}

/** The fields that the step's function has in every object that it returns, if it writes all of those out. */
function returnedFieldsOf(fn: AnyNode | undefined, tree: HandlerTree): Set<string> {
  if (fn === undefined) return new Set();
  const results =
    fn.type === 'ArrowFunctionExpression' && fn.expression
      ? [fn.body]
      : tree.nodes.flatMap((node) =>
          node.type === 'ReturnStatement' && tree.functionAround(node) === fn ? [node.argument] : [],
        );
  const [first = [], ...others] = results.map((result) =>
    result?.type === 'ObjectExpression'
      ? result.properties.flatMap((each) => (each.type === 'Property' ? nameOf(each.key) : []))
      : [],
  );
  return new Set(first.filter((field) => others.every((each) => each.includes(field))));
}
