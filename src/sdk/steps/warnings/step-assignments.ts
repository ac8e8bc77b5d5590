/**
 * Finds the variables of a handler that a step's function changes and other code reads. A replay skips that function, so the reader then
 * sees the old value. Nothing at run time can observe an assignment, which is why this parses the handler's text.
 *
 * The build replaces this file (`infra/lazy-modules.ts`), so that only an agent which runs a workflow loads the parser.
 */
import { parse, type AnyNode, type CallExpression } from 'acorn';
import { fullAncestor } from 'acorn-walk';
import { analyze, type Variable } from 'eslint-scope';

export interface StepAssignment {
  /** The text of the step's first argument, with its quotes. */
  readonly step: string;
  readonly variable: string;
}

type Parents = ReadonlyMap<AnyNode, AnyNode | undefined>;

const arrayMutators = new Set(['push', 'pop', 'shift', 'unshift', 'splice', 'sort', 'reverse']);
/** Clients of databases have methods of these names too, so they count only for a `Map` or `Set` that the handler has created. */
const collectionMutators = new Set(['set', 'add', 'delete', 'clear']);

/** `source` is the text of a function. One that cannot be analysed, such as a bound function, has no findings. */
export function stepAssignmentsIn(source: string): StepAssignment[] {
  // A method's text is valid only inside an object.
  return assignmentsOrNull(`(${source})`) ?? assignmentsOrNull(`({${source}})`) ?? [];
}

/** The findings serve only for a warning, so syntax that the parser or the analysis does not know must not fail an attempt. */
function assignmentsOrNull(text: string): StepAssignment[] | null {
  try {
    return assignmentsIn(text);
  } catch {
    return null;
  }
}

function assignmentsIn(text: string): StepAssignment[] {
  const program = parse(text, {
    ecmaVersion: 'latest',
    sourceType: 'module',
    ranges: true,
    checkPrivateFields: false,
  });
  const parents = new Map<AnyNode, AnyNode | undefined>();
  fullAncestor(program, (node, _, ancestors) => void parents.set(node, ancestors.at(-2)));
  const steps = stepsAmong([...parents.keys()]);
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

/** The calls of `step` that have their function in place. A bundler may have renamed it, as in `{ step: step2 }`. */
function stepsAmong(nodes: readonly AnyNode[]): CallExpression[] {
  const aliases = nodes
    .flatMap((node) => (node.type === 'ObjectPattern' ? node.properties : []))
    .flatMap((each) => (each.type === 'Property' && nameOf(each.key) === 'step' ? nameOf(each.value) : []));
  return nodes
    .filter((node) => node.type === 'CallExpression')
    .filter(({ callee }) =>
      callee.type === 'MemberExpression'
        ? nameOf(callee.property) === 'step'
        : aliases.includes(nameOf(callee)),
    )
    .filter((call) => call.arguments[1]?.type.endsWith('FunctionExpression') === true);
}

/** Whether skipping this step's function changes what other code reads from the variable. */
function isLostWith(step: CallExpression, variable: Variable, parents: Parents): boolean {
  const fn = step.arguments[1] ?? step;
  const isInside = ({ start }: AnyNode): boolean => fn.start <= start && start < fn.end;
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

function nameOf(node: AnyNode): string {
  return node.type === 'Identifier' ? node.name : '(no name)';
}
