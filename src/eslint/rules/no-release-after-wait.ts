import type { Node } from 'estree';
import { ancestorsOf, contains, functionAround, nameOf, receiverOf } from '../nodes.ts';
import { ruleOf } from '../rule.ts';
import { isWait, type Workflows } from '../workflows.ts';

export const SKIPPED_RELEASE =
  'A suspension runs no `finally`, so `{{release}}` is skipped when the task waits. Take and release connections and locks inside one step.';

export const noReleaseAfterWait = ruleOf(
  'A connection or lock must not be held during a wait',
  { held: SKIPPED_RELEASE },
  (workflows) =>
    skippedReleases(workflows).map((node) => ({ node, messageId: 'held', shown: { release: node } })),
);

export function skippedReleases(
  workflows: Workflows,
  waits: readonly Node[] = workflows.calls.filter(isWait).map(({ call }) => call),
): Node[] {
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
export function ignoresAbort(node: Node, { file }: Workflows): boolean {
  const fn = functionAround(node);
  return fn !== undefined && !/['"`]abort['"`]|\bonabort\b/.test(file.textOf(fn));
}
