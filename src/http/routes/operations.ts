/** The routes of each operation. */
import type { FastifyInstance } from 'fastify';
import { offered, type Surface } from '../../wire/surfaces.ts';
import type { Backend } from '../backend.ts';
import { addAgent, addAgents } from './agents.ts';
import { addBulkCancel, addBulkRetry } from './bulk.ts';
import { addBallots, addProposal, addProposals, addPropose } from './consensus.ts';
import { addElection, addTrigger } from './election.ts';
import { addFailures, addTypes } from './failures.ts';
import { addLimitChanges, addLimits } from './limits.ts';
import { addAdminRoutes } from './admin.ts';
import { addStatecharts } from './statecharts.ts';
import { addStatusRoutes } from './status.ts';
import { addCancel, addDelete, addExplanation, addRetry, addSubmit, addTask, addTasks } from './tasks.ts';
import { addLowerVersion } from './versions.ts';
import { addRequests, addSend, addWorkflow } from './workflows.ts';
import { addScheduleChanges, addScheduleRun, addSchedules } from './schedules.ts';
import { addInstanceHistory } from './instance-history.ts';

type AddRoutes = (app: FastifyInstance, backend: Backend) => void;

const routes: Surface<readonly [AddRoutes, ...AddRoutes[]]> = {
  submit: [addSubmit],
  tasks: [addTasks],
  task: [addTask],
  failures: [addFailures],
  types: [addTypes],
  explain: [addExplanation],
  cancel: [addCancel, addBulkCancel, addDelete],
  retry: [addRetry, addBulkRetry],
  outcomes: { omitted: 'clients read the task or follow the event stream' },
  send: [addSend, addRequests],
  workflow: [addWorkflow, addInstanceHistory],
  propose: [addPropose],
  proposals: [addProposals],
  proposal: [addProposal],
  vote: [addBallots],
  agents: [addAgents],
  agent: [addAgent],
  status: [addStatusRoutes, addElection],
  limit: [addLimitChanges],
  limits: [addLimits],
  schedules: [addSchedules],
  schedule: [addScheduleChanges],
  runSchedule: [addScheduleRun],
  statecharts: [addStatecharts],
  barrier: { omitted: 'the server sends it itself before a consistent read' },
  trigger: [addTrigger],
};

export function addOperationRoutes(app: FastifyInstance, backend: Backend): void {
  for (const add of offered(routes).flat()) add(app, backend);
  addAdminRoutes(app, backend);
  addLowerVersion(app, backend);
}
