/** The shape of one of Conclave's own statecharts, with the state ids that routes and subjects report. */
import type { AnyStateMachine } from 'xstate';
import { MAIN_REGION, withoutMainRegion } from '../../../actors/regions.ts';
import { chartOf, type ChartGraph, type ChartState } from '../../lib/chart-graph.ts';
import { agentMachine } from '../../../actors/agent.ts';
import { coordinatorMachine } from '../../../actors/coordinator.ts';
import { electionMachine } from '../../../actors/election.ts';
import { memberMachine } from '../../../actors/member.ts';
import { proposalMachine } from '../../../actors/proposal.ts';
import { taskMachine } from '../../../actors/task.ts';

export interface OwnChart extends ChartGraph {
  /** Regions that run in parallel with `states`. */
  readonly regions: readonly ChartState[];
}

export function ownChartOf(machine: AnyStateMachine): OwnChart {
  const chart = chartOf(machine);
  const main = chart.states.find(({ id }) => id === MAIN_REGION);
  if (main === undefined) return { ...chart, regions: [] };
  const { initial, states } = renamed(main);
  return { ...chart, initial, states, regions: chart.states.filter((state) => state !== main) };
}

function renamed(state: ChartState): ChartState {
  return {
    ...state,
    id: withoutMainRegion(state.id),
    initial: state.initial && withoutMainRegion(state.initial),
    edges: state.edges.map((edge) => ({ ...edge, target: edge.target && withoutMainRegion(edge.target) })),
    states: state.states.map(renamed),
  };
}

/** Every statechart, by name. */
export const charts = {
  agent: agentMachine,
  coordinator: coordinatorMachine,
  election: electionMachine,
  member: memberMachine,
  proposal: proposalMachine,
  task: taskMachine,
} satisfies Record<string, AnyStateMachine>;
