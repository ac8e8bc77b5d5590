/** Finds the values that differ in a replay, such as the time, and on which a decision of the handler or the work of a step depends. */
import type { AnyNode } from 'acorn';
import { isStepKind, isWait } from '../../../../domain/workflows/step-kinds.ts';
import type { HandlerTree } from '../handler-tree.ts';
import { callsAmong, contains, nameOf } from '../step-calls.ts';

/** Clocks, also those of Luxon, Day.js and Moment, and sources of randomness. `\)?` is for a bundler's `(0, module.randomUUID)()`. */
const unstableCall =
  /(?:\bDate\.now|\bDateTime\.(?:now|utc|local)|\b(?:dayjs|moment|Math\.random|randomUUID|uuidv?4?|nanoid)\)?|^new Date)\(\)$|\.diffNow\([^()]*\)$|^new Date$/;

export function unstableValuesIn(tree: HandlerTree): string[] {
  const calls = callsAmong(tree.nodes, isStepKind);
  /** The end of a wait is fixed when it begins, and a child or message is sent once, so only the name of such work must stay the same. */
  const isUsedOnce = (node: AnyNode): boolean =>
    calls.some(({ arguments: [, ...rest] }) => rest.some((each) => contains(each, node)));
  const matters = (node: AnyNode, seen: Set<AnyNode>): boolean => {
    if (seen.has(node)) return false;
    seen.add(node);
    if (tree.isInStep(node)) return true;
    if (isUsedOnce(node)) return false;
    const parent = tree.parents.get(node);
    if (parent === undefined) return false;
    if (('test' in parent && parent.test === node) || calls.includes(parent as never)) return true;
    const target =
      parent.type === 'VariableDeclarator'
        ? parent.id
        : parent.type === 'AssignmentExpression' && parent.left;
    if (target !== false) return tree.readsOf(target).some((read) => matters(read, seen));
    return !parent.type.endsWith('Statement') && matters(parent, seen);
  };
  const texts = tree.nodes
    .filter((node) => node.type === 'CallExpression' || node.type === 'NewExpression')
    .filter((node) => unstableCall.test(tree.textOf(node)))
    .filter((node) => calls.length > 0 && !tree.isInStep(node) && matters(node, new Set()))
    .map((node) => tree.textOf(node));
  return [...new Set(texts)].map(
    (text) =>
      `the handler uses ${text} outside a step, so a replay gets another value; return the value from a step`,
  );
}

/** Each waking is an attempt, so `attempt > 1` is no sign of a failure in a handler that waits. */
export function attemptComparisonsIn(tree: HandlerTree): string[] {
  const [task] = tree.handler.params;
  const isAttempt = (node: AnyNode): boolean => {
    const isField = node.type === 'MemberExpression';
    const declaration = tree.variableOf(isField ? node.object : node)?.identifiers[0] as AnyNode | undefined;
    const name = nameOf(isField ? node.property : node);
    return /^attempt\d*$/.test(name) && task !== undefined && contains(task, declaration ?? node);
  };
  const isCompared = tree.nodes.some(
    (node) => node.type === 'BinaryExpression' && /[<=>]/.test(node.operator) && isAttempt(node.left),
  );
  return isCompared && callsAmong(tree.nodes, isWait).length > 0
    ? [
        "the handler decides by the task's attempt, which also grows after each wait; to count the tries of a step, use the attempt that its function gets",
      ]
    : [];
}

/** p-retry alone only takes longer in a replay. Beside a wait, or as a timeout, a timer decides which branch wins. */
export function plainTimersIn(tree: HandlerTree): string[] {
  const calls = callsAmong(tree.nodes, isStepKind);
  const timers = callsAmong(tree.nodes, isWait).length > 0 ? /\bp(?:Timeout|Retry)\d*$/ : /\bpTimeout\d*$/;
  const timer = tree.nodes
    .filter((node) => node.type === 'CallExpression')
    .find((node) => timers.test(tree.textOf(node.callee)) && !tree.isInStep(node));
  return timer === undefined || calls.length === 0
    ? []
    : [
        `the timers of ${tree.textOf(timer.callee)} start again in each attempt, so a replay may decide otherwise; use it inside a step, or use sleep, timeoutMs and retries`,
      ];
}
