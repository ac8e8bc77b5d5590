/** Finds the values that differ in a replay, such as the time, and on which a decision of the handler or the work of a step depends. */
import type { AnyNode, CallExpression } from 'acorn';
import { isStepKind, isWait } from '../../../../domain/workflows/step-kinds.ts';
import type { HandlerTree } from '../handler-tree.ts';
import { callsAmong, contains, nameOf } from '../step-calls.ts';

/** Clocks, also those of Luxon, Day.js and Moment, and sources of randomness. `\)?` is for a bundler's `(0, module.randomUUID)()`. */
const unstableCall =
  /(?:\bDate\.now|\bDateTime\.(?:now|utc|local)|\b(?:dayjs|moment|Math\.random|randomUUID|uuidv?4?|nanoid)\)?|^new Date)\(\)$|\.diffNow\([^()]*\)$|^new Date$/;

export function unstableValuesIn(tree: HandlerTree): string[] {
  const calls = callsAmong(tree.nodes, isStepKind);
  const warnings = tree.nodes
    .filter((node) => node.type === 'CallExpression' || node.type === 'NewExpression')
    .filter((node) => calls.length > 0 && unstableCall.test(tree.textOf(node)) && matters(node, calls, tree))
    .map((node) =>
      tree.stepOf(node) === undefined
        ? `the handler uses ${tree.textOf(node)} outside a step, so a replay gets another value; return the value from a step`
        : `an outer step gives ${tree.textOf(node)} to an inner step, which does not run again when the outer one gets another value; return the value from an inner step`,
    );
  return [...new Set(warnings)];
}

/** Follows a value through expressions and variables. Within a step it may change freely, unless it reaches an inner step. */
function matters(source: AnyNode, calls: readonly CallExpression[], tree: HandlerTree): boolean {
  const home = tree.stepOf(source);
  // The iteration visits the additions.
  const places = new Set([source]);
  for (const node of places) {
    const [step, parent] = [tree.stepOf(node), tree.parents.get(node)];
    if (step !== home && step !== undefined && (home === undefined || contains(home.fn, step.call)))
      return true;
    if (parent === undefined || step !== home) continue;
    const isCondition = 'test' in parent && parent.test === node;
    const call = calls.find(
      (each) => contains(each, node) && (home === undefined || contains(home.fn, each)),
    );
    // The end of a wait is fixed when it begins, and a child or message is sent once, so only the name of such work must stay the same.
    if (call !== undefined && contains(call.arguments[0] ?? call, node)) return true;
    if (call !== undefined) continue;
    if (isCondition && home === undefined) return true;
    if (parent.type === 'VariableDeclarator') for (const read of tree.readsOf(parent.id)) places.add(read);
    else if (parent.type === 'AssignmentExpression')
      for (const read of tree.readsOf(parent.left)) places.add(read);
    else if (!parent.type.endsWith('Statement')) places.add(parent);
  }
  return false;
}

/** Each waking is an attempt, so `attempt > 1` is no sign of a failure in a handler that waits. Tests often pick one attempt with `===`, so that is left out. */
export function attemptComparisonsIn(tree: HandlerTree): string[] {
  const [task] = tree.handler.params;
  const isAttempt = (node: AnyNode): boolean => {
    const isField = node.type === 'MemberExpression';
    const declaration = tree.variableOf(isField ? node.object : node)?.identifiers[0] as AnyNode | undefined;
    const name = nameOf(isField ? node.property : node);
    return /^attempt\d*$/.test(name) && task !== undefined && contains(task, declaration ?? node);
  };
  const isCompared = tree.nodes.some(
    (node) => node.type === 'BinaryExpression' && /^[<>]=?$/.test(node.operator) && isAttempt(node.left),
  );
  return isCompared && callsAmong(tree.nodes, isWait).length > 0
    ? [
        "the handler decides by the task's attempt, which also grows after each wait; to count the tries of a step, use the attempt that its function gets",
      ]
    : [];
}

/** A try that `retryAfter` pauses does not count, so a bound on `attempt` never ends such tries. */
export function pausedAttemptsIn(tree: HandlerTree): string[] {
  return tree.steps
    .filter(
      ({ call: { arguments: given } }) =>
        given[2] !== undefined && /\bretryAfter\b/.test(tree.textOf(given[2])),
    )
    .filter(({ fn }) => /\battempt\d* ?[<>]/.test(tree.textOf(fn)))
    .map(
      ({ name }) =>
        `step ${tree.textOf(name)} decides by its attempt, which does not grow after a pause of retryAfter; to bound those pauses, compare the time with a deadline from an earlier step`,
    );
}

/** p-retry alone only takes longer in a replay. Beside a wait, or as a timeout, a timer decides which branch wins. */
export function plainTimersIn(tree: HandlerTree): string[] {
  const calls = callsAmong(tree.nodes, isStepKind);
  const timers =
    callsAmong(tree.nodes, isWait).length > 0
      ? /\bp(?:Timeout|Retry)\d*$|^AbortSignal\.timeout$/
      : /\bpTimeout\d*$/;
  const timer = tree.nodes
    .filter((node) => node.type === 'CallExpression')
    .find((node) => timers.test(tree.textOf(node.callee)) && !tree.isInStep(node));
  return timer === undefined || calls.length === 0
    ? []
    : [
        `the timers of ${tree.textOf(timer.callee)} start again in each attempt, so a replay may decide otherwise; use it inside a step, or use sleep, timeoutMs and retries`,
      ];
}
