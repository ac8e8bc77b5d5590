import type { Node } from 'estree';
import { ancestorsOf, contains, endOf, functionAround, isFunction, isJump, parentOf } from '../nodes.ts';
import { ruleOf, type Mistake } from '../rule.ts';
import { isEffect, type ContextReach, type RecordedCall, type Workflows } from '../workflows.ts';

type Found = Mistake<'undeclared' | 'uncommitted'>;

export const noUndeclaredEffect = ruleOf(
  'A run with undos must declare each effect, and commit or undo before it returns',
  {
    undeclared:
      '{{name}} follows {{earlier}}, which can be undone. Give it an `undo`, or `undo: false` if it needs none, or `commits: true` if it is the point of no return.',
    uncommitted:
      'The handler returns while it has the undo of {{earlier}}. Give `commits: true` to the point of no return, or await `commit()` or `undoAll()` first.',
  },
  (workflows) =>
    workflows.reaches
      .filter(({ entry }) => entry.parameters.at(1) === 'context' && !workflows.isMethod(entry.definition))
      .flatMap((reach) => mistakesIn(reach, workflows)),
);

function mistakesIn(reach: ContextReach, workflows: Workflows): Found[] {
  const { fn, definition } = reach.entry;
  const effects = reach.calls.filter(
    (each) =>
      isEffect(each) &&
      isOwnCode(each.call, fn) &&
      !reach.calls.some((outer) => outer !== each && contains(outer.call, each.call)),
  );
  const undoable = effects.filter((each) => workflows.hasUndo(each));
  if (undoable.length === 0) return [];
  const commits = possibleCommitsIn(reach, workflows);
  /** A step whose undo may be pending at this place. */
  const pendingAt = (place: Node): RecordedCall | undefined =>
    undoable.findLast(
      ({ call }) =>
        leadsTo(call, place) && !commits.some((each) => endOf(each) >= endOf(call) && leadsTo(each, place)),
    );
  const found = effects.flatMap((each): Found[] => {
    const isDeclared = workflows.mayHaveOption(each, 'undo') || workflows.mayHaveOption(each, 'commits');
    const earlier = isDeclared ? undefined : pendingAt(each.call);
    return earlier
      ? [{ node: each.call, messageId: 'undeclared', shown: { name: each.name, earlier: earlier.name } }]
      : [];
  });
  // Without its definition, the function may be a helper whose caller commits.
  if (definition === undefined && reach.entry.needs === 'distinctiveStep') return found;
  const returns = workflows.file.nodes.filter(
    (node) => node.type === 'ReturnStatement' && functionAround(node) === fn,
  );
  for (const node of mayFallThrough(fn.body) ? [...returns, fn.body] : returns) {
    const earlier = pendingAt(node);
    if (earlier !== undefined)
      found.push({
        node: node === fn.body ? earlier.name : node,
        messageId: 'uncommitted',
        shown: { earlier: earlier.name },
      });
  }
  return found;
}

/** Whether the node runs where it is written: in the function itself, or in a callback such as that of `map`. */
function isOwnCode(node: Node, fn: Node): boolean {
  return (
    contains(fn, node) &&
    ancestorsOf(node, fn).every((each) => !isFunction(each) || parentOf(each)?.type === 'CallExpression')
  );
}

/** The calls that commit or undo, and those of helpers that get the context, or a function of it, and so may do either. */
function possibleCommitsIn({ calls, paths, functions }: ContextReach, workflows: Workflows): Node[] {
  const { file } = workflows;
  const isHandedOn = (call: Node): boolean =>
    [...paths].some(
      ([node, path]) =>
        /^context(?:\.(?:step|call|request|send|start|commit|undoAll))?$/.test(path) &&
        isArgumentOf(node, call),
    );
  const direct: Node[] = file.calls.filter((call) => {
    const recorded = calls.find((each) => each.call === call);
    if (recorded !== undefined) return isEffect(recorded) && workflows.mayHaveOption(recorded, 'commits');
    return (
      workflows.holds(call.callee, 'context.commit') ||
      workflows.holds(call.callee, 'context.undoAll') ||
      isHandedOn(call)
    );
  });
  const ofHelpers = file.calls.filter((call) => {
    const helper = file.functionOf(call.callee);
    return helper !== undefined && (functions.has(helper) || direct.some((each) => contains(helper, each)));
  });
  return [...direct, ...ofHelpers];
}

/** Directly, or as a field of an object. */
function isArgumentOf(node: Node, call: Node): boolean {
  const holder = ancestorsOf(node).find(
    ({ type }) => !/^(?:Property|ObjectExpression|SpreadElement)$/.test(type),
  );
  return holder === call && call.type === 'CallExpression' && !contains(call.callee, node);
}

/** Whether the first node can run before the second ends: it is earlier, and in no other branch or block that always leaves. */
function leadsTo(first: Node, second: Node): boolean {
  if (first === second || endOf(first) > endOf(second)) return false;
  const around = ancestorsOf(first);
  const common = around.findIndex((each) => contains(each, second));
  const fork = around[common];
  if (fork?.type === 'IfStatement' || fork?.type === 'ConditionalExpression')
    return contains(fork.test, first) || fork === second;
  // In its own `catch`, a step may have been refused.
  if (fork?.type === 'SwitchStatement' || (fork?.type === 'TryStatement' && contains(fork.handler, second)))
    return false;
  return around
    .slice(0, common)
    .every((each) => each.type !== 'ReturnStatement' && (each.type !== 'BlockStatement' || !leaves(each)));
}

function leaves({ body }: { readonly body: readonly Node[] }): boolean {
  const last = body.at(-1);
  return isJump(last) && last?.type !== 'BreakStatement';
}

/** False also where that takes more than a look at the last statement. */
function mayFallThrough(body: Node): boolean {
  if (body.type !== 'BlockStatement') return true;
  const last = body.body.at(-1);
  if (last?.type === 'IfStatement') return !last.alternate;
  return /^(?:ExpressionStatement|VariableDeclaration|ForOfStatement)$/.test(last?.type ?? '');
}
