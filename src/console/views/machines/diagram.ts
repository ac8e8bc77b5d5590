/** What is drawn of a statechart, without positions: a tree of labelled nodes, and one arrow for each pair of them. */
import { getOrMake } from '../../../lib/get-or-make.ts';
import {
  actorNameOf,
  statesIn,
  type ChartActor,
  type ChartEdge,
  type ChartGraph,
  type ChartState,
} from '../../../lib/chart-graph.ts';
import { actorLabel, conditionLabel, eventLabel, stateLabel } from './labels.ts';

export interface DiagramNode {
  /** The state's id; empty for the root. */
  readonly id: string;
  /** `start` is the dot before an initial state. `any` stands for all states of its parent, as the source of an arrow. */
  readonly kind: ChartState['kind'] | 'start' | 'any';
  readonly label: string;
  readonly description: string | null;
  /** One line for each invoked actor. */
  readonly actors: readonly string[];
  /** Its parent is a parallel state. */
  readonly isRegion: boolean;
  /** Has space for the number of instances. */
  readonly isCounted: boolean;
  /** Only if it can be folded: the number of states that it hides now. */
  readonly folded?: number;
  readonly children: readonly DiagramNode[];
}

export interface Transition extends Pick<ChartEdge, 'on' | 'trigger' | 'description'> {
  readonly label: string;
  readonly condition: string | null;
  /** Of a chart inside another. Its label is only a tooltip, or the outer chart could not be read. */
  readonly isInner: boolean;
}

export interface Arrow {
  readonly from: string;
  readonly to: string;
  /** The state that owns the transitions. It differs from `from` if the arrow begins at an `any` node. */
  readonly source: string;
  /** Empty for the arrow to an initial state. */
  readonly transitions: readonly Transition[];
  /** In a folded diagram, the arrows of the whole one that it stands for. */
  readonly parts?: readonly Arrow[];
}

export interface Diagram {
  readonly root: DiagramNode;
  readonly nodes: ReadonlyMap<string, DiagramNode>;
  readonly parents: ReadonlyMap<string, string>;
  readonly arrows: readonly Arrow[];
  readonly isUsers: boolean;
  /** The actors that its states invoke. */
  readonly actors: readonly ChartActor[];
}

export interface DiagramSource {
  readonly chart: ChartGraph;
  /** The heading of the chart beside its child machines. Default: its id. */
  readonly name?: string;
  readonly isCounted: boolean;
  /** It is a user's machine, not one of Conclave's own. */
  readonly isUsers?: boolean;
  /** The initial state means that the instance does not exist yet, so it is drawn as the start dot. */
  readonly startsAbsent?: boolean;
  /** Regions beside the chart's states, which then form a region of their own. */
  readonly regions?: readonly ChartState[];
  /** Charts that are drawn inside a state, by that state's id. */
  readonly inner?: ReadonlyMap<string, DiagramSource>;
}

/** The id that a state of an inner chart has in the diagram. */
export function innerId(chart: string, id: string): string {
  return `${chart}:${id}`;
}

/** The id that a state of a child machine has in the diagram. `sources`: the `src` of each machine from the root down to it. */
export function childId(sources: readonly string[], id = ''): string {
  return `child ${JSON.stringify(sources)} ${id}`;
}

export function isOfChild(id: string): boolean {
  return id.startsWith('child [');
}

/** A chart's transitions while its nodes are built. Ids are those of the diagram. */
type Edges = { readonly source: string; readonly target: string | null; readonly transition: Transition }[];

interface Scope {
  readonly source: DiagramSource;
  readonly idOf: (id: string) => string;
  readonly isInner: boolean;
  readonly edges: Edges;
  readonly starts: Arrow[];
}

export interface OpenNode extends DiagramNode {
  readonly children: OpenNode[];
}

export const blankNode = { label: '', description: null, actors: [], isRegion: false, isCounted: false };

export function diagramOf(source: DiagramSource): Diagram {
  const { chart, regions = [], isUsers = false } = source;
  const scope: Scope = { source, idOf: (id) => id, isInner: false, edges: [], starts: [] };
  const main = (id: string): OpenNode => ({
    ...blankNode,
    id,
    kind: chart.initial === null ? 'parallel' : 'compound',
    children: childrenOf(chart, id, scope),
  });
  const beside = (children: OpenNode[]): OpenNode => ({ ...blankNode, id: '', kind: 'parallel', children });
  let root: OpenNode;
  if (chart.children === undefined) {
    root =
      regions.length === 0
        ? main('')
        : beside([
            { ...main('lifecycle'), label: 'Lifecycle', isRegion: true },
            ...regions.map((region) => nodeOf(region, true, scope)),
          ]);
    addEdges({ id: '', edges: chart.edges ?? [], actors: chart.actors ?? [] }, scope);
  } else root = beside(machineRegions([], source.name ?? chart.chart, scope));
  const nodes = new Map<string, OpenNode>();
  const parents = new Map<string, string>();
  const register = (node: OpenNode, parent?: OpenNode): void => {
    nodes.set(node.id, node);
    if (parent !== undefined) parents.set(node.id, parent.id);
    for (const child of node.children) register(child, node);
  };
  register(root);
  const arrows = new Map<string, Arrow & { readonly transitions: Transition[] }>();
  for (const { source: id, target, transition } of scope.edges) {
    const owner = nodes.get(id);
    if (owner === undefined || (target !== null && !nodes.has(target))) continue;
    const isLoop = target === null || target === id;
    const hasNoBorder = owner === root || (owner.isRegion && owner.children.length > 0);
    const isFromInside = isLoop ? hasNoBorder : isInside({ parents }, target, id);
    const from = isFromInside ? `any:${id}` : id;
    if (!nodes.has(from)) {
      const any: OpenNode = { ...blankNode, id: from, kind: 'any', label: 'any state', children: [] };
      owner.children.push(any);
      register(any, owner);
    }
    // A machine has no border, so an arrow that restarts it ends at its start dot.
    const isRestart =
      target === '' || (target !== null && parents.get(target) === '' && chart.children !== undefined);
    const to = isLoop ? from : isRestart ? (nodes.get(target)?.children[0]?.id ?? from) : target;
    const arrow = getOrMake(arrows, JSON.stringify([from, to]), () => ({
      from,
      to,
      source: id,
      transitions: [],
    }));
    arrow.transitions.push(transition);
  }
  const actors = [chart, ...statesIn(chart)].flatMap((state) => state.actors ?? []);
  return { root, nodes, parents, arrows: [...scope.starts, ...arrows.values()], isUsers, actors };
}

/** Whether `inner` is `outer` or one of its descendants. */
export function isInside({ parents }: Pick<Diagram, 'parents'>, inner: string, outer: string): boolean {
  let id: string | undefined = inner;
  while (id !== undefined && id !== outer) id = parents.get(id);
  return id !== undefined;
}

/** One region for the machine of the scope, and one for each machine below it. */
function machineRegions(sources: readonly string[], label: string, scope: Scope): OpenNode[] {
  const { chart } = scope.source;
  const id = childId(sources);
  const isRoot = sources.length === 0;
  const own: Scope = { ...scope, idOf: (each) => (isRoot && each !== '' ? each : childId(sources, each)) };
  const { edges = [], actors = [], description = null } = chart;
  addEdges({ id, edges, actors }, own);
  const kind = chart.states.length === 0 ? 'atomic' : chart.initial === null ? 'parallel' : 'compound';
  const region: OpenNode = {
    ...{ ...blankNode, id, kind, label, description, isRegion: true },
    actors: actors.map(actorLabel),
    children: childrenOf(chart, id, own),
  };
  const invoked = [chart, ...statesIn(chart)].flatMap((state) => state.actors ?? []);
  const below = (chart.children ?? []).flatMap(({ src, chart: child }) => {
    const name = actorNameOf(invoked.find((actor) => actor.src === src) ?? { id: src, src });
    const source = { chart: child, isCounted: false, isUsers: true };
    return machineRegions([...sources, src], `${label} › ${name}`, { ...scope, source });
  });
  return [region, ...below];
}

function childrenOf(
  { initial, states }: Pick<ChartGraph, 'initial' | 'states'>,
  parent: string,
  scope: Scope,
): OpenNode[] {
  const children = states.map((state) => nodeOf(state, initial === null, scope));
  const first = children.find(({ id }) => initial !== null && id === scope.idOf(initial));
  if (first === undefined) return children;
  // The layout follows this order, so the initial state comes first.
  const others = children.filter((child) => child !== first);
  if (scope.source.startsAbsent === true && initial === scope.source.chart.initial)
    return [{ ...first, kind: 'start', isCounted: false }, ...others];
  const id = `start:${parent}`;
  scope.starts.push({ from: id, to: first.id, source: id, transitions: [] });
  return [{ ...blankNode, id, kind: 'start', children: [] }, first, ...others];
}

function nodeOf(state: ChartState, isRegion: boolean, scope: Scope): OpenNode {
  const { chart, isCounted, isUsers = false, inner: innerCharts } = scope.source;
  const { kind, description, actors = [], edges } = state;
  const id = scope.idOf(state.id);
  addEdges({ id, edges, actors }, scope);
  const inner = innerCharts?.get(state.id);
  const common = { id, description, isRegion, isCounted: isCounted && kind !== 'history' };
  const label = stateLabel({ ...chart, isUsers }, state);
  if (inner !== undefined) {
    const name = inner.chart.chart;
    const children = childrenOf(inner.chart, id, {
      ...scope,
      source: inner,
      isInner: true,
      idOf: (each) => innerId(name, each),
    });
    return { ...common, kind: 'compound', label, actors: [`runs every ${name}`], children };
  }
  return {
    ...common,
    kind,
    label: kind === 'history' ? (state.isDeep === true ? 'deep history' : 'history') : label,
    actors: actors.map(actorLabel),
    children: childrenOf(state, id, scope),
  };
}

function addEdges(
  { id, edges, actors }: { id: string; edges: readonly ChartEdge[]; actors: readonly ChartActor[] },
  { source, idOf, isInner, edges: all }: Scope,
): void {
  const chart = { ...source.chart, isUsers: source.isUsers === true };
  for (const edge of edges) {
    const label = eventLabel(chart, edge, actors);
    const transition = {
      ...edge,
      label,
      condition: conditionLabel(chart, edge, edges),
      isInner,
    };
    all.push({ source: id, target: edge.target === null ? null : idOf(edge.target), transition });
  }
}
