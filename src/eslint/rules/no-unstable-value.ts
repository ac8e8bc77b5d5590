import type { Node } from 'estree';
import type { LintedFile } from '../linted-file.ts';
import {
  ancestorsOf,
  contains,
  dottedNameOf,
  endOf,
  functionAround,
  is,
  isFunction,
  isJump,
  isLoop,
  listFor,
  nameOf,
  parentOf,
  rootOf,
  startOf,
} from '../nodes.ts';
import { ruleOf } from '../rule.ts';
import { chance, isLogged, readsClock, readsTemporalClock } from '../sources.ts';
import type { RecordedCall, Workflows } from '../workflows.ts';

/** Temporal has no operators, so times are compared by its static functions and by these methods. */
const ofTemporal = /(?:^|\.)Temporal\.|\.(?:since|until|equals)$/;

export const noUnstableValue = ruleOf(
  'The time and random values must come from a step if steps depend on them',
  {
    handler:
      "A replay gets another value from `{{value}}`, and a step or wait depends on it. Use the context's `now()` or `uuid(name)`, or return it from a step: `await step('name', () => {{value}})`.",
    inner:
      "Each try of this step gets another value from `{{value}}`, but its inner step does not run again. Return the value from an inner step: `await step('name', () => {{value}})`.",
  },
  (workflows) =>
    workflows.file.nodes.flatMap((node) => {
      if (!isUnstableValue(node, workflows)) return [];
      return { node, messageId: workflows.stepAround(node) ? 'inner' : 'handler', shown: { value: node } };
    }),
);

export function isUnstableValue(node: Node, workflows: Workflows): boolean {
  if (node.type !== 'CallExpression' && node.type !== 'NewExpression') return false;
  const isRandom = chance.test(dottedNameOf(node.callee)) && !workflows.holds(node.callee, 'context.uuid');
  return (
    (isRandom || readsClock(node) || readsTemporalClock(node)) &&
    workflows.isInHandler(node) &&
    matters(node, isRandom, workflows)
  );
}

/**
 * Follows a value through expressions and variables, to a name, a decision or a step's function. Other arguments may differ in a replay:
 * the end of a wait is fixed when it begins, and a child or message is sent once.
 */
function matters(source: Node, isRandom: boolean, workflows: Workflows): boolean {
  const home = workflows.stepAround(source);
  const calls = workflows.calls.filter(({ call }) => workflows.stepAround(call) === home);
  // The iteration visits the additions.
  const places = new Set([source]);
  for (const node of places) {
    const step = workflows.stepAround(node);
    if (step !== home) {
      if (step === undefined || !calls.some(({ call }) => call === step.call) || isLogged(node)) continue;
      // A time that only the next step uses is as good as one that the step reads itself.
      if (
        isRandom ||
        calls.some(({ call }) => endOf(source) <= startOf(call) && endOf(call) <= startOf(step.call))
      )
        return true;
      continue;
    }
    if (
      calls.some(({ name }) => name === node) ||
      (home === undefined && decides(node, calls, workflows.file))
    )
      return true;
    for (const next of derivedFrom(node, workflows.file)) places.add(next);
  }
  return false;
}

/** Whether the node is a condition on which it depends whether one of these calls is reached. */
function decides(node: Node, calls: readonly RecordedCall[], file: LintedFile): boolean {
  const branching = parentOf(node);
  if (branching === undefined || !is(conditionOf(branching), node)) return false;
  if (calls.some(({ call }) => contains(branching, call) && !contains(node, call))) return true;
  const fn = functionAround(branching);
  const jumps = file.nodes.filter(
    (each) =>
      (isJump(each) || each.type === 'ContinueStatement') &&
      contains(branching, each) &&
      functionAround(each) === fn,
  );
  return jumps.some((jump) => {
    const around = ancestorsOf(jump, fn);
    const loops = around.filter(isLoop);
    const leavesFunction = jump.type === 'ReturnStatement' || jump.type === 'ThrowStatement';
    const left = leavesFunction ? fn : around.find((each) => isLoop(each) || each.type === 'SwitchStatement');
    return calls.some(
      ({ call }) =>
        contains(left, call) && (startOf(call) >= endOf(jump) || loops.some((loop) => contains(loop, call))),
    );
  });
}

function conditionOf(node: Node): Node | null | undefined {
  if (node.type === 'LogicalExpression') return node.left;
  if (node.type === 'SwitchStatement') return node.discriminant;
  return 'test' in node ? node.test : undefined;
}

/** The expressions that this value goes into. What a function of the program or of a library makes of an argument is unknown. */
function derivedFrom(node: Node, file: LintedFile): readonly Node[] {
  const parent = parentOf(node);
  if (parent === undefined || parent.type.endsWith('Statement')) return [];
  if (parent.type === 'VariableDeclarator')
    return file.variablesIn(parent.id).flatMap((name) => file.readsOf(name));
  if (parent.type === 'AssignmentExpression') return is(parent.right, node) ? file.readsOf(parent.left) : [];
  if (isFunction(parent)) return listFor(parent) === undefined ? [] : ancestorsOf(parent).slice(0, 1);
  if (parent.type !== 'CallExpression' && parent.type !== 'NewExpression') return [parent];
  const isBuiltIn = /^(?:Math|String|Number|Date)$/.test(nameOf(rootOf(parent.callee)));
  return is(parent.callee, node) || isBuiltIn || ofTemporal.test(dottedNameOf(parent.callee)) ? [parent] : [];
}
