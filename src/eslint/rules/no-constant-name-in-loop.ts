import type { Node } from 'estree';
import { isFixed } from '../loops.ts';
import {
  ancestorsOf,
  contains,
  is,
  isFunction,
  isJump,
  isLoop,
  listFor,
  nameOf,
  parentOf,
} from '../nodes.ts';
import { ruleOf } from '../rule.ts';
import type { Workflows } from '../workflows.ts';
import { loopThatShares } from './no-shared-step-name.ts';

export const noConstantNameInLoop = ruleOf(
  'A step or wait in a loop must have another name in each round',
  {
    constant:
      "The name {{name}} is the same in each round of a loop, and its second use fails the task. Add the item's id or the round's number to it.",
  },
  (workflows) => {
    const reported = workflows.steps
      .filter((step) => loopThatShares(step, workflows))
      .map(({ call }) => call);
    return workflows.calls
      .filter(({ call, name }) => isFixed(workflows.file.valueOf(name)) && !reported.includes(call))
      .filter(({ call }) => isRepeated(call, workflows, []))
      .map(({ name }) => ({ node: name, messageId: 'constant', shown: { name } }));
  },
);

/** Whether a loop reaches this call again after it has succeeded. `helpers` are the functions through whose calls the search has come. */
function isRepeated(call: Node, workflows: Workflows, helpers: readonly Node[]): boolean {
  const around = ancestorsOf(call);
  const home = around.find((node) => isFunction(node) || repeats(node, call));
  if (home === undefined || helpers.includes(home) || !workflows.isInHandler(call)) return false;
  const between = ancestorsOf(call, home);
  // A condition may pick a single round.
  if (between.some((node) => isBranchOf(node, call))) return false;
  if (!isFunction(home)) return !between.some(leaves) && !isLoopOfTries(home, between, workflows);
  if (listFor(home) !== undefined || isJobOfItem(home)) return true;
  return workflows.file.mentionsOf(home).some((mention) => {
    const parent = parentOf(mention);
    const isCalled = parent?.type === 'CallExpression' && is(parent.callee, mention);
    return isCalled ? isRepeated(parent, workflows, [...helpers, home]) : listFor(mention) !== undefined;
  });
}

/** The list of a `for…of` and the first clause of a `for` run only once. */
function repeats(node: Node, call: Node): boolean {
  if (!isLoop(node)) return false;
  return !contains('right' in node ? node.right : node.type === 'ForStatement' ? node.init : null, call);
}

function isBranchOf(node: Node, call: Node): boolean {
  if (node.type === 'IfStatement' || node.type === 'ConditionalExpression') return !contains(node.test, call);
  if (node.type === 'LogicalExpression') return contains(node.right, call);
  if (node.type === 'AssignmentExpression') return ['??=', '||=', '&&='].includes(node.operator);
  return node.type === 'SwitchCase';
}

function leaves(node: Node): boolean {
  return isJump(node.type === 'BlockStatement' ? node.body.at(-1) : node);
}

/** The name of a failed step is free again. So a loop is right if it catches the failure, and can end at the first success. */
function isLoopOfTries(loop: Node, between: readonly Node[], { file }: Workflows): boolean {
  const catches = between.some((node) =>
    node.type === 'TryStatement'
      ? node.handler && between.includes(node.block)
      : /^(?:catch|then)$/.test(nameOf(node)),
  );
  const hasCondition = 'test' in loop && Boolean(loop.test) && loop.test?.type !== 'Literal';
  return catches && (hasCondition || file.nodes.some((node) => isJump(node) && contains(loop, node)));
}

/** As in `list.map((item) => limit(() => …))`. */
function isJobOfItem(fn: Node): boolean {
  const [call, outer] = ancestorsOf(fn);
  const isLimited =
    call?.type === 'CallExpression' && is(call.arguments[0], fn) && nameOf(call.callee) === 'limit';
  return isLimited && isFunction(outer) && listFor(outer) !== undefined;
}
