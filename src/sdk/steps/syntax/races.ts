/** Finds the races that only waits can lose, and which therefore explain no step that is left open. */
import { hasEffect, isWait } from '../../../domain/workflows/step-kinds.ts';
import type { AnyNode, CallExpression } from 'acorn';
import type { HandlerTree } from './handler-tree.ts';
import { callsAmong, contains } from './step-calls.ts';

/** The calls of `Promise.race` and `Promise.any`. */
export function racesAmong(nodes: readonly AnyNode[]): CallExpression[] {
  return callsAmong(nodes, (name) => name === 'race' || name === 'any');
}

/** Returns the text of each, as in `Promise.race([receive('paid'), sleep('limit', DAY).then(() => null)])`. */
export function racesOfWaitsIn(tree: HandlerTree): string[] {
  const waits = callsAmong(tree.nodes, isWait);
  const effects = callsAmong(tree.nodes, hasEffect);
  return racesAmong(tree.nodes)
    .filter(
      ({ arguments: [list] }) =>
        list?.type === 'ArrayExpression' &&
        !effects.some((each) => contains(list, each)) &&
        list.elements.every((element) => waits.some(({ start }) => start === element?.start)),
    )
    .map((race) => tree.textOf(race));
}
