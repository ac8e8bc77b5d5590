/** The tool of each operation, and the grant that it requires. */
import { offered, type Surface } from '../wire/surfaces.ts';
import type { OperationName } from '../wire/operations.ts';
import type { Grants } from './grants.ts';
import {
  explainTask,
  findTasks,
  fleetStatus,
  listAgents,
  listFailures,
  listProposals,
  listTypes,
  waitForTask,
} from './reading.ts';
import type { Tool } from './tool.ts';
import { cancelTool, proposeTool, submitTool, voteTool } from './writing.ts';
import { sendManyTool } from './send-many.ts';
import { readValue } from './read-value.ts';
import { readOutput } from './read-output.ts';
import { actorState, callTool, cancelReminderTool, sendTools } from './messages.ts';

const forOperators = { omitted: 'only operators may do this' };

/** A row returns null if the grants do not allow its tool. */
const tools: Surface<(grants: Grants) => Tool | Tool[] | null, OperationName> = {
  storedOutput: () => readOutput,
  status: () => fleetStatus,
  agents: () => listAgents,
  agent: { omitted: 'list_agents finds an agent by its id' },
  tasks: () => findTasks,
  task: () => readValue,
  failures: () => listFailures,
  types: () => listTypes,
  type: { omitted: 'find_tasks finds the tasks at a step or on a version' },
  storage: forOperators,
  explain: () => explainTask,
  outcomes: () => waitForTask,
  proposals: () => listProposals,
  proposal: { omitted: 'list_proposals shows the same' },
  workflow: () => actorState,
  submit: (grants) => (grants.submit.length === 0 ? null : submitTool(grants)),
  propose: ({ propose }) => (propose ? proposeTool : null),
  vote: ({ voter, foldsCase, teams }) =>
    voter === null ? null : voteTool({ name: voter, foldsCase, teams }),
  cancel: ({ cancel }) => (cancel ? cancelTool : null),
  cancelMany: forOperators,
  delete: forOperators,
  deleteMany: forOperators,
  sendMany: ({ sendMany }) => (sendMany ? sendManyTool : null),
  migrate: forOperators,
  send: (grants) => (grants.send.length === 0 ? null : sendTools(grants)),
  outcomeWaits: { omitted: 'wait_for_task waits for one task' },
  answerWaits: (grants) => (grants.call.length === 0 ? null : callTool(grants)),
  instanceWaits: { omitted: 'explain_task shows the state of an instance' },
  instancePoll: { omitted: 'explain_task shows the state of an instance' },
  replayInput: { omitted: 'only a process that has the handlers can check them' },
  instanceHistory: { omitted: 'explain_task shows the state of an instance' },
  cancelReminder: (grants) => (grants.send.length === 0 ? null : cancelReminderTool(grants)),
  archivedRuns: { omitted: 'only replicas need it' },
  barrier: { omitted: 'only replicas need it' },
  schedule: forOperators,
  unschedule: forOperators,
  schedules: { omitted: 'find_tasks finds the tasks of a schedule' },
  runSchedule: forOperators,
  statecharts: { omitted: 'find_tasks finds the instances in a state' },
  retry: forOperators,
  retryMany: forOperators,
  trigger: forOperators,
  limit: forOperators,
  removeLimit: forOperators,
  limits: { omitted: 'explain_task names the limit that delays a task' },
  pause: forOperators,
  drain: forOperators,
  retire: forOperators,
  resume: forOperators,
  remove: forOperators,
  lowerVersion: forOperators,
  seekSource: forOperators,
  removeSource: forOperators,
  settings: forOperators,
  resetSetting: forOperators,
  encryption: forOperators,
  rewrite: forOperators,
  acceptLoss: forOperators,
};

export function grantedTools(grants: Grants): readonly Tool[] {
  return offered(tools).flatMap((toolFor) => toolFor(grants) ?? []);
}
