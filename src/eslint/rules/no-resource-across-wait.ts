import type { Node } from 'estree';
import {
  ancestorsOf,
  contains,
  endOf,
  functionAround,
  isFunction,
  listFor,
  nameOf,
  parentOf,
  receiverOf,
  startOf,
} from '../nodes.ts';
import { ruleOf } from '../rule.ts';
import { isWait, type Workflows } from '../workflows.ts';

export const noResourceAcrossWait = ruleOf(
  'A resource must not stay open while the task may wait',
  {
    held: 'A suspension runs no `finally`, so `{{release}}` is skipped when the task waits. Take and release connections and locks inside one step.',
    using:
      'A suspension disposes of nothing, so `{{resource}}` stays open when the task waits. Declare it inside one step, or in a block that ends before the wait.',
  },
  (workflows) => {
    const waits = waitingCallsOf(workflows);
    const releases = skippedReleases(workflows, waits);
    const resources = undisposed(workflows, waits).filter((node) => ignoresAbort(node, workflows));
    return [
      ...releases.map((node) => ({ node, messageId: 'held', shown: { release: node } }) as const),
      ...resources.map((node) => ({ node, messageId: 'using', shown: { resource: node } }) as const),
    ];
  },
);

/** The waits, and the calls of this file's functions that lead to one. */
function waitingCallsOf({ calls, file }: Workflows): Node[] {
  // The iteration visits the additions.
  const waits = new Set<Node>(calls.filter(isWait).map(({ call }) => call));
  for (const wait of waits) {
    const fn = functionAround(wait);
    for (const call of file.calls)
      if (fn !== undefined && file.functionOf(call.callee) === fn) waits.add(call);
  }
  return [...waits];
}

/** The variables of `using` and `await using` whose scope has a later wait. */
function undisposed({ file }: Workflows, waits: readonly Node[]): Node[] {
  return file.nodes.flatMap((node) => {
    if (node.type !== 'VariableDeclaration' || !node.kind.endsWith('using')) return [];
    const parent = parentOf(node);
    const scope = parent?.type === 'ForOfStatement' ? parent.body : parent;
    // A function that is only defined there, such as a handler, may run at any other time.
    const runsInScope = (wait: Node): boolean =>
      contains(scope, wait) &&
      ancestorsOf(wait, scope).every((each) => !isFunction(each) || listFor(each) !== undefined);
    return node.declarations
      .filter((each) => waits.some((wait) => startOf(wait) >= endOf(each) && runsInScope(wait)))
      .map(({ id }) => id);
  });
}

function skippedReleases(workflows: Workflows, waits: readonly Node[]): Node[] {
  return workflows.file.calls
    .filter(
      (call) =>
        /^(?:release|unlock)$/.test(nameOf(call.callee)) && receiverOf(call) && call.arguments.length === 0,
    )
    .filter((release) => ignoresAbort(release, workflows))
    .filter((release) =>
      ancestorsOf(release, functionAround(release)).some(
        (each) =>
          each.type === 'TryStatement' &&
          contains(each.finalizer, release) &&
          waits.some((wait) => contains(each.block, wait)),
      ),
    );
}

/** Code that listens to its signal may release the resource when that is aborted, which a suspension does. */
function ignoresAbort(node: Node, { file }: Workflows): boolean {
  const fn = functionAround(node);
  return fn !== undefined && !/['"`]abort['"`]|\bonabort\b/.test(file.textOf(fn));
}
