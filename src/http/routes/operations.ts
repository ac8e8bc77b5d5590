/** The routes of each operation. */
import type { FastifyInstance } from 'fastify';
import { offered, type Surface } from '../../wire/surfaces.ts';
import type { Backend } from '../backend.ts';
import { addAgent, addAgents } from './agents.ts';
import { addBulkCancel, addBulkDelete, addBulkRetry } from './bulk.ts';
import { addBulkSend } from './bulk-send.ts';
import { addBallots, addProposal, addProposals, addPropose } from './consensus.ts';
import { addElection, addTrigger } from './election.ts';
import { addFailures, addTypes } from './failures.ts';
import { addLimits, addRemoveLimit, addSetLimit } from './limits.ts';
import { addAdminRoutes } from './admin.ts';
import { addStatecharts } from './statecharts.ts';
import { addStatusRoutes } from './status.ts';
import { addCancel, addDelete, addExplanation, addRetry, addSubmit, addTask, addTasks } from './tasks.ts';
import { addLowerVersion } from './versions.ts';
import { addCalls, addRequests, addSend } from './messages.ts';
import { addActorState, addWorkflow } from './workflows.ts';
import { addScheduleRun, addSchedules, addSetSchedule, addUnschedule } from './schedules.ts';
import { addInstanceHistory } from './instance-history.ts';
import { addTries } from './tries.ts';
import { addStorage, addType } from './summaries.ts';
import { addCancelReminder } from './reminders.ts';
import { addResetSetting, addSettings } from './settings.ts';

type AddRoutes = (app: FastifyInstance, backend: Backend) => void;

const routes: Surface<readonly [AddRoutes, ...AddRoutes[]]> = {
  submit: [addSubmit],
  tasks: [addTasks],
  task: [addTask],
  failures: [addFailures],
  types: [addTypes],
  type: [addType],
  storage: [addStorage],
  explain: [addExplanation],
  cancel: [addCancel],
  cancelMany: [addBulkCancel],
  delete: [addDelete],
  sendMany: [addBulkSend],
  migrate: { omitted: 'it can take hours, so only the command and the SDK offer it' },
  deleteMany: [addBulkDelete],
  retry: [addRetry],
  retryMany: [addBulkRetry],
  outcomes: { omitted: 'clients read the task or follow the event stream' },
  send: [addSend],
  workflow: [addWorkflow, addActorState, addTries],
  outcomeWaits: { omitted: 'clients read the task or follow the event stream' },
  answerWaits: [addRequests, addCalls],
  instanceWaits: { omitted: 'a request to an instance uses it' },
  instancePoll: { omitted: 'the stream of snapshots follows the replica of this server' },
  instanceHistory: [addInstanceHistory],
  replayInput: { omitted: 'only a process that has the handlers can check them' },
  storedOutput: { omitted: 'the output routes read it from the replica of this server' },
  propose: [addPropose],
  proposals: [addProposals],
  proposal: [addProposal],
  vote: [addBallots],
  agents: [addAgents],
  agent: [addAgent],
  status: [addStatusRoutes, addElection],
  limit: [addSetLimit],
  removeLimit: [addRemoveLimit],
  limits: [addLimits],
  settings: [addSettings],
  resetSetting: [addResetSetting],
  schedules: [addSchedules],
  schedule: [addSetSchedule],
  unschedule: [addUnschedule],
  runSchedule: [addScheduleRun],
  statecharts: [addStatecharts],
  cancelReminder: [addCancelReminder],
  archivedRuns: { omitted: 'the server sends it itself for a task that is not in memory' },
  barrier: { omitted: 'the server sends it itself before a consistent read' },
  trigger: [addTrigger],
  lowerVersion: [addLowerVersion],
  seekSource: { omitted: 'it repeats or skips messages, so only the command and the SDK offer it' },
  removeSource: { omitted: 'it repeats or skips messages, so only the command and the SDK offer it' },
  encryption: { omitted: 'only the command offers it, together with a scan of the streams' },
  rewrite: { omitted: 'it cannot be undone, so only the command offers it' },
  acceptLoss: { omitted: 'it cannot be undone, so only the command offers it' },
};

export function addOperationRoutes(app: FastifyInstance, backend: Backend): void {
  for (const add of offered(routes).flat()) add(app, backend);
  addAdminRoutes(app, backend);
}
