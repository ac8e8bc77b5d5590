/** The statecharts that one process runs. */
import { agentMachine } from '../../actors/agent.ts';
import { coordinatorMachine } from '../../actors/coordinator.ts';
import { electionMachine } from '../../actors/election.ts';
import { memberMachine } from '../../actors/member.ts';
import { charts as compiledCharts } from '../../actors/table.ts';
import type { Charts } from '../domain/base/transitions.ts';
import type { ProtocolCharts } from './election/coordinator.ts';

/** Injectable so that a test can remove a transition. */
export interface NodeCharts extends ProtocolCharts {
  readonly agent: typeof agentMachine;
  readonly tables: Charts;
}

export const defaultCharts: NodeCharts = {
  agent: agentMachine,
  election: electionMachine,
  coordinator: coordinatorMachine,
  member: memberMachine,
  tables: compiledCharts,
};
