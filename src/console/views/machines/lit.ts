/** Decides which parts of a chart are highlighted: the current state, the path to it, and the possible next transitions. */
import type { Machine } from '../../api/shapes.ts';
import type { DrawnChart, DrawnEdge } from './drawn.ts';

export type Move = Machine['moves'][number];
export type Step = Pick<Move, 'from' | 'to' | 'event'>;
type Edges = Pick<DrawnChart, 'edges'>;

/** Whether `outer` is `inner` or one of its ancestors. */
export function isAround(outer: string, inner: string): boolean {
  return `${inner}.`.startsWith(`${outer}.`);
}

/** The edge that a transition took, which may connect ancestors of its states. Null if none is drawn. */
export function edgeOf({ edges }: Edges, { from, to, event }: Step): DrawnEdge | null {
  const fitting = edges.filter((edge) => from !== null && isAround(edge.from, from) && isAround(edge.to, to));
  return fitting.find(({ on }) => on.includes(event)) ?? fitting[0] ?? null;
}

export interface Lit {
  readonly state: (id: string) => 'active' | 'been' | '';
  readonly edge: (edge: DrawnEdge) => 'last' | 'been' | '';
}

export function litBy(
  chart: Edges,
  machine: { readonly state: string; readonly moves: readonly Step[] } | null,
): Lit {
  if (machine === null) return { state: () => '', edge: () => '' };
  const { state: current, moves } = machine;
  const been = [current, ...moves.flatMap(({ from, to }) => [from ?? to, to])];
  const [last, ...before] = moves.map((move) => edgeOf(chart, move));
  return {
    state: (id) => (id === current ? 'active' : been.some((each) => isAround(id, each)) ? 'been' : ''),
    edge: (edge) => (edge === last ? 'last' : before.includes(edge) ? 'been' : ''),
  };
}

/** The edges that leave a state or its ancestors. */
export function nextOf({ edges }: Edges, state: string): readonly DrawnEdge[] {
  return edges.filter(({ from }) => isAround(from, state));
}

/** `active.running`: running. */
export function nameOf(state: string): string {
  return state.split('.').at(-1) ?? state;
}
