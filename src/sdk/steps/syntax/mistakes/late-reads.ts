/**
 * Finds the variables that a step's function reads, and that the handler changes before it has awaited that step. In plain code the function
 * runs at once, and sees the value of that moment. A step may have to wait for a write to the ledger first, and then sees a later one.
 */
import type { AnyNode } from 'acorn';
import type { Variable } from 'eslint-scope';
import type { HandlerTree, StepCall } from '../handler-tree.ts';
import { mutates } from '../mutations.ts';
import { contains, isLoop } from '../step-calls.ts';

export function lateReadsIn(tree: HandlerTree): string[] {
  return tree.steps.flatMap((step) => {
    const variable = tree
      .usesIn(step.fn)
      .flatMap((use) => tree.variableOf(use) ?? [])
      .find((each) => changesOf(each, tree).some((change) => mayPrecede(change, step, each, tree)));
    return variable === undefined
      ? []
      : `step ${tree.textOf(step.name)} reads the variable ${variable.name}, which may have changed by the time its function begins; copy the value to a const before the step`;
  });
}

/** The places outside steps where the variable, or the object that it holds, is changed. */
function changesOf(variable: Variable, tree: HandlerTree): AnyNode[] {
  return variable.references.flatMap((use) => {
    const node = use.identifier as AnyNode;
    const isChange = use.isWrite() ? use.init !== true : mutates(node, variable, tree.parents);
    return isChange && !tree.isInStep(node) ? node : [];
  });
}

/** Whether the handler can reach this change after the call of the step, without awaiting anything in between. */
function mayPrecede(change: AnyNode, { call }: StepCall, variable: Variable, tree: HandlerTree): boolean {
  const ancestors = tree.ancestorsOf(call);
  // Each round of a loop, and each call of a function, has its own variables.
  const sharesVariable = (node: AnyNode): boolean =>
    contains(node, change) && !variable.identifiers.some((each) => contains(node, each as AnyNode));
  // The function of `map` is called for the next item as soon as it awaits.
  if (change.start < call.start && ancestors.some((each) => sharesVariable(each) && isForItems(each, tree)))
    return true;
  const fn = tree.functionAround(call);
  if (tree.functionAround(change) !== fn) return false;
  const awaits = tree.nodes.filter(
    (node) => node.type === 'AwaitExpression' && tree.functionAround(node) === fn,
  );
  const isLeft = ancestors.some(
    (each) => each.type === 'ReturnStatement' && tree.functionAround(each) === fn,
  );
  if (isLeft || awaits.some((each) => contains(each, call))) return false;
  if (change.start < call.end)
    return ancestors.some(
      (loop) => isLoop(loop) && sharesVariable(loop) && !awaits.some((each) => contains(loop, each)),
    );
  const statement = tree.ancestorsOf(change).find(({ type }) => type.endsWith('Statement')) ?? change;
  return !awaits.some(({ start }) => call.end <= start && start < statement.end);
}

function isForItems(fn: AnyNode, tree: HandlerTree): boolean {
  if (!fn.type.includes('Function')) return false;
  const names = tree.nodes.filter((node) => node.type === 'Identifier' && tree.functionOf(node) === fn);
  return [fn, ...names].some((each) => tree.listFor(each) !== undefined);
}
