/** Finds a connection or lock that a handler holds during a wait. A suspension runs no `finally`, so each would take one more from its pool. */
import type { AnyNode } from 'acorn';
import { isWait } from '../../../../domain/workflows/step-kinds.ts';
import type { HandlerTree } from '../handler-tree.ts';
import { callsAmong, contains } from '../step-calls.ts';

export function heldConnectionsIn(tree: HandlerTree): string[] {
  // Such a handler may release it when its signal is aborted.
  if (/['"`]abort['"`]|\bonabort\b/.test(tree.textOf(tree.handler as AnyNode))) return [];
  const waits = callsAmong(tree.nodes, isWait).filter((each) => !tree.isInStep(each));
  const releases = callsAmong(tree.nodes, (name) => name === 'release' || name === 'unlock').filter(
    (each) => !tree.isInStep(each) && each.arguments.length === 0,
  );
  return tree.nodes.flatMap((node) => {
    if (node.type !== 'TryStatement' || !waits.some((each) => contains(node.block, each))) return [];
    const release = releases.find((each) => node.finalizer && contains(node.finalizer, each));
    return release === undefined
      ? []
      : `${tree.textOf(release)} is in a finally, which does not run when the task suspends; take and release connections and locks inside a step`;
  });
}
