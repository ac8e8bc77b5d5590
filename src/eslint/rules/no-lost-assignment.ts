import type { Node } from 'estree';
import { isAssigned, isLazyInitialisation, mutationOf } from '../changes.ts';
import type { LintedFile } from '../linted-file.ts';
import {
  ancestorsOf,
  contains,
  endOf,
  functionAround,
  is,
  isLoop,
  listFor,
  parentOf,
  rootOf,
  startOf,
} from '../nodes.ts';
import { ruleOf, type Mistake } from '../rule.ts';
import type { StepCall, Workflows } from '../workflows.ts';

export const noLostAssignment = ruleOf(
  "A step's function must not change a variable that other code reads",
  {
    variable:
      "Step {{step}} changes `{{variable}}`, which other code reads. A replay skips the step's function and loses the change. Return the value from the step, and assign it outside.",
    state:
      "Step {{step}} changes the actor's state, which rejects the call. Return the value from the step, and change the state outside.",
  },
  (workflows) => [...lostVariables(workflows), ...changedStates(workflows)],
);

function lostVariables(workflows: Workflows): Mistake<'variable'>[] {
  return workflows.steps.flatMap((step) =>
    step.code
      .flatMap((fn) => workflows.file.variablesIn(fn))
      .filter((node) => isLost(node, step, workflows))
      .map((node) => ({ node, messageId: 'variable', shown: { step: step.name, variable: node } })),
  );
}

/** The state is stored when the method returns, so it needs no reader. */
function changedStates(workflows: Workflows): Mistake<'state'>[] {
  return workflows.reaches
    .flatMap(({ paths }) => [...paths])
    .flatMap(([node, path]) => {
      const step = path === 'context.state' && mutationOf(node, workflows.file) && workflows.stepAround(node);
      return step ? { node, messageId: 'state', shown: { step: step.name } } : [];
    });
}

/** Whether this use of a variable changes it, so that skipping the step changes what other code reads. */
function isLost(use: Node, step: StepCall, workflows: Workflows): boolean {
  const { file } = workflows;
  const isOuter = (name: Node): boolean => {
    const declaration = file.variableOf(name)?.identifiers[0];
    return (
      declaration !== undefined &&
      workflows.isInHandler(declaration) &&
      !step.code.some((fn) => contains(fn, declaration))
    );
  };
  const changer = step.code.filter((fn) => contains(fn, use));
  const isRead = (name: Node): boolean =>
    isOuter(name) && isReadAfter(step, name, [step.fn, ...changer, name], file);
  if (!isAssigned(use, file)) return mutationOf(use, file) !== undefined && holdersOf(use, file).some(isRead);
  const assignment = parentOf(use);
  // Each step that has `client ??= connect()` works without the others. But `customer ??= step(…)` would run its inner step once more.
  if (isLazyInitialisation(assignment))
    return isOuter(use) && workflows.calls.some(({ call }) => contains(assignment, call));
  return isRead(use);
}

/** Whether code outside the `excluded` places can see what the step has done to the variable. */
function isReadAfter({ call }: StepCall, name: Node, excluded: readonly Node[], file: LintedFile): boolean {
  const { references = [], identifiers: [declaration = name] = [] } = file.variableOf(name) ?? {};
  // In `order = await step(…)`, the saved result replaces whatever the function has changed.
  if (
    references.some(({ writeExpr }) => writeExpr?.type === 'AwaitExpression' && is(writeExpr.argument, call))
  )
    return false;
  const mayFollow = (read: Node): boolean =>
    startOf(read) >= endOf(call) ||
    [read, call].some((each) => functionAround(each) !== functionAround(declaration)) ||
    ancestorsOf(call).some((loop) => isLoop(loop) && contains(loop, read) && !contains(loop, declaration));
  return file
    .readsOf(name)
    .filter((read) => !excluded.some((place) => contains(place, read)))
    .some((read) => mayFollow(read) && !onlyChanges(read, file));
}

/** As in the statements `count += 1` and `sent.push(id)`. */
function onlyChanges(read: Node, file: LintedFile): boolean {
  const change = isAssigned(read, file) ? parentOf(read) : mutationOf(read, file);
  return change !== undefined && parentOf(change)?.type === 'ExpressionStatement';
}

/** This variable, and those that hold its object too, as `order` does after `for (const line of order.lines)`. */
function holdersOf(use: Node, file: LintedFile): Node[] {
  // The iteration visits the additions.
  const holders = new Set([use]);
  for (const each of holders) {
    const source = sourceOf(each, file);
    if (source !== undefined) holders.add(rootOf(source));
  }
  return [...holders];
}

function sourceOf(name: Node, file: LintedFile): Node | undefined {
  const [definition] = file.variableOf(name)?.defs ?? [];
  if (definition?.type === 'Parameter') return listFor(definition.node);
  const loop = definition?.type === 'Variable' ? parentOf(definition.parent) : undefined;
  return loop?.type === 'ForOfStatement' ? loop.right : file.declaredValueOf(name);
}
