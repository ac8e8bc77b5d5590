import type { Node } from 'estree';
import { ancestorsOf, contains, endOf, functionAround, is, isLoop, parentOf, startOf } from '../nodes.ts';
import { ruleOf, type Mistake } from '../rule.ts';
import { isEffect, type RecordedCall, type Workflows } from '../workflows.ts';

const remedy = 'Give the step that it undoes an `undo`, or give this one `cancellable: false`.';

export const noSkippedCleanup = ruleOf(
  'A cancellation must not skip a compensation',
  {
    inFinally: `A cancellation that arrives at the end of the \`try\` skips {{name}}. ${remedy}`,
    inCatch: `A cancellation during an earlier step of this \`catch\` skips {{name}}. ${remedy}`,
  },
  (workflows) =>
    workflows.reaches
      .filter((reach) => workflows.mayCleanUp(reach))
      .flatMap(({ calls }) => {
        const effects = calls.filter(
          (each) => isEffect(each) && workflows.stepAround(each.call) === undefined,
        );
        return effects.flatMap((each) => (isCancellable(each, workflows) ? mistakeAt(each, effects) : []));
      }),
);

/** A cancellation stops only what can be waited for. One that declares something is meant to be skipped. */
function isCancellable(recorded: RecordedCall, workflows: Workflows): boolean {
  if (recorded.kind === 'send' || recorded.kind === 'start') return false;
  return !['cancellable', 'undo', 'commits'].some((name) => workflows.mayHaveOption(recorded, name));
}

function mistakeAt(
  { call, name }: RecordedCall,
  effects: readonly RecordedCall[],
): Mistake<'inFinally' | 'inCatch'>[] {
  const cleanup = ancestorsOf(call, functionAround(call)).find(
    (each) => each.type === 'CatchClause' || isFinally(each),
  );
  if (cleanup === undefined) return [];
  if (cleanup.type !== 'CatchClause') return [{ node: call, messageId: 'inFinally', shown: { name } }];
  // A `catch` that goes on is a fallback, which a cancellation should stop.
  if (cleanup.body.body.at(-1)?.type !== 'ThrowStatement') return [];
  const isLater =
    ancestorsOf(call, cleanup).some(isLoop) ||
    effects.some((each) => contains(cleanup, each.call) && precedes(each.call, call, cleanup));
  return isLater ? [{ node: call, messageId: 'inCatch', shown: { name } }] : [];
}

function isFinally(node: Node): boolean {
  const parent = parentOf(node);
  return parent?.type === 'TryStatement' && is(parent.finalizer, node);
}

/** Whether the first call is in an earlier statement of a block that has both. Branches of one `if` exclude each other. */
function precedes(first: Node, second: Node, limit: Node): boolean {
  const common = ancestorsOf(second, limit).find((each) => contains(each, first));
  return common?.type === 'BlockStatement' && endOf(first) <= startOf(second);
}
