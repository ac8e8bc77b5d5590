import type { Node } from 'estree';
import { ancestorsOf, contains, is, nameOf, parentOf, propertyOf } from '../nodes.ts';
import { ruleOf } from '../rule.ts';
import { isClockFunction, readsClock, readsTemporalClock } from '../sources.ts';
import type { Workflows } from '../workflows.ts';

export const noUnstableSchema = ruleOf(
  "A workflow's schema must use the clock only for a default",
  {
    unstable:
      'This schema uses `{{value}}`, and runs again in each replay, where it may refuse or change a value that it had accepted. Use `now()` in the handler.',
  },
  (workflows) => {
    const { file } = workflows;
    // The iteration visits the additions: the constants and functions of which the schemas are made.
    const parts = new Set(replayedSchemasOf(workflows));
    for (const part of parts)
      for (const name of file.variablesIn(part)) {
        const value = file.declaredValueOf(name) ?? part;
        // The result of a step is the same in every replay.
        if (!workflows.calls.some(({ call }) => contains(value, call))) parts.add(value);
      }
    return file.nodes
      .filter((node) => readsClock(node) || readsTemporalClock(node) || isPassedClock(node))
      .filter((node) => !isInDefault(node))
      .filter((node) => [...parts].some((part) => contains(part, node)))
      .map((node) => ({ node, messageId: 'unstable', shown: { value: node } }));
  },
);

function replayedSchemasOf(workflows: Workflows): Node[] {
  const { file, calls } = workflows;
  const definitions = file.calls.filter((call) => file.exportedNameOf(call.callee) === 'defineWorkflow');
  return [
    ...definitions.flatMap(({ arguments: [, options] }) =>
      ['payload', 'messages', 'result', 'answers'].flatMap(
        (name) => propertyOf(options && file.valueOf(options), name) ?? [],
      ),
    ),
    ...calls.flatMap((call) => workflows.optionOf(call, 'schema') ?? []),
  ];
}

function isPassedClock(node: Node): boolean {
  if (!isClockFunction(node)) return false;
  const parent = parentOf(node);
  return parent?.type === 'CallExpression' && !is(parent.callee, node);
}

/** What a default fills in is stored. Valibot takes it as the second argument of `optional` and the like. */
function isInDefault(node: Node): boolean {
  return ancestorsOf(node).some((each) => {
    if (each.type !== 'CallExpression') return false;
    const name = nameOf(each.callee);
    const first = /^(?:_?default|prefault)$/.test(name)
      ? -1
      : /^(?:optional|nullish|nullable)$/.test(name)
        ? 1
        : null;
    return first !== null && each.arguments.slice(first).some((argument) => contains(argument, node));
  });
}
