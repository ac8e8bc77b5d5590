/**
 * Finds the variables of a handler that a step's function changes and other code reads. A replay skips that function, so the reader then
 * sees the old value. Nothing at run time can observe an assignment, which is why this reads the handler's text.
 */
import type { AnyNode, AssignmentExpression } from 'acorn';
import type { Variable } from 'eslint-scope';
import { rootOf, type HandlerTree, type StepCall } from '../handler-tree.ts';
import { mutates } from '../mutations.ts';
import { contains } from '../step-calls.ts';

export function stepAssignmentsIn(tree: HandlerTree): string[] {
  return tree.variables.flatMap((variable) => {
    const step = tree.steps.find((each) => isLostWith(each, variable, tree));
    return step === undefined
      ? []
      : `step ${tree.textOf(step.name)} changes the variable ${variable.name}, which other code reads; a replay skips the step's function and loses that change, so return the value from the step instead`;
  });
}

/** Whether skipping the step's code changes what other code reads from the variable. */
function isLostWith(step: StepCall, variable: Variable, tree: HandlerTree): boolean {
  const { code } = step;
  const isOuter = ({ identifiers: [declaration] }: Variable): boolean =>
    declaration !== undefined && !code.some((fn) => contains(fn, declaration as AnyNode));
  return variable.references.some((use) => {
    const node = use.identifier as AnyNode;
    const changer = code.find((fn) => contains(fn, node));
    if (changer === undefined) return false;
    const isRead = (each: Variable, except: AnyNode[] = []): boolean =>
      isOuter(each) && isReadAfter(step, each, [step.fn, changer, ...except]);
    const parent = tree.parents.get(node);
    if (use.isWrite() && isLazyInitialisation(parent))
      return isOuter(variable) && tree.stepCalls.some((call) => contains(parent, call));
    if (use.isWrite()) return isRead(variable);
    return (
      mutates(node, variable, tree.parents) &&
      (isRead(variable) || holdersOf(variable, tree).some(({ holder, taken }) => isRead(holder, [taken])))
    );
  });
}

/** Whether code outside these places can see what the step has done to the variable. */
function isReadAfter({ call }: StepCall, { references }: Variable, places: readonly AnyNode[]): boolean {
  return (
    references.some(
      (each) => each.isRead() && !places.some((place) => contains(place, each.identifier as AnyNode)),
    ) &&
    // In `order = await step(…)`, the saved result replaces whatever the function has changed.
    !references.some(
      ({ writeExpr }) => writeExpr?.type === 'AwaitExpression' && (writeExpr.argument as AnyNode) === call,
    )
  );
}

/** The variables that hold this one's object too, as `order` does after `for (const line of order.lines)`. `taken` is their use in that place. */
function holdersOf(variable: Variable, tree: HandlerTree): { holder: Variable; taken: AnyNode }[] {
  const [definition] = variable.defs;
  const source =
    definition?.type === 'Parameter' ? tree.listFor(definition.node as AnyNode) : tree.onlyValueOf(variable);
  const taken = source === undefined ? undefined : rootOf(source);
  const holder = taken === undefined ? null : tree.variableOf(taken);
  return taken === undefined || holder === null ? [] : [{ holder, taken }, ...holdersOf(holder, tree)];
}

/** Each step that has `client ??= connect()` works without the others. But `customer ??= step(…)` would run its inner step once more. */
function isLazyInitialisation(node: AnyNode | undefined): node is AssignmentExpression {
  return node?.type === 'AssignmentExpression' && node.operator === '??=';
}
