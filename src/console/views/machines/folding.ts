/** Folds the compound states of a large chart into single boxes. A parallel state keeps its regions, and each of those folds. */
import { getOrMake } from '../../../lib/get-or-make.ts';
import {
  blankNode,
  childId,
  isInside,
  type Arrow,
  type Diagram,
  type DiagramNode,
  type OpenNode,
  type Transition,
} from './diagram.ts';
import { labelOf } from './lit.ts';
import { shortened } from './sizes.ts';

/** A chart with more states opens folded. */
const UNFOLDED_MAX = 20;

/** The states that can be folded. Empty for a small chart, and for one of Conclave's own. */
export function foldableIn({ root, nodes, isUsers }: Diagram): string[] {
  if (!isUsers || statesBelow(root) <= UNFOLDED_MAX) return [];
  return [...nodes.values()]
    .filter(
      ({ id, kind, children }) =>
        kind === 'compound' && children.length > 0 && id !== '' && id !== childId([]),
    )
    .map(({ id }) => id);
}

function statesBelow({ children }: DiagramNode): number {
  const isState = ({ kind }: DiagramNode): boolean => kind !== 'start' && kind !== 'any';
  return children.filter(isState).reduce((sum, child) => sum + 1 + statesBelow(child), 0);
}

/** The states whose leaves are to be seen first among many instances: those with failures, or else the fullest. */
export function busiestIn(
  { nodes }: Diagram,
  counts: ReadonlyMap<string, number>,
  failures: ReadonlyMap<string, number> = new Map(),
): string[] {
  const leaves = [...nodes.values()].filter(({ kind }) => kind === 'atomic').map(({ id }) => id);
  const top = (numbers: ReadonlyMap<string, number>, length: number): string[] =>
    leaves
      .filter((id) => (numbers.get(id) ?? 0) > 0)
      .sort((a, b) => (numbers.get(b) ?? 0) - (numbers.get(a) ?? 0))
      .slice(0, length);
  const failed = top(failures, 3);
  return failed.length > 0 ? failed : top(counts, 1);
}

/**
 * The diagram without what is inside the `closed` states. No arrow crosses a border, so that each state can be laid out by itself:
 * such an arrow joins the outer states, and a marker inside says where it begins or ends.
 */
export function folded(diagram: Diagram, foldable: readonly string[], closed: readonly string[]): Diagram {
  if (foldable.length === 0) return diagram;
  const nodes = new Map<string, OpenNode>();
  const parents = new Map(diagram.parents);
  const copy = (node: DiagramNode): OpenNode => {
    const own = closed.includes(node.id)
      ? { ...node, children: [], folded: statesBelow(node) }
      : { ...node, children: node.children.map(copy), ...(foldable.includes(node.id) && { folded: 0 }) };
    nodes.set(node.id, own);
    return own;
  };
  const root = copy(diagram.root);
  const shown = (id: string): string => (nodes.has(id) ? id : shown(parents.get(id) ?? ''));
  /** The outermost state around `id` that does not contain `other`. */
  const outer = (id: string, other: string): string => {
    const parent = parents.get(id) ?? '';
    return parent === '' || isInside(diagram, other, parent) ? id : outer(parent, other);
  };
  const markerBeside = (state: string, label: string): string => {
    const parent = parents.get(state) ?? '';
    const id = `marker ${JSON.stringify([parent, label])}`;
    if (nodes.has(id)) return id;
    const marker: OpenNode = { ...blankNode, id, kind: 'any', label: shortened(label), children: [] };
    nodes.set(id, marker);
    parents.set(id, parent);
    nodes.get(parent)?.children.push(marker);
    return id;
  };
  const joined = new Map<string, Arrow & { transitions: Transition[]; parts: Arrow[] }>();
  const join = (arrow: Arrow, from: string, to: string): void => {
    const empty = () => ({ from, to, source: shown(arrow.source), transitions: [], parts: [] });
    const { transitions, parts } = getOrMake(joined, JSON.stringify([from, to]), empty);
    transitions.push(...arrow.transitions);
    parts.push(arrow);
  };
  for (const arrow of diagram.arrows) {
    const [from, to] = [shown(arrow.from), shown(arrow.to)];
    if (from === to) {
      if (from === arrow.from && to === arrow.to) join(arrow, from, to);
      continue;
    }
    const [start, end] = [outer(from, to), outer(to, from)];
    const restarts = isInside(diagram, from, to);
    if (!restarts) join(arrow, start, end);
    if (restarts || start !== from) join(arrow, from, markerBeside(from, `to ${labelOf(diagram, to)}`));
    if (!restarts && end !== to) join(arrow, markerBeside(to, `from ${labelOf(diagram, from)}`), to);
  }
  return { ...diagram, root, nodes, parents, arrows: [...joined.values()] };
}
