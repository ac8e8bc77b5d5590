/**
 * Finds the variables of a handler that a step's function changes and other code reads. A replay skips that function, so the reader then
 * sees the old value. Nothing at run time can observe an assignment, which is why this reads the handler's text.
 */
import type { AnyNode, CallExpression, Program } from 'acorn';
import { analyze, type Variable } from 'eslint-scope';
import { callsAmong, contains, nameOf } from './step-calls.ts';

export interface StepAssignment {
  /** The text of the step's first argument, with its quotes. */
  readonly step: string;
  readonly variable: string;
}

type Parents = ReadonlyMap<AnyNode, AnyNode | undefined>;

const arrayMutators = new Set(['push', 'pop', 'shift', 'unshift', 'splice', 'sort', 'reverse']);
/** Clients of databases have methods of these names too, so they count only for a `Map` or `Set` that the handler has created. */
const collectionMutators = new Set(['set', 'add', 'delete', 'clear']);

export function stepAssignmentsIn(program: Program, parents: Parents, text: string): StepAssignment[] {
  const steps = callsAmong([...parents.keys()], (name) => name === 'step').filter(
    (call) => call.arguments[1]?.type.endsWith('FunctionExpression') === true,
  );
  const { scopes } = analyze(program as Parameters<typeof analyze>[0], {
    ecmaVersion: 2022,
    sourceType: 'module',
  });
  return scopes
    .flatMap(({ variables }) => variables)
    .flatMap((variable) => {
      const name = steps.find((step) => isLostWith(step, variable, parents))?.arguments[0];
      return name === undefined ? [] : { step: text.slice(name.start, name.end), variable: variable.name };
    });
}

/** Whether skipping this step's function changes what other code reads from the variable. */
function isLostWith(step: CallExpression, variable: Variable, parents: Parents): boolean {
  const fn = step.arguments[1] ?? step;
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
      ({ writeExpr }) => writeExpr?.type === 'AwaitExpression' && (writeExpr.argument as AnyNode) === step,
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
  if (member.type !== 'MemberExpression' || parent === undefined) return false;
  if (parent.type === 'AssignmentExpression') return parent.left === member && !isLazyInitialisation(parent);
  if (parent.type === 'UnaryExpression') return parent.operator === 'delete';
  if (parent.type !== 'CallExpression') return parent.type === 'UpdateExpression';
  // A call that is awaited, as in `await queue.push(job)`, is I/O.
  if (parent.callee !== member || parents.get(parent)?.type === 'AwaitExpression') return false;
  const method = nameOf(member.property);
  return arrayMutators.has(method) || (collectionMutators.has(method) && isCollection(variable));
}

function isCollection({ references }: Variable): boolean {
  return references.some(
    ({ writeExpr }) =>
      writeExpr?.type === 'NewExpression' && ['Map', 'Set'].includes(nameOf(writeExpr.callee as AnyNode)),
  );
}
