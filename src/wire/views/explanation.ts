/** The schema of a task's explanation, shared by NATS, HTTP and the command. Filled by `src/domain/placement/explain/explain.ts`. */
import { Type } from '../validation/schema.ts';
import { memberStates, taskStatuses } from '../../domain/base/statuses.ts';
import {
  Closed,
  Count,
  Described,
  described,
  Flag,
  Nullable,
  ProgressViewSchema,
  Text,
  Texts,
  Time,
  words,
  type Shown,
} from './views.ts';
import { waitCodes } from '../../domain/placement/explain/explanation.ts';

const ObstacleSchema = Closed({
  kind: words(
    ['handler', 'capability', 'slots', 'apart', 'suspect', 'draining', 'dead', 'left'],
    'the obstacle',
  ),
  text: Text('the obstacle as text'),
  remedy: Text('suggested remedy'),
});

const ChanceSchema = Closed({
  id: Text('id of the agent'),
  state: words(memberStates, 'membership state'),
  canTake: Flag('whether the agent could take the task now'),
  obstacles: Type.Array(ObstacleSchema, described('every reason why it cannot take the task now')),
});

const PeopleSchema = Closed({
  approve: Count('how many have approved'),
  approvals: Count('how many must'),
  awaited: Texts('people who have not voted, and the missing members of teams in words'),
});

const BallotsSchema = Closed({
  id: Text('id of the proposal'),
  approve: Count('ballots for it'),
  reject: Count('ballots against it'),
  abstain: Count('ballots that only count toward the quorum'),
  notVoted: Count('voters without a ballot'),
  awaited: Texts('the first 100 of them'),
  obstacle: Type.Optional(Text('why no ballot can come for now')),
  people: Nullable(PeopleSchema, 'named approvers, counted separately; null if there are none'),
  deadlineAt: Time('deadline for the decision'),
});

const RunSchema = Closed({
  agent: Text('who has it'),
  attempt: Type.Integer({ minimum: 1, description: 'attempt number, from 1' }),
  since: Time('when its handler started, or when it was assigned if that is not known yet'),
  retriesLeft: Count('retries left if this attempt fails'),
  progress: Nullable(ProgressViewSchema, 'progress reported by the handler, or null'),
});

const AheadSchema = Closed({
  tasks: Count('pending tasks for the same agents with a higher priority, or the same priority and older'),
  isAtLeast: Flag('there were too many tasks to count them all'),
});

const HoldSchema = Closed({
  name: Text('name of the limit'),
  scope: Text("what is full: the limit's name or, for KIND:*, the task's group"),
  kind: words(['running', 'starts'], 'the part of the limit that has no capacity'),
  used: Count('handlers running, or cost started in the window'),
  max: Count('what the limit allows'),
  roomAt: Nullable(
    Type.Number(),
    'when the window has capacity; null for running, which has capacity when a task ends, and if the task costs more than max',
  ),
});

export const BlockingCallSchema = Described('the call that an actor is in', {
  number: Count('its number, which `retry` takes as `call` to drop it'),
  method: Nullable(Type.String(), 'the method that it names'),
  since: Time('when it began'),
  waiting: Count('calls that wait behind it'),
});
export type BlockingCall = Shown<typeof BlockingCallSchema>;

export const BlockerSchema = Closed({
  id: Text('id of the task'),
  type: Text('task type'),
  name: Nullable(Type.String(), 'name of the task'),
  key: Text('the name under which the task before it waits for it'),
  status: words(taskStatuses, 'task status'),
  text: Text('one sentence that explains the status'),
  call: Type.Optional(BlockingCallSchema),
});

export const ExplanationViewSchema = Closed({
  id: Text('id of the task'),
  status: words(taskStatuses, 'task status'),
  text: Text('one sentence that explains the status'),
  until: Nullable(Type.Number(), 'time of its next step, or null'),
  limits: Type.Optional(
    Type.Array(
      HoldSchema,
      described('the limits that delay it, the longest delay first; absent if none does'),
    ),
  ),
  missingVersion: Type.Optional(
    Described('only if the agents of its type all have a lower version than it needs', {
      needed: Count('the version that it needs'),
      highest: Nullable(Type.Integer(), 'the highest version of these agents; null if none announces one'),
    }),
  ),
  failing: Type.Optional(
    Described('the work that is being retried, in this task or in one that it waits for', {
      id: Text('id of that task'),
      type: Text('its type'),
      step: Nullable(Type.String(), 'the step that has failed; null for the handler itself'),
      error: Text('the message of the last error'),
    }),
  ),
  blockers: Type.Optional(
    Type.Array(
      BlockerSchema,
      described(
        'the chain of children or recipients that it waits for; the last one is the cause of the wait',
      ),
    ),
  ),
  wait: Type.Optional(
    Described('the reason for its wait, in structured form; absent for a wait for approval', {
      code: words(waitCodes, 'what it waits for'),
      cause: Text('the cause as a clause'),
      notes: Texts('remedies, and what else affects the wait'),
    }),
  ),
  clauses: Type.Optional(
    Described('parts of `text` that a view may show on lines of their own', {
      wakes: Type.Optional(Text('what wakes a suspended task, and what else affects it')),
      why: Type.Optional(Text('in place of `wakes`: where an actor stands')),
      vote: Type.Optional(Text('the vote that a suspended task waits for')),
      call: Type.Optional(Text('the call that an actor is in, and the remedies')),
      warning: Type.Optional(Text('only if a cancelled task has not finished its cleanup')),
    }),
  ),
  cleanup: Type.Optional(
    Described('present if cancelling the task now would run its cleanup', {
      lastTries: Count('steps between two tries that would get a last one'),
    }),
  ),
  proposal: Nullable(BallotsSchema, 'the vote that it waits for, or null; of several, the first to expire'),
  run: Nullable(RunSchema, 'the current attempt, or null'),
  ahead: Nullable(AheadSchema, 'tasks queued ahead of it; null unless it is pending'),
  agents: Type.Array(
    ChanceSchema,
    described('for a waiting task: agents, those with the fewest obstacles first'),
  ),
  agentsTotal: Count('number of agents examined'),
  agentsLeftOut: Count('number of agents omitted; at most 100 are listed'),
});
export type ExplanationView = Shown<typeof ExplanationViewSchema>;
