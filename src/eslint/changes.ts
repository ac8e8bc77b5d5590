/** Recognises the code that changes a variable, or the object that it holds. */
import type { Node } from 'estree';
import type { LintedFile } from './linted-file.ts';
import { dottedNameOf, is, memberOn, nameOf, parentOf } from './nodes.ts';

const arrayMutator = /^(?:push|pop|shift|unshift|splice|sort|reverse)$/;
/** Clients of databases have methods of these names too, so they count only for a `Map` or `Set` that the file creates. */
const collectionMutator = /^(?:set|add|delete|clear)$/;

/** Whether this identifier is assigned to, after its declaration. */
export function isAssigned(identifier: Node, file: LintedFile): boolean {
  const references = file.variableOf(identifier)?.references ?? [];
  return references.some((each) => each.identifier === identifier && each.isWrite() && each.init !== true);
}

/** The expression that changes this object in place, such as `order.status = 'paid'` or `undo.push(release)`. */
export function mutationOf(object: Node, file: LintedFile): Node | undefined {
  let target = object;
  for (let member = memberOn(target); member !== undefined; member = memberOn(target)) target = member;
  const parent = parentOf(target);
  return parent !== undefined && mutates(parent, target, file.valueOf(object)) ? parent : undefined;
}

function mutates(expression: Node, target: Node, value: Node): boolean {
  if (expression.type === 'CallExpression' && is(expression.arguments[0], target))
    return dottedNameOf(expression.callee) === 'Object.assign';
  if (target.type !== 'MemberExpression') return false;
  switch (expression.type) {
    case 'AssignmentExpression':
      return is(expression.left, target) && !isLazyInitialisation(expression);
    case 'UnaryExpression':
      return expression.operator === 'delete';
    case 'CallExpression': {
      // A call that is awaited, as in `await queue.push(job)`, is I/O.
      if (!is(expression.callee, target) || parentOf(expression)?.type === 'AwaitExpression') return false;
      const isCollection = value.type === 'NewExpression' && /^(?:Map|Set)$/.test(nameOf(value.callee));
      if (isCollection) return collectionMutator.test(nameOf(target));
      // `new Queue().push(job)` is no array's method.
      return value.type !== 'NewExpression' && arrayMutator.test(nameOf(target));
    }
    default:
      return expression.type === 'UpdateExpression';
  }
}

export function isLazyInitialisation(node: Node | undefined): boolean {
  return node?.type === 'AssignmentExpression' && node.operator === '??=';
}
