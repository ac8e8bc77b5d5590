/** Questions about the nodes of a syntax tree. They see through what only TypeScript reads, such as `as` and `!`. */
import type { Rule } from 'eslint';
import type { Function as FunctionNode, Node } from 'estree';

const wrapper = /^(?:TS(?:As|Satisfies|NonNull|Instantiation)Expression|TSTypeAssertion|ChainExpression)$/;

export function bare(node: Node): Node {
  return wrapper.test(node.type) && 'expression' in node ? bare(node.expression as Node) : node;
}

/** Whether this child of some node is `node`. */
export function is(child: Node | null | undefined, node: Node): boolean {
  return child !== null && child !== undefined && bare(child) === bare(node);
}

export function parentOf(node: Node): Node | undefined {
  const parent = (node as Rule.Node).parent ?? undefined;
  return parent !== undefined && wrapper.test(parent.type) ? parentOf(parent) : parent;
}

/** From the inside out, up to but without `limit`. */
export function ancestorsOf(node: Node, limit?: Node): Node[] {
  const parent = parentOf(node);
  return parent === undefined || parent === limit ? [] : [parent, ...ancestorsOf(parent, limit)];
}

export function startOf(node: Node): number {
  return node.range?.[0] ?? 0;
}

export function endOf(node: Node): number {
  return node.range?.[1] ?? 0;
}

export function contains(outer: Node | null | undefined, inner: Node): boolean {
  if (outer === null || outer === undefined) return false;
  return startOf(outer) <= startOf(inner) && endOf(inner) <= endOf(outer);
}

export function isFunction(node: Node | undefined): node is FunctionNode {
  return /^(?:Function(?:Declaration|Expression)|ArrowFunctionExpression)$/.test(node?.type ?? '');
}

export function functionAround(node: Node): FunctionNode | undefined {
  return ancestorsOf(node).find(isFunction);
}

export function isLoop({ type }: Node): boolean {
  return /^(?:For|ForIn|ForOf|While|DoWhile)Statement$/.test(type);
}

export function isJump(node: Node | undefined): boolean {
  return /^(?:Return|Break|Throw)Statement$/.test(node?.type ?? '');
}

/** The name of an identifier, the member that an expression reads, or the key of a property. Empty if it is computed. */
export function nameOf(given: Node | null | undefined): string {
  const node = given && bare(given);
  if (node?.type === 'Identifier') return node.name;
  if (node?.type !== 'MemberExpression' && node?.type !== 'Property') return '';
  const key = node.type === 'Property' ? node.key : node.property;
  if (key.type === 'Literal') return String(key.value);
  return node.computed ? '' : nameOf(key);
}

/** `Date.now` for that expression. A part that is no name is empty. */
export function dottedNameOf(given: Node): string {
  const node = bare(given);
  return node.type === 'MemberExpression' ? `${dottedNameOf(node.object)}.${nameOf(node)}` : nameOf(node);
}

/** `db` for the call `db.query(…)`. */
export function receiverOf(call: Node | undefined): Node | undefined {
  const callee = call?.type === 'CallExpression' ? bare(call.callee) : undefined;
  return callee?.type === 'MemberExpression' ? bare(callee.object) : undefined;
}

/** The member expression that reads from this node. */
export function memberOn(node: Node): Node | undefined {
  const parent = parentOf(node);
  return parent?.type === 'MemberExpression' && is(parent.object, node) ? parent : undefined;
}

/** The value of a property in an object literal or pattern. */
export function propertyOf(object: Node | undefined, name: string): Node | undefined {
  if (object?.type !== 'ObjectExpression' && object?.type !== 'ObjectPattern') return undefined;
  const property = object.properties.find((each) => nameOf(each) === name);
  return property?.type === 'Property' ? bare(property.value) : undefined;
}

/** The other operand, if the node is compared by one of these operators. */
export function comparedWith(node: Node, operators: RegExp): Node | undefined {
  const parent = parentOf(node);
  if (parent?.type !== 'BinaryExpression' || !operators.test(parent.operator)) return undefined;
  return bare(is(parent.left, node) ? parent.right : parent.left);
}

/** The list to whose items this function is applied, as in `list.map(fn)` or `pMap(list, fn)`. */
export function listFor(fn: Node): Node | undefined {
  const call = parentOf(fn);
  if (call?.type !== 'CallExpression') return undefined;
  const [first, second] = call.arguments;
  if (is(first, fn))
    return /^(?:map|flatMap|forEach)$/.test(nameOf(call.callee)) ? receiverOf(call) : undefined;
  return is(second, fn) && /^(?:pMap|map|each|forEach)$/.test(nameOf(call.callee)) ? first : undefined;
}

/** Methods whose result holds the same objects as the list that they are called on, or is one of those objects. */
const selector = /^(?:entries|values|filter|find|findLast|at|slice|toSorted|toReversed)$/;

/** What an expression takes its objects from: `order` for `order.lines[0]`, and for `Object.values(order).filter(isOpen)`. */
export function rootOf(given: Node): Node {
  const node = bare(given);
  if (node.type === 'MemberExpression') return rootOf(node.object);
  const receiver = receiverOf(node);
  if (node.type !== 'CallExpression' || receiver === undefined || !selector.test(nameOf(node.callee)))
    return node;
  return rootOf(nameOf(receiver) === 'Object' ? (node.arguments[0] ?? receiver) : receiver);
}
