/**
 * Finds the variables of a handler that a step's function changes and other code reads. A replay skips that function, so the reader then
 * sees the old value. Nothing at run time can observe an assignment, which is why this reads the handler's text.
 */
import type { AnyNode, CallExpression, Program } from 'acorn';
import { analyze, type Variable } from 'eslint-scope';
import { callsAmong, contains, nameOf, type Parents } from './step-calls.ts';

export interface StepAssignment {
  /** The text of the step's first argument, with its quotes. */
  readonly step: string;
  readonly variable: string;
}

interface Step {
  readonly call: CallExpression;
  readonly fn: AnyNode;
}

const arrayMutators = new Set(['push', 'pop', 'shift', 'unshift', 'splice', 'sort', 'reverse']);
/** Clients of databases have methods of these names too, so they count only for a `Map` or `Set` that the handler has created. */
const collectionMutators = new Set(['set', 'add', 'delete', 'clear']);

export function stepAssignmentsIn(program: Program, parents: Parents, text: string): StepAssignment[] {
  const { scopes } = analyze(program as Parameters<typeof analyze>[0], {
    ecmaVersion: 2022,
    sourceType: 'module',
  });
  const variables = scopes.flatMap((scope) => scope.variables);
  const steps = callsAmong([...parents.keys()], (name) => name === 'step').flatMap((call) => {
    const fn = functionOf(call.arguments[1], variables);
    return fn === undefined ? [] : { call, fn };
  });
  return variables.flatMap((variable) => {
    const name = steps.find((step) => isLostWith(step, variable, parents))?.call.arguments[0];
    return name === undefined ? [] : { step: text.slice(name.start, name.end), variable: variable.name };
  });
}

/** The function that this argument is, or names within the handler. */
function functionOf(argument: AnyNode | undefined, variables: readonly Variable[]): AnyNode | undefined {
  const named = variables.find(({ references }) => references.some((each) => each.identifier === argument));
  const [definition] = named?.defs ?? [];
  const declared = definition?.type === 'FunctionName' ? (definition.node as AnyNode) : undefined;
  const assigned = named?.references.find((each) => each.isWrite())?.writeExpr as AnyNode | undefined;
  return [argument, declared, assigned].find((node) => node?.type.includes('Function'));
}

/** Whether skipping this step's function changes what other code reads from the variable. */
function isLostWith({ call, fn }: Step, variable: Variable, parents: Parents): boolean {
  const isInside = (node: AnyNode): boolean => contains(fn, node);
  const uses = variable.references.map((reference) => {
    const node = reference.identifier as AnyNode;
    return { node, isWrite: reference.isWrite(), isRead: reference.isRead() };
  });
  const isChange = ({ node, isWrite }: (typeof uses)[number]): boolean =>
    isWrite ? !isLazyInitialisation(parents.get(node)) : mutates(node, variable, parents);
  return (
    uses.some((use) => isInside(use.node) && isChange(use)) &&
    uses.some(({ node, isRead }) => isRead && !isInside(node)) &&
    // In `order = await step(…)`, the saved result replaces whatever the function has changed.
    !variable.references.some(
      ({ writeExpr }) => writeExpr?.type === 'AwaitExpression' && (writeExpr.argument as AnyNode) === call,
    )
  );
}

/** Each step that has `client ??= connect()` works without the others. */
function isLazyInitialisation(node: AnyNode | undefined): boolean {
  return node?.type === 'AssignmentExpression' && node.operator === '??=';
}

/** Whether this use of the variable changes the object that it holds, as `order.status = 'paid'` and `undo.push(release)` do. */
function mutates(use: AnyNode, variable: Variable, parents: Parents): boolean {
  let member = use;
  let parent = parents.get(use);
  while (parent?.type === 'MemberExpression' && parent.object === member)
    [member, parent] = [parent, parents.get(parent)];
  if (parent?.type === 'CallExpression' && parent.arguments[0] === member)
    return isObjectAssign(parent.callee);
  if (member.type !== 'MemberExpression' || parent === undefined) return false;
  if (parent.type === 'AssignmentExpression') return parent.left === member && !isLazyInitialisation(parent);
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
