/**
 * Compiles a statechart to the transition table that `apply` uses: one row per leaf state, its own edges first,
 * then those of its parents, as in SCXML. About a thousand times faster than running the chart.
 */
import type { AnyStateMachine, AnyStateNode } from 'xstate';
import type { Chart, Charts, Edge } from '../src/domain/base/transitions.ts';
import { present } from '../src/lib/assert.ts';
import { coordinatorMachine } from './coordinator.ts';
import { memberMachine } from './member.ts';
import { proposalMachine } from './proposal.ts';

/** The chart that a state declares as `meta.child`, or null. The name is a key of its machine's `actors`. */
function childOf(node: AnyStateNode): AnyStateMachine | null {
  const { child } = (node.meta ?? {}) as { readonly child?: string };
  return child === undefined ? null : (node.machine.implementations.actors[child] as AnyStateMachine);
}

const leading = coordinatorMachine.getStateNodeById('coordinator.term.leading');
const taskMachine = present(childOf(leading), 'the child chart of the leading state');

export function compile(machine: AnyStateMachine): Chart {
  const table: Record<string, Record<string, Edge[]>> = {};
  for (const leaf of leavesOf(machine.root)) table[leaf.key] = rowOf(leaf);
  return { initial: initialLeaf(machine.root).key, table };
}

function leavesOf(node: AnyStateNode): AnyStateNode[] {
  const children = Object.values(node.states) as AnyStateNode[];
  return children.length === 0 ? [node] : children.flatMap(leavesOf);
}

function rowOf(leaf: AnyStateNode): Record<string, Edge[]> {
  const row: Record<string, Edge[]> = {};
  for (let node: AnyStateNode | undefined = leaf; node !== undefined; node = node.parent) {
    for (const [type, transitions] of node.transitions) {
      const edges = transitions.map((transition) => ({
        guard: typeof transition.guard === 'string' ? transition.guard : null,
        target: transition.target?.[0] === undefined ? leaf.key : initialLeaf(transition.target[0]).key,
      }));
      row[type] = [...(row[type] ?? []), ...edges];
    }
  }
  return row;
}

function initialLeaf(node: AnyStateNode): AnyStateNode {
  // Despite its type, `initial` may be undefined or have no target when the state has no children.
  const [first] = (node.initial as typeof node.initial | undefined)?.target ?? [];
  return first === undefined ? node : initialLeaf(first);
}

/** Maps the name of each leaf state to its dotted path from the root. */
function pathsIn(machine: AnyStateMachine): Readonly<Record<string, string>> {
  return Object.fromEntries(leavesOf(machine.root).map(({ key, path }) => [key, path.join('.')]));
}

/** Full paths of leaf states, as shown in diagrams: `pending` maps to `waiting.pending`. */
export const statePaths = {
  member: pathsIn(memberMachine),
  task: pathsIn(taskMachine),
  proposal: pathsIn(proposalMachine),
};

/** Transition tables compiled from the charts in this folder. */
export const charts: Charts = {
  member: compile(memberMachine),
  task: compile(taskMachine),
  proposal: compile(proposalMachine),
};
