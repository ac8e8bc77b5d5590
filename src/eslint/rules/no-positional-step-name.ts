import type { Node } from 'estree';
import { mutationOf } from '../changes.ts';
import type { LintedFile } from '../linted-file.ts';
import { loopOf } from '../loops.ts';
import { rootOf } from '../nodes.ts';
import { ruleOf } from '../rule.ts';

export const noPositionalStepName = ruleOf(
  'A step must not be named after its position in a list that a deployment can change',
  {
    position:
      'Step {{step}} is named after its position in `{{list}}`, so open tasks repeat or skip items if a deployment changes that list. Name it after the item, and guard the new name with `startVersion` if tasks are open.',
  },
  ({ steps, file }) =>
    steps.flatMap((step) => {
      const { index, list } = loopOf(step, file) ?? {};
      if (index === undefined || list === undefined) return [];
      const placeholders = file.variablesIn(step.name).map((each) => file.variableOf(each));
      const isPosition =
        placeholders.length > 0 && placeholders.every((each) => each === file.variableOf(index));
      if (!isPosition || !isWrittenOut(list, file)) return [];
      return { node: step.name, messageId: 'position', shown: { step: step.name, list } };
    }),
);

/** Whether the items are in the code, and do not come from the payload or a saved value. */
function isWrittenOut(list: Node, file: LintedFile): boolean {
  const root = rootOf(list);
  if (file.variableOf(root)?.defs[0]?.type === 'ImportBinding') return true;
  const value = file.valueOf(root);
  if (value.type !== 'ArrayExpression' || file.readsOf(root).some((read) => mutationOf(read, file)))
    return false;
  return value.elements.length > 0 && value.elements.every((each) => each?.type !== 'SpreadElement');
}
