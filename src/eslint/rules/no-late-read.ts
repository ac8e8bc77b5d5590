/** In plain code a function runs at once, and sees the values of that moment. A step may first have to wait for a write to the ledger. */
import type { Node } from 'estree';
import { isAssigned, mutationOf } from '../changes.ts';
import type { LintedFile } from '../linted-file.ts';
import {
  ancestorsOf,
  contains,
  endOf,
  functionAround,
  isFunction,
  isLoop,
  listFor,
  memberOn,
  nameOf,
  startOf,
} from '../nodes.ts';
import { ruleOf } from '../rule.ts';
import type { StepCall, Workflows } from '../workflows.ts';

export const noLateRead = ruleOf(
  "A step's function must not read a variable that changes before the step is awaited",
  {
    late: "Step {{step}} reads `{{variable}}`, which may have changed by the time the step's function begins. Copy the value to a `const` before the step, and read that.",
  },
  (workflows) =>
    workflows.steps.flatMap((step) => {
      const { file } = workflows;
      const node = file
        .variablesIn(step.fn)
        .find((read) => changesOf(read, workflows).some((change) => mayOvertake(change, step, file)));
      return node === undefined
        ? []
        : { node, messageId: 'late', shown: { step: step.name, variable: node } };
    }),
);

/** The places outside steps that change what this identifier reads. */
function changesOf(read: Node, workflows: Workflows): Node[] {
  const { file } = workflows;
  const { references = [], identifiers: [declaration] = [] } = file.variableOf(read) ?? {};
  if (declaration === undefined || !workflows.isInHandler(declaration)) return [];
  return references
    .map(({ identifier }) => identifier as Node)
    .filter((use) => isAssigned(use, file) || (mutationOf(use, file) && mayBeSameField(use, read)))
    .filter((use) => workflows.stepAround(use) === undefined);
}

/** A change of `order.status` does not concern a step that reads `order.id`. */
function mayBeSameField(change: Node, read: Node): boolean {
  const [changed, wanted] = [memberOn(change), memberOn(read)];
  if (changed === undefined || wanted === undefined) return true;
  return nameOf(changed) !== '' && nameOf(changed) === nameOf(wanted);
}

/** Whether the handler can reach this change after the call of the step, without awaiting anything in between. */
function mayOvertake(change: Node, { call }: StepCall, file: LintedFile): boolean {
  const declaration = file.variableOf(change)?.identifiers[0] ?? change;
  // Each round of a loop, and each call of a function, has its own variables.
  const sharing = ancestorsOf(call).filter((each) => contains(each, change) && !contains(each, declaration));
  const isEarlier = startOf(change) < endOf(call);
  const fn = functionAround(call);
  if (functionAround(change) !== fn) return false;
  // The function of `map` is called for the next item as soon as it awaits.
  if (isEarlier && sharing.some((each) => isForItems(each, file))) return true;
  const awaits = file.nodes.filter(
    (node) => node.type === 'AwaitExpression' && contains(fn, node) && functionAround(node) === fn,
  );
  const isReturned = ancestorsOf(call, fn).some(({ type }) => type === 'ReturnStatement');
  if (isReturned || awaits.some((each) => contains(each, call))) return false;
  if (isEarlier) return sharing.some((loop) => isLoop(loop) && !awaits.some((each) => contains(loop, each)));
  const statement = ancestorsOf(change).find(({ type }) => /(?:Statement|Declaration)$/.test(type)) ?? change;
  return (
    !isInOtherBranch(change, call) &&
    !awaits.some((each) => endOf(call) <= startOf(each) && startOf(each) < endOf(statement))
  );
}

function isForItems(fn: Node, file: LintedFile): boolean {
  return isFunction(fn) && [fn, ...file.mentionsOf(fn)].some((each) => listFor(each) !== undefined);
}

function isInOtherBranch(change: Node, call: Node): boolean {
  return ancestorsOf(call).some(
    (each) => 'alternate' in each && contains(each.consequent, call) && contains(each.alternate, change),
  );
}
