/** Turns Conclave's own statecharts, and what the server says about them, into diagrams, counts and positions. */
import { statesIn, type ChartGraph, type ChartState } from '../../../lib/chart-graph.ts';
import type { Machine, Status } from '../../api/shapes.ts';
import { diagramOf, innerId, type Diagram, type DiagramSource } from './diagram.ts';
import type { Position } from './lit.ts';
import { kinds, ledgerKinds } from './own-kinds.ts';

export type MachineKind = Machine['kind'];
export type OwnShapes = Readonly<
  Record<MachineKind, ChartGraph & { readonly regions: readonly ChartState[] }>
>;

function sourceOf(shapes: OwnShapes, kind: MachineKind): DiagramSource {
  const chart = shapes[kind];
  const isLedger = ledgerKinds.some((each) => each === kind);
  const inner = statesIn(chart).flatMap(({ id, actors = [] }) => {
    const child = kinds.find((each) => actors.some(({ type }) => type === each));
    return child === undefined ? [] : [[id, sourceOf(shapes, child)] as const];
  });
  return {
    chart,
    regions: chart.regions,
    isCounted: isLedger,
    startsAbsent: isLedger,
    inner: new Map(inner),
  };
}

export function ownDiagramsOf(shapes: OwnShapes): Readonly<Record<MachineKind, Diagram>> {
  const entries = kinds.map((kind) => [kind, diagramOf(sourceOf(shapes, kind))]);
  return Object.fromEntries(entries) as Record<MachineKind, Diagram>;
}

/** The key of a leaf state of a ledger chart is the status of the instances in it. */
export function statusOf(state: string): string {
  return state.split('.').at(-1) ?? state;
}

/** The instances in each state of a ledger chart, or of the task chart inside the coordinator's. */
export function ownCounts(shapes: OwnShapes, kind: MachineKind, status: Status): ReadonlyMap<string, number> {
  if (kind === 'coordinator')
    return new Map(
      [...ownCounts(shapes, 'task', status)].map(([id, number]) => [innerId('task', id), number]),
    );
  if (kind === 'agent' || kind === 'election') return new Map();
  const { alive, suspect, draining, dead, left } = status.agents;
  const byStatus: Readonly<Record<string, number>> = {
    task: status.tasks.by_status,
    proposal: status.proposals.by_status,
    member: { alive, suspect, draining, dead, left },
  }[kind];
  const sum = ({ key, states }: ChartState): number =>
    states.reduce((all, state) => all + sum(state), states.length === 0 ? (byStatus[key] ?? 0) : 0);
  return new Map(statesIn(shapes[kind]).map((state) => [state.id, sum(state)]));
}

/** Regions such as the heartbeat move all the time, so their transitions would hide those of the main chart. */
export function positionOf({ state, moves, regions = [] }: Machine): Position {
  return {
    states: [state, ...regions.map((region) => region.state)],
    moves: moves.map((move) => ({ ...move, from: move.from === null ? [] : [move.from], to: [move.to] })),
  };
}
