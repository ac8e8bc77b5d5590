/** Recognises the code that changes an object in place. */
import type { AnyNode } from 'acorn';
import type { Variable } from 'eslint-scope';
import { nameOf, type Parents } from './step-calls.ts';

const arrayMutators = new Set(['push', 'pop', 'shift', 'unshift', 'splice', 'sort', 'reverse']);
/** Clients of databases have methods of these names too, so they count only for a `Map` or `Set` that the handler has created. */
const collectionMutators = new Set(['set', 'add', 'delete', 'clear']);

/** Whether this use of the variable changes the object that it holds, as `order.status = 'paid'` and `undo.push(release)` do. */
export function mutates(use: AnyNode, variable: Variable, parents: Parents): boolean {
  let member = use;
  let parent = parents.get(use);
  while (parent?.type === 'MemberExpression' && parent.object === member)
    [member, parent] = [parent, parents.get(parent)];
  if (parent?.type === 'CallExpression' && parent.arguments[0] === member)
    return isObjectAssign(parent.callee);
  if (member.type !== 'MemberExpression' || parent === undefined) return false;
  if (parent.type === 'AssignmentExpression') return parent.left === member && parent.operator !== '??=';
  if (parent.type === 'UnaryExpression') return parent.operator === 'delete';
  if (parent.type !== 'CallExpression') return parent.type === 'UpdateExpression';
  // A call that is awaited, as in `await queue.push(job)`, is I/O.
  if (parent.callee !== member || parents.get(parent)?.type === 'AwaitExpression') return false;
  const method = nameOf(member.property);
  return arrayMutators.has(method) || (collectionMutators.has(method) && isCollection(variable));
}

function isObjectAssign(callee: AnyNode): boolean {
  return (
    callee.type === 'MemberExpression' &&
    `${nameOf(callee.object)}.${nameOf(callee.property)}` === 'Object.assign'
  );
}

function isCollection({ references }: Variable): boolean {
  return references.some(
    ({ writeExpr }) =>
      writeExpr?.type === 'NewExpression' && ['Map', 'Set'].includes(nameOf(writeExpr.callee as AnyNode)),
  );
}
