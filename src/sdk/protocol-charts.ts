/** Conclave's own statecharts, for XState's tools. The built package loads this file on first use: see `infra/lazy-modules.ts`. */
import { agentMachine as agent } from '../../actors/agent.ts';
import { coordinatorMachine as coordinator } from '../../actors/coordinator.ts';
import { electionMachine as election } from '../../actors/election.ts';
import { memberMachine as member } from '../../actors/member.ts';
import { proposalMachine as proposal } from '../../actors/proposal.ts';
import { taskMachine as task } from '../../actors/task.ts';
import type { UncheckedJson } from '../lib/unchecked-json.ts';

/**
 * An XState machine, deliberately untyped. Importing XState's declarations would break programs that use
 * `exactOptionalPropertyTypes`, and XState's functions reject an inlined copy of them.
 */
type OwnMachine = UncheckedJson;

/** The XState machine of an agent, with the parallel regions `lifecycle`, `heartbeat` and `voting`. */
export const agentMachine: OwnMachine = agent;
/** The XState machine of a leader's term. `taskMachine` is the child of its state `term.leading`. */
export const coordinatorMachine: OwnMachine = coordinator;
/** The XState machine of an agent's part in elections. */
export const electionMachine: OwnMachine = election;
/** The XState machine of an agent as the leader sees it. */
export const memberMachine: OwnMachine = member;
/** The XState machine of a proposal. */
export const proposalMachine: OwnMachine = proposal;
/** The XState machine of a task. */
export const taskMachine: OwnMachine = task;
