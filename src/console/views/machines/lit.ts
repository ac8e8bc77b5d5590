/** Decides which parts of a diagram are highlighted for one instance: its states, the path to them, and what can follow. */
import { isInside, type Arrow, type Diagram } from './diagram.ts';

/** One step of an instance. `from` and `to` are its active leaf states; `from` is empty if they are unknown. */
export interface Move {
  readonly at: number;
  /** As `ChartEdge.on` names it. */
  readonly event: string;
  readonly from: readonly string[];
  readonly to: readonly string[];
  readonly detail?: string | null;
}

export interface Position {
  /** The active leaf states. */
  readonly states: readonly string[];
  /** Newest first. */
  readonly moves: readonly Move[];
  /** States that it was in, besides those of the moves. */
  readonly visited?: readonly string[];
  /** It has failed in its states. */
  readonly hasFailed?: boolean;
  /** Earlier moves are missing. */
  readonly isPartial?: boolean;
}

export interface Lit {
  readonly state: (id: string) => 'active' | 'around' | 'been' | '';
  readonly arrow: (arrow: Arrow) => 'last' | 'been' | '';
}

/** The arrows that a move took: one for each region that it changed, and those of the eventless transitions that followed. */
export function arrowsOf(diagram: Diagram, { from, to, event }: Omit<Move, 'at'>): Arrow[] {
  const contains = (outer: string, states: readonly string[]): boolean =>
    states.some((id) => isInside(diagram, id, outer));
  const entered = to.filter((id) => !from.includes(id));
  const arrives = ({ to: id }: Arrow): boolean => {
    const target = diagram.nodes.get(id)?.kind === 'history' ? (diagram.parents.get(id) ?? id) : id;
    return contains(target, entered);
  };
  const leaving = diagram.arrows.filter(({ source }) => contains(source, from));
  const named = leaving.filter(({ transitions }) => transitions.some(({ on }) => on === event));
  if (entered.length === 0) return named.filter((arrow) => arrow.from === arrow.to);
  const seen = new Set<Arrow>();
  const pathFrom = (arrow: Arrow): Arrow[] => {
    if (arrow.from === arrow.to || seen.has(arrow)) return [];
    seen.add(arrow);
    if (arrives(arrow)) return [arrow];
    for (const next of diagram.arrows) {
      const isAutomatic = next.transitions.some(({ on }) => on === 'always' || on === 'done');
      const rest = isAutomatic && isInside(diagram, arrow.to, next.source) ? pathFrom(next) : [];
      if (rest.length > 0) return [arrow, ...rest];
    }
    return [];
  };
  const direct = named.filter((arrow) => arrow.from !== arrow.to && arrives(arrow));
  const taken = direct.length > 0 ? direct : named.flatMap(pathFrom);
  return taken.length > 0
    ? taken
    : leaving.filter((arrow) => arrow.from !== arrow.to && arrives(arrow)).slice(0, 1);
}

export function litBy(diagram: Diagram, position: Position | null): Lit {
  if (position === null) return { state: () => '', arrow: () => '' };
  const { states, moves, visited = [] } = position;
  const distinct = new Map(moves.map((move) => [JSON.stringify([move.event, move.from, move.to]), move]));
  const [last = [], ...before] = [...distinct.values()].map((move) => arrowsOf(diagram, move));
  const taken = new Set([...last, ...before.flat()]);
  // An arrow may end in a state that the same event left again.
  const passed = [...taken].map(({ to }) => to);
  const been = [...new Set([...visited, ...passed, ...moves.flatMap(({ from, to }) => [...from, ...to])])];
  return {
    state(id) {
      if (states.includes(id)) return 'active';
      if (states.some((each) => isInside(diagram, each, id))) return 'around';
      return been.some((each) => isInside(diagram, each, id)) ? 'been' : '';
    },
    arrow(arrow) {
      const parts = arrow.parts ?? [arrow];
      return parts.some((each) => last.includes(each))
        ? 'last'
        : parts.some((each) => taken.has(each))
          ? 'been'
          : '';
    },
  };
}

/** The arrows that leave the states or their ancestors. */
export function nextOf(diagram: Diagram, states: readonly string[]): Arrow[] {
  return diagram.arrows.filter(({ source }) => states.some((id) => isInside(diagram, id, source)));
}

/**
 * A user's state is shown by its path, as in lists and filters, since two regions may have states of one name. A state that the chart
 * does not have, as after a change of the code, is shown by its id.
 */
export function labelOf(diagram: Diagram, id: string): string {
  const label = diagram.nodes.get(id)?.label ?? id;
  const parent = diagram.parents.get(id) ?? '';
  const isNested = diagram.isUsers && parent !== '' && id.startsWith(`${parent}.`);
  return isNested ? `${labelOf(diagram, parent)}.${label}` : label;
}

/** The label of a move's event. */
export function causeOf(diagram: Diagram, move: Move): string | null {
  const transitions = [...arrowsOf(diagram, move), ...diagram.arrows].flatMap((arrow) => arrow.transitions);
  const found = transitions.find(({ on }) => on === move.event);
  return (found?.trigger === 'always' ? found.condition : null) ?? found?.label ?? null;
}
