import type { Node } from 'estree';
import type { LintedFile } from '../linted-file.ts';
import { ancestorsOf, is, isFunction, nameOf, parentOf } from '../nodes.ts';
import { ruleOf } from '../rule.ts';

/** The functions that can undo something. */
const effects = ['step', 'call', 'request', 'start', 'send', 'cancel'];

export const noSkippedCleanup = ruleOf(
  'A step in a catch or finally needs cleanupMs',
  {
    skipped:
      'A cancellation skips {{name}}, because its type has no `cleanupMs`. Give the type `cleanupMs` and this call `{ cancellable: false }`, or set `cleanup: false` if a cancellation has nothing to undo.',
  },
  (workflows) =>
    workflows.reaches.flatMap(({ entry: { definition }, calls }) => {
      const { file } = workflows;
      // An actor has no such option.
      if (
        definition === undefined ||
        !/^define(?:Task|Workflow)$/.test(file.exportedNameOf(definition.callee))
      )
        return [];
      const [, options] = definition.arguments;
      if (options !== undefined && ['cleanupMs', 'cleanup'].some((name) => file.mayHave(options, name)))
        return [];
      return calls
        .filter(
          ({ kind, call }) =>
            effects.includes(kind) && isInCleanup(call, file) && !workflows.stepAround(call),
        )
        .map(({ call, name }) => ({ node: call, messageId: 'skipped', shown: { name } }));
    }),
);

/** Whether the node is in a `catch` or `finally`, of a statement or of a promise, or in a function of this file that is used there. */
function isInCleanup(node: Node, file: LintedFile): boolean {
  // The iteration visits the additions.
  const places = new Set([node]);
  for (const place of places)
    for (const each of [place, ...ancestorsOf(place)]) {
      const parent = parentOf(each);
      if (each.type === 'CatchClause' || (parent?.type === 'TryStatement' && is(parent.finalizer, each)))
        return true;
      if (
        parent?.type === 'CallExpression' &&
        is(parent.arguments[0], each) &&
        /^(?:catch|finally)$/.test(nameOf(parent.callee))
      )
        return true;
      if (isFunction(each)) for (const mention of file.mentionsOf(each)) places.add(mention);
    }
  return false;
}
